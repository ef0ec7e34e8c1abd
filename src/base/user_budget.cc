#include "base/user_budget.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace millrace {

std::optional<std::string_view> user_to_evict(const std::map<std::string_view, size_t>& held,
                                              std::string_view user, size_t more) {
  const auto most = std::ranges::max_element(held, {}, [](const auto& each) { return each.second; });
  const size_t own = held.contains(user) ? held.at(user) : 0;
  if (most == held.end() || most->second <= own + more) return std::nullopt;
  return most->first;
}

UserBudget::Charge::Charge(UserBudget& budget, std::string_view user, size_t bytes)
    : budget_(&budget), account_(budget.accounts_.find(user)), bytes_(bytes) {
  ASSERT(bytes > 0);
  if (account_ == budget.accounts_.end()) account_ = budget.accounts_.emplace(user, 0).first;
  account_->second += bytes;
  budget.total_ += bytes;
}

UserBudget::Charge& UserBudget::Charge::operator=(Charge&& other) noexcept {
  Charge(std::move(other)).swap(*this);
  return *this;
}

UserBudget::Charge::~Charge() {
  if (budget_ == nullptr) return;
  budget_->total_ -= bytes_;
  account_->second -= bytes_;
  if (account_->second == 0) budget_->accounts_.erase(account_);
}

void UserBudget::Charge::swap(Charge& other) noexcept {
  std::swap(budget_, other.budget_);
  std::swap(account_, other.account_);
  std::swap(bytes_, other.bytes_);
}

size_t UserBudget::held_by(std::string_view user) const {
  const auto account = accounts_.find(user);
  return account == accounts_.end() ? 0 : account->second;
}

}  // namespace millrace
