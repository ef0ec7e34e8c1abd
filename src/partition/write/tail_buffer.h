// The tail buffer of a data directory: a cache of fixed size for the newest bytes of its busy logs. An append
// is one copy into it, without a system call. Large writes then take the bytes to their segments, and readers at
// the end of a log get them from the buffer. The page cache keeps large writes in large pages, which cost a fraction
// of those that single batches would make, and it serves the readers that are further behind.
//
// The buffer is a mapped file (tail_store.h). So, like the page cache, it keeps its bytes when the process is
// killed, and loses them when the power fails. It makes nothing durable: a sync still does that.
//
// When the disk is slower than the producers, the page cache takes the excess (buffered_file.h). But syncs
// would wait for seconds behind that backlog. So while topics with and without syncs share the directory, the buffer
// yields: it makes one small write at a time, and throttles the producers that do not wait for syncs.
//
// The files are created for the first busy log, and removed when no log has been busy for a while. Before a log's files are
// truncated, replaced or removed, its partition must call leave(). After an error the directory is fenced
// (taken offline), and the files stay for the next start.
//
// Thread-safe. Locks, in this order: a BufferedFile's write lock, files_mutex_, a BufferedFile's state, mutex_,
// the TailStore's.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/monitoring/metrics.h"
#include "base/monitoring/trace.h"
#include "io/disk.h"
#include "log/directory/tail_index.h"
#include "log/segment/tail_file.h"

namespace millrace::partition {

class BufferedFile;
class TailPiece;
class TailStore;

class TailBuffer final : public std::enable_shared_from_this<TailBuffer> {
 public:
  struct Options {
    uint64_t bytes = 128u << 20;     // 0: no tail buffer is used
    size_t piece_bytes = 64u << 10;  // a multiple of the size of a page
    int64_t check_ms = 1'000;        // a log leaves the buffer after it was not busy for this time
  };
  struct Environment {
    io::Disk* disk = nullptr;
    io::Loop* loop = nullptr;  // for timers
    Trace trace;
    /// Called when the directory must be fenced. On any thread, possibly under locks.
    std::function<void(const std::string& directory, const Error&)> on_storage_failure;
    Counter* paced_bytes = nullptr;  // see buffered_file.h; may be null, like the next
    Counter* waits = nullptr;        // appends that waited for a write
    Counter* throttles = nullptr;    // calls of charge() that asked for a pause
  };

  TailBuffer(Environment environment, Options options, std::string data_directory);
  ~TailBuffer();

  /// For the log in this partition directory.
  log::TailFileFactory files_of(std::string partition, const Uuid& topic_id);
  /// Writes the partition's buffered bytes to their segments, and lets go of these files, so that removing them
  /// frees their space. Afterwards no start restores bytes of a segment that was not appended to since. Blocks.
  /// Errors: io_error.
  Status leave(const std::string& partition);
  /// Counts an append to any log of the directory. `synced`: its topic has durability=fsync. Returns for
  /// how many milliseconds the producer should be throttled, usually 0. Does not block.
  int64_t charge(size_t bytes, bool synced);
  /// Removes the files; call it when all logs are closed. Blocks. After an error they stay, because some
  /// records may be only there.
  Status close();

 private:
  friend class BufferedFile;
  using Pieces = std::vector<std::shared_ptr<TailPiece>>;

  // --- for BufferedFile ---
  /// Writes that run at the same time, each to another file. While the disk keeps up there is only one,
  /// so that other users of the disk wait for no more than that.
  static constexpr size_t kWritersMax = 4;
  /// The size of a write, in pieces.
  static constexpr size_t kWritePiecesMin = 2;
  static constexpr size_t kWritePiecesMax = 16;
  /// If the buffer is fuller, appends go through the page cache.
  static constexpr size_t kQuartersForAppends = 3;

  /// Whether recent appends with syncs were outweighed by heavy ones without.
  bool yields() const;
  /// False if too many files use the buffer.
  bool enroll(std::shared_ptr<BufferedFile> file);
  void withdraw(const BufferedFile& file);
  /// Has BufferedFile::work() called once, on a thread of the disk.
  void schedule(std::shared_ptr<BufferedFile> file);
  /// Starts a writer for the scheduled files, unless so many are running.
  void add_writer(size_t writers_max);
  /// Creates the files if necessary; blocks. Null if that is not possible now.
  std::shared_ptr<TailStore> open_store();
  /// The most bytes that a file collects for one write: fewer if many files share the buffer.
  size_t write_bytes() const;
  /// Takes `count` pieces or none, if necessary from those that were kept for readers.
  bool take(TailStore& store, size_t count, Pieces& out);
  void keep_for_readers(std::shared_ptr<TailPiece> retired);
  void fail(const Error& error);

  size_t kept_pieces_max() const;
  void run_writer();
  void arm_check();
  void check();
  Status remove_store();

  const Environment env_;
  const Options options_;
  const std::string directory_;
  std::atomic<bool> names_unsynced_ = false;  // a log was opened since the data directory was synced
  std::atomic<uint64_t> synced_bytes_ = 0;    // of charge(); both are halved at each check
  std::atomic<uint64_t> unsynced_bytes_ = 0;

  std::mutex files_mutex_;            // held while the files are created, synced or removed
  std::shared_ptr<TailStore> store_;  // changed under both mutexes

  mutable std::mutex mutex_;  // never held across a call to the disk
  std::vector<std::shared_ptr<BufferedFile>> enrolled_;
  std::deque<std::shared_ptr<BufferedFile>> scheduled_;
  size_t writers_ = 0;                           // that run or are about to
  std::deque<std::shared_ptr<TailPiece>> kept_;  // written pieces, the oldest first
  size_t kept_since_check_ = 0;
  size_t idle_checks_ = 0;
  size_t paused_checks_ = 0;
  bool checking_ = false;     // the timer is set
  bool unavailable_ = false;  // closed, failed or not supported: no more files are enrolled
  bool failed_ = false;
};

}  // namespace millrace::partition
