#include "broker/image_applier.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "broker/cluster/membership.h"
#include "broker/cluster/replication.h"
#include "broker/groups/coordinators.h"
#include "broker/produce/schema_table.h"
#include "broker/quorum/peers.h"
#include "broker/request/view_publisher.h"
#include "broker/storage/partition_host.h"
#include "broker/storage/replica_moves.h"
#include "broker/storage/topic_settings.h"
#include "log/segment/file_names.h"

namespace millrace::broker {
namespace {

constexpr int64_t kDepartedMs = 10'000;  // View::names
constexpr size_t kLeadersAtOnce = 12;    // leaves some threads of the sync lane to producers

// Whether the log in `path`, which is not open, may end before `unclean_epoch`. Blocking.
bool may_end_before(io::Disk& disk, const std::string& path, LeaderEpoch unclean_epoch) {
  constexpr size_t kEpochFileMax = size_t{16} << 20;
  if (unclean_epoch == kNoLeaderEpoch) return false;
  const Result<Bytes> file = disk.read_file(io::join_path(path, log::kEpochCheckpointName), kEpochFileMax);
  if (!file.ok()) return true;
  const Result<log::EpochCache> epochs = log::EpochCache::parse(as_text(*file));
  return !epochs.ok() || epochs->latest_epoch() < unclean_epoch;
}

void update_schema_policies(const meta::Delta& delta, View& view) {
  for (const Uuid& id : delta.topics) {
    const meta::Topic* topic = view.image->topic(id);
    if (auto policy = topic == nullptr ? nullptr : schema_policy_of(*view.image, topic->name)) {
      view.schema_policies.insert_or_assign(id, std::move(policy));
    } else {
      view.schema_policies.erase(id);
    }
  }
}

void update_tiered_topics(const meta::Delta& delta, View& view) {
  for (const Uuid& id : delta.topics) {
    const meta::Topic* topic = view.image->topic(id);
    if (topic != nullptr && meta::is_tiered(*view.image, topic->name)) {
      view.tiered.insert_or_assign(id, topic->name);
    } else {
      view.tiered.erase(id);
    }
  }
}

}  // namespace

// One step of the metadata on its way to the loops: the partitions to open, to remove or to lead in a new
// epoch, and the contents of the next view.
struct ImageApplier::Change {
  std::shared_ptr<const meta::Image> image;  // null until it begins, if the metadata did not cause it
  meta::Delta delta;
  std::function<void()> published;
  std::set<Uuid> replanned;  // topics of which also the unchanged partitions are planned

