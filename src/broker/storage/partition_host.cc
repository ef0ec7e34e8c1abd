#include "broker/storage/partition_host.h"

#include <unordered_map>

#include "log/directory/partition_metadata.h"
#include "log/log.h"
#include "log/segment/file_names.h"

namespace millrace::broker {
namespace {

bool is_incomplete_at_start(partition::Partition& partition, const PartitionSpec& spec) {
  if (!spec.existing) return false;
  const std::optional<replica::LocalLog> log = partition.as_follower().local_log();
  return log && log->incomplete();
}

/// The path of a partition directory in `root` that is not one of `closed`. The disk is asked, because a directory
/// that could not be renamed or put aside is known nowhere else. Errors: those of listing.
Result<std::optional<std::string>> other_partition(io::Disk& disk, const std::string& root,
                                                   const std::set<std::string>& closed) {
  TRY_ASSIGN(const std::vector<io::DirectoryEntry> entries, disk.list(root));
  for (const io::DirectoryEntry& entry : entries) {
    const std::optional<log::PartitionName> name = log::parse_partition_directory(entry.name);
    if (!entry.is_directory || !name || !name->is_current()) continue;
    std::string path = io::join_path(root, entry.name);
    if (name->topic != kMetadataTopic && !closed.contains(path)) return std::optional(std::move(path));
  }
  return std::optional<std::string>();
}

// A partition that this broker does not lead opens its log and gets its leader later.
Status begin_role(partition::Partition& partition, const PartitionSpec& spec) {
  if (spec.leads && !is_incomplete_at_start(partition, spec)) return partition.lead(spec.leadership);
  // open() logs why it fails. A damaged partition must not count as a serving replica: other brokers may have
  // its data.
  const Status opened = partition.open(true);
  if (!opened.ok() && partition.damaged()) return Error(ErrorCode::corrupt, opened.error().message);
  partition.follow(spec.leadership.epoch, kNoBroker);
  return {};
}

}  // namespace

PartitionHost::PartitionHost(io::Disk& disk, const io::Clock& clock, io::Random& random, Trace trace,
                             std::function<void(const std::string&, const Error&)> on_storage_failure)
    : disk_(disk),
      clock_(clock),
      random_(random),
      trace_(std::move(trace)),
      on_storage_failure_(std::move(on_storage_failure)) {}

Status PartitionHost::open_directories(const DataDirectories::Params& params) {
  TRY(directories_.open(params));
  return recover_directories();
}

Status PartitionHost::recover_directories() {
  std::vector<log::DirectoryListing> listings(directories_.size());
  TRY(directories_.recover([&](size_t directory) -> Status {
    TRY_ASSIGN(listings[directory], recorded_.read(directory));
    return {};
  }));
  TRY(moved_.follow(listings));
  for (size_t i = 0; i < listings.size(); ++i) {
    if (directories_.files(i) != nullptr) found_.add(i, listings[i]);
  }
  found_.drop_unconfirmed_copies();
  recovered_ = true;
  return {};
}

Status PartitionHost::write_clean_markers(const std::vector<PartitionRef>& partitions, BrokerEpoch epoch) {
  std::vector<log::Manifest> manifests(directories_.size());
  std::vector<std::unordered_map<Uuid, size_t>> rows(directories_.size());  // topic -> index in the manifest
  std::set<std::string> vouched;
  std::set<std::string> with_failed_log;  // damage can stop one log although its data directory works
  for (const PartitionRef& p : partitions) {
    vouched.insert(io::join_path(p->directory(), p->name().text()));
    const std::optional<log::RestingLog> rest = p->resting();
    if (!rest) with_failed_log.insert(p->directory());
    if (!rest || !rest->on_disk()) continue;
    if (incomplete_.contains({p->topic_id(), p->name().partition})) continue;  // the next start must open it
    const size_t i = directories_.index_of(p->directory());
    ASSERT(i < manifests.size());
    const auto [row, added] = rows[i].emplace(p->topic_id(), manifests[i].topics.size());
    if (added) manifests[i].topics.push_back({p->name().topic, p->topic_id(), {}});
    manifests[i].topics[row->second].partitions.push_back({p->name().partition, *rest});
  }
  for (size_t i = 0; i < directories_.size(); ++i) {
    if (directories_.state(i).failed()) continue;
    const partition::LogHome home = directories_.home_at(i);
    TRY(home.recorder->close());
    Status closed = home.tail_buffer ? home.tail_buffer->close() : Status();
    if (closed.ok() && home.shared_sync) closed = home.shared_sync->close();
    if (!closed.ok()) {
      trace_.error("{}; no clean-shutdown marker", closed.error().message);
      continue;
    }
    if (with_failed_log.contains(home.path)) continue;
    TRY_ASSIGN(const std::optional<std::string> other, other_partition(disk_, home.path, vouched));
    if (other) {
      // The recovery points of the other partitions are their log ends, so the scan at the next start is
      // short.
      trace_.info("{}: no clean-shutdown marker, {} was not open", directories_.state(i).path(), *other);
      continue;
    }
    manifests[i].broker_epoch = epoch;
    TRY(directories_.files(i)->write_manifest(manifests[i]));
    TRY(directories_.files(i)->write_clean_marker(epoch));
  }
  return {};
}

Result<OpenPlan> PartitionHost::plan(PartitionSpec spec) {
  OpenPlan plan;
  plan.spec = std::move(spec);
  if (const auto left = stale_.extract({plan.spec.name.topic, plan.spec.name.partition}))
    plan.stale = std::move(left.mapped());
  const Status outcome = complete(plan);
  if (outcome.ok()) return plan;
  keep_for_later(plan);
  return outcome.error();
}

void PartitionHost::keep_for_later(const OpenPlan& plan) {
  const PartitionSpec& spec = plan.spec;
  if (!plan.stale.empty()) stale_[{spec.name.topic, spec.name.partition}] = plan.stale;
  if (plan.rebuild) damaged_.insert({spec.topic_id, spec.name.partition});
}

Status PartitionHost::complete(OpenPlan& plan) {
  const PartitionSpec& spec = plan.spec;
  const log::CommitKey commit_key{spec.topic_id, spec.name.partition};
  const log::TopicPartition key{spec.name.topic, spec.name.partition};
  found_.recognise(key, spec.topic_id);
  if (spec.existing && found_.holds_another(key, spec.topic_id)) {
    // If the other topic is the older one, this partition's data are in a missing directory.
    missing_.note_not_found(key, spec.topic_id);
    return Error(ErrorCode::unknown_topic_id,
                 "the directory belongs to another topic with the same name, perhaps a newer one");
  }
  const Result<bool> ambiguous = found_.choose_directory(key, plan);
  // It opens only after the registration, which must say what may have been lost in a crash.
  if (ambiguous.code() == ErrorCode::unknown_topic_id) unsynced_.insert(commit_key);
  TRY(ambiguous);
  if (*ambiguous) damaged_.insert(commit_key);
  if (spec.expendable && damaged_.contains(commit_key)) {
    plan.rebuild = true;
    found_.give_up(key, spec.topic_id, plan);
    recorded_.forget_checkpoints(key);
  }
  if (found_.claim(key, spec.topic_id, plan)) {
    missing_.forget(key, spec.topic_id);
    if (plan.identified_late) plan.moved = recorded_.take_over(plan.directory, key, spec.topic_id);
    recorded_.fill_in_found(plan);
    const Status adopted = missing_.check_may_adopt(plan);
    if (adopted.code() == ErrorCode::unknown_topic_id && !plan.clean &&
        plan.durable_end < plan.high_watermark)
      unsynced_.insert(commit_key);  // as above
    TRY(adopted);
  } else if (const auto lost = plan.rebuild ? std::nullopt : recorded_.lost(commit_key)) {
    if (spec.existing && found_.was_being_deleted(commit_key))
      return Error(ErrorCode::unknown_topic_id, "it was being deleted when the broker crashed");
    // The partition had data here, and they are gone: opening it reports the loss. It does not start again
    // from empty: that would hide the loss.
    plan.directory = lost->first;
    plan.durable_end = lost->second;
    plan.path = directories_.files(plan.directory)->partition_path(spec.name.topic, spec.name.partition);
    plan.create = true;
    plan.clean = directories_.files(plan.directory)->was_clean();
    recorded_.fill_in_lost(plan);
    // All its records were deleted, so it would open. But it may have been moved away with newer ones, also to a directory
    // that was offline at the last registration.
    if (plan.durable_end <= plan.log_start) {
      TRY(missing_.check_may_create(plan, !missing_.unreadable_paths().empty()));
      TRY(moved_.check_none_pending(spec));
    }
  } else {
    TRY(missing_.check_may_create(plan, recorded_.in_offline_directory(spec)));
    TRY(recorded_.check_never_written(spec));
    if (!plan.rebuild) TRY(moved_.check_none_pending(spec));
    TRY_ASSIGN(plan.directory, placement_.place(key));
    // The new log is not damaged. If it cannot be opened, keep_for_later() restores the mark.
    damaged_.erase(commit_key);
    plan.path = directories_.files(plan.directory)->partition_path(spec.name.topic, spec.name.partition);
    plan.create = true;
    plan.clean = true;
    recorded_.fill_in_new(plan);
    if (plan.log_start == Offset(0)) plan.rest = log::RestingLog{};
  }
  return directories_.state(plan.directory).usable();
}

// Kept, under a name that no partition has: an operator may have moved it here and forgotten the topic id.
Status PartitionHost::put_aside(const std::string& path, bool damaged) const {
  const std::string stray = log::stray_path(path, random_.uuid().to_string());
  trace_.warn("{} {}; renamed to {}", path,
              damaged ? "is damaged"
                      : "is an older copy, has lost its topic id, or belongs to another topic with that name",
              stray);
  const Status renamed = disk_.rename(path, stray);
  // A partition that was never written to has no directory yet.
  if (!renamed && renamed.code() != ErrorCode::not_found) return renamed.error();
  // The new log may be in another directory: a crash must not leave both.
  return disk_.sync_directory(io::parent_path(path));
}

Result<PartitionRef> PartitionHost::open(const OpenPlan& plan) const {
  const log::CommitKey commit_key{plan.spec.topic_id, plan.spec.name.partition};
  const std::string name = plan.spec.name.text();
  const partition::LogHome home = directories_.home_at(plan.directory);
  if (plan.rebuild) {
    trace_.warn("{}: {}", name,
                plan.spec.leads ? "the partition was reset, and starts empty"
                                : "the replica is damaged and is rebuilt from the leader");
    for (const auto& recorder : directories_.recorders())
      if (recorder) TRY(recorder->lower(commit_key, Offset(0)));
    TRY(moved_.drop_pending(commit_key));
  }
  for (const std::string& stale : plan.stale) TRY(put_aside(stale, plan.rebuild));
  // A move between directories that failed in its last step leaves its copy under the partition's name.
  if (plan.create && (left_behind_.contains(plan.path) ||
                      disk_.exists(io::join_path(plan.path, log::kUnconfirmedCopyName)))) {
    TRY(home.release(name));
    TRY(put_aside(plan.path, plan.rebuild));
  }
  if (!plan.create) TRY(moved_.follow_late(plan));
  for (size_t i = 0; plan.create && i < directories_.size(); ++i) {
    if (directories_.recorder(i) && !directories_.state(i).failed())
      TRY(directories_.recorder(i)->flush_departure(commit_key));
  }
  // Only now, because no directory of another topic is left at this path.
  home.recorder->note_served(commit_key);
  if (plan.create && plan.log_start > Offset(0)) {
    // The directory that had the partition before has the log start recorded. The next start reads it from
    // the new one.
    TRY(home.recorder->advance_start(commit_key, plan.log_start));
    recorded_.forget_offsets(commit_key, home.recorder.get());
  }
  partition::Partition::Environment environment;
  environment.disk = &disk_;
  environment.clock = &clock_;
  environment.self = directories_.node_id();
  environment.trace = trace_.named("partition");
  environment.on_storage_failure = on_storage_failure_;
  environment.lease = lease_;
  environment.closed_compacted = closed_compacted_;
  const auto ahead = [&](LeaderEpoch epoch) {
    // After an append the log would have epochs that go backwards, and a recovery would cut it there. During
    // a start the metadata may be old, for example from a snapshot: then this is no damage.
    return Error(plan.spec.existing ? ErrorCode::unknown_leader_epoch : ErrorCode::corrupt,
                 plan.path + " has leader epoch " + std::to_string(epoch.v) + ", but the topic only " +
                     std::to_string(plan.spec.leadership.epoch.v) +
                     ": if the directory was copied from elsewhere, run `millrace disk adopt`");
  };
  const auto begin = [&](partition::Partition& partition) -> Status {
    Status begun = begin_role(partition, plan.spec);
    // A new partition has no data there, so another directory will do.
    if (plan.create && directories_.state(plan.directory).failed())
      return Error(ErrorCode::io_error, plan.path + ": its directory has just failed");
    return begun;
  };
  if (plan.create) {
    for (const auto& state : directories_.states()) state->forget_unreadable(name);
  }
  if (plan.rest) {
    if (plan.spec.leads && plan.rest->last_epoch > plan.spec.leadership.epoch)
      return ahead(plan.rest->last_epoch);
    auto partition =
        std::make_shared<partition::Partition>(std::move(environment), plan.spec.name, plan.spec.topic_id,
                                               home, plan.spec.config, *plan.rest, plan.high_watermark);
    TRY(begin(*partition));
    return partition;
  }
  log::OpenParams params;
  params.directory = plan.path;
  params.config = plan.spec.config->log;
  params.now = clock_.now();
  params.clean_shutdown = plan.clean;
  params.recovery_point = plan.recovery_point;
  params.durable_end = plan.durable_end;
  params.log_start_exact = plan.log_start_exact;
  params.log_start_offset = plan.log_start;
  params.cleaned_end = plan.cleaned_end;
  params.create = plan.create;
  params.topic_id = plan.spec.topic_id;
  log::RecoveryStats stats;
  Result<std::unique_ptr<log::Log>> opened =
      log::Log::open(disk_, std::move(params), trace_.named("log"), &stats);
  if (opened.code() == ErrorCode::io_error && home.state->is_unreadable(name))
    return Error(ErrorCode::corrupt, opened.error().message);
  TRY_ASSIGN(std::unique_ptr<log::Log> log, std::move(opened));
  // Without records the epoch file cannot be checked against batches, and the new epoch replaces its content.
  const bool has_records = log->log_start_offset() < log->log_end_offset();
  if (plan.spec.leads && has_records && log->epochs().latest_epoch() > plan.spec.leadership.epoch)
    return ahead(log->epochs().latest_epoch());
  if (stats.segments_scanned > 0) {
    trace_.info("{}: recovered, {} bytes scanned, {} truncated{}{}", name, stats.bytes_scanned,
                stats.bytes_cut, stats.cut_reason.empty() ? "" : ": ", stats.cut_reason);
  }
  auto partition =
      std::make_shared<partition::Partition>(std::move(environment), plan.spec.name, plan.spec.topic_id, home,
                                             plan.spec.config, std::move(log), plan.high_watermark);
  TRY(begin(*partition));
  return partition;
}

void PartitionHost::opened(const OpenPlan& plan, partition::Partition& partition) {
  found_.opened({plan.spec.name.topic, plan.spec.name.partition});
  left_behind_.erase(plan.path);
  if (is_incomplete_at_start(partition, plan.spec))
    incomplete_.insert({plan.spec.topic_id, plan.spec.name.partition});
  if (plan.clean || plan.high_watermark <= partition.usage().offsets.log_end) return;
  trace_.warn(
      "{} ends at {}, though records below {} were committed: it was not synced when the broker stopped",
      plan.spec.name.text(), partition.usage().offsets.log_end.v, plan.high_watermark.v);
  unsynced_.insert({plan.spec.topic_id, plan.spec.name.partition});
}

void PartitionHost::abandon(const OpenPlan& plan) {
  if (!plan.create) return left_behind_.insert(plan.stale.begin(), plan.stale.end());
  keep_for_later(plan);
  if (plan.rest) placement_.removed(plan.directory);
}

std::string PartitionHost::tombstone(const partition::Partition& partition) {
  return directories_.tombstone(partition.directory(), {partition.name().topic, partition.name().partition});
}

void PartitionHost::forget(const partition::Partition& partition) {
  const log::TopicPartition key{partition.name().topic, partition.name().partition};
  recorded_.forget_offsets({partition.topic_id(), key.partition});
  missing_.forget(key, partition.topic_id());
  found_.forget(key, partition.topic_id());
  placement_.removed(directories_.index_of(partition.directory()));
}

}  // namespace millrace::broker
