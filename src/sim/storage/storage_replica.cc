// The partition as a follower. The simulation plays its leader, whose log is the follower's own up to an
// offset, then the leader's own batches.
#include "record/builder.h"
#include "record/control_batch.h"
#include "sim/storage/storage_run.h"
#include "sim/world/replica_files.h"

namespace millrace::sim {

namespace {

constexpr BrokerId kOther{2};

// The batch as it is in the leader's log, with the leader's offsets and epoch.
Bytes placed(const ModelBatch& batch) {
  Bytes bytes = batch.bytes;
  store_be<int64_t>(bytes.data(), batch.base);
  store_be<int32_t>(bytes.data() + 12, batch.epoch);
  return bytes;
}

}  // namespace

void StorageSim::follow(Slot& slot) {
  if (!slot.ref) return;
  const Partition::Usage usage = slot.ref->usage();
  // A clean election keeps what was committed. Compacted records were committed.
  const bool unclean = !slot.model.compacted && dice_.percent(15);
  const int64_t low =
      std::max(slot.model.log_start, unclean ? 0 : std::max(slot.committed, usage.offsets.high_watermark.v));
  std::vector<int64_t> places{slot.model.end()};
  for (const ModelBatch& b : slot.model.batches()) {
    if (b.base >= low) places.push_back(b.base);
  }
  ++slot.leader_epoch;
  slot.follows = slot.told_leader = true;
  slot.leader = LeaderLog{};
  slot.leader.parts_at = dice_.percent(40) ? slot.model.end() : places[dice_.index(places.size())];
  slot.leader.log_start = slot.model.log_start;
  slot.leader.high_watermark = std::min(usage.offsets.high_watermark.v, slot.leader.parts_at);
  if (slot.leader.parts_at == slot.model.log_start && !slot.model.compacted && dice_.percent(50)) {
    // The leader's log has nothing in common with the follower's.
    slot.leader.log_start = slot.leader.parts_at = slot.leader.high_watermark =
        slot.model.end() + static_cast<int64_t>(dice_.below(20));
    report_.saw("follower: leader begins beyond the end");
  }
  for (Producer& p : slot.producers) {
    ++p.epoch;
    p.next_sequence = 0;
    p.window.clear();
  }
  report_.say("{}: follows a leader of epoch {} whose log parts at {}", slot.name(), slot.leader_epoch,
              slot.leader.parts_at);
  report_.saw("follower: began");
  (void)slot.ref->open(true);
  slot.ref->follow(LeaderEpoch(slot.leader_epoch), kOther);
}

void StorageSim::lead(Slot& slot) {
  if (!slot.ref) return;
  ++slot.leader_epoch;
  const Status led = slot.ref->lead({LeaderEpoch(slot.leader_epoch), {BrokerId(1)}, 1});
  report_.say("{}: leads in epoch {}: {}", slot.name(), slot.leader_epoch,
              led.ok() ? "" : led.error().message);
  if (!led.ok()) {
    (void)faults_.judge_error(slot, led.error(), "leading");
    return;
  }
  report_.saw("follower: became the leader");
  slot.follows = false;
  slot.high_watermark = 0;
  slot.model.settled();  // becoming the leader began with a sync
  promise(slot, slot.model.end());
}

// The leader appends one batch.
void StorageSim::extend_leader(Slot& slot) {
  Producer* producer = nullptr;
  if (!slot.producers.empty() && dice_.percent(70))
    producer = &slot.producers[dice_.index(slot.producers.size())];
  ModelBatch m;
  if (producer != nullptr && producer->transactional && producer->in_transaction && dice_.percent(40)) {
    m = make_marker(slot, *producer);
    producer->in_transaction = false;
  } else {
    m = make_batch(slot, producer);
    if (producer != nullptr) {
      producer->next_sequence = m.next_sequence();
      producer->in_transaction = producer->transactional;
    }
  }
  m.base = slot.leader.end();
  m.last = m.base + static_cast<int64_t>(m.records.size()) - 1;
  m.epoch = slot.leader_epoch;
  slot.leader.own.push_back(std::move(m));
}

// The largest epoch of the leader's log that is not above `epoch`, and where it ends.
log::EpochEnd StorageSim::leader_epoch_end(const Slot& slot, int32_t epoch) const {
  const LeaderLog& leader = slot.leader;
  if (epoch == slot.leader_epoch) return {LeaderEpoch(epoch), Offset(leader.end())};
  log::EpochEnd answer{LeaderEpoch(epoch), Offset(leader.log_start)};
  const auto pass = [&](const ModelBatch& b) {
    if (b.last < leader.log_start || b.epoch > epoch) return;
    answer.epoch = LeaderEpoch(b.epoch);
    answer.end_offset = Offset(b.last + 1);
  };
  for (const ModelBatch& b : slot.model.batches()) {
    if (b.last < leader.parts_at) pass(b);
  }
  for (const ModelBatch& b : leader.own) pass(b);
  return answer;
}

// Whole batches from `from` on, and sometimes the beginning of one more.
Bytes StorageSim::leader_records(Slot& slot, int64_t from, std::vector<ModelBatch>& given) {
  Bytes bytes;
  const size_t count = 1 + dice_.index(4);
  const auto give = [&](const ModelBatch& b) {
    if (b.last < from || given.size() == count) return;
    const Bytes whole = placed(b);
    bytes.insert(bytes.end(), whole.begin(), whole.end());
    given.push_back(b);
  };
  for (const ModelBatch& b : slot.model.batches()) {
    if (b.last < slot.leader.parts_at) give(b);
  }
  for (const ModelBatch& b : slot.leader.own) give(b);
  if (!given.empty() && dice_.percent(20)) {
    const Bytes part = given.front().bytes;
    bytes.insert(bytes.end(), part.begin(),
                 part.begin() + static_cast<std::ptrdiff_t>(dice_.index(part.size())));
  }
  return bytes;
}

// One fetch of the follower and its answer.
void StorageSim::replicate(Slot& slot) {
  if (!slot.ref) return;
  if (!slot.told_leader) {
    follow(slot);  // after a start
    return;
  }
  if (options_.bugs.cut_to_mark && slot.ref->role() == Partition::Role::follower && dice_.percent(20))
    (void)slot.ref->truncation().truncate_to(slot.ref->usage().offsets.high_watermark, clock_.now());
  const std::optional<replica::FetchPosition> position =
      slot.ref->as_follower().next_fetch(clock_.now(), nullptr);
  if (!position) return;
  PartitionModel& model = slot.model;
  if (position->fetch_offset.v != model.end()) {
    report_.fail("{}: fetches from {}, the log ends at {}", slot.name(), position->fetch_offset.v,
                 model.end());
    return;
  }
  if (position->durable_end > position->fetch_offset) {
    report_.fail("{}: tells a durable end of {}, the log ends at {}", slot.name(), position->durable_end.v,
                 model.end());
    return;
  }
  // The leader relies on it.
  if (slot.config->fsync) promise(slot, position->durable_end.v);
  const bool empty = model.batches().empty() || model.batches().back().last < model.log_start;
  if (!empty && !slot.allowed.epochs && !model.damaged &&
      position->last_fetched_epoch.v != model.batches().back().epoch) {
    report_.fail("{}: says that its last epoch is {}, it is {}", slot.name(), position->last_fetched_epoch.v,
                 model.batches().back().epoch);
    return;
  }
  partition::ReplicaAnswer answer;
  answer.number = position->number;
  answer.leader_epoch = position->leader_epoch;
  answer.high_watermark = Offset(slot.leader.high_watermark);
  answer.log_start = Offset(slot.leader.log_start);
  std::vector<ModelBatch> given;
  Bytes records;
  const int64_t from = position->fetch_offset.v;
  // NOLINTNEXTLINE(bugprone-branch-clone): in the order of a leader's checks
  if (from < slot.leader.log_start) {
    answer.error = ErrorCode::offset_out_of_range;
  } else if (const log::EpochEnd theirs = leader_epoch_end(slot, position->last_fetched_epoch.v);
             !empty && (theirs.epoch < position->last_fetched_epoch || theirs.end_offset.v < from)) {
    answer.diverging = theirs;
  } else if (from > slot.leader.end()) {
    answer.error = ErrorCode::offset_out_of_range;
  } else {
    while (slot.leader.end() <= from || dice_.percent(40)) extend_leader(slot);
    if (dice_.percent(60))
      slot.leader.high_watermark = dice_.between(slot.leader.high_watermark, slot.leader.end());
    if (dice_.percent(5) && slot.leader.high_watermark > slot.leader.log_start)
      slot.leader.log_start = dice_.between(slot.leader.log_start, slot.leader.high_watermark);
    answer.high_watermark = Offset(slot.leader.high_watermark);
    answer.log_start = Offset(std::min(slot.leader.log_start, from));
    if (!dice_.percent(10)) records = leader_records(slot, from, given);
    answer.records = records;
  }
  const bool failed_before = slot.failed;
  ErrorCode problem = ErrorCode::none;
  partition::Followed followed = partition::Followed::done;
  loop_.in_tick(
      [&] { followed = slot.ref->as_follower().on_replica_answer(answer, loop_, clock_.now(), problem); });
  if (followed == partition::Followed::cut) {
    cut_as_told(slot, answer, given);
    return;
  }
  if (followed == partition::Followed::start_moved) {
    const int64_t start = slot.ref->usage().offsets.log_start.v;
    if (start > answer.log_start.v)
      return report_.fail("{}: starts at {}, the leader at {}", slot.name(), start, answer.log_start.v);
    model.log_start = start;  // may not be durable yet
    slot.ref->as_follower().cut_log(clock_.now());
    if (!disk_.power_is_out() && !faults_.faulty(slot))
      model.promised_start = std::max(model.promised_start, start);
  }
  const Partition::Usage usage = slot.ref->usage();
  report_.say("{}: fetched from {}: {} batches, problem {}, ends at {}", slot.name(), from, given.size(),
              static_cast<int>(problem), usage.offsets.log_end.v);
  if (disk_.power_is_out()) {
    for (ModelBatch& b : given) model.may_appear(std::move(b));
    return;
  }
  const int64_t end = given.empty() ? model.end() : given.back().last + 1;
  if ((slot.failed || problem != ErrorCode::none) && usage.offsets.log_end.v == model.end()) {
    // The first of these batches may be in the file. They were truncated, but power may fail before that is
    // on disk.
    for (const ModelBatch& b : given) model.may_appear(b);
  }
  if (usage.offsets.log_end.v == end) {
    if (!given.empty()) report_.saw("follower: appended");
    if (failed_before && !given.empty())
      report_.fail("{}: a failed directory took what the leader sent", slot.name());
    for (ModelBatch& b : given) model.append(std::move(b));
  } else if (usage.offsets.log_end.v != model.end()) {
    report_.fail("{}: ends at {} after an answer that ends at {}", slot.name(), usage.offsets.log_end.v, end);
    return;
  } else if (!faults_.faulty(slot) && !model.damaged && problem == ErrorCode::none) {
    if (slot.ref->role() == Partition::Role::follower)
      report_.fail("{}: took nothing of what the leader sent", slot.name());
    return;
  } else if (!faults_.faulty(slot) && !model.damaged && problem != ErrorCode::record_list_too_large) {
    report_.fail("{}: refused what the leader sent with {}", slot.name(), static_cast<int>(problem));
    return;
  }
  if (usage.offsets.log_start.v > model.log_start) {
    if (usage.offsets.log_start.v > answer.log_start.v) {
      report_.fail("{}: starts at {}, the leader at {}", slot.name(), usage.offsets.log_start.v,
                   answer.log_start.v);
      return;
    }
    model.log_start = usage.offsets.log_start.v;
  }
  if (usage.offsets.high_watermark.v >
          std::max({slot.leader.high_watermark, slot.high_watermark, model.log_start}) &&
      !slot.failed) {
    report_.fail("{}: high watermark {}, the leader's is {}", slot.name(), usage.offsets.high_watermark.v,
                 slot.leader.high_watermark);
  }
}

// Records in both logs that the follower truncates stay in the leader's log.
void StorageSim::keep_for_leader(Slot& slot, int64_t end) {
  LeaderLog& leader = slot.leader;
  std::vector<ModelBatch> shared;
  for (const ModelBatch& b : slot.model.batches()) {
    if (b.last >= end && b.last < leader.parts_at) shared.push_back(b);
  }
  leader.own.insert(leader.own.begin(), shared.begin(), shared.end());
  leader.parts_at = std::min(leader.parts_at, end);
}

// The follower truncates its log, but must keep everything that the leader has, too.
void StorageSim::cut_as_told(Slot& slot, const partition::ReplicaAnswer& answer,
                             const std::vector<ModelBatch>& given) {
  PartitionModel& model = slot.model;
  const int64_t before = model.end();
  const int64_t shared = !given.empty()     ? given.front().base  // an empty log that begins inside a batch
                         : answer.diverging ? std::min(slot.leader.parts_at, before)
                                            : answer.log_start.v;
  const bool restarts =
      shared <= std::max(model.log_start, answer.log_start.v) || shared > before || !given.empty();
  model.promised = std::min(model.promised, shared);
  slot.cutting_to = restarts ? 0 : shared;
  slot.committed = std::min(slot.committed, shared);
  slot.high_watermark = std::min(slot.high_watermark, shared);
  if (restarts) {
    slot.restarting = true;
    model.promised = model.promised_start = 0;
  }
  const auto has_last_batch = [&] { return !replica_bytes(disk_, slot.path, before - 1, before).empty(); };
  const bool had_last_batch = slot.allowed.refusal && has_last_batch();
  slot.ref->as_follower().cut_log(clock_.now());
  if (disk_.power_is_out()) {
    if (given.empty()) return;
    model.restart_at(shared);
    for (const ModelBatch& b : given) model.may_appear(b);
    return;
  }
  const Partition::Usage usage = slot.ref->usage();
  const int64_t start = usage.offsets.log_start.v, end = usage.offsets.log_end.v;
  report_.say("{}: cut from {} to {}..{}, the logs part at {}", slot.name(), before, start, end, shared);
  slot.high_watermark = std::min(slot.high_watermark, end);
  const int64_t taken = given.empty() ? shared : given.back().last + 1;
  if (restarts && (end == shared ? start == shared : end == taken && start >= shared)) {
    report_.saw("follower: started over");
    keep_for_leader(slot, shared);
    model.restart_at(shared);
    if (end > shared) {
      report_.saw("follower: started over with half a batch below the start");
      for (const ModelBatch& b : given) model.append(b);
      model.log_start = start;
    }
    slot.cutting_to = slot.failed ? 0 : INT64_MAX;
    slot.restarting = slot.failed;  // the new log start may not be on disk
    model.promised = 0;
    slot.leader.log_start = std::max(slot.leader.log_start, start);
    slot.leader.parts_at = std::max(slot.leader.parts_at, start);
    return;
  }
  // Committed records that cannot be read cannot be set aside, so they stay until the damaged log is renamed.
  const bool unreadable =
      slot.allowed.refusal && host_->data_directories().state_of(slot.path)->is_unreadable(slot.name());
  if ((faults_.faulty(slot) || unreadable) && end == before) {
    // If the files are cut, a truncation has stopped half-way, and the next start ends there.
    const bool files_are_cut = unreadable && had_last_batch && !has_last_batch();
    if (!slot.failed && !files_are_cut) slot.cutting_to = INT64_MAX;
    return;
  }
  // With a damaged leader-epoch-checkpoint the logs seem to diverge earlier: the truncated records are copied
  // again.
  if (slot.failed || model.damaged || slot.allowed.epochs) {
    if (end >= before) return;
    keep_for_leader(slot, end);
    model.truncate(end);
    return;
  }
  if (end == before) {
    report_.fail("{}: was told to cut its log at {} and did not", slot.name(), shared);
    return;
  }
  if (end < shared) {
    report_.fail("{}: cut to {}, but the leader has everything below {}", slot.name(), end, shared);
    return;
  }
  report_.saw("follower: cut");
  slot.cutting_to = INT64_MAX;
  model.truncate(end);
}

}  // namespace millrace::sim
