// The stores of one task, active or standby, and their positions in the changelogs.
//
// Writes stay in a cache. Only checkpoint() moves them to the backend, in one atomic step together with the
// positions, and it is called only when everything is committed. So the backend always holds exactly the
// changelogs up to the positions, under both processing guarantees.
//
//   start, standby   from position(): restore() for each record; after each batch set_position(), checkpoint()
//   commit           flush(); commit the output; set_position(); checkpoint(). Commit early if full().
//   abort, crash     destroy the object, and start again
#pragma once

#include <memory>
#include <vector>

#include "base/result.h"
#include "platform/service/budget.h"
#include "platform/streams/state/store.h"

namespace millrace::streams {

class StateBackend;

struct StateOptions {
  /// The size of the cache from which full() is true.
  size_t cache_bytes = 16 << 20;
  /// True: flush() logs only the last value of each key. False: each put is logged at once.
  bool coalesce = false;
  /// A checkpoint is due when the positions have advanced by this much. It bounds the replay after a crash.
  int64_t checkpoint_records = 500'000;
  /// Identifies the changelogs, for example by their topic ids. State of another origin is discarded.
  std::string origin = {};
  /// Of an application that is not worth the last free bytes: see StateLimits.
  bool transient = false;
  /// Memory from which the cache grows beyond `cache_bytes` while it has to read keys back from the backend. It must
  /// outlive the task. Null: the size is fixed.
  service::Budget* shared_cache = nullptr;
};

/// Lets saved state prove that it belongs to the changelog as it is now.
struct ChangelogMark {
  int64_t offset = -1;      ///< of the last record that the store contains
  int64_t checksum = 0;     ///< of that record's timestamp and headers, which name its writer
  int64_t complete_ms = 0;  ///< wall clock: when the store last had all records, or began to be restored
};

/// Takes a changelog record of the store with this index. The views are valid during the call.
using ChangelogWriter =
    std::function<void(size_t store, ByteView key, std::optional<ByteView> value, int64_t timestamp)>;

enum class Checkpoint : uint8_t { if_due, now };

/// A store is addressed by its index in `specs`.
class TaskState {
 public:
  /// Empty state without files. StateDirectory::open_task() gives state in RocksDB.
  static std::unique_ptr<TaskState> in_memory(std::vector<StoreSpec> specs, StateOptions options = {});
  /// Continues from the last checkpoint in `backend`, unless that has other stores or another origin.
  static Result<std::unique_ptr<TaskState>> open(std::shared_ptr<StateBackend> backend,
                                                 std::vector<StoreSpec> specs, StateOptions options);
  virtual ~TaskState() = default;

  virtual const std::vector<StoreSpec>& specs() const = 0;
  /// The store must be of that kind.
  virtual KeyValueStore& key_value(size_t store) = 0;
  virtual WindowStore& window(size_t store) = 0;
  virtual SessionStore& session(size_t store) = 0;

  /// If stores are missing keys in their caches, calls `announce` with a number of records. It should pass the keys of about
  /// so many coming records to StateStore::prefetch(), and use the stores in no other way. They are then loaded together.
  virtual void read_ahead(const std::function<void(size_t records)>& announce) = 0;

  /// Without a writer, changelog records are dropped.
  virtual void set_changelog(ChangelogWriter writer) = 0;
  /// Passes coalesced writes to the changelog and to the flush listeners. Returns status().
  virtual Status flush() = 0;
  /// The first error of the backend. Results that were computed after it are wrong and must not be sent.
  virtual const Status& status() const = 0;

  /// Applies a committed changelog record. A key that is too short for the kind of store is skipped.
  virtual void restore(size_t store, ByteView key, std::optional<ByteView> value, int64_t timestamp) = 0;
  /// The offset of the first changelog record that the store does not contain; 0 for a new store.
  virtual int64_t position(size_t store) const = 0;
  virtual void set_position(size_t store, int64_t offset) = 0;
  /// Saved with the position.
  virtual ChangelogMark& mark(size_t store) = 0;
  /// The greatest window start or session end in the store, or -1. Entries expire StoreSpec::retention_ms before it.
  virtual int64_t latest_time(size_t store) const = 0;
  /// Entries expire as if no latest_time() were beyond this time.
  virtual void limit_expiry(int64_t time_ms) = 0;
  /// Makes state and positions durable, and enlarges or empties a full cache. Blocks. Every write so far must be flushed
  /// and committed. A checkpoint is due if full(), or after StateOptions::checkpoint_records.
  virtual Status checkpoint(Checkpoint when) = 0;
  /// Deletes all state and resets the positions, for example when a position is beyond the changelog's end.
  virtual Status wipe() = 0;

  /// The cache grows until the next checkpoint, also by reads. Check this after each batch of records.
  virtual bool full() const = 0;
  virtual size_t cached_bytes() const = 0;
  virtual void set_cache_bytes(size_t bytes) = 0;
};

}  // namespace millrace::streams
