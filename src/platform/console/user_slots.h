// Counts the calls that run at once, so that no user takes all of them. Thread-safe.
#pragma once

#include <memory>
#include <mutex>
#include <set>

#include "base/user_budget.h"

namespace millrace::console {

class UserSlots {
 public:
  /// `factor` is that of within_share().
  UserSlots(size_t count, size_t factor) : count_(count), factor_(factor) {}

  /// The slot is taken until the result is destroyed, which must not outlive this object. Null if there is none for this
  /// user. Without logins `user` is empty, and can have all.
  std::shared_ptr<void> take(const std::string& user) {
    const std::lock_guard lock(mutex_);
    const size_t own = user.empty() ? 0 : users_.count(user);
    if (!within_share(own, users_.size() + 1, count_, factor_)) return nullptr;
    return {this, [this, slot = users_.insert(user)](void*) {
              const std::lock_guard again(mutex_);
              users_.erase(slot);
            }};
  }

 private:
  const size_t count_, factor_;
  std::mutex mutex_;
  std::multiset<std::string> users_;
};

}  // namespace millrace::console
