// Starts, stops and crashes.
#include <algorithm>

#include "log/directory/partition_metadata.h"
#include "log/directory/tail_index.h"
#include "log/inspect/verify.h"
#include "log/segment/file_names.h"
#include "sim/storage/storage_run.h"

namespace millrace::sim {

namespace {

constexpr int kStartsMax = 12;  // in a row that may be disturbed by faults

// Whether the broker waits for segments that a power cut has taken from `path`.
bool awaits_lost_segments(const SimDisk& disk, const Slot& slot, const std::string& path,
                          const Error& error) {
  const auto is_segment = [](const std::string& file) { return file.ends_with(log::kLogSuffix); };
  return error.message.contains("has their newest records") && slot.cut_unseen &&
         std::ranges::none_of(disk.files_under(path), is_segment);
}

}  // namespace

// --- failures, crashes and stops ---

// As the broker does it: the directory is marked at once, its partitions are stopped on the loop.
void StorageSim::on_storage_failure(const std::string& path, const Error& why) {
  if (disk_.power_is_out() || !host_) return;
  const std::shared_ptr<partition::DirectoryState> state = host_->data_directories().state_of(path);
  if (!state || state->confine(path, why) || !state->fail(why)) return;
  report_.saw("directory fenced");
  if (!faults_.may_fail(path))
    report_.fail("{} went offline without a fault: {}", state->path(), why.message);
  if (why.message.starts_with("the tail buffer") && why.message.ends_with("no space left"))
    report_.fail("a full disk has taken {} offline: {}", path, why.message);
  const std::string directory = state->path();
  report_.say("  storage failure in {}: {}", directory, why.message);
  for (const auto& slot : slots_) {
    if (slot->path.starts_with(directory + "/")) slot->failed = true;
  }
  loop_.post([this, directory] {
    for (const auto& slot : slots_) {
      if (slot->ref && slot->ref->directory() == directory) slot->ref->stop(ErrorCode::kafka_storage_error);
    }
  });
}

void StorageSim::promise(Slot& slot, int64_t end) {
  // If a follower's first sync was never recorded, its next one takes that place.
  const bool repeats_first =
      end > 0 && slot.follows && std::exchange(slot.first_sync_may_be_unrecorded, false);
  if (slot.model.promised == 0 || repeats_first) slot.synced_since_us = scheduler_.now_us();
  slot.model.promise(end);
}

// What the partitions report as durable when they end must survive a power cut.
void StorageSim::probe() {
  for (const auto& slot : slots_) {
    if (!slot->ref) continue;
    const Partition::Usage usage = slot->ref->usage();
    promise(*slot, std::min(usage.durable_end.v, slot->cutting_to));
    if (slot->config->fsync && !slot->follows) promise(*slot, slot->high_watermark);
    // A follower does not sync at its start, so an earlier sync stays unrecorded until its next one.
    const bool still_unrecorded =
        slot->follows && slot->first_sync_may_be_unrecorded && usage.durable_end == Offset(0);
    slot->first_sync_may_be_unrecorded =
        still_unrecorded || faults_.commit_file_may_lag(*slot, scheduler_.now_us() - slot->synced_since_us);
  }
}

void StorageSim::crash(Stop how) {
  report_.count_crash();
  probe();
  report_.say("{}", how == Stop::power_cut ? "POWER CUT" : "KILL");
  loop_.kill();
  for (const auto& slot : slots_) {
    slot->compaction = nullptr;
    slot->ref = nullptr;
  }
  host_ = nullptr;
  waits_.clear();
  disk_.clear_faults();
  if (how == Stop::power_cut) {
    disk_.power_cycle();
  } else {
    disk_.kill_process();
  }
  tamper(true);
  scheduler_.run_until(scheduler_.now_us() + dice_.between(0, 1'000'000));
}

// What happens to the files while no process runs.
void StorageSim::tamper(bool crashed) {
  if (dice_.percent(10)) faults_.move_by_hand(any_slot());
  if (!may_damage_ || !dice_.percent(50)) return;
  if (crashed && dice_.percent(25)) {
    faults_.damage_tail(any_slot());
  } else {
    faults_.damage_small_file();
  }
}

void StorageSim::clean_stop() {
  report_.say("clean stop");
  auto all = std::make_shared<std::vector<PartitionRef>>();
  for (const auto& slot : slots_) {
    slot->compaction = nullptr;
    if (slot->ref) all->push_back(slot->ref);
  }
  loop_.in_tick([&] {
    for (const PartitionRef& p : *all) p->stop(ErrorCode::not_leader_or_follower);
  });
  auto closed = std::make_shared<Status>();
  auto open = std::make_shared<size_t>(all->size());
  for (const auto& slot : slots_) {
    if (!slot->ref) continue;
    disk_.run(
        loop_,
        [this, &slot, closed] {
          const Status s = slot->ref->close();
          if (s.ok()) return;
          *closed = s;
          (void)faults_.judge_error(*slot, s.error(), "closing");
        },
        [open] { --*open; });
  }
  const int64_t deadline = scheduler_.now_us() + 600'000'000;
  const auto run_until = [&](const auto& done) {
    while (!done() && !disk_.power_is_out() && scheduler_.run_one(deadline) && report_.ok()) {
    }
    return done() && !disk_.power_is_out();
  };
  auto finished = std::make_shared<bool>(false);
  // As in the broker, a checkpoint that is running ends first: it writes the same files, with older contents.
  if (run_until([&] { return *open == 0 && !checkpointing_; })) {
    disk_.run(
        loop_,
        [this, all, closed] {
          Status written = host_->recorded().write_checkpoints(*all, host_->recorded().checkpoints());
          if (written.ok() && closed->ok()) written = host_->write_clean_markers(*all, ++broker_epoch_);
          if (written.ok()) return;
          *closed = written;
          if (!disk_.power_is_out() &&
              std::ranges::none_of(roots_, [&](const auto& r) { return faults_.may_fail(r); }))
            report_.fail("a stop without faults was not clean: {}", written.error().message);
        },
        [finished] { *finished = true; });
    run_until([&] { return *finished; });
  }
  if (!*finished && !disk_.power_is_out()) {
    report_.fail("a clean stop did not end");
    return;
  }
  if (disk_.power_is_out()) {
    report_.saw("power cut in a clean stop");
    crash(Stop::power_cut);
    start(Stop::power_cut);
    return;
  }
  probe();
  const bool was_clean = closed->ok();
  report_.say("  stopped{}", was_clean ? "" : ": " + closed->error().message);
  if (was_clean) report_.saw("clean stop");
  loop_.kill();
  bool fenced = false;
  std::vector<bool> was_open;
  for (const auto& slot : slots_) {
    // A log that an unreadable sector has stopped in the middle of a change is not closed. All others must be.
    const bool unclosed = was_clean && slot->ref && !slot->ref->offline() && !slot->ref->resting() &&
                          host_->data_directories().state_of(slot->path)->is_unreadable(slot->name());
    was_open.push_back(slot->ref != nullptr && !unclosed);
    if (unclosed && disk_.exists(io::join_path(slot->ref->directory(), log::kCleanMarkerName)))
      report_.fail("{} was not closed, but its directory has a clean-shutdown marker", slot->name());
    fenced = fenced || slot->failed;
    slot->ref = nullptr;
  }
  // A directory that is offline was not closed: its manifest is that of an earlier stop.
  const bool all_closed = std::ranges::none_of(
      roots_, [&](const std::string& root) { return host_->data_directories().state_of(root)->failed(); });
  host_ = nullptr;
  waits_.clear();
  disk_.clear_faults();
  if (was_clean && !fenced && !faults_.page_cache_lies()) {
    // Everything is durable now: it must survive even a power cut.
    for (size_t i = 0; i < slots_.size(); ++i) {
      PartitionModel& model = slots_[i]->model;
      if (was_open[i] && !model.damaged) model.promise(model.end());
    }
    if (dice_.percent(30) && all_closed) verify_offline(was_open);
  }
  const bool power_off = dice_.percent(50);
  if (power_off) {
    report_.say("  and power off");
    disk_.power_cycle();
    for (size_t i = 0; i < slots_.size(); ++i)
      slots_[i]->cut_unseen = slots_[i]->cut_unseen || !was_open[i];  // it was not synced
  } else {
    disk_.kill_process();
  }
  tamper(false);
  if (power_off) {
    start(was_clean && !fenced && !faults_.page_cache_lies() ? Stop::clean : Stop::power_cut);
  } else {
    if (faults_.page_cache_lies()) report_.saw("process ended after a failed sync");
    start(was_clean ? Stop::clean : Stop::process_kill);
  }
}

void StorageSim::forget_swaps(const std::string& directory) {
  for (const std::string& f : disk_.files_under(directory)) {
    if (f.ends_with(log::kSwapSuffix)) disk_.lose_file(f);
  }
}

// Checks directories that were closed cleanly, as `verify disk` does.
void StorageSim::verify_offline(const std::vector<bool>& was_open) {
  report_.saw("verified offline");
  for (const std::string& root : roots_) {
    if (!disk_.exists(io::join_path(root, "meta.properties"))) continue;  // it never existed
    const Result<log::DirectoryVerdict> directory = log::verify_directory(disk_, root);
    if (!directory.ok()) return report_.fail("{}: {}", root, directory.error().message);
    // What a power failure left of a partition that could not be opened since is still there.
    const bool all_open = !std::ranges::contains(was_open, false);
    for (const log::Finding& f : directory->findings.list) {
      if (f.severity == log::Severity::damage && all_open && !faults_.was_damaged(f.path))
        return report_.fail("after a clean stop: {}", log::text_of(f));
    }
    for (const log::PartitionDirectory& p : directory->partitions) {
      const auto slot = std::ranges::find_if(slots_, [&](const auto& s) { return s->path == p.path; });
      if (slot == slots_.end() || (*slot)->model.damaged) continue;
      if (!was_open[static_cast<size_t>(slot - slots_.begin())]) continue;  // it was not closed
      log::PartitionCheck check = log::check_of(*directory, p);
      check.records = true;
      check.topic_id = (*slot)->id;
      check.holes_are_damage = !(*slot)->model.compacted;
      const Result<log::PartitionVerdict> verdict = log::verify_partition(disk_, p.path, check);
      if (!verdict.ok()) {
        report_.fail("after a clean stop, {}: {}", p.path, verdict.error().message);
        return;
      }
      if (verdict->findings.damages == 0) continue;
      // The start uses the newest producer snapshot. A power failure may have left an older one half written.
      std::string newest;
      for (const std::string& file : disk_.files_under(p.path)) {
        if (file.ends_with(log::kSnapshotSuffix)) newest = std::max(newest, file);
      }
      for (const log::Finding& f : verdict->findings.list) {
        const bool unused = (f.path.ends_with(log::kSnapshotSuffix) && f.path != newest) ||
                            ((*slot)->torn_indexes && f.path.ends_with("index"));
        if (f.severity == log::Severity::damage && !unused && !faults_.was_damaged(f.path))
          report_.fail("after a clean stop: {}", log::text_of(f));
      }
      if (!report_.ok()) return;
    }
  }
}

void StorageSim::start(Stop after) {
  for (int attempt = 0; report_.ok(); ++attempt) {
    if (attempt < kStartsMax && dice_.percent(20)) {
      disk_.cut_power_after(dice_.below(60));
    }
    if (attempt < kStartsMax && may_fault_ && dice_.percent(15)) faults_.break_start();
    const bool up = start_once(after);
    const bool troubled = faults_.end_start();
    if (disk_.power_is_out() || (!up && report_.ok())) {
      const bool cut = disk_.power_is_out();
      report_.saw(cut ? "power cut in a start" : "start refused by a failing disk");
      report_.count_crash();
      report_.say("{}", cut ? "POWER CUT in the start" : "the process ends");
      loop_.kill();
      for (const auto& slot : slots_) slot->ref = nullptr;
      host_ = nullptr;
      waits_.clear();
      disk_.clear_faults();
      if (cut) {
        disk_.power_cycle();
        after = Stop::power_cut;
      } else {
        disk_.kill_process();
        if (after == Stop::clean) after = Stop::process_kill;
      }
      continue;
    }
    disk_.cancel_cut();
    if (!up) return;
    if (troubled && dice_.percent(70)) {
      disk_.clear_faults();
      report_.say("the disks are well again");
    }
    if (attempt < kStartsMax && dice_.percent(10)) {
      // Crash again at once: the next start must find what this one recovered.
      report_.saw("recovered twice");
      probe();
      for (const auto& slot : slots_) {
        if (slot->ref && !slot->follows) promise(*slot, slot->model.end());  // leading synced it
      }
      crash(dice_.percent(50) ? Stop::power_cut : Stop::process_kill);
      after = Stop::power_cut;
      continue;
    }
    return;
  }
}

bool StorageSim::start_once(Stop after) {
  for (const auto& slot : slots_) {
    slot->cut_unseen = slot->cut_unseen || after == Stop::power_cut;
    slot->told_leader = false;
  }
  report_.say("start");
  faults_.begin_start();
  checkpointing_ = false;
  host_ = std::make_unique<PartitionHost>(
      disk_, clock_, random_, report_.trace().named("host"),
      [this](const std::string& path, const Error& why) { on_storage_failure(path, why); });
  disk_.watch_failures([this](const std::string& path, const Error& why) { on_storage_failure(path, why); });
  host_->data_directories().set_loop(loop_);
  for (const auto& slot : slots_) slot->failed = false;
  DataDirectories::Params params;
  params.log_dirs = roots_;
  params.cluster_id = kClusterId;
  params.node_id = BrokerId(1);
  params.write_path = write_path_;
  for (const std::string& root : roots_) {
    const auto journal = log::read_journal(disk_, root);
    if (journal.ok() && !journal->empty()) report_.saw("records put back from the journal");
    const Bytes* const tails = disk_.content(io::join_path(root, log::kTailIndexName));
    if (tails != nullptr && !log::parse_tail_index(*tails).empty())
      report_.saw(after == Stop::power_cut ? "tail buffer found after a power cut"
                                           : "tail buffer found after a kill");
  }
  Status status = host_->open_directories(params);
  if (status.ok()) {
    host_->missing().expect(registered_);
    status = host_->data_directories().begin_serving();
  }
  if (disk_.power_is_out()) return false;
  if (!status.ok()) {
    report_.say("the directories do not open: {}", status.error().message);
    // Only the directory of the metadata log can stop a start.
    if (!faults_.may_fail(roots_.front()))
      report_.fail("the directories do not open: {}", status.error().message);
    return false;
  }
  for (const auto& state : host_->data_directories().states()) {
    if (state->failed() && !faults_.may_fail(state->path()))
      report_.fail("{} is offline without a fault: {}", state->path(), state->failure());
  }
  for (const auto& slot : slots_) {
    open_slot(*slot);
    if (!report_.ok() || disk_.power_is_out()) return false;
  }
  registered_ = host_->missing().ids_to_register();
  return true;
}

void StorageSim::open_slot(Slot& slot) {
  if (slot.follows && dice_.percent(40)) slot.follows = false;
  if (!slot.follows) ++slot.leader_epoch;
  const auto plan_it = [&](bool existing) {
    PartitionSpec spec{{slot.topic, PartitionId(slot.number)},
                       slot.id,
                       given_config(slot),
                       {LeaderEpoch(slot.leader_epoch), {BrokerId(1)}, 1}};
    spec.existing = existing;
    spec.leads = !slot.follows;
    // The metadata of a broker without peers name a directory only if that was once its only one.
    if (slot.number % 2 == 1) spec.directory = slot.moved_from;
    return host_->plan(std::move(spec));
  };
  Result<OpenPlan> plan = plan_it(!registered_.empty());
  // The broker then tries again with the newest metadata, received when it registers. Here they are the same.
  if (plan.code() == ErrorCode::unknown_topic_id || plan.code() == ErrorCode::kafka_storage_error)
    plan = plan_it(false);
  if (!plan.ok()) {
    // A partition that is not found, or was moved, may have its records in any directory that cannot be read.
    // So may an empty log whose partition.metadata does not name its topic.
    const auto named = log::read_partition_metadata(disk_, slot.path);
    const bool at_home = disk_.exists(slot.path) && slot.moved_from.is_zero() && slot.model.promised > 0 &&
                         (slot.model.promised > slot.model.log_start || (named.ok() && named->has_value()));
    report_.say("  {}: {}", slot.name(), plan.error().message);
    // A damaged partition.metadata may have outlived its topic. Nothing tells the broker that it is not of this one.
    const auto is_blamed = [&](const std::string& root) {
      const std::string path = io::join_path(root, slot.name());
      return plan.error().message.starts_with(path + ": partition.metadata cannot be read") &&
             faults_.was_damaged(io::join_path(path, log::kPartitionMetadataName));
    };
    if (slot.model.promised <= slot.model.log_start && std::ranges::any_of(roots_, is_blamed)) return;
    // A log that begins above 0 has a recorded end before its first sync. If a power cut takes its segments, they seem to be elsewhere.
    if (slot.model.log_start > 0 && slot.model.promised <= slot.model.log_start &&
        awaits_lost_segments(disk_, slot, slot.path, plan.error()))
      return;
    // Until the commit file has an entry for a new log, that log cannot be told from one that was moved here.
    // The same holds when damage to the commit file has taken that entry.
    const bool seems_moved = plan.error().message.starts_with(slot.path + " seems to have been moved here") &&
                             (slot.first_sync_may_be_unrecorded || slot.allowed.forgotten_end) &&
                             faults_.recorded_end(slot, io::parent_path(slot.path)) == 0;
    if (!faults_.excused(slot, plan.error(), at_home && !seems_moved ? std::vector{slot.path} : roots_))
      report_.fail("{}: no plan: {}", slot.name(), plan.error().message);
    return;
  }
  if (options_.bugs.always_clean) plan->clean = true;
  if (options_.bugs.forget_checkpoints) plan->recovery_point = plan->durable_end = Offset(0);
  if (options_.bugs.forget_log_start) {
    plan->log_start = Offset(0);
    plan->log_start_exact = false;
  }
  std::optional<FoundLog> found;
  if (!plan->create) {
    if (options_.bugs.checkpoint_ahead) plan->recovery_point = Offset(slot.model.end());
    if (options_.bugs.forget_swaps) forget_swaps(plan->path);
    found = find_log(disk_, plan->path, slot.model.compacted, plan->clean ? 0 : plan->log_start.v);
    if (found && found->end < plan->log_start.v) found->end = plan->log_start.v;
    if (plan->rest) found.reset();
  }
  if (plan->rest && !plan->create) report_.saw("log at rest at the start");
  const std::string earlier_path = std::exchange(slot.path, plan->path);
  slot.failed = host_->data_directories().state_of(slot.path)->failed();
  report_.say("  {}: recovery point {}, durable end {}, log start {}{}{}{}", slot.name(),
              plan->recovery_point.v, plan->durable_end.v, plan->log_start.v,
              plan->log_start_exact ? " exactly" : "", plan->clean ? ", clean" : "",
              plan->create ? ", new"
              : plan->rest ? ", at rest"
                           : "");
  if (const Bytes* epochs = disk_.content(io::join_path(plan->path, log::kEpochCheckpointName))) {
    std::string line(as_text(*epochs));
    std::replace(line.begin(), line.end(), '\n', ',');
    report_.say("  {}: leader epochs {}", slot.name(), line);
  }
  Result<PartitionRef> opened = host_->open(*plan);
  if (disk_.power_is_out()) return;
  if (!opened.ok()) {
    report_.say("  {}: {}", slot.name(), opened.error().message);
    if (options_.bugs.heal_by_emptying && opened.code() == ErrorCode::corrupt) {
      (void)disk_.remove_tree(plan->path);
      plan->create = true;
      plan->durable_end = plan->recovery_point = Offset(0);
      opened = host_->open(*plan);
    }
    if (!opened.ok()) {
      host_->abandon(*plan);
      // The old directory may have had no room to record the move at an earlier start.
      const bool stale_record = plan->create && slot.model.promised > 0 && plan->durable_end > Offset(0) &&
                                opened.code() == ErrorCode::corrupt;
      const bool moved = !slot.moved_from.is_zero() || stale_record;
      if (moved && earlier_path != plan->path && host_->data_directories().state_of(earlier_path)->failed()) {
        slot.path = earlier_path;  // it was moved to a directory that is offline now
        return;
      }
      // A power cut has taken the segments of a log that was never synced. After a move they seem to be elsewhere.
      const bool awaits_segments = !slot.moved_from.is_zero() && slot.model.promised == 0 &&
                                   awaits_lost_segments(disk_, slot, plan->path, opened.error());
      plan->stale.push_back(plan->path);
      if (!awaits_segments && !faults_.excused(slot, opened.error(), plan->stale))
        report_.fail("{}: does not open: {}", slot.name(), opened.error().message);
      return;
    }
  }
  slot.ref = std::move(*opened);
  slot.moved_from = {};
  if (const auto log = slot.ref->as_follower().local_log(); !slot.follows && log && log->incomplete()) {
    // Damage to the log or to its recorded start has cut it below its compaction horizon. It leads only after an unclean election.
    const bool start_was_lost = slot.allowed.other_start && plan->log_start.v < slot.model.log_start;
    if (!slot.model.damaged && !start_was_lost)
      report_.fail("{}: is incomplete without any damage", slot.name());
    const Status led = slot.ref->lead({LeaderEpoch(++slot.leader_epoch), {BrokerId(1)}, 1});
    if (!led.ok()) (void)faults_.judge_error(slot, led.error(), "leading");
  }
  if (slot.cut_unseen && faults_.device_of(slot.path).no_space[static_cast<size_t>(DiskCall::write)] > 0)
    slot.torn_indexes = true;
  if (plan->create && slot.model.promised > slot.model.log_start && slot.model.promised > 0 &&
      plan->log_start.v < slot.model.promised) {
    report_.fail("{}: was recreated, but reached offset {}", slot.name(), slot.model.promised);
    return;
  }
  const bool end_is_forgotten = slot.allowed.forgotten_end && plan->durable_end.v < slot.model.promised;
  // A segment was removed while it was open, and all of its records that were recorded as synced have been deleted since.
  // Without fsync, its next sync can be the one of a stop, which a power cut keeps from being recorded.
  const bool is_removed_unrecorded = slot.nameless_from != INT64_MAX && !slot.config->fsync &&
                                     plan->log_start > Offset(0) && plan->durable_end <= plan->log_start;
  if (std::exchange(slot.allowed.unrecorded_end, false) || (slot.model.damaged && end_is_forgotten) ||
      is_removed_unrecorded) {
    // Damaged records beyond the recorded durable end look like a torn tail.
    slot.cut_unseen = true;
    slot.model.promised =
        std::min(slot.model.promised, std::max(plan->durable_end.v, plan->recovery_point.v));
  }
  verify(slot, plan->log_start.v, found);
}

// Checks the recovered partition against the model: no promised record is missing, and nothing else was
// added.
void StorageSim::verify(Slot& slot, int64_t planned_start, const std::optional<FoundLog>& found) {
  const Partition::Usage usage = slot.ref->usage();
  const int64_t start = usage.offsets.log_start.v;
  const int64_t end = usage.offsets.log_end.v;
  PartitionModel& model = slot.model;
  report_.say("  {}: {}..{} (model {}..{}, promised {})", slot.name(), start, end, model.log_start,
              model.end(), model.promised);
  const bool emptied = start == end && start == planned_start;
  // A file that was truncated as damage and written to since has a hole, which looks like a torn tail.
  const bool has_hole = model.damaged && model.cut_short;
  // An empty log may begin at another offset.
  const bool has_promises = model.promised > model.log_start;
  if (end < std::min(model.promised, slot.nameless_from) && has_promises &&
      !(emptied && start >= model.promised) && !has_hole) {
    report_.fail("{}: ends at {}, but {} was promised", slot.name(), end, model.promised);
    return;
  }
  // If a removed segment had no synced record above the log start, no file shows that the log was not empty.
  const bool removed_without_trace = slot.nameless_from != INT64_MAX && emptied;
  // An unfinished truncation may have taken effect.
  const int64_t expected_end = std::min({model.end(), slot.cutting_to, slot.nameless_from});
  if (!slot.cut_unseen && !has_hole && !removed_without_trace && end < expected_end) {
    report_.fail("{}: ends at {} after a stop that loses nothing, it reached {}", slot.name(), end,
                 model.end());
    return;
  }
  if (start < model.promised_start && !slot.allowed.other_start) {
    report_.fail("{}: starts at {}, everything below {} was deleted", slot.name(), start,
                 model.promised_start);
    return;
  }
  const bool twice_damaged = model.damaged && (slot.allowed.other_start || slot.allowed.forgotten_end);
  const bool nothing_promised = start == end && model.promised <= model.log_start;
  // Deleted records that came back with a lost or damaged commit file may disappear again.
  const bool repeats_deletion = slot.allowed.other_start && start <= model.deleted_below;
  const bool hides_records = start > model.log_start && !repeats_deletion;
  if (hides_records && !emptied && !slot.restarting && !twice_damaged && !nothing_promised) {
    report_.fail("{}: starts at {}, it started at {}", slot.name(), start, model.log_start);
    return;
  }
  if (start < model.log_start) report_.saw("log start rolled back");
  if (end < model.end()) report_.saw("unsynced records lost");
  if (found && !model.damaged) {
    if (found->torn) report_.saw("torn tail cut");
    if (found->segments_lost) report_.saw("segments beyond a torn tail removed");
    if (found->end != end && !emptied) {
      report_.fail("{}: ends at {}, the longest valid prefix of its files at {}", slot.name(), end,
                   found->end);
      return;
    }
  }
  const bool restarted_empty = std::exchange(slot.restarting, false) && start == end;
  slot.cutting_to = slot.nameless_from = INT64_MAX;
  model.deleted_below = std::max(model.deleted_below, model.log_start);
  model.log_start = start;
  slot.high_watermark = 0;
  const bool complete = read_all(slot, true);
  if (!report_.ok() || disk_.power_is_out()) return;
  if (!complete && (end > model.end() || slot.failed)) {
    // What could not be read cannot be checked: the partition stays closed until the next start.
    slot.ref = nullptr;
    return;
  }
  if (end > model.end() && !model.damaged) {
    if (!emptied && !restarted_empty)
      report_.fail("{}: ends at {}, only {} was ever written", slot.name(), end, model.end());
  }
  if (!report_.ok()) return;
  model.recovered(start, end);
  slot.cut_unseen = false;
  slot.synced_since_us = scheduler_.now_us();
  if (slot.follows) return;
  model.settled();  // becoming the leader began with a sync
  model.promise(end);
}

}  // namespace millrace::sim
