#include "sim/cluster/drill.h"

#include <fmt/format.h>

#include "base/binary/endian.h"
#include "log/segment/file_names.h"
#include "record/batch_iterator.h"
#include "record/builder.h"
#include "sim/clients/sent_batch.h"
#include "sim/cluster/tiered_records.h"
#include "sim/world/replica_files.h"
#include "wire/backup_action.h"
#include "wire/messages/add_raft_voter.h"
#include "wire/messages/alter_partition_reassignments.h"
#include "wire/messages/backup.h"
#include "wire/messages/create_topics.h"
#include "wire/messages/elect_leaders.h"
#include "wire/messages/init_producer_id.h"
#include "wire/messages/produce.h"
#include "wire/messages/remove_raft_voter.h"

namespace millrace::sim {
namespace {

constexpr int64_t kDrillStepUs = 20'000;
constexpr int64_t kDrillPatienceMs = 120'000;
constexpr int32_t kDrillCallMs = 10'000;
constexpr int kDrillAttempts = 20;

std::vector<int32_t> ids_of(const Drill::Nodes& nodes) {
  std::vector<int32_t> ids;
  for (const SimNode* node : nodes) ids.push_back(node->id().v);
  return ids;
}

std::set<int64_t> numbers_in(ByteView bytes) {
  std::set<int64_t> found;
  record::BatchIterator batches(bytes);
  for (auto batch = batches.next(); batch.ok() && *batch; batch = batches.next()) {
    record::RecordReader reader((*batch)->records(), (*batch)->record_count());
    if (record::Record r; reader.next(r).ok()) found.insert(value_of(r));
  }
  return found;
}

Offset first_segment_of_drill(SimNode& node) {
  for (const std::string& directory : node.plan().log_dirs) {
    const auto entries = node.disk().list(fmt::format("{}/{}-0", directory, Drill::kTopic));
    if (!entries) continue;
    for (const io::DirectoryEntry& entry : *entries) {
      if (entry.name.ends_with(".log")) return log::parse_file_name(entry.name)->offset;
    }
  }
  return Offset(0);
}

}  // namespace

// --- time ---

bool Drill::run_until(int64_t ms, const std::function<bool()>& done) {
  Scheduler& scheduler = world_.scheduler;
  const int64_t until_us = scheduler.now_us() + ms * 1'000;
  while (!failed() && !done()) {
    if (scheduler.now_us() >= until_us) return false;
    for (const int64_t step_us = scheduler.now_us() + kDrillStepUs; scheduler.now_us() < step_us;) {
      (void)scheduler.run_one(step_us);
      for (const auto& node : nodes_) {
        if (const std::string why = node->reap(); !why.empty()) on_end(*node, why);
      }
    }
  }
  return !failed();
}

// The operator does what the message of a node says.
void Drill::on_end(SimNode& node, const std::string& why) {
  world_.say(fmt::format("node {} ended: {}", node.id().v, why));
  if (why == "stopped") return;
  if (!why.contains("to give up the later metadata"))
    return world_.fail(fmt::format("disaster: node {} ended: {}", node.id().v, why));
  world_.meet(rare("later-metadata-given-up"));
  const Status removed = node.disk().remove_tree(node.metadata_path());
  ASSERT(removed.ok());
  node.start();
}

void Drill::pass(int64_t ms) {
  (void)run_until(ms, [] { return false; });
}

void Drill::await(const Problem& problem) {
  if (!run_until(kDrillPatienceMs, [&] { return problem().empty(); }) && !failed())
    world_.fail("liveness: in a disaster: " + problem());
}

// --- requests ---

template <class Request>
Result<typename Request::Response> Drill::call(const client::Target& target, const Request& request,
                                               int16_t version_max) {
  using Answer = Result<typename Request::Response>;
  const auto answer = std::make_shared<std::optional<Answer>>();
  start();
  loop_.post([=, this] {
    client::CallOptions options;
    options.timeout_ms = kDrillCallMs;
    options.version_max = version_max;
    client().call<Request>(target, request, options, nullptr, [answer](Answer a) { *answer = std::move(a); });
  });
  const bool answered = run_until(2 * kDrillCallMs, [&] { return answer->has_value(); });
  kill();  // like a command-line tool, it keeps no metadata for the next call
  if (!answered) return ErrorCode::timed_out;
  return std::move(**answer);
}

void Drill::create_topic(const Nodes& replicas) {
  wire::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = kTopic;
  topic.num_partitions = topic.replication_factor = -1;
  topic.assignments.emplace_back().broker_ids = ids_of(replicas);
  topic.configs.push_back({"min.insync.replicas", "1"});
  topic.configs.push_back({"durability", "fsync"});
  for (const auto& [key, value] : world_.knobs.tier.topic_settings()) topic.configs.push_back({key, value});
  await([&] {
    (void)call(client::Target::any(), request);
    return newest_image(nodes_)->topic(kTopic) == nullptr ? "the topic is not created" : "";
  });
}

ErrorCode Drill::write() {
  wire::InitProducerIdRequest request;
  request.transactional_id.reset();
  const auto given = call(client::Target::any(), request);
  if (!given.ok()) return given.code();
  if (given->error_code != 0) return error_from_wire(given->error_code);
  if (!producer_ids_.insert(given->producer_id).second)
    world_.fail(fmt::format("producer-id: {} was given out twice", given->producer_id));

  ErrorCode code = ErrorCode::none;
  const int64_t batches = dice_.between(1, 4);
  for (int32_t sequence = 0; sequence < batches && code == ErrorCode::none; ++sequence)
    code = produce(ProducerId(given->producer_id), sequence);
  if (world_.knobs.tier.enabled) {
    pass(dice_.between(0, 3'000));  // the records may be uploaded, and leave the disks
    tier_ = committed_tier();
  }
  return code;
}

ErrorCode Drill::produce(ProducerId producer, int32_t sequence) {
  const int64_t number = world_.recorder.next_value();
  Bytes value(8 + dice_.index(500));
  store_be(value.data(), number);
  record::BatchBuilder builder(
      {.producer_id = producer, .producer_epoch = ProducerEpoch(0), .base_sequence = sequence});
  builder.append(clock_.now().wall_ms, std::nullopt, ByteView(value));

  wire::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = 2'000;
  request.topic_data.emplace_back().name = kTopic;
  request.topic_data[0].partition_data.emplace_back().records.payload.append(Slice(builder.build()));
  for (int attempt = 1;; ++attempt) {
    const auto response = call(client::Target::leader(kTopic, 0), request, kLastProduceByName);
    if (!response.ok()) return response.code();
    const ErrorCode code = error_from_wire(response->responses.at(0).partition_responses.at(0).error_code);
    world_.say(fmt::format("drill: record {}: {}", number, error_name(code)));
    if (code == ErrorCode::none)
      acknowledged_[number] = Offset(response->responses[0].partition_responses[0].base_offset);
    if (code == ErrorCode::none || attempt == kDrillAttempts) return code;
    pass(200);
  }
}

ErrorCode Drill::elect(const std::string& topic, int32_t partition, wire::ElectionType type) {
  wire::ElectLeadersRequest request;
  request.election_type = static_cast<int8_t>(type);
  request.topic_partitions.emplace().push_back({topic, {partition}});
  const auto response = call(client::Target::any(), request);
  if (!response.ok()) return response.code();
  if (response->error_code != 0) return error_from_wire(response->error_code);
  const auto& result = response->replica_election_results.at(0).partition_result.at(0);
  world_.say(
      fmt::format("drill: election of {}-{}: {}", topic, partition, result.error_message.value_or("done")));
  return error_from_wire(result.error_code);
}

ErrorCode Drill::reassign(const Nodes& replicas) {
  wire::AlterPartitionReassignmentsRequest request;
  request.topics.emplace_back().name = kTopic;
  request.topics[0].partitions.emplace_back().replicas = ids_of(replicas);
  const auto response = call(client::Target::any(), request);
  return response.ok() ? error_from_wire(response->error_code) : response.code();
}

template <class Request>
ErrorCode Drill::change_voter(BrokerId node) {
  Request request;
  request.cluster_id.reset();
  request.voter_id = node.v;
  const auto response = call(client::Target::any(), request);
  const ErrorCode code = response.ok() ? error_from_wire(response->error_code) : response.code();
  world_.say(fmt::format("drill: {} {}: {}", wire::api_name(Request::kApiKey), node.v, error_name(code)));
  return code;
}

ErrorCode Drill::add_voter(BrokerId node) {
  return change_voter<wire::AddRaftVoterRequest>(node);
}

ErrorCode Drill::remove_voter(BrokerId node) {
  return change_voter<wire::RemoveRaftVoterRequest>(node);
}

ErrorCode Drill::restore_cluster(const Uuid& from) {
  wire::BackupRequest request;
  request.action = static_cast<int8_t>(BackupAction::restore_cluster);
  request.cluster = from;
  request.timeout_ms = kDrillCallMs;
  const auto response = call(client::Target::any(), request);
  if (!response.ok()) return response.code();
  world_.say("drill: restore of the cluster: " + response->error_message.value_or("done"));
  return error_from_wire(response->error_code);
}

void Drill::take_over_if_asked() {
  const auto asks = [](const auto& node) {
    return node->broker().tiering_problem().contains("backup take-over");
  };
  if (std::ranges::none_of(nodes_, asks)) return;
  wire::BackupRequest request;
  request.action = static_cast<int8_t>(BackupAction::take_over);
  world_.count("take-overs of the store");
  (void)call(client::Target::any(), request);
  pass(1'000);
}

// --- the judge ---

std::set<int64_t> Drill::records_on(SimNode& node, bool set_aside) {
  std::set<int64_t> found;
  const std::string name = std::string(kTopic) + "-0";
  for (const std::string& directory : node.plan().log_dirs) {
    const Result<std::vector<io::DirectoryEntry>> entries = node.disk().list(directory);
    for (const io::DirectoryEntry& entry : entries.value()) {
      if (set_aside ? !entry.name.starts_with(name) || !entry.name.ends_with(".stray") : entry.name != name)
        continue;
      found.merge(numbers_in(replica_bytes(node.disk(), io::join_path(directory, entry.name), 0, INT64_MAX)));
    }
  }
  return found;
}

// A backup is no tier: its partition never reads it.
meta::TierState Drill::committed_tier() const {
  if (!world_.knobs.tier.tiers_topics) return {};
  const std::shared_ptr<const meta::Image> image = newest_image(nodes_);
  const meta::Topic* topic = image ? image->topic(kTopic) : nullptr;
  const meta::TierRef state = topic == nullptr ? nullptr : image->tier(topic->id, PartitionId(0));
  return state ? *state : meta::TierState();
}

std::set<int64_t> Drill::records_in_both_tiers(SimNode& node) const {
  std::set<int64_t> found = records_on(node);
  found.merge(numbers_in(TieredRecords(world_.object_store, committed_tier()).batches));
  return found;
}

std::set<int64_t> Drill::allow_loss_except_on(const Nodes& survivors, bool keeps_metadata) {
  Offset tiered_end = keeps_metadata ? tier_.end : Offset(0);
  for (SimNode* node : survivors) tiered_end = std::max(tiered_end, first_segment_of_drill(*node));
  std::set<int64_t> lost;
  for (const auto& [number, offset] : acknowledged_) {
    if (offset >= tiered_end) lost.insert(number);
  }
  for (SimNode* node : survivors) {
    for (const int64_t number : records_on(*node)) lost.erase(number);
  }
  for (const int64_t number : lost) acknowledged_.erase(number);
  world_.say(fmt::format("drill: {} records must stay, and these may be lost: {}", acknowledged_.size(),
                         fmt::join(lost, " ")));
  return lost;
}

void Drill::check_records(SimNode& node) {
  const std::set<int64_t> held = records_in_both_tiers(node);
  for (const auto& [number, offset] : acknowledged_) {
    if (!held.contains(number))
      return world_.fail(fmt::format(
          "lost-write: after a disaster node {} lacks the record {}, which was on a remaining disk",
          node.id().v, number));
  }
}

}  // namespace millrace::sim
