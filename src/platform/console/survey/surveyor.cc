#include "platform/console/survey/surveyor.h"

#include <algorithm>

#include "platform/blocking/without_exceptions.h"

namespace millrace::console {
namespace {

constexpr int64_t kWatchedForMs = 20'000;
constexpr int64_t kWatchedPauseMs = 2'000;
constexpr int64_t kUnwatchedPauseMs = 15'000;
constexpr int64_t kSlowSurveyMs = 2'000;  // a survey that takes longer has waited for a silent broker

}  // namespace

int64_t Surveyor::Schedule::due_ms(int64_t now_ms) const {
  const int64_t cost_ms = std::min(took_ms, kSlowSurveyMs);
  if (now_ms - watched_ms >= kWatchedForMs) return ended_ms + std::max(kUnwatchedPauseMs, 49 * cost_ms);
  return ended_ms + std::max(urgent ? 0 : kWatchedPauseMs, 4 * cost_ms);
}

Surveyor::Surveyor(const blocking::Session& root, size_t visitors_max, int64_t idle_ms)
    : root_(root),
      visitors_max_(visitors_max),
      idle_ms_(idle_ms),
      wakeup_(root.environment().new_wakeup()),
      thread_(root.environment().start_thread("console-survey", [this] { run(); })) {}

Surveyor::~Surveyor() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wakeup_->notify();
  thread_.reset();
}

void Surveyor::watch(const std::shared_ptr<Visitor>& visitor, bool at_once) {
  const std::lock_guard lock(mutex_);
  Schedule& schedule = schedules_[visitor];
  schedule.watched_ms = root_.mono_ms();
  schedule.urgent |= at_once;
  if (schedules_.size() > visitors_max_)
    schedules_.erase(
        std::ranges::min_element(schedules_, {}, [](const auto& s) { return s.second.watched_ms; }));
  wakeup_->notify();
}

void Surveyor::keep(const std::shared_ptr<Visitor>& visitor) {
  const std::lock_guard lock(mutex_);
  schedules_[visitor] = {.kept = true, .ended_ms = root_.mono_ms()};
  wakeup_->notify();
}

void Surveyor::forget(const http::Credentials& login) {
  const std::lock_guard lock(mutex_);
  std::erase_if(schedules_, [&](const auto& s) {
    const http::Credentials& own = s.first->first_credentials();
    return !s.second.kept && own.user == login.user &&
           (own.secret == login.secret || own.session == login.session);
  });
}

void Surveyor::run() {
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    const int64_t now_ms = root_.mono_ms();
    std::erase_if(schedules_,
                  [&](const auto& s) { return !s.second.kept && now_ms - s.second.watched_ms > idle_ms_; });
    const auto next =
        std::ranges::min_element(schedules_, {}, [&](const auto& s) { return s.second.due_ms(now_ms); });
    const int64_t wait_ms = next == schedules_.end() ? idle_ms_ : next->second.due_ms(now_ms) - now_ms;
    if (wait_ms > 0) {
      lock.unlock();
      wakeup_->wait(wait_ms);
      lock.lock();
      continue;
    }
    const std::shared_ptr<Visitor> visitor = next->first;
    next->second.urgent = false;
    lock.unlock();
    // After a failure the figures grow old, and the pages show their age.
    (void)blocking::without_exceptions([&]() -> Status {
      TRY_ASSIGN(Survey survey, take_survey(visitor->session(), *visitor->history.latest()));
      visitor->history.add(std::move(survey));
      return {};
    });
    lock.lock();
    if (const auto still = schedules_.find(visitor); still != schedules_.end()) {
      still->second.ended_ms = root_.mono_ms();
      still->second.took_ms = still->second.ended_ms - now_ms;
    }
  }
}

}  // namespace millrace::console
