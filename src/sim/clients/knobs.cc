#include "sim/clients/knobs.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/world/dice.h"

namespace millrace::sim {

namespace {

template <class T, size_t N>
T one_of(Dice& dice, const T (&choices)[N]) {
  return choices[dice.index(N)];
}

FaultKinds draw_faults(Dice& dice) {
  FaultKinds f;
  const auto draw = [&](uint64_t percent) { return dice.percent(percent); };
  f.kill = draw(80);
  f.power = draw(70);
  f.pause = draw(60);
  f.partition = draw(60);
  f.one_way = draw(50);
  f.isolate = draw(60);
  f.clog = draw(50);
  f.cut = draw(60);
  f.disk_error = draw(30);
  f.disk_full = draw(30);
  f.clock = draw(40);
  f.drift = draw(40);
  f.stop = draw(50);
  f.slow_disk = draw(30);
  f.client_kill = draw(30);
  return f;
}

// Knobs that were added later. They have their own dice, so that the older knobs of a seed do not change.
void draw_more(uint64_t seed, Knobs& k) {
  Dice dice(seed, "more knobs");
  FaultKinds& f = k.faults;
  f.dead_disk = dice.percent(25) && k.fsync;
  f.empty_disk = dice.percent(30) && k.survives_loss_of_a_disk();
  k.workload.voter_changes = dice.percent(30) && k.nodes > 2;
  k.workload.drains = dice.percent(50);
  if (dice.percent(25)) k.fetch_session_slots = static_cast<int32_t>(dice.between(1, 4));
  if (dice.percent(60)) {
    k.metadata.snapshot_every_bytes = dice.skewed(500, 20'000);
    k.metadata.trailing_entries = dice.skewed(0, 100);
    k.metadata.snapshot_chunk_bytes = dice.skewed(128, 16'384);
  }
  if (k.faults.partition && dice.percent(30)) {
    k.pace.hunt_percent = static_cast<uint64_t>(dice.between(30, 80));
    if (dice.percent(70)) k.metadata.append_bytes = 1;
  }
}

// Also with its own dice.
void draw_rot(uint64_t seed, Knobs& k) {
  Dice dice(seed, "rot knobs");
  // Other replicas must be able to replace a damaged one.
  const bool safe = k.fsync && k.replication_factor > 1;
  k.faults.rot = dice.percent(50) && safe;
  if (!k.faults.rot) return;
  k.log.scrub_interval_ms = dice.skewed(500, 10'000);
  // Only records below a checkpoint are damaged, see Nemesis::rot().
  if (dice.percent(70)) {
    k.log.checkpoint_ms = dice.between(1'000, 5'000);
    k.log.segment_bytes = static_cast<int32_t>(dice.skewed(4'096, 32'768));
  }
}

void draw_upkeep(uint64_t seed, Knobs& k) {
  Dice dice(seed, "upkeep knobs");
  k.faults.client_pause = dice.percent(40);
  k.log.free_bytes_min = one_of(dice, {0, 32'768, 262'144});
  k.workload.deletes_records = dice.percent(40);
  k.log.retention_check_ms = dice.skewed(2'000, 60'000);
}

// Clients and settings that only some runs have. Such a client takes the place of a producer, so that every
// run costs about the same.
void draw_guests(uint64_t seed, Knobs& k) {
  Dice dice(seed, "guest knobs");
  k.workload.compacted = dice.percent(55) && k.topics > 1;
  k.log.delete_retention_ms = dice.skewed(1'000, 30'000);
  if (k.workload.compacted) k.log.cleaner_backoff_ms = dice.between(300, 3'000);
  k.workload.retained = dice.percent(35);
  k.workload.committers = dice.percent(35);
  k.racks = dice.percent(35) && k.nodes > 1;
  k.faults.outage = dice.percent(25) && k.nodes > 1 && k.faults.kill;
  for (const bool guest : {k.workload.retained, k.workload.committers}) {
    if (guest && k.workload.producers > 2) --k.workload.producers;
  }
  if (k.workload.retained)
    k.log.retention_check_ms = std::min(k.log.retention_check_ms, dice.between(1'000, 5'000));
  // Only closed segments are compacted or deleted.
  if ((k.workload.compacted || k.workload.retained) && dice.percent(80))
    k.log.segment_bytes = std::min(k.log.segment_bytes, static_cast<int32_t>(dice.skewed(4'096, 16'384)));
}

// In half of the clusters whose clocks jump, only one clock does. The rules about time then apply.
void draw_wrong_node(uint64_t seed, Knobs& k) {
  Dice dice(seed, "wrong node knobs");
  FaultKinds& f = k.faults;
  f.one_clock = dice.percent(50) && f.clock && k.voters >= 3;
  if (f.one_clock) f.clock = f.drift = false;
  const bool may_restart_one = k.nodes > k.first_broker && !f.accidents;
  f.other_defaults = dice.percent(30) && may_restart_one;
  f.other_store = dice.percent(40) && may_restart_one && k.tier.enabled;
}

// Tombstones and markers, also those of the internal topics, are removed while one node is down.
void draw_absence(uint64_t seed, Knobs& k) {
  Dice dice(seed, "absence knobs");
  k.faults.absence = dice.percent(30) && k.voters > 2;
  if (!k.faults.absence) return;
  k.workload.compacted = k.topics > 1;
  k.log.delete_retention_ms = dice.between(1'000, 4'000);
  k.log.cleaner_backoff_ms = dice.between(300, 1'500);
  k.log.segment_bytes = 4'096;
}

void draw_operator(uint64_t seed, Knobs& k) {
  Dice dice(seed, "operator knobs");
  k.faults.accidents = dice.percent(40);
  k.setup =
      one_of(dice, {QuorumSetup::voters, QuorumSetup::voters, QuorumSetup::bootstrap, QuorumSetup::grown});
  if (!dice.percent(15)) return;
  k.voters = one_of(dice, {1, 3, 3});
  k.first_broker = k.voters + 1;
  k.nodes += k.voters;
  k.faults.empty_disk = k.faults.empty_disk && k.survives_loss_of_a_disk();
}

// `chosen`: see kRandomSeeds. These clients take the place of others, too.
void draw_coordinated(uint64_t seed, uint64_t chosen, Knobs& k) {
  Dice dice(seed, "coordinated knobs");
  CoordinatedKnobs& c = k.coordinated;
  const auto draw = [&](uint64_t bit, uint64_t percent) {
    return chosen == 0 ? dice.percent(percent) : (chosen & bit) != 0;
  };
  c.transactions = draw(1, 35);
  c.consumer_group = draw(2, 25);
  c.share_group = draw(4, 25);
  c.share_read_committed = dice.percent(60);
  c.share_lock_ms = dice.between(1'000, 3'000);
  c.share_delivery_limit = dice.percent(20) ? int16_t{3} : int16_t{25};
  if (c.transactions && k.workload.producers > 2) --k.workload.producers;
  if (c.consumer_group || c.share_group) k.workload.group_members /= 2;
}

// Only with correct clocks can a consumer tell that a record is early.
void draw_delays(uint64_t seed, Knobs& k) {
  Dice dice(seed, "delay knobs");
  if (!k.coordinated.share_group || !k.clocks_agree() || k.faults.one_clock || !dice.percent(70)) return;
  k.coordinated.share_delay_ms_max = dice.skewed(200, 15'000);
  k.coordinated.share_redelivery_delay_ms = dice.percent(50) ? dice.between(1, 500) : 0;
  k.log.segment_bytes = std::max(k.log.segment_bytes, 32'768);  // the state of a share-partition must fit
}

void draw_tier(uint64_t seed, bool is_chosen, Knobs& k) {
  Dice dice(seed, "tier knobs");
  TierKnobs& t = k.tier;
  t.enabled = dice.percent(25) || is_chosen;
  if (!t.enabled) return;
  t.sizes.block_bytes = static_cast<size_t>(dice.skewed(512, 16'384));
  t.sizes.piece_bytes = t.sizes.block_bytes * (2 + dice.index(7));
  t.sizes.page_extents = 2 + dice.index(10);
  t.sizes.cache_bytes = static_cast<size_t>(dice.skewed(256 << 10, 4 << 20));
  t.local_retention_ms = dice.skewed(0, 1'000);
  t.local_retention_bytes = dice.between(0, 2'000);
  t.upload_interval_ms = dice.skewed(100, 10'000);
  t.collect_ms = dice.between(300, 2'500);
  if (dice.percent(75)) t.backup_interval_ms = dice.skewed(500, 5'000);
  t.backup_retention_ms = dice.skewed(0, 15'000);
  t.tiers_topics = t.backup_interval_ms < 0 || dice.percent(60);
  k.log.retention_check_ms = std::min(k.log.retention_check_ms, dice.between(1'000, 3'000));
  k.log.segment_bytes = std::min(k.log.segment_bytes, static_cast<int32_t>(dice.skewed(4'096, 16'384)));
  if (dice.percent(50)) t.sizes.cut_pause_ms = dice.between(20, 150);
}

}  // namespace

Knobs draw_knobs(uint64_t full_seed) {
  const uint64_t seed = full_seed % kRandomSeeds;
  Dice dice(seed, "knobs");
  Knobs k;
  k.nodes = one_of(dice, {1, 3, 3, 3, 3, 3, 3, 5});
  k.data_loops = 1 + dice.index(2);
  if (Dice many(seed, "loops"); many.percent(40)) k.data_loops = 3 + many.index(6);
  k.directories = dice.percent(25) ? 2 : 1;
  k.recovery_threads = 1 + dice.index(2);
  k.topics = static_cast<int32_t>(dice.between(1, 3));
  k.partitions = static_cast<int32_t>(dice.skewed(1, 6));
  k.replication_factor =
      static_cast<int16_t>(std::min<int64_t>(k.nodes, dice.percent(75) ? 3 : dice.between(1, 5)));
  k.min_insync = static_cast<int32_t>(
      std::min<int64_t>(k.replication_factor, dice.percent(70) ? 2 : dice.between(1, 3)));
  k.fsync = dice.percent(70);
  k.log.segment_bytes = static_cast<int32_t>(dice.skewed(4'096, 262'144));
  k.log.index_interval = static_cast<int32_t>(dice.skewed(64, 8'192));
  k.replica.lag_ms = dice.skewed(1'000, 10'000);
  k.metadata.election_timeout_ms = dice.between(300, 1'500);
  k.metadata.session_timeout_ms = dice.between(1'500, 6'000);
  k.metadata.heartbeat_ms = std::max<int64_t>(k.metadata.session_timeout_ms / dice.between(4, 8), 200);
  k.replica.fetch_bytes = static_cast<int32_t>(dice.skewed(2'048, 1 << 20));
  k.replica.fetch_wait_ms = dice.between(50, 500);
  k.log.checkpoint_ms = dice.between(1'000, 60'000);
  k.offsets_partitions = static_cast<int32_t>(dice.between(1, 4));
  k.workload.group_session_ms = static_cast<int32_t>(dice.between(6'000, 10'000));
  k.latency_us_max = dice.skewed(200, 20'000);

  k.workload.producers = static_cast<size_t>(dice.between(3, 6));
  k.workload.idempotent_percent = dice.percent(20) ? 100 : 50;
  k.workload.readers = static_cast<size_t>(dice.between(1, 2));
  k.workload.group_members = static_cast<size_t>(dice.between(0, 3));
  k.workload.by_topic_id = dice.percent(60);
  k.workload.fetch_sessions = dice.percent(70);
  k.workload.fetch_bytes = static_cast<int32_t>(dice.skewed(1'024, 1 << 20));
  k.workload.records_max = static_cast<int32_t>(dice.between(1, 8));
  k.workload.value_bytes_max = static_cast<int32_t>(dice.skewed(16, 1'500));
  k.workload.think_ms_max = dice.between(80, 350);

  k.pace.safety_ms = dice.between(40'000, 70'000);
  k.pace.fault_gap_ms = dice.skewed(300, 2'500);
  k.pace.fault_ms_max = dice.skewed(1'000, 12'000);
  k.pace.down_max = k.nodes == 1 || dice.percent(15) ? k.nodes : (k.nodes - 1) / 2;
  k.faults = draw_faults(dice);
  // Without fsync, writes are acknowledged before they are synced: power cuts on one replica after the other
  // may lose them.
  if (!k.fsync) k.faults.power = k.faults.disk_error = false;
  if (k.nodes == 1) k.faults.partition = k.faults.one_way = false;
  k.voters = k.nodes;
  if (k.nodes > 1 && dice.percent(25)) k.nodes += static_cast<int32_t>(dice.between(1, 2));
  if (dice.percent(40)) k.metadata.append_bytes = 1;
  if (k.faults.kill && dice.percent(50)) k.pace.second_blow_percent = 50;
  draw_more(seed, k);
  draw_rot(seed, k);
  k.log.write_path = draw_write_path(seed, 2'048, 65'536);
  draw_upkeep(seed, k);
  draw_guests(seed, k);
  draw_absence(seed, k);
  draw_coordinated(seed, full_seed / kRandomSeeds % 10, k);
  draw_tier(seed, full_seed / kRandomSeeds >= 10, k);
  draw_operator(seed, k);
  draw_wrong_node(seed, k);
  draw_delays(seed, k);
  // The largest batch of a producer must fit.
  k.log.segment_bytes =
      std::max(k.log.segment_bytes, 4'096 + k.workload.records_max * k.workload.value_bytes_max);
  return k;
}

std::string describe(const Knobs& k) {
  constexpr const char* kSetups[] = {"listed", "by bootstrap servers", "grown from one"};
  std::string faults;
  const auto add = [&](bool on, const char* name) {
    if (on) faults += std::string(faults.empty() ? "" : " ") + name;
  };
  const FaultKinds& f = k.faults;
  add(f.kill, "kill");
  add(f.power, "power");
  add(f.pause, "pause");
  add(f.partition, "partition");
  add(f.one_way, "one-way");
  add(f.isolate, "isolate");
  add(f.clog, "clog");
  add(f.cut, "cut");
  add(f.disk_error, "disk-error");
  add(f.disk_full, "disk-full");
  add(f.clock, "clock");
  add(f.drift, "drift");
  add(f.one_clock, "one-clock");
  add(f.other_defaults, "other-defaults");
  add(f.other_store, "other-store");
  add(f.stop, "stop");
  add(f.slow_disk, "slow-disk");
  add(f.client_kill, "client-kill");
  add(f.dead_disk, "dead-disk");
  add(f.empty_disk, "empty-disk");
  add(f.rot, "rot");
  add(f.absence, "absence");
  add(f.client_pause, "client-pause");
  add(f.outage, "outage");
  add(f.accidents, "accidents");
  add(k.workload.voter_changes, "voters");
  add(k.workload.drains, "drains");
  add(k.workload.deletes_records, "deletes");
  add(k.pace.hunt_percent > 0, "hunt");
  std::string guests;
  if (k.workload.compacted)
    guests += fmt::format(" a compacted topic with tombstones for {} ms,", k.log.delete_retention_ms);
  if (k.workload.retained) guests += " a topic with a retention,";
  if (k.workload.committers) guests += " groups without members,";
  if (k.coordinated.transactions) guests += " transactions,";
  if (k.coordinated.consumer_group) guests += " a KIP-848 group,";
  if (k.coordinated.share_group) guests += " a share group,";
  if (k.coordinated.share_delay_ms_max > 0)
    guests += fmt::format(" delivery times up to {} ms ahead,", k.coordinated.share_delay_ms_max);
  if (k.tier.tiers_topics) guests += " tiered storage,";
  if (k.tier.backup_interval_ms >= 0) guests += " restore points,";
  if (k.racks) guests += " two racks,";
  return fmt::format(
      "{} nodes ({} {}, {}) of {} loops and {} directories; {} topics of {} partitions, {} replicas, "
      "min.insync {}, {}; segments {}, lag {} ms, election {} ms{}, session {} ms, latency {} us, "
      "metadata snapshots each {} bytes; "
      "{} producers ({}% idempotent), "
      "{} readers, {} members,{} {} ms, a fault each {} ms for up to {} ms, {} down at most; faults: {}",
      k.nodes, k.voters, k.first_broker > 1 ? "controllers" : "voters", kSetups[static_cast<size_t>(k.setup)],
      k.data_loops, k.directories, k.topics, k.partitions, k.replication_factor, k.min_insync,
      k.fsync ? "fsync" : "replicated", k.log.segment_bytes, k.replica.lag_ms, k.metadata.election_timeout_ms,
      k.metadata.append_bytes == 1 ? " by single entries" : "", k.metadata.session_timeout_ms,
      k.latency_us_max, k.metadata.snapshot_every_bytes, k.workload.producers, k.workload.idempotent_percent,
      k.workload.readers, k.workload.group_members, guests, k.pace.safety_ms, k.pace.fault_gap_ms,
      k.pace.fault_ms_max, k.pace.down_max, faults);
}

// Passed to the broker directly, so these may be values that a configuration file may not have.
std::shared_ptr<const meta::ConfigValues> broker_settings(const Knobs& k) {
  meta::ConfigValues v;
  const auto set = [&v](const char* key, auto value) { v[key] = fmt::format("{}", value); };
  set("log.index.interval.bytes", k.log.index_interval);
  set("log.durability", k.fsync ? "fsync" : "replicated");
  set("log.retention.ms", k.faults.one_clock ? 86'400'000 : -1);  // only the wrong clock gets that far
  set("log.retention.bytes", -1);
  set("log.flush.offset.checkpoint.interval.ms", k.log.checkpoint_ms);
  set("log.dirs.free.bytes.min", k.log.free_bytes_min);
  set("log.retention.check.interval.ms", k.log.retention_check_ms);
  if (k.tier.enabled) {
    set("remote.log.storage.system.enable", true);
    set("backup.interval.ms", k.tier.backup_interval_ms);
    set("backup.retention.ms", k.tier.backup_retention_ms);
    set("remote.log.collect.ms", k.tier.collect_ms);
    set("remote.log.upload.interval.ms", k.tier.upload_interval_ms);
    set("remote.log.manager.task.interval.ms", 250);
    set("log.local.retention.ms", k.tier.local_retention_ms);
    set("log.local.retention.bytes", k.tier.local_retention_bytes);
  }
  set("default.replication.factor", k.replication_factor);
  set("min.insync.replicas", k.min_insync);
  set("replica.lag.time.max.ms", k.replica.lag_ms);
  set("replica.fetch.max.bytes", k.replica.fetch_bytes);
  set("replica.fetch.wait.max.ms", k.replica.fetch_wait_ms);
  set("broker.session.timeout.ms", k.metadata.session_timeout_ms);
  set("broker.heartbeat.interval.ms", k.metadata.heartbeat_ms);
  set("num.recovery.threads.per.data.dir", k.recovery_threads);
  set("offsets.topic.num.partitions", k.offsets_partitions);
  set("offsets.topic.replication.factor", k.replication_factor);
  set("transaction.state.log.num.partitions", std::min(k.offsets_partitions, 2));
  set("transaction.state.log.replication.factor", k.replication_factor);
  set("transaction.state.log.min.isr", k.min_insync);
  set("share.coordinator.state.topic.num.partitions", std::min(k.offsets_partitions, 2));
  set("share.coordinator.state.topic.replication.factor", k.replication_factor);
  set("share.coordinator.state.topic.min.isr", k.min_insync);
  set("group.consumer.min.session.timeout.ms", k.workload.group_session_ms);
  set("group.consumer.session.timeout.ms", k.workload.group_session_ms);
  set("group.share.min.session.timeout.ms", k.workload.group_session_ms);
  set("group.share.session.timeout.ms", k.workload.group_session_ms);
  set("group.share.min.record.lock.duration.ms", k.coordinated.share_lock_ms);
  set("group.share.record.lock.duration.ms", k.coordinated.share_lock_ms);
  set("group.share.max.delivery.count.limit", 25);
  // The state of a share partition must fit into the smallest segment of a run.
  set("group.share.partition.max.record.locks", 150);
  set("share.coordinator.snapshot.update.records.per.snapshot", 20);
  set("share.coordinator.state.topic.prune.interval.ms", 5'000);
  set("group.initial.rebalance.delay.ms", 100);
  set("auto.create.topics.enable", "false");
  set("log.message.timestamp.after.max.ms", INT64_MAX);
  set("log.message.timestamp.before.max.ms", INT64_MAX);
  // Offsets of the members' group do not expire: that group is never without members for a minute.
  set("offsets.retention.minutes", k.offsets_retention_minutes());
  if (k.workload.committers) set("offsets.retention.check.interval.ms", 1'000);
  if (k.faults.absence) set("log.cleaner.delete.retention.ms", k.log.delete_retention_ms);
  set("log.cleaner.backoff.ms", k.log.cleaner_backoff_ms);
  if (k.racks) set("replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector");
  set("max.incremental.fetch.session.cache.slots", k.fetch_session_slots);
  set("log.scrub.bytes.per.second", k.log.scrub_interval_ms > 0 ? 50 << 20 : 0);
  if (k.log.scrub_interval_ms > 0) set("log.scrub.interval.ms", k.log.scrub_interval_ms);
  return std::make_shared<const meta::ConfigValues>(std::move(v));
}

}  // namespace millrace::sim