  std::vector<OpenPlan> to_open;
  std::vector<Result<PartitionRef>> opened;  // as to_open
  std::vector<PartitionRef> to_remove;
  std::vector<std::string> tombstones;  // as to_remove
  std::vector<FoundPartitions::Stray> strays;
  /// For each of `to_remove` and `strays`: its path, if the rename has failed.
  std::vector<std::string> left_behind;
  std::vector<std::pair<PartitionRef, partition::Partition::Leadership>> to_lead;
  std::vector<std::pair<PartitionRef, meta::Partition>> to_wake;  // at rest, and has other replicas now
  std::map<Uuid, std::vector<PartitionRef>> topics;               // new contents
  std::vector<Uuid> gone;
  std::vector<meta::TierKey> to_restore;
  /// The replicas that were moved away come from a backup, and their new brokers may be restored next.
  bool keeps_moved = false;
  std::atomic<size_t> next_job{0};
  size_t workers = 0;
};

ImageApplier::ImageApplier(const BrokerEnvironment& env, const BrokerConfig& config, ViewPublisher& views,
                           PartitionHost& host, Peers& peers, const BrokerRegistration& membership,
                           Replication& replication, const ReplicaMoves& moves, Events events)
    : env_(env),
      config_(config),
      views_(views),
      host_(host),
      peers_(peers),
      membership_(membership),
      replication_(replication),
      moves_(moves),
      events_(std::move(events)) {}

void ImageApplier::on_committed(std::shared_ptr<const meta::Image> image, meta::Delta delta,
                                std::function<void()> published) {
  // An entry of the metadata log that was still being synced may be committed after the partitions stopped.
  if (stopped_) return;
  auto change = std::make_shared<Change>();
  change->image = std::move(image);
  change->delta = std::move(delta);
  change->published = std::move(published);
  changes_.push_back(std::move(change));
  resume();
}

void ImageApplier::stop(std::function<void()> done) {
  stop_wanted_ = [this, done = std::move(done)] {
    stopped_ = true;
    done();
  };
  if (!changing_) std::exchange(stop_wanted_, nullptr)();
}

bool ImageApplier::settled() const {
  return !changing_ && changes_.empty() && withheld_.empty() && membership_.is_registered(views_.image());
}

void ImageApplier::next_change() {
  if (moves_.exchanging()) {
    changing_ = false;  // it continues after the exchange
    return;
  }
  if (stop_wanted_) return std::exchange(stop_wanted_, nullptr)();
  if (changes_.empty()) {
    changing_ = false;
    return;
  }
  changing_ = true;
  std::shared_ptr<Change> change = std::move(changes_.front());
  changes_.pop_front();
  if (!change->image) {
    // Not earlier: the changes before this one may have brought newer metadata, which it must not take back.
    change->image = views_.newest().image;
    std::erase_if(change->delta.topics, [&](const Uuid& id) { return change->image->topic(id) == nullptr; });
    change->replanned = change->delta.topics;
  }
  events_.on_begin(*change->image);
  // The configuration of a broker can contain the default of any topic.
  bool every_topic = change->image->format_level() != views_.image().format_level();
  for (const meta::ConfigResource& r : change->delta.configs) {
    if (r.type == meta::ResourceType::broker) every_topic = true;
    if (r.type != meta::ResourceType::topic) continue;
    if (const meta::Topic* t = change->image->topic(r.name)) change->replanned.insert(t->id);
  }
  if (every_topic) {
    change->image->topics().for_each(
        [&](const std::string&, const meta::TopicRef& t) { change->replanned.insert(t->id); });
  }
  const bool registered = membership_.is_registered(*change->image);
  if (registered) change->replanned.merge(std::exchange(withheld_, {}));
  change->delta.topics.insert(change->replanned.begin(), change->replanned.end());
  host_.found().note_topics(change->delta.topics);
  // Nothing is served before this broker has registered: the registration begins new leader epochs.
  if (const meta::Broker* self = change->image->broker(config_.node_id)) {
    if (!registered) host_.missing().expect(self->log_dirs);
    if (registered) change->keeps_moved = !strays_reported_ && membership_.started_from_backup();
    // First, because a new topic may have the name of a deleted one.
    if (registered) change->strays = host_.found().take_deleted(*change->image);
    for (const Uuid& id : change->delta.topics) plan_topic(*change, id);
    if (registered) {
      change->strays.append_range(host_.found().take_strays(*change->image));
      if (!std::exchange(strays_reported_, true)) {
        host_.found().report_strays(*change->image);
        host_.found().add_leftovers(host_.moved().unwanted(*change->image));
      }
    }
    if (!change->delta.brokers.empty()) tell_leaders_of_brokers(*change->image, change->delta.brokers);
  } else {
    withheld_.insert(change->delta.topics.begin(), change->delta.topics.end());
  }
  run_change(std::move(change));
}

// In a large cluster, most changes concern only other brokers. Two images share the partitions that have not changed,
// so their addresses tell.
std::vector<size_t> ImageApplier::partitions_to_plan(const Change& change, const meta::Topic& topic) const {
  const meta::Topic* before = views_.image().topic(topic.id);
  const bool all = before == nullptr || before->partitions.size() != topic.partitions.size() ||
                   change.replanned.contains(topic.id) || !membership_.is_registered(*change.image);
  const auto is_here = [this](const meta::Partition& p) {
    return std::ranges::contains(p.replicas, config_.node_id);
  };
  const bool is_tiered = views_.newest().tiered.contains(topic.id);
  std::vector<size_t> numbers;
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const meta::Partition& state = topic.partitions[i];
    const PartitionId number(static_cast<int32_t>(i));
    const bool tier_changed = is_tiered && is_here(state) &&
                              change.image->tier(topic.id, number) != views_.image().tier(topic.id, number);
    if (all || tier_changed ||
        (&state != &before->partitions[i] && (is_here(state) || is_here(before->partitions[i]))))
      numbers.push_back(i);
  }
  return numbers;
}

