#include "share/coordinator.h"

#include "meta/image.h"
#include "wire/records/share_state.h"
#include "wire/versioned.h"

namespace millrace::share {
namespace {

template <class Key>
Bytes encode_state_key(const StateKey& key) {
  return wire::encode_key(Key{key.group, key.at.topic_id, key.at.partition});
}

template <class Key>
std::optional<StateKey> decode_state_key(ByteView bytes) {
  if (const Result<int16_t> type = wire::key_type(bytes); !type || *type != Key::kRecordType)
    return std::nullopt;
  Result<Key> key = wire::decode_key<Key>(bytes);
  if (!key) return std::nullopt;
  return StateKey{std::move(key->group_id), {key->topic_id, key->partition}};
}

Output::Record tombstone(const StateKey& key) {
  return {encode_state_key<wire::ShareSnapshotKey>(key), std::nullopt};
}

}  // namespace

Bytes Coordinator::barrier_key() {
  return tombstone({"", {Uuid(), -1}}).key;
}

void Coordinator::set_metadata(std::shared_ptr<const meta::Image> image, CoordinatorLimits limits) {
  image_ = std::move(image);
  limits_ = limits;
  topics_checked_ = false;
}

void Coordinator::handle(Token token, const StateRequest& request, NoContext, Now now, Output& out) {
  const auto found = states_.find(request.key);
  const Stored* stored = found == states_.end() ? nullptr : &found->second;
  // A summary is only shown. An old state would have acknowledged records delivered again.
  out.needs_barrier = request.operation != StateOperation::summarize;
  StateReply reply{change(request, stored, now, out)};
  if (stored != nullptr && reply.error == ErrorCode::none) {
    reply.state_epoch = stored->state_epoch;
    reply.leader_epoch = stored->leader_epoch;
    reply.state.start = stored->state.first_incomplete();
    reply.passed_count = stored->state.start - reply.state.start;
    reply.waiting_count = stored->state.delays.count();
    if (request.operation == StateOperation::read) reply.state = stored->state;
    if (stored->state.start != kNoOffset) reply.complete_count = stored->state.complete_count();
  }
  out.replies.push_back({token, std::move(reply)});
}

ErrorCode Coordinator::change(const StateRequest& request, const Stored* stored, Now now, Output& out) const {
  const StateKey& key = request.key;
  if (key.group.empty() || key.group.size() > INT16_MAX || key.at.partition < 0 || !request.state.valid())
    return ErrorCode::invalid_request;
  if (request.operation == StateOperation::remove) {
    if (stored != nullptr) out.records.push_back(tombstone(key));
    return ErrorCode::none;
  }
  if (image_->partition(key.at.topic_id, PartitionId(key.at.partition)) == nullptr)
    return ErrorCode::unknown_topic_or_partition;
  if (request.operation == StateOperation::summarize) return ErrorCode::none;
  if (request.operation == StateOperation::initialize) return initialize(request, stored, now, out);

  if (stored == nullptr) return ErrorCode::invalid_request;
  if (request.operation == StateOperation::read && request.leader_epoch == kNoLeaderEpoch)
    return ErrorCode::none;
  if (request.leader_epoch < stored->leader_epoch) return ErrorCode::fenced_leader_epoch;
  // A group that was deleted and created again repeats its state epochs. The leader epoch, which a read
  // stores, shows whether the writer has seen this state or the deleted one.
  if (request.operation == StateOperation::write &&
      (request.state_epoch != stored->state_epoch || stored->leader_epoch == kNoLeaderEpoch ||
       !stored->state.delays.accepts(request.state.delays))) {
    return ErrorCode::fenced_state_epoch;
  }
  return update(request, *stored, now, out);
}

ErrorCode Coordinator::initialize(const StateRequest& request, const Stored* stored, Now now,
                                  Output& out) const {
  if (stored != nullptr && request.state_epoch <= stored->state_epoch)
    return request.state_epoch == stored->state_epoch ? ErrorCode::none : ErrorCode::fenced_state_epoch;
  Stored fresh;
  if (stored != nullptr) fresh.snapshot_epoch = stored->snapshot_epoch;
  fresh.state_epoch = request.state_epoch;
  fresh.created_ms = now.wall_ms;
  fresh.state.start = request.state.start;
  out.records.push_back(snapshot(request.key, fresh, now));
  return ErrorCode::none;
}

ErrorCode Coordinator::update(const StateRequest& request, const Stored& stored, Now now, Output& out) const {
  Stored next = stored;
  next.leader_epoch = request.leader_epoch;
  next.state.merge(request.state);
  if (std::max(next.state.batches.size(), next.state.delays.records.size()) > kStateBatchesMax)
    return ErrorCode::invalid_request;
  if (next.leader_epoch == stored.leader_epoch && next.state == stored.state) return ErrorCode::none;
  if (stored.updates >= limits_.updates_per_snapshot) {
    out.records.push_back(snapshot(request.key, next, now));
    return ErrorCode::none;
  }
  wire::ShareUpdateValue value;
  put_state(request.state, value);
  value.snapshot_epoch = stored.snapshot_epoch;
  value.leader_epoch = next.leader_epoch.v;
  value.start_offset = next.state.start.v;
  value.delivery_complete_count = next.state.complete_count();
  out.records.push_back(
      {encode_state_key<wire::ShareUpdateKey>(request.key), wire::encode_versioned(value, 0)});
  return ErrorCode::none;
}

Output::Record Coordinator::snapshot(const StateKey& key, const Stored& stored, Now now) {
  wire::ShareSnapshotValue value;
  put_state(stored.state, value);
  value.snapshot_epoch = stored.snapshot_epoch == INT32_MAX ? 0 : stored.snapshot_epoch + 1;
  value.state_epoch = stored.state_epoch;
  value.leader_epoch = stored.leader_epoch.v;
  if (stored.state.start != kNoOffset) value.delivery_complete_count = stored.state.complete_count();
  value.create_timestamp = stored.created_ms;
  value.write_timestamp = now.wall_ms;
  return {encode_state_key<wire::ShareSnapshotKey>(key), wire::encode_versioned(value, 0)};
}

void Coordinator::apply(ByteView key, std::optional<ByteView> value, Now) {
  ++records_;
  if (const std::optional<StateKey> updated = decode_state_key<wire::ShareUpdateKey>(key)) {
    const auto found = states_.find(*updated);
    if (found == states_.end() || !value) return;  // its snapshot was pruned, and a later one follows
    const auto v = wire::decode_versioned<wire::ShareUpdateValue>(*value);
    if (!v) return;
    Stored& stored = found->second;
    if (const State changes = state_of(*v); changes.valid()) stored.state.merge(changes);
    stored.leader_epoch = std::max(stored.leader_epoch, LeaderEpoch(v->leader_epoch));
    ++stored.updates;
  } else if (const std::optional<StateKey> replaced = decode_state_key<wire::ShareSnapshotKey>(key)) {
    if (!value) {
      states_.erase(*replaced);
      return;
    }
    const auto v = wire::decode_versioned<wire::ShareSnapshotValue>(*value);
    if (!v) return;
    const State whole = state_of(*v);
    if (!whole.valid()) return;
    Stored& stored = states_[*replaced];
    stored = {v->snapshot_epoch, v->state_epoch, LeaderEpoch(v->leader_epoch), v->create_timestamp, 0, {}};
    stored.state.merge(whole);
  }
}

int64_t Coordinator::next_deadline_mono_ms() const {
  if (!topics_checked_ && !states_.empty()) return 0;
  // Pruning is worth its snapshots if it at least halves the log.
  return records_ > 2 * states_.size() ? pruned_ms_ + limits_.prune_interval_ms : kNoDeadline;
}

void Coordinator::tick(Now now, Output& out) {
  if (!topics_checked_) {
    for (const auto& [key, stored] : states_) {
      if (image_->topic(key.at.topic_id) == nullptr) out.records.push_back(tombstone(key));
    }
    topics_checked_ = out.records.empty();  // otherwise the next tick sees whether they were appended
  } else if (now.mono_ms >= next_deadline_mono_ms()) {
    for (const auto& [key, stored] : states_) out.records.push_back(snapshot(key, stored, now));
    out.replaces_log = true;
    records_ = 0;
    pruned_ms_ = now.mono_ms;
  }
}

}  // namespace millrace::share
