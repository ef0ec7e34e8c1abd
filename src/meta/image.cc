#include "meta/image.h"

#include <fmt/format.h>

#include <algorithm>

namespace millrace::meta {
namespace {

Error misfit(std::string what) {
  return Error(ErrorCode::corrupt, "metadata record does not fit: " + std::move(what));
}

bool has_collision_characters(std::string_view name) {
  return name.find_first_of("._") != std::string_view::npos;
}

/// The topic name as metrics systems write it.
std::string metric_name(std::string_view name) {
  std::string out(name);
  std::replace(out.begin(), out.end(), '.', '_');
  return out;
}

}  // namespace

// Applies one record; each overload checks everything before it changes anything.
struct Image::Applier {
  Image& image;
  Delta* delta;
  /// The topic that this object has copied last. Nothing outside `image` refers to it yet.
  std::shared_ptr<Topic> copied{};

  void touch(const Uuid& topic) const {
    if (delta != nullptr) delta->topics.insert(topic);
  }
  void touch(const Uuid& topic, PartitionId partition) const {
    if (delta == nullptr) return;
    delta->topics.insert(topic);
    delta->partitions[topic].insert(partition);
  }
  void touch(BrokerId broker) const {
    if (delta != nullptr) delta->brokers.insert(broker);
  }

  // Both indexes hold the same topic.
  void put_topic(TopicRef topic) const {
    image.topics_by_id_.insert_or_assign(topic->id, topic);
    std::string name = topic->name;
    image.topics_.insert_or_assign(std::move(name), std::move(topic));
  }

  // The records of an entry are sorted by topic, so most of them need not copy the paths of the two indexes.
  Topic& changeable(const TopicRef& topic) {
    if (copied != topic) put_topic(copied = std::make_shared<Topic>(*topic));
    return *copied;
  }

  Status operator()(const NoOpRecord&) const { return {}; }

  Status operator()(const ClusterRecord& r) const {
    image.cluster_id_ = r.cluster_id;
    image.next_broker_epoch_ = std::max(image.next_broker_epoch_, r.next_broker_epoch);
    if (delta != nullptr) delta->cluster = true;
    return {};
  }

  Status operator()(const FeatureLevelRecord& r) const {
    if (r.level < 0) return misfit("a negative feature level");
    image.features_.insert_or_assign(r.name, r.level);  // also 0, which overrides a default level
    if (delta != nullptr) delta->features = true;
    return {};
  }

  Status operator()(const TopicRecord& r) const {
    if (r.name.empty() || r.id.is_zero()) return misfit("a topic without name or id");
    if (image.topics_.contains(r.name)) return misfit(fmt::format("topic {} exists", r.name));
    if (image.topics_by_id_.contains(r.id))
      return misfit(fmt::format("topic id {} exists", r.id.to_string()));
    auto topic = std::make_shared<Topic>();
    topic->id = r.id;
    topic->name = r.name;
    put_topic(std::move(topic));
    if (has_collision_characters(r.name)) {
      std::string key = metric_name(r.name);
      std::vector<std::string> names;
      if (const std::vector<std::string>* known = image.collisions_.find(key)) names = *known;
      names.push_back(r.name);
      image.collisions_.insert_or_assign(std::move(key), std::move(names));
    }
    touch(r.id);
    return {};
  }

  Status operator()(const PartitionRecord& r) {
    const TopicRef* at = image.topics_by_id_.find(r.topic_id);
    if (at == nullptr) return misfit(fmt::format("a partition of unknown topic {}", r.topic_id.to_string()));
    const size_t count = (*at)->partitions.size();
    if (r.partition.v < 0 || static_cast<size_t>(r.partition.v) > count) {
      return misfit(fmt::format("partition {} of {}, which has {}", r.partition.v, (*at)->name, count));
    }
    Topic& topic = changeable(*at);
    topic.partitions.set(static_cast<size_t>(r.partition.v), r.state);
    image.partition_count_ += topic.partitions.size() - count;
    touch(r.topic_id, r.partition);
    return {};
  }