void ImageApplier::plan_topic(Change& change, const Uuid& id) {
  const meta::Topic* topic = change.image->topic(id);
  const HostedTopic* hosted = views_.newest().hosted_topic(id);
  if (topic == nullptr) {
    if (hosted == nullptr) return;
    for (const PartitionRef& p : hosted->partitions) {
      if (!p) continue;
      p->stop(ErrorCode::unknown_topic_or_partition);
      replication_.forget(p);
      change.to_remove.push_back(p);
      change.tombstones.push_back(host_.tombstone(*p));
      host_.forget(*p);
    }
    change.gone.push_back(id);
    return;
  }
  const std::vector<size_t> numbers = partitions_to_plan(change, *topic);
  if (numbers.empty() && hosted != nullptr) return;
  PartitionConfigs configs(partition_config(*change.image, topic->name));
  std::vector<PartitionRef> row = hosted == nullptr ? std::vector<PartitionRef>() : hosted->partitions;
  row.resize(topic->partitions.size());
  for (const size_t i : numbers) {
    const meta::Partition& state = topic->partitions[i];
    const meta::TierRef tier = change.image->tier(id, PartitionId(static_cast<int32_t>(i)));
    const std::shared_ptr<const partition::PartitionConfig> config = configs.of(state, tier);
    if (!std::ranges::contains(state.replicas, config_.node_id)) {
      if (!row[i]) continue;
      // The replica was moved to another broker.
      row[i]->stop(ErrorCode::not_leader_or_follower);
      replication_.forget(row[i]);
      if (!membership_.is_registered(*change.image)) {
        // These metadata may be older than the data here: the replica may have come back since.
        withheld_.insert(id);
        continue;
      }
      change.to_remove.push_back(row[i]);
      const bool keep =
          change.keeps_moved || row[i]->as_follower().may_have_lost_records(state.unclean_epoch);
      change.tombstones.push_back(keep ? keep_moved(io::join_path(row[i]->directory(), row[i]->name().text()))
                                       : host_.tombstone(*row[i]));
      host_.forget(*row[i]);
      host_.recorded().forget_checkpoints({topic->name, PartitionId(static_cast<int32_t>(i))});
      row[i] = nullptr;
      continue;
    }
    // If there are other brokers, this one takes a role only in leader epochs since its registration. These
    // metadata may be old: a partition that has one replica in them may have more by now, and then what is
    // here is not necessarily committed.
    const log::CommitKey key{id, PartitionId(static_cast<int32_t>(i))};
    const bool withheld =
        !membership_.is_registered(*change.image) &&
        (config_.has_peers() || state.replicas.size() > 1 || host_.incomplete().contains(key));
    if (withheld) withheld_.insert(id);
    const bool leads = state.leader == config_.node_id && !withheld;
    if (row[i] && !withheld && may_put_aside(*row[i], state)) {
      put_aside(change, row[i]);
      continue;
    }
    partition::Partition::Leadership leadership = leadership_of(*change.image, state);
    if (membership_.is_registered(*change.image)) leadership.tier = config->tier;
    leadership.unclean_epoch = state.unclean_epoch;
    if (row[i]) row[i]->configure(config, state.replicas.size());
    const bool restores = leads && tier && tier->cut && (!row[i] || row[i]->restore().missing_from(*tier));
    if (restores) change.to_restore.push_back({id, PartitionId(static_cast<int32_t>(i))});
    if (row[i]) {
      row[i]->group_commit().sync_tail(*env_.control_loop);  // fsync may be on now: for earlier records, too
      if (leads && !restores && !row[i]->as_leader().on_assignment(leadership))
        change.to_lead.emplace_back(row[i], std::move(leadership));
      if (withheld) continue;
      if (row[i]->needs_opening() && state.replicas.size() > 1) {
        change.to_wake.emplace_back(row[i], state);
      } else {
        settle_role(row[i], state);
      }
      continue;
    }
    PartitionSpec spec{{topic->name, PartitionId(static_cast<int32_t>(i))},
                       id,
                       config,
                       std::move(leadership),
                       !membership_.is_registered(*change.image)};
    spec.leads = leads && !restores;
    spec.directory = state.directory_of(config_.node_id);
    spec.has_peers = config_.has_peers();
    spec.expendable = !withheld && is_expendable(state);
    spec.awaits_comparison = state.awaits_comparison();
    spec.was_reset = state.reset_epoch != kNoLeaderEpoch;
    if (leads && state.reset_epoch == state.leader_epoch && !spec.existing) {
      spec.expendable = true;
      host_.found_damaged(key);  // whatever is left of the log is renamed
    }
    const bool may_recreate = spec.expendable && !host_.damaged().contains(key);
    Result<OpenPlan> plan = host_.plan(std::move(spec));
    if (plan.code() == ErrorCode::unknown_topic_id) {
      // Either these metadata or the data here are old; the newest metadata will show which.
      trace_.info("{}-{}: {}", topic->name, i, plan.error().message);
      withheld_.insert(id);
      continue;
    }
    if (!plan.ok()) {
      trace_.error("{}-{}: {}", topic->name, i, plan.error().message);
      if (plan.code() == ErrorCode::corrupt) {
        host_.found_damaged(key);
        if (may_recreate) unopened_.insert(id);
      }
      continue;
    }
    change.to_open.push_back(std::move(*plan));
  }
  change.topics[id] = std::move(row);
}

