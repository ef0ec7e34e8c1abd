// The founding of a cluster, and requests of brokers on their own behalf: registration and directories.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "control/broker_epoch.h"
#include "control/controller.h"
#include "control/draft.h"
#include "control/features.h"
#include "control/partitions/placement.h"
#include "meta/min_insync.h"

namespace millrace::control {
namespace {

// Whether `broker` still has the data directory of its replica.
bool has_directory(const meta::Partition& p, BrokerId broker, const meta::Broker* before,
                   const std::vector<Uuid>& now) {
  const auto among_now = [&now](const Uuid& d) { return std::ranges::contains(now, d); };
  if (const Uuid known = p.directory_of(broker); !known.is_zero()) return among_now(known);
  // The directory is not known: it is one of those that the broker had before.
  if (before == nullptr || before->log_dirs.empty()) return before != nullptr && now.empty();
  return std::ranges::all_of(before->log_dirs, among_now);
}

// Whether no other replica has all committed records, and the replica's directory is known: the replica then
// counts again when that directory is back.
bool is_last_copy(const meta::Partition& p, BrokerId broker) {
  const auto others = [broker](const std::vector<BrokerId>& list) {
    return std::ranges::any_of(list, [broker](BrokerId b) { return b != broker; });
  };
  return !p.directory_of(broker).is_zero() && !others(p.isr) && !others(p.elr);
}

// The broker's log takes part in the comparison, as that of a replica which is being moved away.
void add_candidate(Draft& draft, const PartitionKey& key, BrokerId broker) {
  const meta::Partition* before = draft.image().partition(key.topic, key.partition);
  if (before == nullptr || before->leader != kNoBroker || std::ranges::contains(before->replicas, broker))
    return;
  meta::Partition p = *before;
  p.replicas.push_back(broker);
  p.removing_replicas.push_back(broker);
  if (p.awaits_comparison()) p.last_known_elr.push_back(broker);
  if (!p.directories.empty()) p.directories.emplace_back();
  ++p.partition_epoch;
  draft.add(meta::PartitionRecord{key.topic, key.partition, std::move(p)});
}

bool too_long(const std::string& text, const Limits& limits) {
  return text.size() > limits.text_bytes;
}

}  // namespace

Decision<FoundClusterReply> Controller::handle(const FoundCluster& request, Now) {
  Decision<FoundClusterReply> decision;
  if (request.cluster_id.is_zero()) {
    decision.reply.outcome = {ErrorCode::invalid_request, "The cluster id must not be zero"};
    return decision;
  }
  if (!image_.cluster_id().is_zero()) {
    if (image_.cluster_id() != request.cluster_id) {
      decision.reply.outcome = {ErrorCode::inconsistent_cluster_id,
                                fmt::format("This is cluster {}, not {}", image_.cluster_id().to_string(),
                                            request.cluster_id.to_string())};
    }
    return decision;
  }
  Draft draft(image_);
  draft.add(meta::ClusterRecord{request.cluster_id, image_.next_broker_epoch()});
  for (const auto& [name, level] : request.features) draft.add(meta::FeatureLevelRecord{name, level});
  decision.records = draft.take();
  return decision;
}

Outcome Controller::check_registration(const RegisterBroker& request, Now now) {
  const auto bad = [](std::string why) { return Outcome{ErrorCode::invalid_registration, std::move(why)}; };
  if (image_.cluster_id().is_zero())
    return {ErrorCode::invalid_request, "The cluster has not been created yet"};
  if (request.cluster_id != image_.cluster_id()) {
    return {ErrorCode::inconsistent_cluster_id,
            fmt::format("Expected cluster ID {}, but got cluster ID {}", image_.cluster_id().to_string(),
                        request.cluster_id.to_string())};
  }
  if (request.id.v < 0) return bad("The broker id must not be negative");
  if (request.incarnation.is_zero()) return bad("No incarnation id was given");
  if (request.endpoints.empty()) return bad("No listeners were given");
  if (request.endpoints.size() > limits_.endpoints_per_broker ||
      request.log_dirs.size() > limits_.log_dirs_per_broker ||
      request.features.size() > limits_.features_per_broker ||
      request.damaged.size() > limits_.listed_partitions_per_broker ||
      request.unassigned.size() > limits_.listed_partitions_per_broker ||
      request.incomplete.size() > limits_.listed_partitions_per_broker ||
      request.unsynced.size() > limits_.listed_partitions_per_broker) {
    return bad("The registration has too many entries");
  }
  std::set<std::string_view> names;
  for (const meta::Endpoint& e : request.endpoints) {
    if (!names.insert(e.name).second) return bad(fmt::format("Listener {} is given twice", e.name));
    if (too_long(e.name, limits_) || too_long(e.host, limits_)) return bad("A listener's name is too long");
  }
  if (request.rack && too_long(*request.rack, limits_)) return bad("The rack's name is too long");
  const std::set<Uuid> dirs(request.log_dirs.begin(), request.log_dirs.end());
  if (dirs.size() != request.log_dirs.size()) return bad("A log directory is given twice");
  if (dirs.contains(Uuid{})) return bad("A log directory's id is zero");
  if (const std::string why = misfit_of_features(image_, features_, request.features); !why.empty()) {
    return {ErrorCode::unsupported_version, why};
  }
  // If min.insync.replicas is set for the whole cluster, the properties files do not matter.
  const meta::ConfigValues* everywhere = image_.config({meta::ResourceType::broker, ""});
  const bool by_files =
      everywhere == nullptr || everywhere->find(meta::kMinInsyncReplicas) == everywhere->end();
  const meta::Image no_settings;
  const std::optional<std::string> own = view(no_settings).broker_value(meta::kMinInsyncReplicas);
  if (by_files && request.min_insync_replicas && std::to_string(*request.min_insync_replicas) != own) {
    return bad(fmt::format(
        "min.insync.replicas is {} in the cluster and {} at broker {}: it must be the same on all brokers",
        own.value_or(""), *request.min_insync_replicas, request.id.v));
  }
  const meta::Broker* known = image_.broker(request.id);
  if (known == nullptr) {
    if (image_.brokers().size() >= limits_.brokers_total) return bad("The cluster has too many brokers");
    return {};
  }
  if (known->incarnation == request.incarnation || known->in_controlled_shutdown) return {};
  if (!request.own && !request.alone && has_session(request.id, now)) {
    return {ErrorCode::duplicate_broker_registration,
            fmt::format("Another broker is registered with id {}", request.id.v)};
  }
  return {};
}

Decision<RegisterBrokerReply> Controller::handle(const RegisterBroker& request, Now now) {
  Decision<RegisterBrokerReply> decision;
  decision.reply.outcome = check_registration(request, now);
  if (decision.reply.outcome.ok()) decision.reply.outcome = defaults_.admit(image_, request);
  if (!decision.reply.outcome.ok()) return decision;
  decision.atomic = false;

  meta::Broker broker;
  broker.id = request.id;
  broker.incarnation = request.incarnation;
  broker.endpoints = request.endpoints;
  broker.features = request.features;
  broker.rack = request.rack;
  broker.retention_defaults = request.retention_defaults;
  broker.log_dirs = request.log_dirs;
  broker.fenced = !request.alone;

  // The same incarnation registers again, as the first response was lost: it keeps its epoch, and there are
  // no new leader epochs.
  const meta::Broker* known = image_.broker(request.id);
  const bool again = known != nullptr && known->incarnation == request.incarnation;
  broker.epoch = again ? known->epoch : image_.next_broker_epoch();
  if (again) {
    broker.fenced = known->fenced && !request.alone;
    broker.in_controlled_shutdown = known->in_controlled_shutdown;
  }
  decision.reply.epoch = broker.epoch;
  reported_logs_.erase(request.id);
  if (request.alone) {
    alone_.insert(request.id);
  } else {
    alone_.erase(request.id);
    sessions_[request.id] = {now.mono_ms, LogIndex(0)};
  }
  if (again && *known == broker) return decision;

  Draft draft(image_);
  if (again || request.alone) draft.add(meta::RegisterBrokerRecord{broker});
  if (!again) {
    TopicRules rules(view(image_));
    const bool clean = known != nullptr && request.clean_epoch == known->epoch;
    const std::set<PartitionKey> damaged(request.damaged.begin(), request.damaged.end());
    const std::set<PartitionKey> unsynced(request.unsynced.begin(), request.unsynced.end());
    const std::set<PartitionKey> incomplete(request.incomplete.begin(), request.incomplete.end());
    index_.replicas_on(request.id).for_each([&](const PartitionKey& key) {
      const meta::Topic& topic = *image_.topic(key.topic);
      const meta::Partition& p = *image_.partition(key.topic, key.partition);
      PartitionChange change(draft.image(), key.topic, key.partition, rules.of(topic));
      if (request.alone) {
        // There is no other copy. The new incarnation leads in a new leader epoch.
        if (p.leader == request.id || p.leader == kNoBroker) change.bump_leader_epoch();
        if (incomplete.contains(key) && p.replicas.size() == 1) change.elect_uncleanly(request.id);
      } else {
        change.without(request.id);
        if (!has_directory(p, request.id, known, request.log_dirs)) {
          if (!is_last_copy(p, request.id)) {
            change.mark_lossy(request.id);
            change.set_directory(request.id,
                                 request.log_dirs.size() == 1 ? request.log_dirs.front() : Uuid{});
          }
        } else if (damaged.contains(key)) {
          change.mark_lossy(request.id);
        } else if (request.restored || incomplete.contains(key)) {
          change.mark_restored(request.id);
        } else if (!clean && (unsynced.contains(key) || !rules.of(topic).fsync)) {
          change.drop(request.id);
        }
      }
      if (auto record = change.build()) draft.add(std::move(*record));
    });
    for (const PartitionKey& key : request.unassigned) add_candidate(draft, key, request.id);
    if (!request.alone) draft.add(meta::RegisterBrokerRecord{std::move(broker)});
    if (known == nullptr) extend_replicas(draft, request.id);
  }
  decision.records = draft.take();
  return decision;
}

Decision<AssignDirectoriesReply> Controller::handle(const AssignDirectories& request, Now) {
  Decision<AssignDirectoriesReply> decision;
  decision.atomic = false;
  decision.reply.outcome = check_broker_epoch(image_, request.broker, request.epoch);
  if (!decision.reply.outcome.ok()) return decision;
  const std::vector<Uuid>& dirs = image_.broker(request.broker)->log_dirs;
  Draft draft(image_);
  size_t seen = 0;
  for (const auto& [directory, partitions] : request.directories) {
    const bool known = std::ranges::contains(dirs, directory);
    for (const PartitionKey& key : partitions) {
      const auto decide = [&]() -> Outcome {
        if (++seen > limits_.partitions_per_request)
          return {ErrorCode::operation_not_attempted, "Too many partitions"};
        if (!known) return {ErrorCode::log_dir_not_found, "The broker has registered no such directory"};
        if (image_.topic(key.topic) == nullptr) return {ErrorCode::unknown_topic_id, "No such topic"};
        const meta::Partition* p = draft.image().partition(key.topic, key.partition);
        if (p == nullptr) return {ErrorCode::unknown_topic_or_partition, "No such partition"};
        const auto at = std::find(p->replicas.begin(), p->replicas.end(), request.broker);
        if (at == p->replicas.end())
          return {ErrorCode::not_leader_or_follower, "The broker has no replica of the partition"};
        const auto i = static_cast<size_t>(at - p->replicas.begin());
        std::vector<Uuid> directories = p->directories;
        directories.resize(p->replicas.size());
        if (directories[i] == directory) return {};
        directories[i] = directory;
        meta::PartitionChangeRecord change;
        change.topic_id = key.topic;
        change.partition = key.partition;
        change.directories = std::move(directories);
        draft.add(std::move(change));
        return {};
      };
      Outcome outcome = decide();
      decision.reply.replicas.push_back({key, std::move(outcome)});
    }
  }
  decision.records = draft.take();
  return decision;
}

Decision<UnregisterBrokerReply> Controller::handle(const UnregisterBroker& request, Now) {
  Decision<UnregisterBrokerReply> decision;
  const meta::Broker* broker = image_.broker(request.broker);
  if (broker == nullptr) {
    decision.reply.outcome = {ErrorCode::broker_id_not_registered,
                              fmt::format("No broker with id {}", request.broker.v)};
    return decision;
  }
  decision.atomic = false;
  Draft draft(image_);
  TopicRules rules(view(image_));
  if (!broker->fenced) leave(draft, rules, request.broker);
  draft.add(meta::UnregisterBrokerRecord{request.broker, broker->epoch});
  // A broker that later registers with this id is a new one.
  if (is_cordoned(image_, request.broker)) {
    draft.add(meta::ConfigRecord{{meta::ResourceType::broker, std::to_string(request.broker.v)},
                                 std::string(kCordonKey)});
  }
  reported_logs_.erase(request.broker);
  sessions_.erase(request.broker);
  alone_.erase(request.broker);
  decision.records = draft.take();
  return decision;
}

}  // namespace millrace::control
