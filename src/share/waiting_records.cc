#include "share/waiting_records.h"

#include "base/assert.h"

namespace millrace::share {

void keep_earliest(std::vector<Due>& records, size_t count) {
  ASSERT(count > 0);
  if (records.size() <= count) return;
  std::ranges::nth_element(records, records.begin() + static_cast<std::ptrdiff_t>(count - 1));
  records.resize(count);
}

WaitingRecords::WaitingRecords(const WaitingSpan& stored, size_t kept_max)
    : kept_max_(kept_max), span_(stored) {
  ASSERT(kept_max_ >= 4);
  if (span_.first < span_.scanned_end) begin_search(span_.released);
}

bool WaitingRecords::add(Due due, int64_t wall_ms) {
  ASSERT(!is_released(due) && due.offset >= span_.scanned_end);
  if (due.time_ms <= wall_ms && due <= complete_to() && (heap_.empty() || due < heap_.front())) {
    span_.released = due;
    return false;
  }
  if (empty()) span_.first = due.offset;
  ++span_.count;
  keep(due);
  return true;
}

void WaitingRecords::keep(Due due) {
  if (due > horizon_) return drop(due);
  heap_.push_back(due);
  std::ranges::push_heap(heap_, std::greater());
  if (heap_.size() <= kept_max_) return;
  const auto last = heap_.begin() + static_cast<std::ptrdiff_t>(kept_max_ / 2);
  std::ranges::nth_element(heap_, last);
  horizon_ = *last;
  std::for_each(last + 1, heap_.end(), [this](Due later) { drop(later); });
  heap_.erase(last + 1, heap_.end());
  std::ranges::make_heap(heap_, std::greater());
}

void WaitingRecords::drop(Due due) {
  ++dropped_;
  first_dropped_ = std::min(first_dropped_, due.offset);
}

std::optional<Due> WaitingRecords::take_due(int64_t wall_ms) {
  if (heap_.empty() || heap_.front().time_ms > wall_ms || heap_.front() > complete_to()) return std::nullopt;
  span_.released = heap_.front();
  std::ranges::pop_heap(heap_, std::greater());
  heap_.pop_back();
  span_.count = std::max<int64_t>(span_.count - 1, 0);
  if (search_) return span_.released;
  // Finding the lowest offset reads all records, so it is done only once for a sixteenth of them.
  if (taken_since_first_ > 0 || span_.released.offset == span_.first) ++taken_since_first_;
  if (16 * taken_since_first_ > heap_.size()) find_first();
  refill();
  return span_.released;
}

void WaitingRecords::find_first() {
  taken_since_first_ = 0;
  span_.first = span_.aside.empty() ? first_dropped_ : std::min(first_dropped_, span_.aside.first);
  for (const Due& due : heap_) span_.first = std::min(span_.first, due.offset);
}

void WaitingRecords::refill() {
  if (dropped_ > 0 && heap_.size() < kept_max_ / 4) begin_search(horizon_);
}

void WaitingRecords::begin_search(Due above) {
  const Offset from = dropped_ > 0 ? first_dropped_ : span_.first;
  search_ = Search{from, span_.scanned_end};
  searched_above_ = above;
  horizon_ = kNever;
  dropped_ = 0;
  first_dropped_ = kNever.offset;
  continue_search(from);
}

void WaitingRecords::on_searched(std::span<const Due> found, Offset to) {
  ASSERT(search_.has_value());
  for (const Due& due : found) {
    if (due.offset >= search_->from && due.offset < search_->to && due > searched_above_ &&
        !span_.aside.contains(due.offset))
      keep(due);
  }
  continue_search(std::max(search_->from, to));
}

void WaitingRecords::continue_search(Offset from) {
  ASSERT(search_.has_value());
  search_->from = span_.aside.contains(from) ? span_.aside.end : from;
  if (search_->from < search_->to) return;
  search_.reset();
  span_.count = std::ssize(heap_) + dropped_;
  find_first();
  refill();
}

bool WaitingRecords::set_aside(Offset first, Offset end) {
  const AsideSpan aside{std::max(first, span_.first), std::min(end, span_.scanned_end), span_.released};
  if (empty() || aside.empty() || !span_.aside.empty()) return false;
  span_.aside = aside;
  const size_t forgotten = std::erase_if(heap_, [&](Due due) { return aside.contains(due.offset); });
  std::ranges::make_heap(heap_, std::greater());
  span_.count = std::max<int64_t>(span_.count - static_cast<int64_t>(forgotten), 0);
  search_ ? continue_search(search_->from) : refill();
  return true;
}

void WaitingRecords::take_back(Due due) {
  ASSERT(!search_ && !is_released(due) && span_.aside.contains(due.offset));
  ++span_.count;
  keep(due);
}

void WaitingRecords::set_aside_first(Offset first) {
  ASSERT(!search_);
  span_.aside.first = std::max(span_.aside.first, first);
  if (!span_.aside.empty()) return;
  span_.aside = {};
  find_first();
  refill();
}

std::vector<Due> WaitingRecords::upcoming(Due after, Due last, size_t count_max) const {
  std::vector<Due> found;
  // The standard lays out a heap so that the children of `i` are `2i + 1` and `2i + 2`, and they are later than their parent.
  auto due = heap_.begin();
  for (size_t i = 0, end = 1; i < std::min(end, heap_.size()); ++i, ++due) {
    if (*due > last) continue;
    end = 2 * i + 3;
    if (*due > after) found.push_back(*due);
    if (found.size() <= 2 * count_max) continue;
    keep_earliest(found, count_max);
    last = found.back();
  }
  keep_earliest(found, count_max);
  return found;
}

WaitingSpan WaitingRecords::span() const {
  return empty() ? WaitingSpan{span_.scanned_end, span_.scanned_end, span_.released, 0} : span_;
}

}  // namespace millrace::share