bool ImageApplier::is_expendable(const meta::Partition& state) const {
  return state.leader != kNoBroker && state.leader != config_.node_id &&
         !std::ranges::contains(state.isr, config_.node_id) &&
         !std::ranges::contains(state.elr, config_.node_id);
}

// For a replica that was found damaged while it served. If others are in sync, the controller removes it from
// the ISR and begins a new leader epoch. The log may be given up only in that epoch, before this replica has
// reported anything of its log in it: what leaders know of the old log, or will still receive, belongs to
// earlier epochs.
bool ImageApplier::may_put_aside(const partition::Partition& partition, const meta::Partition& state) const {
  const LeaderEpoch took_part_in = partition.leader_epoch();
  return is_expendable(state) && took_part_in != kNoLeaderEpoch && took_part_in < state.leader_epoch &&
         partition.damaged();  // last, because it takes the partition's lock
}

std::string ImageApplier::keep_moved(const std::string& path) const {
  std::string kept = log::stray_path(path, env_.random->uuid().to_string());
  trace_.warn(
      "{} is no longer assigned to this broker, but may have records that were lost in an unclean election "
      "or a recovery: it is kept as {}",
      path, kept);
  return kept;
}

// Renames the data that are here. The next change creates the replica again, empty, to be copied.
void ImageApplier::put_aside(Change& change, PartitionRef& partition) {
  trace_.warn("{}: the {} replica is damaged; it is renamed to *.stray and copied from the leader",
              partition->name().text(),
              partition->role() == partition::Partition::Role::follower ? "follower" : "leader");
  partition->stop(ErrorCode::not_leader_or_follower);
  replication_.forget(partition);
  change.to_remove.push_back(partition);
  const std::string path = io::join_path(partition->directory(), partition->name().text());
  change.tombstones.push_back(log::stray_path(path, env_.random->uuid().to_string()));
  host_.forget(*partition);
  host_.found_damaged({partition->topic_id(), partition->name().partition});
  unopened_.insert(partition->topic_id());
  partition = nullptr;
}

partition::Partition::Leadership ImageApplier::leadership_of(const meta::Image& image,
                                                             const meta::Partition& state) const {
  partition::Partition::Leadership l{state.leader_epoch, state.isr, state.replicas.size()};
  if (state.replicas.size() < 2 && state.isr.size() < 2) return l;
  l.partition_epoch = state.partition_epoch;
  l.lag_time_max_ms = config_.setting_int(image, "replica.lag.time.max.ms");
  for (const BrokerId id : state.replicas) {
    const meta::Broker* b = image.broker(id);
    l.brokers.push_back({id, b == nullptr ? replica::kNoBrokerEpoch : b->epoch,
                         b != nullptr && !b->fenced && !b->in_controlled_shutdown,
                         std::ranges::contains(state.elr, id)});
  }
  return l;
}

