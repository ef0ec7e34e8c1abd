// The ordered map of bytes below the cache of a task. It changes only at checkpoints, each of which is one
// atomic batch of sorted keys.
#pragma once

#include <memory>

#include "base/result.h"
#include "platform/streams/state/store.h"

namespace millrace::streams {

class BackendCursor {
 public:
  struct Pair {
    ByteView key;
    ByteView value;
  };

  virtual ~BackendCursor() = default;
  /// Starts a scan of from <= key < to. The cursor copies the bounds.
  virtual void start(ByteView from, ByteView to, ScanOrder order) = 0;
  /// Like start() in ascending order, but only if the last scan has stopped at the first such key. So it needs no search.
  virtual bool resume(ByteView /*from*/, ByteView /*to*/) { return false; }
  /// The next pair, valid until the next call. No value: the end of the scan, or an error.
  virtual std::optional<Pair> next() = 0;
};

class StateBackend {
 public:
  static constexpr size_t kKeysMax = 32;

  virtual ~StateBackend() = default;

  /// The first error of any call. No batch is applied after it.
  const Status& status() const { return status_; }

  /// Valid until the next get, commit or clear.
  virtual std::optional<ByteView> get(ByteView key) = 0;
  /// Looks up at most kKeysMax ascending keys, and calls `found` with the index and the value of each that exists.
  virtual void get_each(std::span<const ByteView> keys, const std::function<void(size_t, ByteView)>& found) {
    for (size_t i = 0; i < keys.size(); ++i) {
      if (const std::optional<ByteView> value = get(keys[i])) found(i, *value);
    }
  }
  /// Only after the first commit. The cursor must be destroyed before the next commit or clear.
  virtual std::unique_ptr<BackendCursor> cursor() = 0;

  /// Adds to the batch; keys must ascend. No value deletes the key.
  virtual void put(ByteView key, std::optional<ByteView> value) = 0;
  /// Adds the deletion of from <= key < to. The batch must have no key in this range.
  virtual void erase(ByteView from, ByteView to) = 0;
  /// Applies the batch, which must not be empty, and makes it durable.
  virtual void commit() = 0;
  /// Deletes everything.
  virtual void clear() = 0;

 protected:
  Status status_;
};

std::shared_ptr<StateBackend> make_memory_backend();

}  // namespace millrace::streams
