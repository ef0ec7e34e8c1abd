// An immutable snapshot of the cluster and of this broker's partitions, for the event loops. The control loop
// publishes a new one by posting it to every loop, so that readers take no lock.
#pragma once

#include <algorithm>
#include <memory>
#include <string_view>
#include <vector>

#include "base/persistent_map.h"
#include "base/uuid.h"
#include "meta/image.h"
#include "partition/partition.h"

namespace millrace::log {
struct TopicPartition;
}

namespace millrace::broker {

using PartitionRef = std::shared_ptr<partition::Partition>;

/// The replicas of one topic that this broker hosts; null where it hosts none (or its directory is offline).
struct HostedTopic {
  Uuid id;
  std::vector<PartitionRef> partitions;  // by partition number
};

struct Coordinators;
struct SchemaPolicy;

struct View {
  std::shared_ptr<const meta::Image> image;
  std::shared_ptr<const Coordinators> coordinators;  // null until metadata is applied
  BrokerId controller = kNoBroker;                   // leader of the metadata log, as far as known here
  struct Gone {
    BrokerId id = kNoBroker;
    BrokerEpoch epoch{-1};        // of its last registration
    int64_t settled_mono_ms = 0;  // until then, Metadata requests wait for its partitions' new leaders
  };
  struct Departed {
    BrokerId id = kNoBroker;
    BrokerEpoch epoch{-1};
    int64_t named_until_mono_ms = 0;
  };
  std::vector<Departed> departed;  // brokers that were fenced a short time ago
  /// Brokers whose connection was refused or lost; the controller has not confirmed their failure yet.
  std::vector<Gone> gone;
  PersistentMap<Uuid, std::shared_ptr<const HostedTopic>> hosted;
  /// Only of the topics that validate schemas.
  PersistentMap<Uuid, std::shared_ptr<const SchemaPolicy>> schema_policies;
  PersistentMap<Uuid, std::string> tiered;  // the names of the topics that use tiered storage

  /// The broker; nullptr if it is fenced or does not answer.
  const meta::Broker* live_broker(BrokerId id) const {
    const meta::Broker* b = id == kNoBroker ? nullptr : image->broker(id);
    if (b == nullptr || b->fenced) return nullptr;
    return in_doubt(*b) != nullptr ? nullptr : b;
  }
  /// Whether Metadata responses contain the broker. A broker that was fenced a short time ago is still
  /// included. Otherwise some clients (librdkafka since 2.10) would remove it at once, and would see no
  /// leader for its former partitions for a second.
  bool names(const meta::Broker& b, int64_t now_mono_ms) const {
    return !b.fenced || std::any_of(departed.begin(), departed.end(), [&](const Departed& d) {
      return d.id == b.id && d.epoch == b.epoch && now_mono_ms < d.named_until_mono_ms;
    });
  }
  /// The entry of `gone` for this broker; nullptr if the broker counts as reachable.
  const Gone* in_doubt(const meta::Broker& b) const {
    for (const Gone& g : gone) {
      if (g.id == b.id && g.epoch == b.epoch) return &g;
    }
    return nullptr;
  }
  const HostedTopic* hosted_topic(const Uuid& id) const {
    const std::shared_ptr<const HostedTopic>* t = hosted.find(id);
    return t == nullptr ? nullptr : t->get();
  }
  /// The hosted partition, or nullptr.
  const PartitionRef* partition(const Uuid& topic, int32_t number) const {
    const HostedTopic* t = hosted_topic(topic);
    if (t == nullptr || number < 0 || static_cast<size_t>(number) >= t->partitions.size()) return nullptr;
    const PartitionRef& p = t->partitions[static_cast<size_t>(number)];
    return p ? &p : nullptr;
  }
  /// Like partition(), but by topic name.
  PartitionRef partition_named(const log::TopicPartition& name) const;
  std::vector<PartitionRef> hosted_partitions() const;
};

/// The error for a partition that is not hosted here. If this broker is its leader, the partition is in a
/// directory that is offline: nothing was written, and the client may retry.
inline ErrorCode absence(const meta::Topic* topic, int32_t number, BrokerId self) {
  if (topic == nullptr || number < 0 || static_cast<size_t>(number) >= topic->partitions.size())
    return ErrorCode::unknown_topic_or_partition;
  return topic->partitions[static_cast<size_t>(number)].leader == self ? ErrorCode::kafka_storage_error
                                                                       : ErrorCode::not_leader_or_follower;
}

/// The address of `broker` on the listener of this name; nullptr if it is not registered or has no such
/// listener.
inline const meta::Endpoint* endpoint_of(const meta::Image& image, BrokerId broker,
                                         std::string_view listener) {
  const meta::Broker* b = broker == kNoBroker ? nullptr : image.broker(broker);
  if (b == nullptr) return nullptr;
  for (const meta::Endpoint& e : b->endpoints) {
    if (e.name == listener) return &e;
  }
  return nullptr;
}

/// Whether the replica at this position is known to be unavailable: its broker is fenced or not registered,
/// or its data directory is offline.
inline bool replica_is_offline(const meta::Image& image, const meta::Partition& p, size_t position) {
  const meta::Broker* b = image.broker(p.replicas[position]);
  if (b == nullptr || b->fenced) return true;
  if (position >= p.directories.size() || p.directories[position].is_zero()) return false;
  return !std::ranges::contains(b->log_dirs, p.directories[position]);
}

/// The controller id that responses report to clients. Any live broker would do, because requests are
/// forwarded. An unreachable broker is never reported: requests to it would wait until the client retries.
inline BrokerId controller_for_clients(const View& view, BrokerId self) {
  return view.live_broker(view.controller) == nullptr ? self : view.controller;
}

/// Broker ids in the form that responses use.
inline std::vector<int32_t> broker_numbers(const std::vector<BrokerId>& ids) {
  std::vector<int32_t> out;
  out.reserve(ids.size());
  for (const BrokerId id : ids) out.push_back(id.v);
  return out;
}

}  // namespace millrace::broker