// A follower begins here; leading may block and is begun in open_and_lead().
void ImageApplier::settle_role(const PartitionRef& partition, const meta::Partition& state) {
  partition->as_follower().note_unclean_epoch(state.unclean_epoch);
  partition->as_follower().note_in_sync(std::ranges::contains(state.isr, config_.node_id));
  if (state.leader == config_.node_id) {
    if (state.replicas.size() > 1) {
      replication_.lead(partition);
    } else {
      replication_.forget(partition);
    }
    return;
  }
  const bool news = partition->leader_epoch() != state.leader_epoch ||
                    partition->role() != partition::Partition::Role::follower;
  partition->follow(state.leader_epoch, state.leader);
  retry_role_of(*partition);
  if (news || !replication_.follows(partition, state.leader)) replication_.follow(partition, state.leader);
}

void ImageApplier::retry_role_of(const partition::Partition& partition) {
  if (partition.waits_for_room() || partition.as_leader().lacks_room())
    unopened_.insert(partition.topic_id());
}

// Tells the leaders which brokers may join an ISR, and with which broker epoch.
void ImageApplier::tell_leaders_of_brokers(const meta::Image& image, const std::set<BrokerId>& changed) {
  views_.newest().hosted.for_each([&](const Uuid& id, const std::shared_ptr<const HostedTopic>& hosted) {
    const meta::Topic* topic = image.topic(id);
    if (topic == nullptr) return;
    const size_t count = std::min(hosted->partitions.size(), topic->partitions.size());
    for (size_t i = 0; i < count; ++i) {
      const meta::Partition& state = topic->partitions[i];
      if (!hosted->partitions[i] || state.leader != config_.node_id || state.replicas.size() < 2) continue;
      if (std::ranges::none_of(state.replicas, [&](BrokerId b) { return changed.contains(b); })) continue;
      // False means a new leader epoch, which plan_topic() handles.
      (void)hosted->partitions[i]->as_leader().on_assignment(leadership_of(image, state));
    }
  });
}

// Removals come before any opening: a topic that was created again needs the directory names of the old one.
void ImageApplier::run_change(std::shared_ptr<Change> change) {
  change->left_behind.resize(change->to_remove.size() + change->strays.size());
  run_jobs(
      change, change->left_behind.size(),
      [this, change](size_t i) {
        if (i < change->to_remove.size()) {
          partition::Partition& partition = *change->to_remove[i];
          const Status removed = partition.remove(change->tombstones[i]);
          if (removed.ok()) return;
          change->left_behind[i] = io::join_path(partition.directory(), partition.name().text());
          trace_.error("{}", removed.error().message);
          return;
        }
        FoundPartitions::Stray& stray = change->strays[i - change->to_remove.size()];
        if ((stray.moved && change->keeps_moved) ||
            may_end_before(*env_.disk, stray.path, stray.unclean_epoch))
          stray.tombstone = keep_moved(stray.path);
        Status renamed = env_.disk->rename(stray.path, stray.tombstone);
        if (renamed.ok()) renamed = env_.disk->sync_directory(io::parent_path(stray.path));
        if (renamed.ok()) return;
        change->left_behind[i] = stray.path;
        trace_.error("{}: {}", stray.path, renamed.error().message);
      },
      [this, change] { open_and_lead(change); });
}

void ImageApplier::open_and_lead(const std::shared_ptr<Change>& change) {
  for (std::string& path : change->left_behind) {
    if (!path.empty()) host_.note_left_behind(std::move(path));
  }
  for (size_t i = 0; i < change->to_open.size(); ++i)
    change->opened.emplace_back(ErrorCode::unknown_server_error);
  run_jobs(
      change, change->to_open.size() + change->to_lead.size() + change->to_wake.size(),
      [this, change](size_t i) {
        if (i < change->to_open.size()) {
          change->opened[i] = host_.open(change->to_open[i]);
          return;
        }
        i -= change->to_open.size();
        if (i >= change->to_lead.size()) {
          (void)change->to_wake[i - change->to_lead.size()].first->open(true);  // it logs its errors
          return;
        }
        const auto& [partition, leadership] = change->to_lead[i];
        const bool lacked_room = partition->as_leader().lacks_room();
        const Status led = partition->lead(leadership);
        const bool is_known = lacked_room && led.code() == ErrorCode::no_space;
        if (!led.ok() && !is_known) trace_.error("{}: {}", partition->name().text(), led.error().message);
      },
      [this, change] { finish_change(change); });
}

