#include "sim/clients/admin.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "record/builder.h"
#include "sim/clients/sent_batch.h"
#include "sim/clients/share_consumer.h"
#include "wire/messages/alter_partition_reassignments.h"
#include "wire/messages/create_partitions.h"
#include "wire/messages/create_topics.h"
#include "wire/messages/delete_records.h"
#include "wire/messages/delete_topics.h"
#include "wire/messages/elect_leaders.h"
#include "wire/messages/incremental_alter_configs.h"
#include "wire/messages/produce.h"

namespace millrace::sim {

namespace {

constexpr int8_t kTopicResource = 2;
constexpr int8_t kGroupResource = 32;
constexpr int8_t kSet = 0;
constexpr int32_t kTimeoutMs = 5'000;
constexpr uint64_t kScratchNames = 3;

}  // namespace

void SimAdmin::begin() {
  if (prepared_) return next();
  create_next();
}

template <class Request>
void SimAdmin::call(Request request, std::function<void(const typename Request::Response&)> then,
                    bool repeated, client::Target target) {
  busy_ = true;
  client::CallOptions options;
  options.timeout_ms = 8'000;
  options.repeat_after_loss = repeated;
  client().call<Request>(std::move(target), std::move(request), options, nullptr,
                         [this, then = std::move(then)](Result<typename Request::Response> response) {
                           busy_ = false;
                           if (response.ok() && then) then(*response);
                           next();
                         });
}

void SimAdmin::create(const std::string& topic, int32_t partitions, const meta::ConfigValues& settings,
                      std::function<void(ErrorCode)> done) {
  wire::CreateTopicsRequest request;
  request.timeout_ms = kTimeoutMs;
  auto& t = request.topics.emplace_back();
  t.name = topic;
  t.num_partitions = partitions;
  t.replication_factor = world_.knobs.replication_factor;
  for (const auto& [name, value] : settings) {
    auto& c = t.configs.emplace_back();
    c.name = name;
    c.value = value;
  }
  client::CallOptions options;
  options.timeout_ms = 8'000;
  client().call<wire::CreateTopicsRequest>(client::Target::controller(), std::move(request), options, nullptr,
                                           [done = std::move(done)](Result<wire::CreateTopicsResponse> r) {
                                             if (!r.ok()) return done(r.code());
                                             if (r->topics.size() != 1) return done(ErrorCode::corrupt);
                                             done(error_from_wire(r->topics[0].error_code));
                                           });
}

void SimAdmin::create_next() {
  if (created_ == world_.knobs.topics) {
    if (world_.knobs.coordinated.share_group) return configure_share_group();
    prepared_ = true;
    return next();
  }
  const std::string topic = "t" + std::to_string(created_);
  const bool compacted = world_.knobs.workload.compacted && created_ + 1 == world_.knobs.topics;
  meta::ConfigValues settings = world_.knobs.tier.topic_settings();
  if (compacted) {
    settings = {{"cleanup.policy", "compact"},
                {"min.cleanable.dirty.ratio", "0.01"},
                {"delete.retention.ms", std::to_string(world_.knobs.log.delete_retention_ms)}};
  }
  create(topic, world_.knobs.partitions, settings, [this, topic, compacted](ErrorCode code) {
    if (code == ErrorCode::none || code == ErrorCode::topic_already_exists) {
      if (compacted) world_.compacted.names.insert(topic);
      world_.topics[topic] = world_.knobs.partitions;
      ++created_;
    }
    later(code == ErrorCode::none ? 1 : 200, [this] { create_next(); });
  });
}

void SimAdmin::configure_share_group() {
  wire::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = kGroupResource;
  resource.resource_name = SimShareConsumer::kGroup;
  const auto set = [&resource](const char* key, const std::string& value) {
    auto& c = resource.configs.emplace_back();
    c.config_operation = kSet;
    c.name = key;
    c.value = value;
  };
  set("share.auto.offset.reset", "earliest");
  set("share.delivery.count.limit", std::to_string(world_.knobs.coordinated.share_delivery_limit));
  if (const int64_t delay_ms = world_.knobs.coordinated.share_redelivery_delay_ms; delay_ms > 0) {
    set("share.redelivery.delay.ms", std::to_string(delay_ms));
    set("share.redelivery.delay.max.ms", std::to_string(4 * delay_ms));
  }
  if (!world_.knobs.coordinated.share_read_committed) set("share.isolation.level", "read_uncommitted");
  client().call<wire::IncrementalAlterConfigsRequest>(
      client::Target::controller(), std::move(request), {}, nullptr, [this](const auto& r) {
        prepared_ = r.ok() && r->responses.at(0).error_code == 0;
        later(200, [this] { begin(); });
      });
}

void SimAdmin::next() {
  later(dice_.skewed(200, 4'000), [this] { act(); });
}

void SimAdmin::act() {
  if (resting_ || !world_.producing) return next();
  switch (dice_.below(9)) {
    case 0:
    case 1:
      // The new topic could be led by a broker whose lost disk has not been detected yet. If its other
      // replicas leave before that, no broker may lead it.
      if (!world_.losses.emptied.empty()) return next();
      return create_scratch();
    case 2:
      return delete_scratch();
    case 3:
      return add_partitions();
    case 4:
      return change_settings();
    case 5:
      return delete_records();
    case 6:
    case 7:
      return reassign();
    default:
      return elect();
  }
}

// Names are used again: remains of a deleted topic must not be taken for those of the new one.
void SimAdmin::create_scratch() {
  const std::string topic = "scratch" + std::to_string(scratch_made_++ % kScratchNames);
  if (std::ranges::contains(scratch_, topic)) return next();
  busy_ = true;
  create(topic, static_cast<int32_t>(dice_.between(1, 4)), world_.knobs.tier.topic_settings(),
         [this, topic](ErrorCode code) {
           busy_ = false;
           // If it exists, it was created, or not deleted, by an attempt whose answer was lost.
           if (code != ErrorCode::none && code != ErrorCode::topic_already_exists) return next();
           scratch_.push_back(topic);
           world_.count("scratch topic made");
           world_.say(topic + " is there");
           world_.doomed.erase(topic);
           write_to(topic);
         });
}

void SimAdmin::write_to(const std::string& topic) {
  record::BatchBuilder builder;
  for (int i = 0; i < 3; ++i) builder.append(clock_.now().wall_ms, std::nullopt, as_bytes("scratch"));
  wire::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = kTimeoutMs;
  auto& t = request.topic_data.emplace_back();
  t.name = topic;
  t.partition_data.emplace_back().records.payload.append(Slice(builder.build()));
  busy_ = true;
  client::CallOptions options;
  options.timeout_ms = 3'000;
  options.version_max = kLastProduceByName;
  client().call<wire::ProduceRequest>(client::Target::leader(topic, 0), std::move(request), options, nullptr,
                                      [this](const Result<wire::ProduceResponse>&) {
                                        busy_ = false;
                                        next();
                                      });
}

void SimAdmin::delete_scratch() {
  if (scratch_.empty()) return next();
  const size_t i = dice_.index(scratch_.size());
  wire::DeleteTopicsRequest request;
  request.timeout_ms = kTimeoutMs;
  request.topics.emplace_back().name = scratch_[i];
  request.topic_names.push_back(scratch_[i]);
  world_.say(scratch_[i] + " is to be deleted");
  world_.doomed.insert(scratch_[i]);
  scratch_.erase(scratch_.begin() + static_cast<std::ptrdiff_t>(i));
  call<wire::DeleteTopicsRequest>(std::move(request), [this](const wire::DeleteTopicsResponse& r) {
    if (!r.responses.empty() && r.responses[0].error_code == 0) world_.count("scratch topic deleted");
  });
}

void SimAdmin::add_partitions() {
  std::string topic;
  int32_t partition = 0;
  if (!pick_partition(world_, dice_, topic, partition) || world_.topics[topic] >= World::kPartitionsMax)
    return next();
  wire::CreatePartitionsRequest request;
  request.timeout_ms = kTimeoutMs;
  auto& t = request.topics.emplace_back();
  t.name = topic;
  t.count = world_.topics[topic] + 1;
  t.assignments.reset();
  call<wire::CreatePartitionsRequest>(
      std::move(request), [this, topic, count = t.count](const wire::CreatePartitionsResponse& r) {
        if (r.results.empty() || r.results[0].error_code != 0) return;
        world_.topics[topic] = count;
        world_.count("partition added");
      });
}

void SimAdmin::change_settings() {
  std::string topic;
  int32_t partition = 0;
  if (!pick_partition(world_, dice_, topic, partition)) return next();
  wire::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = kTopicResource;
  resource.resource_name = topic;
  auto& c = resource.configs.emplace_back();
  c.config_operation = kSet;
  switch (dice_.below(3)) {
    case 0:
      c.name = "max.message.bytes";
      c.value = std::to_string(dice_.between(100'000, 1'000'000));
      break;
    case 1:
      c.name = "flush.messages";
      c.value = std::to_string(dice_.between(1, 1'000));
      break;
    default:
      c.name = "index.interval.bytes";
      c.value = std::to_string(dice_.between(100, 10'000));
      break;
  }
  const std::pair key(topic, c.name);
  const std::string value = *c.value;
  settings_[key].in_doubt.insert(value);
  call<wire::IncrementalAlterConfigsRequest>(
      std::move(request),
      [this, key, value](const wire::IncrementalAlterConfigsResponse& r) {
        if (r.responses.empty() || r.responses[0].error_code != 0) return;
        settings_[key].acknowledged = value;
        settings_[key].in_doubt.erase(value);
        world_.count("settings changed");
      },
      false);  // not repeated: the first attempt could be applied after the second, and after later changes
}

std::string SimAdmin::lost_setting(const meta::Image& image) const {
  for (const auto& [key, setting] : settings_) {
    if (!setting.acknowledged) continue;
    const meta::ConfigValues* values = image.config({meta::ResourceType::topic, key.first});
    const auto at = values == nullptr ? meta::ConfigValues::const_iterator() : values->find(key.second);
    const bool there = values != nullptr && at != values->end();
    if (there && (at->second == *setting.acknowledged || setting.in_doubt.contains(at->second))) continue;
    return fmt::format("{} of {} is {}, and {} was acknowledged", key.second, key.first,
                       there ? at->second : "not set", *setting.acknowledged);
  }
  return {};
}

// Only what some reader has read: the history must have every record.
void SimAdmin::delete_records() {
  std::string topic;
  int32_t partition = 0;
  if (!world_.knobs.workload.deletes_records || !pick_partition(world_, dice_, topic, partition))
    return next();
  if (world_.compacted.names.contains(topic)) return next();  // compacted topics refuse it
  int64_t& deleted = world_.offsets.deleted_to[{topic, partition}];
  const int64_t read = world_.offsets.read_to[{topic, partition}];
  if (read <= deleted) return next();
  deleted = dice_.between(deleted + 1, read);
  world_.recorder.add_deletion(topic, partition, deleted);
  wire::DeleteRecordsRequest request;
  request.timeout_ms = kTimeoutMs;
  auto& t = request.topics.emplace_back();
  t.name = topic;
  auto& p = t.partitions.emplace_back();
  p.partition_index = partition;
  p.offset = deleted;
  call<wire::DeleteRecordsRequest>(
      std::move(request),
      [this, topic, partition, to = deleted](const wire::DeleteRecordsResponse& r) {
        if (r.topics.empty() || r.topics[0].partitions.empty() || r.topics[0].partitions[0].error_code != 0)
          return;
        world_.meet(rare("records-deleted"));
        int64_t& gone = world_.offsets.gone_to[{topic, partition}];
        gone = std::max(gone, to);
      },
      true, client::Target::leader(topic, partition));
}

void SimAdmin::reassign() {
  std::string topic;
  int32_t partition = 0;
  if (world_.knobs.brokers() == 1 || !pick_partition(world_, dice_, topic, partition)) return next();
  std::vector<int32_t> nodes;
  for (int32_t i = world_.knobs.first_broker; i <= world_.knobs.nodes; ++i) nodes.push_back(i);
  for (size_t i = nodes.size(); i > 1; --i) std::swap(nodes[i - 1], nodes[dice_.index(i)]);
  // Mostly as many replicas as before, sometimes fewer or more. Never fewer than writes may need, and never
  // only one if it may be damaged.
  int64_t count = world_.knobs.replication_factor;
  if (dice_.percent(30)) count = dice_.between(world_.knobs.min_insync, world_.knobs.brokers());
  if (world_.knobs.faults.rot) count = std::max<int64_t>(count, 2);
  nodes.resize(static_cast<size_t>(count));
  wire::AlterPartitionReassignmentsRequest request;
  request.timeout_ms = kTimeoutMs;
  auto& t = request.topics.emplace_back();
  t.name = topic;
  auto& p = t.partitions.emplace_back();
  p.partition_index = partition;
  if (dice_.percent(85)) {
    p.replicas = nodes;
  } else {
    p.replicas.reset();  // cancels the reassignment
  }
  call<wire::AlterPartitionReassignmentsRequest>(
      std::move(request), [this](const wire::AlterPartitionReassignmentsResponse& r) {
        if (r.error_code == 0 && !r.responses.empty() && !r.responses[0].partitions.empty() &&
            r.responses[0].partitions[0].error_code == 0)
          world_.count("reassignment begun or called off");
      });
}

void SimAdmin::elect() {
  std::string topic;
  int32_t partition = 0;
  if (!pick_partition(world_, dice_, topic, partition)) return next();
  wire::ElectLeadersRequest request;
  request.election_type = 0;
  request.timeout_ms = kTimeoutMs;
  auto& t = request.topic_partitions->emplace_back();
  t.topic = topic;
  t.partitions.push_back(partition);
  call<wire::ElectLeadersRequest>(std::move(request), [this](const wire::ElectLeadersResponse& r) {
    if (r.error_code != 0) return;
    world_.count("preferred leader asked for");
    for (const auto& elected : r.replica_election_results) {
      for (const auto& p : elected.partition_result) {
        if (p.error_code == 0) world_.meet(rare("preferred-asked"));
      }
    }
  });
}

}  // namespace millrace::sim
