#include "share/waiting_records.h"

#include <queue>

#include "base/assert.h"

namespace millrace::share {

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
  if (dropped_ > 0 && heap_.size() < kept_max_ / 4) begin_search(horizon_);
  return span_.released;
}

void WaitingRecords::find_first() {
  taken_since_first_ = 0;
  span_.first = first_dropped_;
  for (const Due& due : heap_) span_.first = std::min(span_.first, due.offset);
}

void WaitingRecords::begin_search(Due above) {
  search_ = Search{dropped_ > 0 ? first_dropped_ : span_.first, span_.scanned_end};
  searched_above_ = above;
  horizon_ = kNever;
  dropped_ = 0;
  first_dropped_ = kNever.offset;
}

void WaitingRecords::on_searched(std::span<const Due> found, Offset to) {
  ASSERT(search_.has_value());
  for (const Due& due : found) {
    if (due.offset >= search_->from && due.offset < search_->to && due > searched_above_) keep(due);
  }
  search_->from = std::max(search_->from, to);
  if (search_->from < search_->to) return;
  search_.reset();
  span_.count = std::ssize(heap_) + dropped_;
  find_first();
  if (dropped_ > 0 && heap_.size() < kept_max_ / 4) begin_search(horizon_);
}

std::vector<Due> WaitingRecords::upcoming(int64_t until_ms, size_t count_max) const {
  // The standard lays out a heap so that the children of `i` are `2i + 1` and `2i + 2`.
  using Node = std::pair<Due, size_t>;
  std::priority_queue<Node, std::vector<Node>, std::greater<>> next;
  const auto reach = [&](size_t i) {
    if (i < heap_.size() && heap_[i].time_ms <= until_ms) next.emplace(heap_[i], i);
  };
  std::vector<Due> found;
  for (reach(0); !next.empty() && found.size() < count_max;) {
    const auto [due, i] = next.top();
    next.pop();
    found.push_back(due);
    reach(2 * i + 1);
    reach(2 * i + 2);
  }
  return found;
}

WaitingSpan WaitingRecords::span() const {
  return empty() ? WaitingSpan{span_.scanned_end, span_.scanned_end, span_.released, 0} : span_;
}

}  // namespace millrace::share