/// Runs the jobs on the disk's pool, several at once; then `done`, on the control loop.
void ImageApplier::run_jobs(const std::shared_ptr<Change>& change, size_t jobs,
                            std::function<void(size_t)> one, std::function<void()> done) {
  if (jobs == 0) return done();
  change->next_job = 0;
  const auto per_directory =
      static_cast<size_t>(config_.setting_int(*change->image, "num.recovery.threads.per.data.dir"));
  // A new leader only syncs its log, and clients wait for all new leaders of a change.
  const bool only_leads =
      change->to_remove.empty() && change->strays.empty() && jobs == change->to_lead.size();
  change->workers = std::min(
      jobs, only_leads ? kLeadersAtOnce : std::max<size_t>(per_directory * config_.log_dirs.size(), 1));
  const size_t workers = change->workers;
  for (size_t w = 0; w < workers; ++w) {
    env_.disk->run_in(
        only_leads ? io::Lane::sync : io::Lane::background, *env_.control_loop,
        [change, jobs, one] {
          for (size_t job = change->next_job++; job < jobs; job = change->next_job++) one(job);
        },
        [change, done] {
          if (--change->workers == 0) done();
        });
  }
}

void ImageApplier::finish_change(const std::shared_ptr<Change>& change) {
  for (size_t i = 0; i < change->to_open.size(); ++i) {
    const PartitionSpec& spec = change->to_open[i].spec;
    if (!change->opened[i].ok()) {
      trace_.error("{}: {}; the partition is offline", spec.name.text(), change->opened[i].error().message);
      host_.abandon(change->to_open[i]);
      if (change->opened[i].code() == ErrorCode::corrupt) {
        host_.found_damaged({spec.topic_id, spec.name.partition});
        // Other replicas have the data: the next try starts from empty.
        if (spec.expendable && !change->to_open[i].rebuild) unopened_.insert(spec.topic_id);
      }
      // Try again later: there was no space, or the metadata that are known here are too old. A new partition
      // may also get a place in another directory.
      const ErrorCode code = change->opened[i].code();
      const bool unplaced = change->to_open[i].create && code == ErrorCode::io_error;
      if (code == ErrorCode::no_space || code == ErrorCode::unknown_leader_epoch || unplaced)
        unopened_.insert(spec.topic_id);
      continue;
    }
    const PartitionRef& opened = change->topics[spec.topic_id][static_cast<size_t>(spec.name.partition.v)] =
        std::move(*change->opened[i]);
    host_.opened(change->to_open[i], *opened);
    const meta::Partition* state = change->image->partition(spec.topic_id, spec.name.partition);
    if (state != nullptr && !withheld_.contains(spec.topic_id)) settle_role(opened, *state);
  }
  for (const auto& [partition, state] : change->to_wake) settle_role(partition, state);
  for (const auto& [partition, leadership] : change->to_lead) retry_role_of(*partition);
  auto next = std::make_shared<View>(views_.newest());
  next->image = change->image;
  for (auto& [id, row] : change->topics) {
    auto hosted = std::make_shared<HostedTopic>();
    hosted->id = id;
    hosted->partitions = std::move(row);
    next->hosted.insert_or_assign(id, std::move(hosted));
  }
  for (const Uuid& id : change->gone) next->hosted.erase(id);
  update_tiered_topics(change->delta, *next);
  if (env_.schemas != nullptr) update_schema_policies(change->delta, *next);
  if (!next->schema_policies.empty() && membership_.is_registered(*next->image)) env_.schemas->prepare();
  note_departures(*change, *next);
  note_addresses(*change);
  // Changes from before the registration are history, which the node replays at its start.
  if (membership_.is_registered(views_.image()))
    change_metrics_.count(views_.image(), *next->image, change->delta, config_.node_id);
  partitions_gone_ = partitions_gone_ || !change->gone.empty();
  // Before the view is published: coordinators must know every topic in a commit.
  update_coordinators(env_, config_, views_, change->delta, membership_.is_registered(*next->image), *next);
  views_.publish(std::move(next));
  if (!change->delta.brokers.empty()) replication_.update_addresses();
  std::vector<Uuid> changed = change->gone;
  for (const auto& [id, row] : change->topics) changed.push_back(id);
  events_.on_applied(changed);
  for (const meta::TierKey& key : change->to_restore) events_.on_restore(key);
  if (change->published) change->published();
  // The trees of deleted topics are removed in the background.
  std::vector<std::string> trees = std::move(change->tombstones);
  for (FoundPartitions::Stray& stray : change->strays) trees.push_back(std::move(stray.tombstone));
  std::erase_if(trees, [](const std::string& t) { return t.ends_with(log::kStraySuffix); });
  for (std::string& leftover : host_.found().take_leftovers()) trees.push_back(std::move(leftover));
  if (!trees.empty()) {
    env_.disk->run(
        *env_.control_loop,
        [this, trees] {
          // When a tree is gone, nothing shows that it was deleted and not lost. So the commit files are
          // written first.
          host_.data_directories().flush_commit_files();
          for (const std::string& t : trees) {
            if (const Status s = env_.disk->remove_tree(t); !s.ok())
              trace_.warn("{}: {}", t, s.error().message);
          }
        },
        [] {});
  }
  next_change();
}

