// Retention, checkpoints, compaction, scrub, offline checks and configuration.
#include "base/binary/endian.h"
#include "log/inspect/scrub.h"
#include "log/inspect/verify.h"
#include "log/segment/file_names.h"
#include "sim/storage/storage_run.h"
#include "sim/world/replica_files.h"

namespace millrace::sim {

// --- housekeeping ---

void StorageSim::delete_records(Slot& slot) {
  if (!slot.ref || slot.follows) return;
  loop_.in_tick([&] {
    const Result<partition::Offsets> offsets = slot.ref->offsets();
    if (!offsets.ok()) {
      (void)faults_.judge_error(slot, offsets.error(), "offsets");
      return;
    }
    const int64_t low = slot.model.log_start;
    const int64_t before =
        dice_.percent(20) ? -1 : low + dice_.skewed(0, offsets->high_watermark.v + 1 - low);
    const Result<Offset> start = slot.ref->retention().delete_records(Offset(before));
    report_.say("{}: delete records before {}: {}", slot.name(), before,
                start.ok() ? fmt::format("starts at {}", start->v) : start.error().message);
    if (!start.ok()) {
      const bool uncommitted = before > offsets->high_watermark.v;
      if (uncommitted &&
          (start.code() == ErrorCode::offset_out_of_range || start.code() == ErrorCode::request_timed_out))
        return;
      slot.model.log_start = slot.ref->usage().offsets.log_start.v;  // it may or may not be durable
      (void)faults_.judge_error(slot, start.error(), "delete records");
      return;
    }
    const int64_t expected = before < 0 ? offsets->high_watermark.v : std::max(before, low);
    if (start->v != expected) {
      report_.fail("{}: starts at {} after deleting before {}", slot.name(), start->v, before);
      return;
    }
    slot.model.log_start = start->v;
    slot.model.promised_start = std::max(slot.model.promised_start, start->v);
    report_.saw("records deleted");
  });
}

void StorageSim::keep_house() {
  loop_.in_tick([&] {
    for (const auto& slot : slots_) {
      if (!slot->ref) continue;
      slot->ref->keep_house(clock_.now());
      const Partition::Usage usage = slot->ref->usage();
      const int64_t start = usage.offsets.log_start.v;
      if (start < slot->model.log_start) {
        report_.fail("{}: the log start went from {} to {}", slot->name(), slot->model.log_start, start);
        return;
      }
      if (start > slot->model.log_start) {
        report_.saw("segments expired");
        const log::LogConfig& c = slot->config->log;
        const RetentionRules rules{c.delete_policy, c.retention_ms, c.retention_bytes};
        const bool known = !slot->model.damaged && !slot->model.stale;
        const std::string wrong =
            known ? slot->model.judge_retention(start, rules, clock_.now().wall_ms) : std::string();
        if (!wrong.empty()) return report_.fail("{}: {}", slot->name(), wrong);
      }
      if (start > slot->model.log_start && slot->config->fsync && start > slot->model.promised &&
          start > std::max(slot->high_watermark, usage.durable_end.v)) {
        report_.fail("{}: the log starts at {}, beyond what is durable", slot->name(), start);
        return;
      }
      slot->model.log_start = start;
    }
  });
  report_.say("retention");
}

void StorageSim::checkpoint() {
  if (checkpointing_) return;  // one at a time, as in the broker
  checkpointing_ = true;
  report_.say("checkpoint");
  auto all = std::make_shared<std::vector<PartitionRef>>();
  loop_.in_tick([&] {
    for (const auto& slot : slots_) {
      if (!slot->ref) continue;
      slot->ref->group_commit().checkpoint(loop_);
      all->push_back(slot->ref);
    }
    disk_.run(
        loop_,
        [this, all] {
          if (!host_) return;
          const Status s = host_->recorded().write_checkpoints(*all, host_->recorded().checkpoints());
          if (!s.ok()) report_.say("  checkpoints: {}", s.error().message);
        },
        [this] { checkpointing_ = false; });
  });
}

void StorageSim::configure(Slot& slot) {
  const Policy policy = dice_.percent(15)                                                   ? random_policy()
                        : slot.config->log.compact_policy && slot.config->log.delete_policy ? Policy::both
                        : slot.config->log.compact_policy                                   ? Policy::compact
                                                                                            : Policy::remove;
  const auto config = random_config(slot.config->fsync, policy);
  report_.say("{}: new configuration, segment.bytes {}", slot.topic, config->log.segment_bytes);
  loop_.in_tick([&] {
    for (const auto& other : slots_) {
      if (other->id != slot.id) continue;
      take_config(*other, config);
      if (other->ref) other->ref->configure(given_config(*other), 1);
    }
  });
}

void StorageSim::recreate_topic(Slot& chosen) {
  const std::string topic = chosen.topic;
  report_.say("{}: deleted and made again", topic);
  report_.saw("topic made again");
  const Uuid id = random_.uuid();
  const Policy policy = random_policy();
  const auto config = random_config(dice_.percent(65), policy);
  for (const auto& owned : slots_) {
    Slot& slot = *owned;
    if (slot.topic != topic) continue;
    // The metadata change first: from here on the old records are gone, whatever happens.
    slot.id = id;
    slot.incarnation = ++last_incarnation_;
    slot.leader_epoch = 0;
    slot.model.reset(0);
    slot.allowed = {};
    slot.moved_from = {};
    take_config(slot, config);
    slot.follows = slot.restarting = slot.torn_indexes = false;
    slot.committed = 0;
    slot.cutting_to = slot.nameless_from = INT64_MAX;
    slot.compaction = nullptr;
    slot.high_watermark = 0;
    for (Producer& p : slot.producers) {
      p.window.clear();
      p.next_sequence = 0;
      p.epoch = 0;
      p.id = ++last_producer_;
    }
    const PartitionRef old = std::exchange(slot.ref, nullptr);
    if (old) {
      std::string tombstone;
      loop_.in_tick([&] {
        old->stop(ErrorCode::unknown_topic_or_partition);
        tombstone = host_->tombstone(*old);
        host_->forget(*old);
        const Status removed = old->remove(tombstone);
        if (removed.ok()) return;
        host_->note_left_behind(io::join_path(old->directory(), old->name().text()));
        report_.say("  {}", removed.error().message);
      });
      disk_.run(loop_, [this, tombstone] { (void)disk_.remove_tree(tombstone); }, [] {});
      if (disk_.power_is_out()) return;
    }
    ++slot.leader_epoch;
    Result<OpenPlan> plan = host_->plan({{slot.topic, PartitionId(slot.number)},
                                         slot.id,
                                         given_config(slot),
                                         {LeaderEpoch(slot.leader_epoch), {BrokerId(1)}, 1}});
    if (!plan.ok()) {
      if (plan.code() != ErrorCode::kafka_storage_error)
        report_.fail("{}: {}", slot.name(), plan.error().message);
      continue;
    }
    slot.path = plan->path;
    slot.failed = false;  // a failed directory is not chosen
    Result<PartitionRef> opened = ErrorCode::unknown_server_error;
    loop_.in_tick([&] { opened = host_->open(*plan); });
    if (disk_.power_is_out()) return;
    if (!opened.ok()) {
      plan->stale.push_back(plan->path);
      if (!faults_.excused(slot, opened.error(), plan->stale))
        report_.fail("{}: cannot be made again: {}", slot.name(), opened.error().message);
      continue;
    }
    slot.ref = std::move(*opened);
  }
}

// --- compaction, scrub, offline check ---

void StorageSim::compact(Slot& slot) {
  if (!slot.ref || !slot.config->log.compact_policy) return;
  slot.committed = std::max(slot.committed, slot.ref->usage().offsets.high_watermark.v);
  if (!slot.compaction) {
    // As in follow(): the model has no cut into compacted records, after which a replica is rebuilt. The
    // cluster simulation covers that.
    const auto is_cut_later = [&](const ModelBatch& b) {
      return b.last >= slot.leader.parts_at && b.base < slot.committed && b.epoch < slot.leader_epoch;
    };
    if (slot.follows && std::ranges::any_of(slot.model.batches(), is_cut_later)) return;
    const Result<log::CompactionNeed> need = slot.ref->compaction().need(clock_.now());
    if (!need.ok()) {
      (void)faults_.judge_error(slot, need.error(), "looking at what is dirty");
      return;
    }
    log::CompactionLimits limits;
    limits.map_bytes = static_cast<size_t>(dice_.skewed(16 * 1024, 256 * 1024));
    limits.read_bytes = static_cast<size_t>(dice_.skewed(1024, 64 * 1024));
    if (options_.bugs.count_from_writing) slot.ref->configure(given_config(slot), 1);
    Result<std::unique_ptr<log::Compaction>> begun = slot.ref->compaction().begin(limits, clock_.now());
    if (!begun.ok()) {
      (void)faults_.judge_error(slot, begun.error(), "beginning compaction");
      return;
    }
    slot.compaction = std::move(*begun);
    if (!slot.compaction) return;
    slot.model.compacting(slot.compaction->plan().end().v,
                          clock_.now().wall_ms + slot.config->log.delete_retention_ms);
    report_.saw("compaction: began");
  }
  bool swapped = false, done = false;
  for (int64_t steps = dice_.between(1, 12); steps > 0 && slot.compaction; --steps) {
    const uint32_t before = slot.compaction->stats().segments_after;
    const Result<bool> more = slot.ref->compaction().compact(
        *slot.compaction, static_cast<uint64_t>(dice_.skewed(1, 64 * 1024)), clock_.now());
    if (!more.ok()) {
      report_.say("{}: compaction: {}", slot.name(), more.error().message);
      slot.compaction = nullptr;
      if (disk_.power_is_out()) return;
      if (more.code() == ErrorCode::not_found && slot.model.damaged) {
        report_.saw("compaction: a lost file");
      } else if (more.code() == ErrorCode::cancelled) {
        report_.saw("compaction: cancelled");
      } else if (more.code() != ErrorCode::limit_exceeded) {
        (void)faults_.judge_error(slot, more.error(), "compaction");
      }
      swapped = true;
      break;
    }
    swapped = swapped || slot.compaction->stats().segments_after != before;
    if (!*more) {
      done = swapped = true;
      slot.compaction = nullptr;
    }
  }
  if (!swapped || slot.failed || disk_.power_is_out()) return;
  const Partition::Usage usage = slot.ref->usage();
  report_.say("{}: compaction{}, clean below {}", slot.name(), done ? " done" : "", usage.cleaned_end.v);
  if (!read_all(slot, false) || !done) {
    if (report_.ok()) return;
    for (const std::string& f : disk_.files_under(slot.path)) {
      const Bytes& content = *disk_.content(f);
      report_.say("  {} of {} bytes", f, content.size());
      if (!f.ends_with("txnindex")) continue;
      for (size_t at = 0; at + 34 <= content.size(); at += 34)
        report_.say("    producer {} {}..{} stable {}", load_be<int64_t>(&content[at + 2]),
                    load_be<int64_t>(&content[at + 10]), load_be<int64_t>(&content[at + 18]),
                    load_be<int64_t>(&content[at + 26]));
    }
    for (const ModelBatch& b : slot.model.batches())
      report_.say("    {}..{} producer {}{}{}, keys from {}", b.base, b.last, b.producer,
                  b.transactional ? " transactional" : "", b.control ? b.commit ? " commit" : " abort" : "",
                  b.records.front().key);
    return;
  }
  report_.saw("compaction: done");
  if (slot.model.damaged) return;
  if (const std::string wrong = slot.model.judge_cleaned(usage.cleaned_end.v); !wrong.empty())
    report_.fail("{}: after compaction: {}", slot.name(), wrong);
}

// Checks every closed segment while the partition serves.
void StorageSim::scrub(Slot& slot) {
  if (!slot.ref) return;
  Offset from(0);
  while (report_.ok() && !disk_.power_is_out()) {
    const std::optional<log::ScrubTarget> target = slot.ref->scrub().target(from);
    if (!target) return;
    from = target->next_base;
    log::SegmentScrub run(disk_, *target);
    while (true) {
      const Result<bool> done = run.step(static_cast<size_t>(dice_.skewed(512, 64 * 1024)));
      if (!done.ok()) {
        (void)faults_.judge_error(slot, done.error(), "scrub");
        return;
      }
      if (*done) break;
    }
    const bool healthy = !slot.model.damaged && !faults_.faulty(slot);
    report_.saw("segment scrubbed");
    report_.say("{}: segment {} scrubbed", slot.name(), target->base.v);
    for (const log::DamagedRange& range : run.damaged()) {
      if (healthy) report_.fail("{}: scrub: {}", slot.name(), range.what);
      report_.saw("damage found by scrub");
      (void)slot.ref->scrub().note_damage(range, target->file);
    }
    if (run.index_problem().empty()) continue;
    const auto was_damaged = [&](log::FileKind kind) {
      return faults_.was_damaged(io::join_path(slot.path, log::file_name(target->base, kind)));
    };
    if (healthy && !was_damaged(log::FileKind::offset_index) && !was_damaged(log::FileKind::time_index))
      report_.fail("{}: scrub: {}", slot.name(), run.index_problem());
    report_.saw("index rebuilt by scrub");
    if (const Status made = slot.ref->scrub().rebuild_indexes_of(target->base); !made.ok())
      (void)faults_.judge_error(slot, made.error(), "rebuilding an index");
  }
}

// The offline check of a partition that serves: it may find unfinished work, but never damage.
void StorageSim::verify_live(Slot& slot) {
  if (!slot.ref || slot.path.empty() || !disk_.exists(slot.path)) return;
  const Partition::Usage usage = slot.ref->usage();
  log::PartitionCheck check;
  check.records = true;
  check.recovery_point = usage.recovery_point;
  check.durable_end = usage.durable_end;
  check.log_start = usage.offsets.log_start;
  check.topic_id = slot.id;
  check.holes_are_damage = !slot.model.compacted;
  for (const log::TailEntry& e : buffered_pieces(disk_, slot.path))
    check.buffered.insert(e.segment.base_offset);
  // Bits that another program flips in the page cache are a known limit.
  uint64_t& read_flip = faults_.device_of(slot.path).read_flip;
  const uint64_t flips_before = std::exchange(read_flip, 0);
  const Result<log::PartitionVerdict> verdict = log::verify_partition(disk_, slot.path, check);
  read_flip = flips_before;
  if (!verdict.ok()) {
    (void)faults_.judge_error(slot, verdict.error(), "verifying while it serves");
    return;
  }
  report_.saw("verified while serving");
  report_.say("{}: verified while it serves", slot.name());
  // The check has read damage into the page cache. The partition cannot detect that, so the files are
  // evicted.
  if (slot.model.damaged) faults_.evict(slot);
  if (slot.model.damaged || faults_.faulty(slot)) return;
  // An unreadable index has stopped the replica in a truncation: its files are cut, but its offsets are not.
  if (slot.allowed.refusal && slot.ref->damaged() && verdict->end < usage.offsets.log_end) return;
  for (const log::Finding& f : verdict->findings.list) {
    // The file may be outdated until the next checkpoint; a start corrects it.
    if (f.path.ends_with(log::kEpochCheckpointName)) continue;
    if (faults_.was_damaged(f.path) || (slot.torn_indexes && f.path.ends_with("index"))) continue;
    if (f.severity == log::Severity::damage)
      report_.fail("{}: while it serves: {}", slot.name(), log::text_of(f));
  }
  const int64_t end = usage.offsets.log_end.v;
  const bool ends_in_buffer = verdict->end.v < end && !replica_bytes(disk_, slot.path, end - 1, end).empty();
  if (usage.segments > 0 && verdict->end.v != end && !ends_in_buffer) {
    report_.fail("{}: ends at {} by its files, at {} by itself", slot.name(), verdict->end.v,
                 usage.offsets.log_end.v);
  }
}

}  // namespace millrace::sim
