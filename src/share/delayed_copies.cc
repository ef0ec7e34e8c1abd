#include "share/delayed_copies.h"

#include <algorithm>

namespace millrace::share {
namespace {

constexpr int64_t kCopyAheadMs = 60'000;

}  // namespace

DelayedCopies::DelayedCopies(DelayedRecords& records, std::shared_ptr<CopyMemory> memory)
    : records_(records), memory_(std::move(memory)) {
  ++memory_->users;
}

std::vector<Due> DelayedCopies::plan_ahead(Now now) {
  // A record can become complete without its copy, for example when it is deleted.
  while (!copies_.empty() && !records_.is_ahead(copies_.begin()->first)) erase(copies_.begin());
  const Due last =
      std::min(Due{now.wall_ms + kCopyAheadMs, Offset(INT64_MAX)}, records_.waiting().complete_to());
  if (last <= covered_ || covered_.time_ms > now.wall_ms + kCopyAheadMs / 2 || bytes_ > bytes_max() / 2)
    return {};
  const size_t count_max = (bytes_max() - bytes_) / bytes_per_copy_ + 1;
  std::vector<Due> wanted = records_.upcoming(covered_, last, count_max);
  covered_ = wanted.size() < count_max ? last : std::ranges::max(wanted);
  std::erase_if(wanted, [this](Due due) { return copies_.contains(due); });
  std::ranges::sort(wanted, {}, &Due::offset);
  return wanted;
}

std::vector<Due> DelayedCopies::plan_due(Now now) const {
  std::vector<Due> missing;
  if (is_over_limit() && has_due(now)) return missing;
  records_.for_each_due(now, [&](Due due) {
    if (!copies_.contains(due)) missing.push_back(due);
    return true;
  });
  std::ranges::sort(missing, {}, &Due::offset);
  return missing;
}

void DelayedCopies::keep_ahead(Due due, Bytes copy) {
  if (due > covered_) return;
  insert(due, std::move(copy));
  trim_after(INT64_MIN);
}

void DelayedCopies::keep_due(Due due, Bytes copy, Now now) {
  insert(due, std::move(copy));
  trim(now);
}

void DelayedCopies::drop(Due due) {
  if (const auto copy = copies_.find(due); copy != copies_.end()) erase(copy);
}

void DelayedCopies::uncover(Due first) {
  covered_ = std::min(covered_, Due{first.time_ms, first.offset - 1});
  for (auto copy = copies_.lower_bound(first); copy != copies_.end();) copy = erase(copy);
}

void DelayedCopies::trim_after(int64_t kept_ms) {
  while (is_over_limit() && copies_.rbegin()->first.time_ms > kept_ms) uncover(copies_.rbegin()->first);
}

void DelayedCopies::insert(Due due, Bytes copy) {
  const size_t bytes = copy.size() + kOverheadBytes;
  bytes_per_copy_ = (7 * bytes_per_copy_ + bytes + 7) / 8;
  if (copies_.try_emplace(due, std::move(copy)).second) bytes_ += bytes;
}

DelayedCopies::Copies::iterator DelayedCopies::erase(Copies::iterator copy) {
  bytes_ -= copy->second.size() + kOverheadBytes;
  return copies_.erase(copy);
}

bool DelayedCopies::has_due(Now now) const {
  bool found = false;
  if (copies_.empty()) return found;
  records_.for_each_due(now, [&](Due due) {
    found = copies_.contains(due);
    return !found;
  });
  return found;
}

DelayedCopies::Delivery DelayedCopies::deliver(Holder holder, Demand& demand, size_t bytes_max, Now now) {
  std::vector<std::pair<Copies::iterator, int16_t>> chosen;  // with their deliveries
  size_t bytes = 0;
  records_.for_each_due(now, [&](Due due) {
    const auto copy = copies_.find(due);
    if (copy == copies_.end()) return true;
    if (bytes + copy->second.size() > bytes_max && (demand.any || !chosen.empty())) return false;
    bytes += copy->second.size();
    chosen.emplace_back(copy, 0);
    return std::ssize(chosen) < demand.records;
  });
  for (auto& [copy, deliveries] : chosen)
    deliveries = records_.acquire(holder, copy->first.offset, demand, now);
  std::ranges::sort(chosen, {}, [](const auto& one) { return one.first->first.offset; });
  Delivery out;
  out.batches.reserve(bytes);
  for (const auto& [copy, deliveries] : chosen) {
    if (deliveries == 0) continue;
    out.acquired.push_back({copy->first.offset, copy->first.offset, deliveries});
    out.batches.append_range(copy->second);
    erase(copy);
  }
  return out;
}

}  // namespace millrace::share
