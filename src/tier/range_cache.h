// Keeps verified and decoded ranges of objects in memory. A lookup never waits: it starts the download and returns
// kPending, and the caller repeats its work when it is woken. So a download continues after the fetch that began it has
// been answered, and the next fetch finds the result.
//
// An entry is not evicted shortly after its use. If there are more readers than fit, some of them wait, instead of all
// evicting each other's downloads. Thread-safe; must be owned by a shared_ptr.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>

#include "io/clock.h"
#include "io/object_store.h"
#include "meta/tier_state.h"

namespace millrace::tier {

inline constexpr ErrorCode kPending = ErrorCode::operation_not_attempted;

/// Whether a read has failed because the object is missing or damaged, and not because of the store or the network.
constexpr bool is_lost(ErrorCode code) {
  return code == ErrorCode::not_found || code == ErrorCode::corrupt;
}

/// Whether `bytes` are those that `range` refers to. Error: corrupt.
Status verify_range(const meta::ObjectRange& range, const Slice& bytes);

/// The caller of a lookup. The cache keeps only weak references to it.
struct Waiter {
  io::Loop& loop;
  std::function<void()> wake{};  ///< runs on `loop`
  bool has_timer = false;
};
using WaiterRef = std::shared_ptr<Waiter>;

/// Calls `attempt` on `loop` until it returns something other than kPending, and passes that to `done`, perhaps before
/// this function returns. Error: request_timed_out.
void retry_while_pending(io::Loop& loop, int64_t timeout_ms, std::function<Status(const WaiterRef&)> attempt,
                         std::function<void(Status)> done);

/// `key` is that of the object.
using OnReadError = std::function<void(const std::string& key, const Error&)>;

/// `Content` is Block or Manifest.
template <class Content>
class RangeCache : public std::enable_shared_from_this<RangeCache<Content>> {
 public:
  using Ref = std::shared_ptr<const Content>;
  struct Options {
    size_t bytes_max = 0;
    int64_t protected_ms = 0;
    OnReadError on_error{};  ///< for each failed download, on any loop
  };

  RangeCache(io::ObjectStore& store, const io::Clock& clock, Options options)
      : store_(store), clock_(clock), options_(std::move(options)) {}

  /// Errors: kPending, corrupt and those of the store. An error is remembered for a second.
  Result<Ref> get(const meta::ObjectRange& range, const WaiterRef& waiter);
  /// Starts the download, unless half of the cache already waits for its first reader.
  void read_ahead(const meta::ObjectRange& range, io::Loop& loop);
  bool was_read_ahead(const meta::ObjectRange& range) const;
  /// The reader has finished with this range, so it may be evicted at once.
  void release(const meta::ObjectRange& range);
  /// Frees the entries that were not used for a minute.
  void expire();
  /// Frees all finished entries, so that the next reads show what the store has now.
  void clear();
  /// Passes an error to Options::on_error, to which a reader has added what it knows.
  void report(const meta::ObjectRange& range, const Error& error) const {
    if (options_.on_error) options_.on_error(range.key, error);
  }
  void set_rate(int64_t bytes_per_second);

 private:
  struct Entry {
    meta::ObjectRange range;
    std::optional<Result<Ref>> result{};  // nullopt during the download
    std::vector<std::weak_ptr<Waiter>> waiters{};
    int64_t used_ms = 0;
    bool was_read_ahead = false;
    bool is_unread = false;
    bool is_released = false;
  };
  using Place = typename std::list<Entry>::iterator;

  Entry* download_locked(const meta::ObjectRange& range, io::Loop& loop);
  void on_downloaded(const meta::ObjectRange& range, Result<Ref> result);
  Place evict_locked(Place entry);

  io::ObjectStore& store_;
  const io::Clock& clock_;
  const Options options_;
  mutable std::mutex mutex_;
  std::list<Entry> entries_;  // the least recently used first
  std::map<meta::ObjectRange, Place> places_;
  size_t bytes_ = 0;
  size_t unread_bytes_ = 0;
  int64_t bytes_per_second_ = INT64_MAX;
  int64_t next_download_us_ = 0;
};

}  // namespace millrace::tier
