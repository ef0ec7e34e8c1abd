// A segment file in the tail buffer (tail_buffer.h). Positions in the file, in this order:
//
//   from_      the first byte that a piece may have; older bytes are only in the plain file
//   written_   the plain file has the bytes below it
//   end_       the end of the buffered bytes
//   reserved_  blocks are reserved up to here. No byte beyond it is buffered, so a full disk refuses an append
//              before it is acknowledged.
//
// The plain file is always a prefix of the segment. One write runs at a time. It is *paced* if it waits until the
// disk has taken its bytes (io::File::write_out), so that no backlog builds up in the page cache.
//
// The fuller the buffer, the more the page cache absorbs: from a half on, the disk's threads no longer pace their
// writes; from three quarters on, appends write to the file themselves. The last quarter is for files whose write
// is running, which an append would have to wait for. An append waits only if that quarter, or the file's reserved
// blocks, are used up before the write ends. While the buffer yields to syncs, the disk's threads always pace.
//
// Thread-safe; the calls of append(), seal(), write_at() and truncate() are serialised by the log's owner.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "partition/write/tail_buffer.h"

namespace millrace::partition {

class BufferedFile final : public log::TailFile, public std::enable_shared_from_this<BufferedFile> {
 public:
  BufferedFile(const std::shared_ptr<TailBuffer>& buffer, std::shared_ptr<io::File> plain,
               log::SegmentName name);

  // --- log::TailFile ---
  Result<bool> append(uint64_t position, std::span<const ByteView> pieces, size_t bytes,
                      bool wanted) override;
  Status seal(uint64_t size) override;

  // --- io::File ---
  Result<size_t> read_at(uint64_t position, MutableByteView out) const override;
  Result<std::optional<size_t>> read_at_cached(uint64_t position, MutableByteView out) const override;
  io::ByteSource source_of(uint64_t position, size_t length) const override;
  /// Only after append() has returned false.
  Status write_at(uint64_t position, std::span<const ByteView> pieces) override;
  using File::write_at;
  Status truncate(uint64_t size) override;
  Status sync() override;
  /// Also forgets the pieces of the range that are kept only for readers.
  void forget_cached(uint64_t position, size_t length) const override;
  bool reserve(uint64_t size) override { return plain_->reserve(size); }
  Result<uint64_t> size() const override;
  const std::string& path() const override { return plain_->path(); }

  // --- for the TailBuffer ---
  const std::string& partition() const { return name_.partition; }
  /// Called at each of the buffer's checks. Does not block.
  void check(TailBuffer& buffer);
  /// Does the next step of what was scheduled. Blocks. True: call it again.
  bool work(TailBuffer& buffer);
  /// Writes all buffered bytes, then leaves the buffer, unless more was appended meanwhile. Blocks. Errors:
  /// io_error.
  Status withdraw(TailBuffer& buffer);

 private:
  struct Slot {
    mutable std::weak_ptr<const TailPiece> piece;  // expires when it is no longer kept for readers
    std::shared_ptr<TailPiece> held;               // until it is retired
  };
  /// Bytes from a position on that are in one place.
  struct Run {
    std::shared_ptr<const TailPiece> piece;  // null: the plain file
    size_t length = 0;
  };

  using Lock = std::unique_lock<std::mutex>;

  /// Takes `lock`, which holds mutex_, and may release it.
  Result<bool> place(TailBuffer& buffer, Lock& lock, uint64_t position, std::span<const ByteView> pieces,
                     size_t bytes, bool wanted);
  /// Writes all buffered bytes and retires their pieces. Blocks.
  Status drain();
  /// Releases `lock`, and has work() called if there is any.
  void schedule(TailBuffer& buffer, Lock& lock);

  // With mutex_ held:
  Result<bool> store_locked(TailBuffer& buffer, uint64_t position, std::span<const ByteView> pieces,
                            size_t bytes);
  Status copy_locked(std::span<const ByteView> pieces);
  bool has_work_locked() const;
  bool must_prepare_locked() const;
  /// How many writes of the size that suits the file's traffic are waiting.
  uint64_t waiting_writes_locked() const;
  uint64_t traffic_locked() const { return std::max(offered_bytes_, offered_before_); }  // bytes per check
  uint64_t reserve_ahead_locked() const;
  bool recycles_pages_locked(const TailBuffer& buffer) const;
  Status retire_locked(bool also_last);
  size_t slot_of(uint64_t position) const { return (position - slots_from_) / options_.piece_bytes; }
  Error fail_locked(const Error& why);

  // With write_mutex_ held:
  void prepare(TailBuffer& buffer);
  Status write_up_to(uint64_t end, bool may_pace);
  Status write_range(uint64_t from, uint64_t to) const;
  Status write_all(bool may_pace);
  Status write_and_retire_all(bool may_pace);
  Status finish_seal();
  void release_reserved();

  /// Whether the position is more than the traffic of one check before the end.
  bool is_late(uint64_t position) const;
  Run run_at(uint64_t position, size_t length) const;
  Result<std::optional<size_t>> read(uint64_t position, MutableByteView out, bool cached_only) const;

  const std::weak_ptr<TailBuffer> buffer_;
  const TailBuffer::Options options_;
  const std::shared_ptr<io::File> plain_;
  const log::SegmentName name_;

  std::mutex write_mutex_;           // held across writes
  std::atomic<uint32_t> syncs_ = 0;  // that are running; raised under write_mutex_
  std::mutex size_mutex_;  // keeps the owner's calls from changing the size during release_reserved()

  mutable std::mutex mutex_;          // guards the rest; never held across a call to a file
  std::shared_ptr<TailStore> store_;  // null: nothing can be buffered now
  std::deque<Slot> slots_;            // one for each piece_bytes from slots_from_ on
  uint64_t slots_from_ = 0;
  uint64_t retired_ = 0;  // the slots below this position hold no piece
  uint64_t from_ = 0;
  uint64_t written_ = 0;
  uint64_t end_ = 0;
  uint64_t reserved_ = 0;
  uint64_t offered_end_ = 0;                              // of the last append that wanted the buffer
  uint64_t offered_bytes_ = 0;                            // by such appends, since the last check
  uint64_t offered_before_ = 0;                           // between the two last checks
  size_t write_bytes_ = 0;                                // at most so many bytes are collected for one write
  uint32_t recent_syncs_ = 0;                             // halved at each check
  mutable std::atomic<uint32_t> late_reader_checks_ = 0;  // left, since a reader was last behind the buffer
  std::optional<uint64_t> sealed_at_;
  Status failure_;
  bool enrolled_ = false;
  bool scheduled_ = false;
  bool overdue_ = false;  // has asked for another writer since it was scheduled
  bool leaving_ = false;  // the next work() withdraws
  bool stalled_ = false;  // prepare() has failed; it is tried again after the next check
};

}  // namespace millrace::partition
