#include "platform/console/attempts.h"

#include "base/strings/text.h"

namespace millrace::console {
namespace {

constexpr size_t kAttemptIdBytesMax = 64;
constexpr std::chrono::seconds kEarlierRequestWait{30};

}  // namespace

std::shared_ptr<Attempt> Attempts::find_or_add(const Key& key, int64_t now_ms) {
  if (const auto found = attempts_.find(key); found != attempts_.end()) return found->second;
  if (begun_ms_.size() == kKeptMax) {
    attempts_.erase(begun_ms_.front().first);
    known_since_ms_ = begun_ms_.front().second + 1;
    begun_ms_.pop_front();
  }
  begun_ms_.emplace_back(key, now_ms);
  return attempts_[key] = std::make_shared<Attempt>();
}

Result<std::shared_ptr<Attempt>> Attempts::begin(const http::Request& request, int64_t now_ms,
                                                 std::shared_ptr<std::atomic<bool>> stop) {
  const Key key(request.principal.text, request.header("x-attempt").substr(0, kAttemptIdBytesMax));
  if (key.second.empty()) return std::make_shared<Attempt>();
  const std::optional<int64_t> age_ms =
      parse_integer<int64_t>(request.header("x-attempt-age"), 0, INT64_MAX / 2);
  std::unique_lock lock(mutex_);
  if (age_ms && !attempts_.contains(key) && now_ms - *age_ms < known_since_ms_)
    return Error(
        ErrorCode::invalid_argument,
        "The console cannot tell whether the first attempt took effect, because it has restarted since. "
        "Check that first: the next attempt counts as a new one.");
  const std::shared_ptr<Attempt> attempt = find_or_add(key, now_ms);
  // A stop can overtake the request that it is meant for.
  if (stop && attempt->stop_ && !age_ms) *stop = attempt->stop_->load();
  if (const auto earlier = std::exchange(attempt->stop_, std::move(stop))) *earlier = true;
  lock.unlock();
  if (!attempt->running_.try_lock_for(kEarlierRequestWait))
    return Error(ErrorCode::already_exists,
                 "The first attempt is still running. Try again to get its result.");
  return std::shared_ptr<Attempt>(attempt.get(), [attempt](Attempt*) { attempt->running_.unlock(); });
}

void Attempts::stop(const http::Request& request, std::string_view id, int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  auto& flag =
      find_or_add({request.principal.text, std::string(id.substr(0, kAttemptIdBytesMax))}, now_ms)->stop_;
  if (!flag) flag = std::make_shared<std::atomic<bool>>();
  *flag = true;
}

}  // namespace millrace::console
