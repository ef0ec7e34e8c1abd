#include "broker/housekeeping.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/cluster_clock.h"
#include "broker/image_applier.h"
#include "broker/request/view_publisher.h"
#include "broker/storage/partition_host.h"
#include "broker/storage/replica_moves.h"
#include "broker/tiering/tiering.h"
#include "meta/retention_defaults.h"

namespace millrace::broker {
namespace {

constexpr std::string_view kCheckpointInterval = "log.flush.offset.checkpoint.interval.ms";
constexpr std::string_view kRetentionInterval = "log.retention.check.interval.ms";
constexpr int64_t kHousekeepingStepMs = 1'000;
constexpr size_t kCheckpointGroup = 32;  // open logs

}  // namespace

Housekeeping::Housekeeping(const BrokerEnvironment& env, const BrokerConfig& config,
                           const ViewPublisher& views, PartitionHost& host, ImageApplier& applier,
                           ReplicaMoves& moves, Tiering& tiering,
                           std::shared_ptr<const partition::Lease> lease)
    : env_(env),
      config_(config),
      views_(views),
      host_(host),
      applier_(applier),
      moves_(moves),
      tiering_(tiering),
      lease_(std::move(lease)),
      cleaner_(cleaner_environment()),
      scrubber_(
          {env.control_loop, env.disk, env.clock, env.random, env.metrics, env.trace.named("scrub")},
          [this] { return views_.newest().hosted_partitions(); }, [this] { return scrubber_settings(); }),
      disk_watch_({env.control_loop, env.disk, env.clock, env.trace.named("storage")}),
      write_refusals_(config.node_id, env.trace.named("broker")) {
  env.metrics->single_gauge("millrace_retention_defaults_differ",
                            "1 while the brokers have different defaults for retention or compaction.",
                            [this] { return differing_defaults_.empty() ? 0.0 : 1.0; });
}

Cleaner::Environment Housekeeping::cleaner_environment() {
  Cleaner::Environment e;
  e.loop = env_.control_loop;
  e.disk = env_.disk;
  e.clock = env_.clock;
  e.random = env_.random;
  e.metrics = env_.metrics;
  e.trace = env_.trace.named("cleaner");
  e.partitions = [this] {
    const meta::DisputedTopics disputed(views_.image(), meta::Deletion::compaction);
    std::vector<PartitionRef> all = views_.newest().hosted_partitions();
    std::erase_if(all, [&](const PartitionRef& p) {
      return disputed.contains(p->name().topic) || tiering_.delays_compaction(*p);
    });
    return all;
  };
  e.may_begin = [clock = env_.cluster_clock, lease = lease_](Now now) {
    return clock->trusted(now) && !lease->session_over(now.mono_ms);
  };
  e.settings = [this] {
    return cleaner_settings(meta::ConfigView(views_.image(), config_.node_id, *config_.settings));
  };
  e.on_cleaned = [this] { request_checkpoint(); };
  return e;
}

Scrubber::Settings Housekeeping::scrubber_settings() const {
  return {config_.setting_int(views_.image(), "log.scrub.bytes.per.second"),
          config_.setting_int(views_.image(), "log.scrub.interval.ms")};
}

void Housekeeping::start() {
  const int64_t now = env_.clock->now().mono_ms;
  retention_due_ms_ = now + std::max(config_.setting_int(views_.image(), kRetentionInterval),
                                     config_.setting_int(views_.image(), "log.initial.task.delay.ms"));
  checkpoint_due_ms_ = now + config_.setting_int(views_.image(), kCheckpointInterval);
  env_.control_loop->call_after(kHousekeepingStepMs, [this] { step(); });
  cleaner_.start();
  scrubber_.start();
}

void Housekeeping::stop(std::function<void()> done) {
  disk_watch_.stop();
  scrubber_.stop();
  cleaner_.stop(std::move(done));
}

void Housekeeping::step() {
  if (stopping_) return;
  const int64_t at = env_.clock->now().mono_ms;
  if (at >= retention_due_ms_) {
    retention_due_ms_ = at + config_.setting_int(views_.image(), kRetentionInterval);
    run_retention();
  }
  applier_.retry_unopened();
  note_full_directories();
  note_differing_defaults();
  resume_moves();
  group_metrics_.step(at);
  if (host_.take_closed_compacted()) cleaner_.look_now();
  if (at >= checkpoint_due_ms_ || checkpoint_wanted_) {
    checkpoint_due_ms_ = at + config_.setting_int(views_.image(), kCheckpointInterval);
    checkpoint_wanted_ = false;
    run_checkpoint();
  }
  env_.control_loop->call_after(kHousekeepingStepMs, [this] { step(); });
}

// Continues the moves that the last stop or crash interrupted, once it is known which partitions are here.
void Housekeeping::resume_moves() {
  if (!applier_.settled()) return;
  moves_.resume([this](const log::TopicPartition& p) { return views_.newest().partition_named(p); });
}

void Housekeeping::run_retention() {
  retain(views_.newest().hosted_partitions(), false, kNoOffset, [this] { request_checkpoint(); });
}

void Housekeeping::retain(std::vector<PartitionRef> partitions, bool urgent, Offset confirmed_end,
                          std::function<void()> done) {
  const auto unconfirmed = std::make_shared<std::vector<std::pair<PartitionRef, Offset>>>();
  env_.disk->run(
      *env_.control_loop,
      [clock = env_.cluster_clock, lease = lease_, image = views_.newest().image, all = std::move(partitions),
       urgent, confirmed_end, unconfirmed, has_store = env_.object_store != nullptr] {
        const meta::DisputedTopics disputed(*image, meta::Deletion::retention);
        for (const PartitionRef& p : all) {
          const Now now = clock->now();
          log::RetentionScope scope =
              clock->trusted(now) ? log::RetentionScope::all : log::RetentionScope::size;
          if (disputed.contains(p->name().topic) || lease->session_over(now.mono_ms))
            scope = log::RetentionScope::log_start;
          const Offset end = p->keep_house(now, urgent, scope, confirmed_end);
          if (has_store) unconfirmed->emplace_back(p, end);
        }
      },
      [this, urgent, unconfirmed, done = std::move(done)] {
        for (const auto& [partition, end] : *unconfirmed) retain_when_stored(partition, urgent, end);
        done();
      });
}

void Housekeeping::retain_when_stored(const PartitionRef& partition, bool urgent, Offset end) {
  tiering_.confirm_stored(partition, end, [this, partition, urgent](Offset confirmed_end) {
    if (!stopping_) retain({partition}, urgent, confirmed_end, [this] { request_checkpoint(); });
  });
}

void Housekeeping::note_differing_defaults() {
  const LogIndex index = views_.image().applied_index();
  if (std::exchange(defaults_compared_at_, index) == index) return;
  std::string text;
  for (const meta::RetentionKey& key : meta::kRetentionKeys) {
    const std::string difference = meta::describe_difference(views_.image(), key.name);
    if (!difference.empty()) text += difference + "; ";
  }
  if (!text.empty()) {
    text +=
        "records and offsets that depend on such a default are kept until you choose one value with "
        "`millrace config set --broker-default KEY=VALUE`";
    if (text != differing_defaults_) trace_.warn("{}", text);
  }
  differing_defaults_ = std::move(text);
}

void Housekeeping::request_checkpoint() {
  env_.control_loop->post([this] { checkpoint_wanted_ = true; });
}

void Housekeeping::run_checkpoint() {
  if (checkpointing_ || stopping_) return;
  checkpointing_ = true;
  auto all = std::make_shared<std::vector<PartitionRef>>(views_.newest().hosted_partitions());
  bool changed = applier_.take_partitions_gone();
  for (const PartitionRef& p : *all) changed = p->group_commit().take_changed() || changed;
  checkpoint_from(0, all, changed);
}

// The syncs of each group of logs are queued before the job for the next group. So other background work, such
// as a change of leaders or a stop, never waits behind the syncs of thousands of logs.
void Housekeeping::checkpoint_from(size_t first, const std::shared_ptr<std::vector<PartitionRef>>& all,
                                   bool changed) {
  size_t end = first;
  for (size_t open = 0; end < all->size() && open < kCheckpointGroup; ++end)
    open += (*all)[end]->needs_opening() ? 0u : 1u;
  const bool last = end == all->size();
  const bool write = last && changed;
  // Not `all`: partitions may have come and gone since the first group.
  auto hosted = write ? views_.newest().hosted_partitions() : std::vector<PartitionRef>();
  auto known = write ? host_.recorded().checkpoints() : std::vector<RecordedOffsets::Checkpoints>();
  env_.disk->run(
      *env_.control_loop,
      [this, all, first, end, write, hosted = std::move(hosted), known = std::move(known)] {
        // This writes indexes, which is too slow for the loop that votes and sends heartbeats.
        for (size_t i = first; i < end; ++i) (*all)[i]->group_commit().checkpoint(*env_.control_loop);
        if (!write) return;
        if (const Status s = host_.recorded().write_checkpoints(hosted, known); !s.ok())
          trace_.error("checkpoints: {}", s.error().message);
      },
      [this, all, changed, end, last] {
        if (!last && !stopping_) return checkpoint_from(end, all, changed);
        checkpointing_ = false;
        if (after_checkpoint_) std::exchange(after_checkpoint_, nullptr)();
      });
}

void Housekeeping::after_checkpoint(std::function<void()> then) {
  if (!checkpointing_) return then();
  after_checkpoint_ = std::move(then);
}

void Housekeeping::on_applied(const std::vector<Uuid>& topics) {
  write_refusals_.look(views_.newest(), topics);
}

void Housekeeping::watch_disks(std::function<void(const std::string&, const Error&)> on_missing) {
  DiskWatch::Handlers handlers;
  handlers.floor_setting = [this] { return config_.setting_int(views_.image(), "log.dirs.free.bytes.min"); };
  handlers.on_low = [this](const std::string& directory) { make_room(directory); };
  handlers.on_missing = std::move(on_missing);
  disk_watch_.start(host_.data_directories().states(), std::move(handlers));
}

void Housekeeping::note_full_directories() {
  std::set<std::string> full;
  for (const auto& state : host_.data_directories().states())
    if (state->full()) full.insert(state->path());
  if (write_refusals_.note_full(std::move(full))) write_refusals_.look_at_all(views_.newest());
}

// Runs retention at once, and deletes files without waiting for file.delete.delay.ms.
void Housekeeping::make_room(const std::string& directory) {
  if (making_room_ || stopping_) return;
  making_room_ = true;
  std::vector<PartitionRef> partitions = views_.newest().hosted_partitions();
  std::erase_if(partitions, [&](const PartitionRef& p) { return p->directory() != directory; });
  retain(std::move(partitions), true, kNoOffset, [this] { making_room_ = false; });
}

}  // namespace millrace::broker