  Status operator()(const PartitionChangeRecord& r) {
    const TopicRef* at = image.topics_by_id_.find(r.topic_id);
    if (at == nullptr) return misfit(fmt::format("a change of unknown topic {}", r.topic_id.to_string()));
    const Partition* before = (*at)->partitions.find(r.partition);
    if (before == nullptr) return misfit(fmt::format("a change of {}-{}", (*at)->name, r.partition.v));
    Partition p = *before;
    if (r.replicas) p.replicas = *r.replicas;
    if (r.isr) p.isr = *r.isr;
    if (r.adding_replicas) p.adding_replicas = *r.adding_replicas;
    if (r.removing_replicas) p.removing_replicas = *r.removing_replicas;
    if (r.elr) p.elr = *r.elr;
    if (r.last_known_elr) p.last_known_elr = *r.last_known_elr;
    if (r.leader_recovering) p.leader_recovering = *r.leader_recovering;
    if (r.directories) p.directories = *r.directories;
    if (r.leader) {
      p.leader = *r.leader;
      ++p.leader_epoch;
      if (r.leader_recovering.value_or(false)) p.unclean_epoch = p.unclean_election_epoch = p.leader_epoch;
    }
    ++p.partition_epoch;
    changeable(*at).partitions.set(static_cast<size_t>(r.partition.v), std::move(p));
    touch(r.topic_id, r.partition);
    return {};
  }

  Status operator()(const RemoveTopicRecord& r) const {
    const TopicRef* at = image.topics_by_id_.find(r.id);
    if (at == nullptr) return misfit(fmt::format("removal of unknown topic {}", r.id.to_string()));
    const TopicRef topic = *at;
    image.partition_count_ -= topic->partitions.size();
    image.topics_by_id_.erase(topic->id);
    image.topics_.erase(topic->name);
    if (has_collision_characters(topic->name)) {
      const std::string key = metric_name(topic->name);
      std::vector<std::string> names = *image.collisions_.find(key);
      std::erase(names, topic->name);
      if (names.empty()) {
        image.collisions_.erase(key);
      } else {
        image.collisions_.insert_or_assign(key, std::move(names));
      }
    }
    touch(r.id);
    if (delta != nullptr) delta->partitions.erase(r.id);
    return {};
  }

  Status operator()(const TierRecord& r) const {
    const TierKey key{r.topic_id, r.partition};
    if (r.state) {
      image.tiers_.insert_or_assign(key, std::make_shared<const TierState>(*r.state));
    } else {
      image.tiers_.erase(key);
    }
    if (image.partition(r.topic_id, r.partition) != nullptr) touch(r.topic_id, r.partition);
    return {};
  }

  Status operator()(const PointRecord& r) const {
    if (r.point) {
      image.points_.insert_or_assign(r.number, *r.point);
    } else {
      image.points_.erase(r.number);
    }
    image.last_point_number_ = std::max(image.last_point_number_, r.number);
    return {};
  }

  Status operator()(const TimelinesRecord& r) const {
    image.timelines_ = std::make_shared<const Timelines>(r.timelines);
    return {};
  }

  Status operator()(const MirrorRecord& r) const {
    if (r.state) {
      image.mirrors_.insert_or_assign(r.name, std::make_shared<const Mirror>(*r.state));
    } else {
      image.mirrors_.erase(r.name);
    }
    return {};
  }

  Status operator()(const MirroredTopicRecord& r) const {
    if (r.state) {
      image.mirrored_topics_.insert_or_assign(r.name, std::make_shared<const MirroredTopic>(*r.state));
    } else {
      image.mirrored_topics_.erase(r.name);
    }
    // Partitions get the phase with their configuration.
    if (delta != nullptr) delta->configs.insert({ResourceType::topic, r.name});
    return {};
  }

