// Lets a page repeat a change whose answer it did not get, without a second effect. The page gives each change a random id in
// the header x-attempt. A repetition has the same id, and the milliseconds since the first request in x-attempt-age.
#pragma once

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>

#include "platform/http/message.h"
#include "platform/serde/json/document.h"

namespace millrace::console {

/// What the requests with one id share.
struct Attempt {
  std::optional<http::Response> response;  ///< once a request that is not a stream has ended
  serde::Json progress;                    ///< how far a stream has got; its handler chooses the form

 private:
  friend class Attempts;
  std::timed_mutex running_;
  std::shared_ptr<std::atomic<bool>> stop_;  // of the running stream; guarded by Attempts::mutex_
};

/// Thread-safe. Remembers the latest kKeptMax ids.
class Attempts {
 public:
  static constexpr size_t kKeptMax = 1'024;

  explicit Attempts(int64_t now_ms) : known_since_ms_(now_ms) {}

  /// The caller has the attempt to itself until it drops the result. An earlier stream with this id is stopped first; `stop`
  /// is the flag of the new one, or null. A request without an id gets an attempt of its own. Errors: invalid_argument (the
  /// first request may have been forgotten), already_exists (it still runs).
  Result<std::shared_ptr<Attempt>> begin(const http::Request& request, int64_t now_ms,
                                         std::shared_ptr<std::atomic<bool>> stop);
  /// Ends the stream that the caller has begun with `id`. Unlike a closed connection, this lets it report what it has done.
  void stop(const http::Request& request, std::string_view id, int64_t now_ms);

 private:
  using Key = std::pair<std::string, std::string>;  // the user and the id

  std::shared_ptr<Attempt> find_or_add(const Key& key, int64_t now_ms);

  std::mutex mutex_;  // guards the members below
  std::map<Key, std::shared_ptr<Attempt>> attempts_;
  std::deque<std::pair<Key, int64_t>> begun_ms_;  // the oldest first
  int64_t known_since_ms_;
};

}  // namespace millrace::console
