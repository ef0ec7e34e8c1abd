#include "share/delayed_records.h"

#include <ranges>

#include "base/assert.h"

namespace millrace::share {

DelayedRecords::DelayedRecords(const State& stored, DeliveryLimits limits)
    : limits_(limits),
      waiting_(stored.delays.sequence > 0 ? stored.delays.waiting : WaitingSpan{stored.start, stored.start}),
      sequence_(stored.delays.sequence),
      is_used_(sequence_ > 0) {
  for (const DelayedRecord& record : stored.delays.records) {
    Open open{record};
    if (open.state != RecordState::archiving) open.state = RecordState::available;
    open.rejected = open.state == RecordState::archiving && open.deliveries < limits_.deliveries_max;
    put(open);
  }
}

void DelayedRecords::put(const Open& record) {
  open_.emplace(record.offset, record);
  if (record.state == RecordState::acquired) {
    locks_.emplace(record.lock_end_ms, record.offset);
  } else if (record.state == RecordState::archiving) {
    archiving_.insert(record.offset);
  } else {
    available_.insert({record.due_ms, record.offset});
    if (record.deliveries == 0) ++undelivered_;
  }
}

DelayedRecords::Open DelayedRecords::take(Offset offset) {
  const auto node = open_.extract(offset);
  ASSERT(!node.empty());
  const Open& record = node.mapped();
  locks_.erase({record.lock_end_ms, offset});
  archiving_.erase(offset);
  if (available_.erase({record.due_ms, offset}) > 0 && record.deliveries == 0) --undelivered_;
  return record;
}

void DelayedRecords::store(const Open& record) {
  if (!is_complete(record.state)) put(record);
  changes_.insert_or_assign(record.offset, static_cast<const DelayedRecord&>(record));
  is_used_ = true;
  ++version_;
}

Offset DelayedRecords::first_offset() const {
  return std::min(next_open(Offset(0)), waiting_.empty() ? Offset(INT64_MAX) : waiting_.span().first);
}

// --- arrival ---

bool DelayedRecords::add(Due due, Now now) {
  is_used_ = true;
  if (!waiting_.is_released(due)) {
    if (!waiting_.add(due, now.wall_ms)) return false;
    ++version_;
    return true;
  }
  if (due.time_ms <= now.wall_ms) return false;
  store({{due.offset, due.time_ms}});  // a later record was released by a clock that was ahead of this one
  return true;
}

void DelayedRecords::add_released(Offset offset, int16_t deliveries, Now now) {
  if (open_.contains(offset)) return;
  store({{offset, now.wall_ms + limits_.delay_after(deliveries), RecordState::available, deliveries}});
}

void DelayedRecords::on_searched(std::span<const Due> found, Offset to) {
  waiting_.on_searched(found, to);
  if (!waiting_.search()) ++version_;  // deleted records no longer count
}

void DelayedRecords::set_aside(Offset first, Offset end) {
  if (waiting_.set_aside(first, end)) ++version_;
}

void DelayedRecords::take_back(std::span<const Due> found, Offset to) {
  if (!can_take_back()) return;
  const AsideSpan aside = waiting_.aside();
  for (const Due& due : found) {
    if (!aside.contains(due.offset) || due <= aside.released || open_.contains(due.offset)) continue;
    if (!waiting_.is_released(due)) {
      waiting_.take_back(due);
    } else if (!is_full()) {
      store({{due.offset, due.time_ms}});  // later records have passed it
    } else {
      to = due.offset;
      break;
    }
  }
  waiting_.set_aside_first(to);
  ++version_;
}

// This needs no write: until the next one, the stored state has these records as waiting.
void DelayedRecords::release_due(Now now) {
  while (!is_full() && undelivered_ < window()) {
    const std::optional<Due> due = waiting_.take_due(now.wall_ms);
    if (!due) return;
    if (open_.contains(due->offset)) continue;
    const Open record{{due->offset, due->time_ms}};
    put(record);
    changes_.insert_or_assign(record.offset, static_cast<const DelayedRecord&>(record));
  }
}

// --- acquisition ---

void DelayedRecords::for_each_due(Now now, const std::function<bool(Due)>& visit) const {
  size_t room = window() - std::min(window(), locks_.size());
  for (const Due& due : available_) {
    if (room-- == 0 || due.time_ms > now.wall_ms || !visit(due)) return;
  }
}

std::vector<Due> DelayedRecords::upcoming(Due after, Due last, size_t count_max) const {
  ASSERT(after <= last);
  std::vector<Due> found = waiting_.upcoming(after, last, count_max);
  found.insert(found.end(), available_.upper_bound(after), available_.upper_bound(last));
  keep_earliest(found, count_max);
  return found;
}

int64_t DelayedRecords::next_due_ms(int64_t wall_ms) const {
  const auto later = available_.upper_bound({wall_ms, Offset(INT64_MAX)});
  const int64_t next_ms = later == available_.end() ? kNoDeadline : later->time_ms;
  const std::optional<Due> earliest = waiting_.earliest();
  return earliest && earliest->time_ms > wall_ms ? std::min(next_ms, earliest->time_ms) : next_ms;
}

bool DelayedRecords::is_ahead(Due due) const {
  const auto open = open_.find(due.offset);
  if (open != open_.end()) return open->second.state == RecordState::available;
  return !waiting_.is_released(due) && due.offset >= first_offset();
}

int16_t DelayedRecords::acquire(Holder holder, Offset offset, Demand& demand, Now now) {
  const bool alone = limits_.is_delivered_alone(open_.at(offset).deliveries);
  if (alone && demand.any) demand.records = 0;
  if (demand.records <= 0) return 0;
  Open record = take(offset);
  ASSERT(record.state == RecordState::available);
  record.state = RecordState::acquired;
  ++record.deliveries;
  record.holder = holder;
  record.lock_end_ms = now.mono_ms + limits_.lock_ms;
  put(record);
  demand.any = true;
  demand.records = alone ? 0 : demand.records - 1;
  return record.deliveries;
}

void DelayedRecords::forget(Offset offset) {
  const auto open = open_.find(offset);
  if (open != open_.end() && open->second.state == RecordState::available)
    acknowledge(offset, AcknowledgeType::gap, {});
}

// --- the end of a delivery ---

Offset DelayedRecords::next_open(Offset from) const {
  const auto next = open_.lower_bound(from);
  return next == open_.end() ? Offset(INT64_MAX) : next->first;
}

bool DelayedRecords::is_held_by(Holder holder, Offset offset) const {
  const Open& record = open_.at(offset);
  return record.state == RecordState::acquired && record.holder == holder;
}

void DelayedRecords::acknowledge(Offset offset, AcknowledgeType type, Now now) {
  Open record = take(offset);
  if (type == AcknowledgeType::renew) {
    record.lock_end_ms = now.mono_ms + limits_.lock_ms;
    return put(record);
  }
  record.state = limits_.state_after(type, record.deliveries);
  record.rejected = type == AcknowledgeType::reject;
  if (record.state == RecordState::available && limits_.redelivery_delay_ms > 0)
    record.due_ms = now.wall_ms + limits_.delay_after(record.deliveries);
  store(record);
}

void DelayedRecords::release_all(Holder holder, Now now) {
  for (auto next = locks_.begin(); next != locks_.end();) {
    const Offset offset = (next++)->second;
    if (is_held_by(holder, offset)) acknowledge(offset, AcknowledgeType::release, now);
  }
}

void DelayedRecords::tick(Now now) {
  while (next_deadline_mono_ms() <= now.mono_ms)
    acknowledge(locks_.begin()->second, AcknowledgeType::release, now);
}

std::vector<DeadRange> DelayedRecords::dead_ranges(int64_t records_max) const {
  std::vector<DeadRange> out;
  for (const Offset offset : archiving_ | std::views::take(records_max))
    out.push_back({offset, offset, open_.at(offset).deliveries, open_.at(offset).rejected});
  return out;
}

bool DelayedRecords::archive(const DeadRange& written) {
  if (!archiving_.contains(written.first)) return false;
  ASSERT(written.first == written.last);
  acknowledge(written.first, AcknowledgeType::gap, {});
  return true;
}

DelayState DelayedRecords::take_changes() {
  if (!is_used_) return {};
  DelayState changes{++sequence_, waiting_.span()};
  for (const auto& [offset, record] : std::exchange(changes_, {})) changes.records.push_back(record);
  return changes;
}

}  // namespace millrace::share