  Status operator()(const ConfigRecord& r) const {
    if (r.key.empty()) return misfit("a configuration without a key");
    const std::shared_ptr<const ConfigValues>* at = image.configs_.find(r.resource);
    auto values = at == nullptr ? std::make_shared<ConfigValues>() : std::make_shared<ConfigValues>(**at);
    if (r.value) {
      (*values)[r.key] = *r.value;
    } else {
      values->erase(r.key);
    }
    if (values->empty()) {
      image.configs_.erase(r.resource);
    } else {
      image.configs_.insert_or_assign(r.resource, std::move(values));
    }
    if (delta != nullptr) delta->configs.insert(r.resource);
    return {};
  }

  Status operator()(const RegisterBrokerRecord& r) const {
    if (r.broker.id.v < 0) return misfit("a broker without id");
    image.brokers_.insert_or_assign(r.broker.id, std::make_shared<const Broker>(r.broker));
    image.next_broker_epoch_ = std::max(image.next_broker_epoch_, r.broker.epoch + 1);
    touch(r.broker.id);
    return {};
  }

  Status operator()(const BrokerChangeRecord& r) const {
    const BrokerRef* at = image.brokers_.find(r.id);
    if (at == nullptr || (*at)->epoch != r.epoch) {
      return misfit(fmt::format("a change of broker {} in epoch {}", r.id.v, r.epoch.v));
    }
    auto broker = std::make_shared<Broker>(**at);
    if (r.fenced) broker->fenced = *r.fenced;
    if (r.in_controlled_shutdown) broker->in_controlled_shutdown = *r.in_controlled_shutdown;
    if (r.log_dirs) broker->log_dirs = *r.log_dirs;
    image.brokers_.insert_or_assign(r.id, std::move(broker));
    touch(r.id);
    return {};
  }

  Status operator()(const UnregisterBrokerRecord& r) const {
    const BrokerRef* at = image.brokers_.find(r.id);
    if (at == nullptr || (*at)->epoch != r.epoch) {
      return misfit(fmt::format("removal of broker {} in epoch {}", r.id.v, r.epoch.v));
    }
    image.brokers_.erase(r.id);
    touch(r.id);
    return {};
  }

  Status operator()(const ProducerIdsRecord& r) const {
    if (r.next_producer_id < image.next_producer_id_) return misfit("producer ids go backwards");
    image.next_producer_id_ = r.next_producer_id;
    if (delta != nullptr) delta->producer_ids = true;
    return {};
  }

  Status operator()(const AclRecord& r) const {
    if (const Status valid = security::check(r.acl); !valid.ok()) return misfit(valid.error().message);
    if (r.removed ? image.acls_.erase(r.acl) : image.acls_.insert(r.acl)) return {};
    return misfit(r.removed ? "removal of an unknown ACL" : "the ACL exists");
  }

  Status operator()(const ScramCredentialRecord& r) const {
    const UserRef* at = image.users_.find(r.user);
    auto user = std::make_shared<UserCredentials>(at == nullptr ? UserCredentials() : **at);
    user->erase(r.mechanism);
    if (r.credential) user->emplace(r.mechanism, *r.credential);
    if (user->empty()) {
      image.users_.erase(r.user);
    } else {
      image.users_.insert_or_assign(r.user, std::move(user));
    }
    image.has_had_users_ = true;
    return {};
  }

  Status operator()(const TokenRecord& r) const {
    image.tokens_.insert_or_assign(r.token.id, std::make_shared<const security::DelegationToken>(r.token));
    return {};
  }

  Status operator()(const RemoveTokenRecord& r) const {
    return image.tokens_.erase(r.id) ? Status() : misfit(fmt::format("removal of unknown token {}", r.id));
  }

