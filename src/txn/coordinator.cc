#include "txn/coordinator.h"

#include <algorithm>
#include <utility>

namespace millrace::txn {
namespace {

constexpr size_t kIdBytesMax = INT16_MAX;  // a record's key cannot hold more
constexpr size_t kIdsPerTickMax = 1'000;
constexpr int64_t kBackoffMinMs = 10;
constexpr int64_t kBackoffMaxMs = 250;

// What is left of `span_ms` that began at `since_wall_ms`, possibly by another broker's clock.
int64_t remaining_ms(int64_t span_ms, int64_t since_wall_ms, Now now) {
  return std::clamp(since_wall_ms, now.wall_ms - span_ms, now.wall_ms) + span_ms - now.wall_ms;
}

}  // namespace

// --- requests ---

ErrorCode Coordinator::check(const Request& request, bool known) const {
  if (request.id.empty() || request.id.size() > kIdBytesMax) return ErrorCode::invalid_request;
  if (const Init* init = std::get_if<Init>(&request.what)) {
    const bool valid = init->timeout_ms > 0 && init->timeout_ms <= settings_.timeout_ms_max;
    return valid ? ErrorCode::none : ErrorCode::invalid_transaction_timeout;
  }
  if (known || std::holds_alternative<Adopt>(request.what)) return ErrorCode::none;
  return std::holds_alternative<Describe>(request.what) ? ErrorCode::transactional_id_not_found
                                                        : ErrorCode::invalid_producer_id_mapping;
}

void Coordinator::handle(Token token, const Request& request, const RequestContext&, Now now, Output& out) {
  out.needs_barrier = std::holds_alternative<Describe>(request.what);  // tools abort what they are shown
  const auto it = entries_.find(request.id);
  if (const ErrorCode error = check(request, it != entries_.end()); error != ErrorCode::none)
    return out.replies.push_back({token, {error}});
  Entry unknown;  // apply() makes the entry of a new id
  Entry& entry = it == entries_.end() ? unknown : it->second;
  Draft draft(request.id, entry.transaction, entry.last_init, now, out);
  // The timer may be late, but a commit after the timeout must never succeed.
  if (entry.transaction.state == State::ongoing && entry.due_ms <= now.mono_ms) draft.fence();
  std::optional<Response> response = draft.answer(request);
  if (!response && entry.held.size() >= kHeldMax) response = Response{ErrorCode::concurrent_transactions};
  if (response) return out.replies.push_back({token, std::move(*response)});
  ASSERT(it != entries_.end());
  entry.held.push_back({token, request, now.mono_ms + kHoldMs});
  schedule(*it);
}

void Coordinator::handle(Token token, const List& request, const RequestContext&, Now, Output& out) const {
  out.needs_barrier = true;  // a transaction that is not listed counts as hanging
  Response response;
  for (const auto& [id, entry] : entries_) {
    if (!request.wanted(id, entry.transaction)) continue;
    Partitions& partitions = response.transactions.emplace_back(id, entry.transaction).second.partitions;
    if (!request.with_unmarked) partitions.clear();
    if (request.with_unmarked && entry.unmarked) partitions = *entry.unmarked;
  }
  out.replies.push_back({token, std::move(response)});
}

// The search may pass the ids of all other users, so it frees much at once, and is not repeated soon in vain.
void Coordinator::make_room(std::string_view user, const std::function<bool(ByteView key)>& is_own, Now now,
                            Output& out) {
  constexpr size_t kKeyBytesMax = 256 * 1024;
  constexpr int64_t kSearchAgainMs = 10'000;
  if (now.mono_ms >= searched_until_ms_) {
    searched_.clear();
    searched_until_ms_ = now.mono_ms + kSearchAgainMs;
  }
  if (searched_.contains(user)) return;
  const int64_t expires_by_ms = now.mono_ms + settings_.id_expiration_ms - kDropAfterMs;
  size_t ids = 0;
  size_t bytes = 0;
  for (const auto& [timer_ms, id] : timers_) {
    if (timer_ms > expires_by_ms || ids == kIdsPerTickMax || bytes >= kKeyBytesMax) break;
    const Entry& entry = entries_.find(id)->second;
    if (entry.transaction.unfinished() || !entry.held.empty()) continue;
    Bytes key = encode_key(std::string(id));
    if (key == out.records.front().key || !is_own(key)) continue;
    ++ids;
    bytes += key.size();
    out.records.push_back({std::move(key), std::nullopt});
  }
  if (ids == 0) return void(searched_.emplace(user));
  trace_.warn("{} unused transactional ids are deleted early: their user has reached its share of {}", ids,
              "transaction.coordinator.max.bytes");
}

// --- markers ---

void Coordinator::on_event(const MarkersWritten& written, Now now, Output& out) {
  const auto it = entries_.find(written.id);
  ASSERT(it != entries_.end() && it->second.transaction.prepared());
  Entry& entry = it->second;
  entry.unmarked = written.failed;
  if (settings_.exists)
    std::erase_if(*entry.unmarked, [&](const TopicPartition& p) { return !settings_.exists(p); });
  if (entry.unmarked->empty()) return complete(*it, now, out);
  entry.backoff_ms = std::clamp(entry.backoff_ms * 2, kBackoffMinMs, kBackoffMaxMs);
  entry.due_ms = now.mono_ms + entry.backoff_ms;
  schedule(*it);
}

// The held requests continue in the same output, so the next transaction begins with the same write.
void Coordinator::complete(Slot& slot, Now now, Output& out) {
  Entry& entry = slot.second;
  Draft draft(slot.first, entry.transaction, entry.last_init, now, out);
  draft.complete();
  for (Held& held : std::exchange(entry.held, {})) {
    if (std::optional<Response> response = draft.answer(held.request)) {
      out.replies.push_back({held.token, std::move(*response)});
    } else {
      entry.held.push_back(std::move(held));
    }
  }
}

void Coordinator::on_refused(const Output& refused, Now now, Output&) {
  const auto retry = [&](const std::string& id) {
    const auto it = entries_.find(id);
    if (it == entries_.end() || !it->second.transaction.prepared()) return;
    it->second.due_ms = now.mono_ms + kBackoffMaxMs;
    schedule(*it);
  };
  for (const Output::Record& record : refused.records) retry(*decode_key(record.key));
  for (const WriteMarkers& markers : refused.messages) retry(markers.id);
}

// --- replicated state ---

void Coordinator::apply(ByteView key, std::optional<ByteView> value, Now now) {
  Result<std::string> id = decode_key(key);
  Result<Transaction> next = value ? decode_value(*value) : Transaction();
  if (!id.ok() || !next.ok())
    return trace_.error("skipped a record: {}", id.ok() ? next.error().message : id.error().message);
  const auto it = entries_.try_emplace(std::move(*id)).first;
  Entry& entry = it->second;
  if (!value) {
    timers_.erase({entry.timer_ms, it->first});
    entries_.erase(it);
    return;
  }
  if (next->prepared()) {
    entry.due_ms = kNoDeadline;
  } else if (next->state != State::ongoing) {
    entry.due_ms = now.mono_ms + settings_.id_expiration_ms;
  } else if (entry.transaction.state != State::ongoing) {
    entry.due_ms = now.mono_ms + next->timeout_ms;
  }
  entry.unmarked.reset();
  entry.backoff_ms = 0;
  entry.transaction = std::move(*next);
  schedule(*it);
}

void Coordinator::distrust(ByteView key) {
  const Result<std::string> id = decode_key(key);
  const auto it = id.ok() ? entries_.find(*id) : entries_.end();
  if (it == entries_.end()) return;
  Transaction& t = it->second.transaction;
  t.distrusted = true;
  // The markers of a decided transaction keep their epoch, so that they do not end a later one.
  if (!t.prepared()) t.producer.epoch = t.state == State::ongoing ? kLastEpoch : kLastEpoch + 1;
}

void Coordinator::on_loaded(Now now) {
  // With the earliest wall time, no stored time is in the past, so every timeout begins again.
  if (settings_.clock_trusted && !settings_.clock_trusted(now)) now.wall_ms = 0;
  for (Slot& slot : entries_) {
    Entry& entry = slot.second;
    const Transaction& t = entry.transaction;
    entry.due_ms = now.mono_ms;
    if (t.state == State::ongoing && !t.distrusted)
      entry.due_ms += remaining_ms(t.timeout_ms, t.started_wall_ms, now);
    if (!t.unfinished()) entry.due_ms += remaining_ms(settings_.id_expiration_ms, t.updated_wall_ms, now);
    schedule(slot);
  }
}

// --- timers ---

void Coordinator::tick(Now now, Output& out) {
  for (size_t n = 0; n < kIdsPerTickMax && next_deadline_mono_ms() <= now.mono_ms; ++n) {
    Slot& slot = *entries_.find(timers_.begin()->second);
    std::vector<Held>& held = slot.second.held;
    auto end = held.begin();
    for (; end != held.end() && end->until_ms <= now.mono_ms; ++end)
      out.replies.push_back({end->token, {ErrorCode::concurrent_transactions}});
    held.erase(held.begin(), end);
    if (slot.second.due_ms <= now.mono_ms) on_due(slot, now, out);
    // The entry stays due until its record is applied. If the record is refused, this timer tries again.
    schedule(slot, now.mono_ms + 1);
  }
}

void Coordinator::on_due(Slot& slot, Now now, Output& out) {
  auto& [id, entry] = slot;
  const Transaction& t = entry.transaction;
  if (t.state == State::ongoing) {
    if (t.distrusted) {
      trace_.info("the transaction of {} is aborted after an unclean election or a recovery", id);
    } else {
      trace_.info("the transaction of {} is aborted after its timeout of {} ms", id, t.timeout_ms);
    }
    Draft(id, t, entry.last_init, now, out).fence();
  } else if (!t.prepared()) {
    if (entry.held.empty()) out.records.push_back({encode_key(id), std::nullopt});
  } else if (const Partitions& left = entry.unmarked ? *entry.unmarked : t.partitions; left.empty()) {
    complete(slot, now, out);
  } else {
    entry.due_ms = kNoDeadline;
    out.messages.push_back({id, t.producer, t.commits(), t.version2, left});
  }
}

void Coordinator::schedule(Slot& slot, int64_t not_before_ms) {
  auto& [id, entry] = slot;
  const int64_t held_until_ms = entry.held.empty() ? kNoDeadline : entry.held.front().until_ms;
  timers_.erase({entry.timer_ms, id});
  entry.timer_ms = std::max(std::min(entry.due_ms, held_until_ms), not_before_ms);
  if (entry.timer_ms != kNoDeadline) timers_.emplace(entry.timer_ms, id);
}

}  // namespace millrace::txn
