// Rules for a table that the clients of several users fill, so that no user can take it from the others.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace millrace {

/// Whether a user may hold `own` bytes of a table that then has `total` of at most `limit` bytes. A user may hold
/// `factor` times what stays free ("dynamic thresholds", Choudhury and Hahne, 1998). With factor 1 a single user
/// gets half of the table, and the next user half of the rest.
constexpr bool within_share(size_t own, size_t total, size_t limit, size_t factor = 1) {
  return total <= limit && own <= factor * (limit - total);
}

/// For a full table whose entries may be evicted: the user who has to give way when `user` needs `more`
/// entries. That is the user who holds most, unless `user` would then hold as many.
std::optional<std::string_view> user_to_evict(const std::map<std::string_view, size_t>& held,
                                              std::string_view user, size_t more = 1);

/// The bytes that each user holds in one table. It must outlive its charges.
class UserBudget {
  using Accounts = std::map<std::string, size_t, std::less<>>;

 public:
  /// Counts bytes for a user until it is destroyed.
  class Charge {
   public:
    Charge() = default;
    /// `bytes` must not be 0.
    Charge(UserBudget& budget, std::string_view user, size_t bytes);
    Charge(Charge&& other) noexcept { swap(other); }
    Charge& operator=(Charge&& other) noexcept;
    ~Charge();

    size_t bytes() const { return bytes_; }
    std::string_view user() const { return budget_ == nullptr ? std::string_view() : account_->first; }

   private:
    void swap(Charge& other) noexcept;

    UserBudget* budget_ = nullptr;
    Accounts::iterator account_{};
    size_t bytes_ = 0;
  };

  UserBudget() = default;
  UserBudget(const UserBudget&) = delete;
  UserBudget& operator=(const UserBudget&) = delete;

  size_t total() const { return total_; }
  size_t held_by(std::string_view user) const;
  /// Whether the user is within_share() with `more` further bytes.
  bool admits(std::string_view user, size_t more, size_t limit, size_t factor = 1) const {
    return within_share(held_by(user) + more, total_ + more, limit, factor);
  }

 private:
  Accounts accounts_;  // none is 0
  size_t total_ = 0;
};

}  // namespace millrace
