#include "share/share_partition.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/assert.h"

namespace millrace::share {
namespace {

bool well_formed(std::span<const Acknowledgement> acknowledgements, bool may_renew) {
  const auto type_max = static_cast<int8_t>(may_renew ? AcknowledgeType::renew : AcknowledgeType::reject);
  Offset previous = kNoOffset;
  for (const Acknowledgement& a : acknowledgements) {
    if (a.first <= previous || a.last < a.first) return false;
    if (a.types.size() != 1 && std::ssize(a.types) - 1 != a.last - a.first) return false;
    if (std::ranges::any_of(a.types, [&](int8_t t) { return t < 0 || t > type_max; })) return false;
    previous = a.last;
  }
  return true;
}

}  // namespace

// Returns the range that begins at `at`. Records from the end offset up to `at` are added as available.
SharePartition::Ranges::iterator SharePartition::split(Offset at) {
  ASSERT(at >= start_);
  if (at > end_) ranges_.emplace(std::exchange(end_, at), Range{at});
  if (at == end_) return ranges_.end();
  const auto around = std::prev(ranges_.upper_bound(at));
  if (around->first == at) return around;
  const auto second = ranges_.emplace_hint(std::next(around), at, around->second);
  around->second.end = at;
  return second;
}

template <class Change>
void SharePartition::for_each_in(Offset from, Offset to, Change change) {
  from = std::max(from, start_);
  if (from >= to) return;
  const auto stop = split(to);
  for (auto it = split(from); it != stop; ++it) change(it->first, it->second);
}

SharePartition::SharePartition(const State& stored, DeliveryLimits limits)
    : limits_(limits), start_(stored.start), end_(stored.start), delayed_(stored, limits) {
  ASSERT(start_.v >= 0);
  for (const StateBatch& b : stored.batches) {
    for_each_in(b.first, b.last + 1, [&](Offset, Range& r) {
      r.state = b.state == RecordState::acquired ? RecordState::available : b.state;
      r.deliveries = b.deliveries;
      r.rejected = b.state == RecordState::archiving && b.deliveries < limits_.deliveries_max;
      r.waits = delayed_.is_used() && b.state == RecordState::archived && b.deliveries == 0;
    });
  }
  normalize();
}

// --- acquisition ---

std::optional<Offset> SharePartition::next_offset() const {
  const std::optional<Offset> next =
      first_available_ || in_flight() >= limits_.in_flight_max ? first_available_ : end_;
  return delayed_.is_full() && next >= delayed_.waiting().scanned_end() ? std::nullopt : next;
}

bool SharePartition::is_undelivered(Offset offset) const {
  if (offset < start_ || offset >= end_) return offset >= end_;
  const Range& r = std::prev(ranges_.upper_bound(offset))->second;
  return r.state == RecordState::available && r.deliveries == 0;
}

Offset SharePartition::schedule(std::span<const Due> times, Offset to, Now now) {
  for (const Due& due : times) {
    if (due.offset < delayed_.waiting().scanned_end() || due.offset >= to || !is_undelivered(due.offset))
      continue;
    // The records before a waiting one become a range of their own, so their number must stay within the limit.
    if (delayed_.is_full() ||
        (due.offset > end_ && in_flight() + (due.offset - end_) >= limits_.in_flight_max)) {
      to = due.offset;
      break;
    }
    if (!delayed_.add(due, now)) continue;
    ++waiting_count_;
    if (due.offset == end_ && !ranges_.empty() && ranges_.rbegin()->second.waits) {
      ranges_.rbegin()->second.end = ++end_;
      ranges_.rbegin()->second.changed = true;
      continue;
    }
    for_each_in(due.offset, due.offset + 1, [this](Offset first, Range& r) {
      settle(first, r, AcknowledgeType::gap);
      r.waits = true;
    });
  }
  delayed_.set_scanned_end(to);
  if (!times.empty()) normalize();
  return to;
}

std::vector<Acquired> SharePartition::acquire(Holder holder, Offset from, Offset to,
                                              std::span<const LogBatch> batches, Demand& demand, Now now) {
  ASSERT(from <= end_);
  std::vector<Acquired> out;
  bool whole = true;
  for (const LogBatch& batch : batches) {
    if (batch.first >= to) break;
    skip(from, batch.first);
    whole = acquire_batch(holder, std::max({from, batch.first, start_}), std::min(batch.last + 1, to), demand,
                          now, out);
    if (!whole) break;
    from = std::max(from, batch.last + 1);
  }
  if (whole) skip(from, to);
  normalize();
  return out;
}

void SharePartition::skip(Offset from, Offset to) {
  if (from >= to) return;
  for_each_in(from, to, [this](Offset first, Range& r) {
    if (r.state == RecordState::available) settle(first, r, AcknowledgeType::gap);
  });
  if (from <= start_) normalize();  // the skipped records must not count as in flight
}

// False if a limit was reached before `to`.
bool SharePartition::acquire_batch(Holder holder, Offset from, Offset to, Demand& demand, Now now,
                                   std::vector<Acquired>& out) {
  if (demand.records <= 0) return false;
  while (from < to) {
    int64_t count = demand.exact ? std::min(to - from, demand.records) : to - from;
    if (count <= 0) return false;
    if (from == end_) {
      const int64_t room = limits_.in_flight_max - in_flight();
      if (room <= 0) return false;
      split(from + std::min(count, demand.exact ? room : room + kOvershootMax));
    }
    Range& r = split(from)->second;
    if (r.state == RecordState::available) {
      const bool alone = limits_.is_delivered_alone(r.deliveries);
      if (alone && demand.any) {
        demand.records = 0;
        return false;
      }
      count = alone ? 1 : std::min(count, r.end - from);
      split(from + count);
      r.state = RecordState::acquired;
      ++r.deliveries;
      r.holder = holder;
      r.lock_end_ms = now.mono_ms + limits_.lock_ms;
      if (!out.empty() && out.back().last + 1 == from && out.back().deliveries == r.deliveries) {
        out.back().last = r.end - 1;
      } else {
        out.push_back({from, r.end - 1, r.deliveries});
      }
      demand.any = true;
      demand.records = alone ? 0 : demand.records - count;
      if (alone) return false;
    }
    from = r.end;
  }
  return true;
}

// --- the end of a delivery ---

// Calls `delayed` for each offset from `from` to `to` that has a state in delayed_, and `in_order` for the stretches between.
// Stops when one of them returns false.
template <class InOrder, class Delayed>
bool SharePartition::for_each_part(Offset from, Offset to, InOrder in_order, Delayed delayed) const {
  while (from < to) {
    const Offset open = std::min(delayed_.next_open(from), to);
    if (open == from ? !delayed(from) : !in_order(from, open)) return false;
    from = std::max(open, from + 1);
  }
  return true;
}

ErrorCode SharePartition::acknowledge(Holder holder, std::span<const Acknowledgement> acknowledgements,
                                      bool may_renew, Now now) {
  if (!well_formed(acknowledgements, may_renew)) return ErrorCode::invalid_request;
  for (const Acknowledgement& a : acknowledgements) {
    const bool is_held =
        a.last.v < INT64_MAX &&
        for_each_part(
            a.first, a.last + 1, [&](Offset from, Offset to) { return holds(holder, from, to - 1); },
            [&](Offset offset) { return delayed_.is_held_by(holder, offset); });
    if (!is_held) return ErrorCode::invalid_record_state;
  }
  for (const Acknowledgement& a : acknowledgements) {
    for (auto run = a.types.begin(); run != a.types.end();) {
      const auto next = std::find_if(run, a.types.end(), [&](int8_t t) { return t != *run; });
      const Offset to = next == a.types.end() ? a.last + 1 : a.first + (next - a.types.begin());
      const auto type = static_cast<AcknowledgeType>(*run);
      const auto in_order = [&](Offset from, Offset end) {
        for_each_in(from, end, [&](Offset first, Range& r) { settle(first, r, type, now); });
        return true;
      };
      for_each_part(a.first + (run - a.types.begin()), to, in_order, [&](Offset offset) {
        delayed_.acknowledge(offset, type, now);
        return true;
      });
      run = next;
    }
  }
  normalize();
  return ErrorCode::none;
}

bool SharePartition::holds(Holder holder, Offset first, Offset last) const {
  // Such a record may be waiting again, after an earlier leader has delivered it.
  if (std::max(first, delayed_.first_offset()) < std::min(last + 1, start_)) return false;
  if (last < start_) return true;
  if (last >= end_) return false;
  return std::all_of(std::prev(ranges_.upper_bound(std::max(first, start_))), ranges_.upper_bound(last),
                     [&](const auto& entry) {
                       return entry.second.state == RecordState::acquired && entry.second.holder == holder;
                     });
}

void SharePartition::release_all(Holder holder, Now now) {
  delayed_.release_all(holder, now);
  for (auto& [first, r] : ranges_) {
    if (r.state == RecordState::acquired && r.holder == holder)
      settle(first, r, AcknowledgeType::release, now);
  }
  normalize();
}

void SharePartition::tick(Now now) {
  delayed_.tick(now);
  for (auto& [first, r] : ranges_) {
    if (r.state == RecordState::acquired && r.lock_end_ms <= now.mono_ms)
      settle(first, r, AcknowledgeType::release, now);
  }
  normalize();
}

void SharePartition::settle(Offset first, Range& range, AcknowledgeType type, Now now) {
  ASSERT(!is_complete(range.state));
  if (type == AcknowledgeType::renew) {
    range.lock_end_ms = now.mono_ms + limits_.lock_ms;
    return;
  }
  range.state = limits_.state_after(type, range.deliveries);
  if (range.state == RecordState::available && limits_.redelivery_delay_ms > 0) {
    for (Offset offset = first; offset < range.end; ++offset)
      delayed_.add_released(offset, range.deliveries, now);
    range.state = RecordState::archived;
  }
  range.rejected = type == AcknowledgeType::reject;
  range.holder = {};
  range.lock_end_ms = 0;
  range.changed = true;
  ++version_;
}

std::vector<DeadRange> SharePartition::dead_ranges(int64_t records_max) const {
  std::vector<DeadRange> out;
  for (const auto& [first, r] : ranges_) {
    if (records_max == 0) break;
    if (r.state != RecordState::archiving) continue;
    const int64_t count = std::min(r.end - first, records_max);
    out.push_back({first, first + count - 1, r.deliveries, r.rejected});
    records_max -= count;
  }
  return out.empty() ? delayed_.dead_ranges(records_max) : out;
}

void SharePartition::archive(std::span<const DeadRange> written) {
  for (const DeadRange& dead : written) {
    if (delayed_.archive(dead)) continue;
    for_each_in(dead.first, dead.last + 1,
                [this](Offset first, Range& r) { settle(first, r, AcknowledgeType::gap); });
  }
  normalize();
}

// --- the state as a whole ---

// Advances the start offset and joins equal neighbours.
void SharePartition::normalize() {
  while (!ranges_.empty() && is_complete(ranges_.begin()->second.state)) {
    start_ = ranges_.begin()->second.end;
    ranges_.erase(ranges_.begin());
  }
  const auto kind = [](const Range& r) {
    return std::tie(r.state, r.deliveries, r.rejected, r.waits, r.holder, r.lock_end_ms);
  };
  first_available_.reset();
  next_deadline_ms_ = kNoDeadline;
  waiting_count_ = 0;
  for (auto it = ranges_.begin(); it != ranges_.end();) {
    Range& r = it->second;
    const Offset first = it->first;
    if (r.state == RecordState::available && !first_available_) first_available_ = it->first;
    if (r.state == RecordState::acquired) next_deadline_ms_ = std::min(next_deadline_ms_, r.lock_end_ms);
    for (++it; it != ranges_.end() && kind(it->second) == kind(r); it = ranges_.erase(it)) {
      r.end = it->second.end;
      r.changed |= it->second.changed;
    }
    if (r.waits) waiting_count_ += r.end - first;
  }
  ASSERT(ranges_.empty() ? start_ == end_ : ranges_.rbegin()->second.end == end_);
}

State SharePartition::take_changes() {
  delayed_.set_scanned_end(start_);
  State changes{.start = start_, .delays = delayed_.take_changes()};
  for (auto& [first, r] : ranges_) {
    if (!std::exchange(r.changed, false)) continue;
    StateBatch batch{first, r.end - 1, r.state, r.deliveries};
    if (r.state == RecordState::acquired) {  // released and acquired again: the release is stored
      batch.state = RecordState::available;
      --batch.deliveries;
    }
    changes.batches.push_back(batch);
  }
  return changes;
}

}  // namespace millrace::share