  Status operator()(const QuotaRecord& r) const {
    security::QuotaTable table = image.quotas_ ? *image.quotas_ : security::QuotaTable();
    if (r.values.empty()) {
      table.erase(r.entity);
    } else {
      table.insert_or_assign(r.entity, r.values);
    }
    image.quotas_ = table.empty() ? nullptr : std::make_shared<const security::QuotaTable>(std::move(table));
    return {};
  }
};

const Topic* Image::topic(std::string_view name) const {
  const TopicRef* t = topics_.find(name);
  return t == nullptr ? nullptr : t->get();
}

const Topic* Image::topic(const Uuid& id) const {
  const TopicRef* t = topics_by_id_.find(id);
  return t == nullptr ? nullptr : t->get();
}

const Partition* Image::partition(const Uuid& topic_id, PartitionId partition) const {
  const Topic* t = topic(topic_id);
  return t == nullptr ? nullptr : t->partitions.find(partition);
}

std::vector<std::string> Image::colliding_topics(std::string_view name) const {
  const std::string key = metric_name(name);
  const std::vector<std::string>* known = collisions_.find(key);
  std::vector<std::string> names;
  if (known == nullptr) return names;
  std::copy_if(known->begin(), known->end(), std::back_inserter(names),
               [name](const std::string& other) { return other != name; });
  std::sort(names.begin(), names.end());
  return names;
}

const MirroredTopic* Image::mirrored(const std::string& name) const {
  const MirroredTopicRef* state = mirrored_topics_.find(name);
  return state == nullptr || has_ended((*state)->phase) || topic((*state)->id) == nullptr ? nullptr
                                                                                          : state->get();
}

TierRef Image::tier(const Uuid& topic_id, PartitionId partition) const {
  const TierRef* state = tiers_.find(TierKey{topic_id, partition});
  return state == nullptr ? nullptr : *state;
}

const Timelines& Image::timelines() const {
  static const Timelines kNone;
  return timelines_ ? *timelines_ : kNone;
}

const Broker* Image::broker(BrokerId id) const {
  const BrokerRef* b = brokers_.find(id);
  return b == nullptr ? nullptr : b->get();
}

const ConfigValues* Image::config(const ConfigResource& resource) const {
  const std::shared_ptr<const ConfigValues>* values = configs_.find(resource);
  return values == nullptr ? nullptr : values->get();
}

std::vector<std::string> Image::configured(ResourceType type) const {
  std::vector<std::string> names;
  configs_.scan(ConfigResource{type, ""}, [&](const ConfigResource& resource, const auto&) {
    if (resource.type == type) names.push_back(resource.name);
    return resource.type == type;
  });
  return names;
}

int16_t Image::feature_level(std::string_view name) const {
  const int16_t* level = features_.find(name);
  return level == nullptr ? int16_t{0} : *level;
}

const security::ScramCredential* Image::scram_credential(std::string_view user,
                                                         security::ScramMechanism mechanism) const {
  const UserRef* credentials = users_.find(user);
  if (credentials == nullptr) return nullptr;
  const auto at = (*credentials)->find(mechanism);
  return at == (*credentials)->end() ? nullptr : &at->second;
}

const security::DelegationToken* Image::token(std::string_view id) const {
  const TokenRef* found = tokens_.find(id);
  return found == nullptr ? nullptr : found->get();
}

Status Image::apply(const Record& record, Delta* delta) {
  return std::visit(Applier{*this, delta}, record);
}

Status Image::apply(std::span<const Record> records, Delta* delta) {
  Image next = *this;
  Delta touched;
  Applier applier{next, delta == nullptr ? nullptr : &touched};
  for (const Record& r : records) TRY(std::visit(applier, r));
  *this = std::move(next);
  if (delta == nullptr) return {};
  for (auto& [topic, partitions] : touched.partitions) delta->partitions[topic].merge(partitions);
  for (const Uuid& topic : touched.topics) {
    if (!topics_by_id_.contains(topic)) delta->partitions.erase(topic);
  }
  delta->topics.merge(touched.topics);
  delta->brokers.merge(touched.brokers);
  delta->configs.merge(touched.configs);
  delta->features |= touched.features;
  delta->producer_ids |= touched.producer_ids;
  delta->cluster |= touched.cluster;
  return {};
}

}  // namespace millrace::meta