void ImageApplier::note_departures(const Change& change, View& next) const {
  const int64_t now_ms = env_.clock->now().mono_ms;
  std::erase_if(next.departed, [&](const View::Departed& d) { return d.named_until_mono_ms <= now_ms; });
  for (const BrokerId id : change.delta.brokers) {
    const meta::Broker* before = views_.image().broker(id);
    const meta::Broker* after = change.image->broker(id);
    if (before == nullptr || after == nullptr || before->fenced || !after->fenced) continue;
    next.departed.push_back({id, after->epoch, now_ms + kDepartedMs});
  }
}

// The leader of the metadata log has to reach all nodes that follow it, also those that joined under another
// leader. Otherwise they get no messages, and their sessions end.
void ImageApplier::note_addresses(const Change& change) {
  if (!config_.internal) return;
  for (const BrokerId id : change.delta.brokers) {
    const meta::Endpoint* at = endpoint_of(*change.image, id, config_.internal->name);
    if (at != nullptr && !peers_.knows(id)) peers_.set_address(id, {at->host, at->port});
  }
}

void ImageApplier::retry_unopened() {
  if (!unopened_.empty() && !changing_) plan_again(std::exchange(unopened_, {}));
}

// The change makes BrokerRegistration::on_applied() tell the controller where the replica is now.
void ImageApplier::on_moved(const partition::Partition& partition) {
  plan_again({partition.topic_id()});
}

void ImageApplier::plan_again(std::set<Uuid> topics) {
  meta::Delta delta;
  delta.topics = std::move(topics);
  on_committed(nullptr, std::move(delta), nullptr);
}

partition::PartitionConfig ImageApplier::partition_config(const meta::Image& image,
                                                          std::string_view topic) const {
  const meta::ConfigView settings(image, config_.node_id, *config_.settings);
  const meta::TopicConfig of_topic = meta::topic_config(settings, topic);
  partition::PartitionConfig c = partition_config_of(of_topic, config_.node_id);
  if (meta::is_tiered(image, topic)) use_tiering(of_topic.tiering, c);
  if (const meta::MirroredTopic* mirrored = image.mirrored(std::string(topic))) {
    c.mirror = mirrored->phase;
    c.ends_own_transactions = mirrored->awaits_comparison();
    // The copy follows the source's start instead. Its own settings may be outdated, and would delete what the source still has.
    const meta::MirrorRef* mirror = image.mirrors().find(mirrored->mirror);
    if (!c.tiering && mirror != nullptr && (*mirror)->follows_start)
      c.log.retention_ms = c.log.retention_bytes = -1;
  }
  if (config_.segment_bytes) c.log.segment_bytes = *config_.segment_bytes;
  return c;
}

}  // namespace millrace::broker
