#include "sim/clients/share_consumer.h"

#include <fmt/format.h>

#include "record/batch_iterator.h"
#include "record/delivery_time.h"
#include "sim/clients/sent_batch.h"
#include "wire/messages/share_acknowledge.h"
#include "wire/messages/share_fetch.h"
#include "wire/messages/share_group_heartbeat.h"

namespace millrace::sim {

namespace {

enum class Acknowledgement : int8_t { gap, accept, release, reject };

struct SharedRecord {
  check::Value value = check::kUnknown;
  std::optional<int64_t> deliver_at_ms;
};

/// The records by offset, up to the first damaged batch.
std::map<int64_t, SharedRecord> values_by_offset(ByteView bytes) {
  std::map<int64_t, SharedRecord> values;
  record::BatchIterator batches(bytes);
  for (auto batch = batches.next(); batch.ok() && *batch && (*batch)->crc_matches(); batch = batches.next()) {
    if ((*batch)->is_control()) continue;
    record::RecordReader reader((*batch)->records(), (*batch)->record_count());
    record::Record r;
    for (auto more = reader.next(r); more.ok() && *more; more = reader.next(r))
      values[(*batch)->base_offset().v + r.offset_delta] = {value_of(r), record::delivery_time_of(r)};
  }
  return values;
}

}  // namespace

void SimShareConsumer::begin() {
  member_id_ = fmt::format("{}-{}", name_, world_.recorder.next_value());
  next();
}

void SimShareConsumer::drop() {
  member_epoch_ = 0;
  assigned_.clear();
  sessions_.clear();
}

// A fetch ends with its segment, and those are tiny here. A consumer that paused after each one, and waited at the
// other brokers, could need longer for its backlog than the run lasts.
bool SimShareConsumer::is_draining() const {
  const auto last = sessions_.find(exchange_.broker);
  return !world_.producing && last != sessions_.end() && !last->second.held.empty();
}

void SimShareConsumer::next() {
  if (is_draining()) return later(1, [this] { step(); });
  const bool stalls = !world_.healed && dice_.percent(2);
  later(dice_.between(1, stalls ? 2 * world_.knobs.coordinated.share_lock_ms : 150), [this] { step(); });
}

void SimShareConsumer::heartbeat() {
  const bool leave = member_epoch_ > 0 && !world_.healed && dice_.percent(3);
  wire::ShareGroupHeartbeatRequest request;
  request.group_id = kGroup;
  request.member_id = member_id_;
  request.member_epoch = leave ? -1 : member_epoch_;
  request.subscribed_topic_names.emplace().push_back(kTopic);
  const client::Target target = client::Target::coordinator(kGroup);
  client().call<wire::ShareGroupHeartbeatRequest>(
      target, std::move(request), one_attempt(1), nullptr,
      [this, target, leave](const Result<wire::ShareGroupHeartbeatResponse>& r) {
        const ErrorCode code = r.ok() ? error_from_wire(r->error_code) : r.code();
        note_answer(target, wire::ShareGroupHeartbeatRequest::kApiKey, code);
        heartbeat_at_ms_ = clock_.now().mono_ms + 1'000;
        if (leave) {
          drop();
          return begin();
        }
        if (r.ok() && !is_retriable(code)) member_epoch_ = code == ErrorCode::none ? r->member_epoch : 0;
        if (code == ErrorCode::none && r->assignment) {
          assigned_.clear();
          for (const auto& topic : r->assignment->topic_partitions) assigned_ = topic.partitions;
        }
        next();
      });
}

void SimShareConsumer::step() {
  if (!world_.consuming) return;
  if (clock_.now().mono_ms >= heartbeat_at_ms_) return heartbeat();
  const client::TopicInfo* topic = client().view().topic(kTopic);
  if (topic == nullptr)
    return client().refresh(std::vector<std::string>{kTopic}, false, 2'000,
                            [this](const Status&) { next(); });
  std::map<int32_t, std::set<int32_t>> by_leader;
  for (const int32_t partition : assigned_) {
    const client::PartitionInfo* p = topic->partition(partition);
    by_leader[p == nullptr ? -1 : p->leader].insert(partition);
  }
  const client::Target leaders = client::Target::leader(kTopic, 0);
  if (by_leader.erase(-1) > 0) client().invalidate(leaders, ErrorCode::leader_not_available);
  if (by_leader.empty()) return next();
  if (is_draining()) --turn_;  // the same broker again
  const auto chosen = *std::next(by_leader.begin(), static_cast<std::ptrdiff_t>(turn_++ % by_leader.size()));
  // Connects first: the rules have to count every recorded fetch without a response as a possible delivery.
  client().reach(client::Target::broker(chosen.first, client::Purpose::fetch), client().deadline_after(2'000),
                 [this, leaders, chosen, life = client().life()](const auto& link) {
                   if (life.expired()) return;
                   if (!link.ok()) {
                     client().invalidate(leaders, ErrorCode::leader_not_available);
                     return next();
                   }
                   begin_exchange(chosen.first, chosen.second);
                   const Session& session = sessions_[chosen.first];
                   if (!session.held.empty() && (session.partitions != chosen.second || dice_.percent(30)))
                     return acknowledge();
                   fetch(chosen.second);
                 });
}

void SimShareConsumer::begin_exchange(int32_t broker, const std::set<int32_t>& partitions) {
  exchange_ = {};
  exchange_.broker = broker;
  exchange_.sent_us = world_.recorder.stamp();
  for (const int32_t partition : partitions) exchange_.epochs[partition] = epoch_of_(broker, partition);
}

int32_t SimShareConsumer::exchange_epoch(int32_t partition) const {
  const auto before = exchange_.epochs.find(partition);
  const int32_t now = epoch_of_(exchange_.broker, partition);
  return before != exchange_.epochs.end() && before->second == now ? now : -1;
}

bool SimShareConsumer::end_exchange(wire::ApiKey api, ErrorCode code) {
  note_answer(client::Target::leader(kTopic, 0), api, code);
  if (code != ErrorCode::none) {
    sessions_.erase(exchange_.broker);
    return false;
  }
  Session& session = sessions_[exchange_.broker];
  if (!session.held.empty()) {
    // Locks end with their session, so only this response shows how long they lasted. The broker's clock may be fast.
    check::Operation& o = world_.recorder.operation(session.fetch);
    o.expires = std::min(exchange_.sent_us, o.invoked + world_.knobs.coordinated.share_lock_ms * 900);
  }
  session.held.clear();
  ++session.epoch;
  return true;
}

template <class Partition>
void SimShareConsumer::put_acknowledgements(Partition& partition) {
  const auto& held = sessions_[exchange_.broker].held;
  const auto records = held.find(partition.partition_index);
  if (records == held.end()) return;
  const bool mixed = world_.producing && dice_.percent(30);
  std::map<check::Kind, std::vector<check::Item>> items;
  auto& batches = partition.acknowledgement_batches;
  for (const check::Item& item : records->second) {
    if (mixed && dice_.percent(5)) continue;  // its lock expires
    auto type = mixed ? static_cast<Acknowledgement>(dice_.between(1, 3)) : Acknowledgement::accept;
    if (item.value == check::kUnknown) {
      type = Acknowledgement::gap;
    } else {
      items[type == Acknowledgement::release ? check::Kind::release : check::Kind::accept].push_back(item);
    }
    if (batches.empty() || batches.back().last_offset + 1 != item.offset)
      batches.emplace_back().first_offset = item.offset;
    batches.back().last_offset = item.offset;
    batches.back().acknowledge_types.push_back(static_cast<int8_t>(type));
  }
  for (auto& batch : batches) {
    auto& types = batch.acknowledge_types;
    if (std::ranges::min(types) == std::ranges::max(types)) types.resize(1);
  }
  for (const auto& [kind, of_kind] : items) {
    const check::Operation o = world_.recorder.make(kind, name_, kGroup);
    exchange_.acknowledgements.emplace(partition.partition_index, world_.recorder.invoke(o, of_kind));
  }
}

void SimShareConsumer::acknowledged(int32_t partition, ErrorCode code) {
  const bool refused = code == ErrorCode::invalid_record_state;
  if (refused) world_.meet(rare("share-lock-lost"));
  const check::Outcome failure = refused ? check::Outcome::fail : check::Outcome::info;
  const int32_t epoch = exchange_epoch(partition);
  for (const auto& [of, operation] : exchange_.acknowledgements) {
    if (of != partition) continue;
    if (code == ErrorCode::none && world_.healed) activity_[partition].works = true;
    for (check::Item& item : world_.recorder.items(operation)) item.epoch = epoch;
    world_.recorder.finish(operation, code == ErrorCode::none ? check::Outcome::ok : failure);
    world_.count("share acknowledgements: " + std::string(error_name(code)));
  }
}

void SimShareConsumer::acknowledge() {
  const Session& session = sessions_[exchange_.broker];
  wire::ShareAcknowledgeRequest request;
  request.group_id = kGroup;
  request.member_id = member_id_;
  request.share_session_epoch = session.epoch;
  request.topics.emplace_back().topic_id = world_.topic_ids.at(kTopic);
  for (const auto& [partition, records] : session.held) {
    auto& p = request.topics[0].partitions.emplace_back();
    p.partition_index = partition;
    put_acknowledgements(p);
  }
  client().call<wire::ShareAcknowledgeRequest>(
      client::Target::broker(exchange_.broker, client::Purpose::fetch), std::move(request), one_attempt(2),
      nullptr, [this](const Result<wire::ShareAcknowledgeResponse>& r) {
        if (end_exchange(wire::ShareAcknowledgeRequest::kApiKey,
                         r.ok() ? error_from_wire(r->error_code) : r.code())) {
          for (const auto& topic : r->responses) {
            for (const auto& p : topic.partitions)
              acknowledged(p.partition_index, error_from_wire(p.error_code));
          }
        }
        next();
      });
}

void SimShareConsumer::fetch(const std::set<int32_t>& partitions) {
  Session& session = sessions_[exchange_.broker];
  const Uuid& topic = world_.topic_ids.at(kTopic);
  wire::ShareFetchRequest request;
  request.group_id = kGroup;
  request.member_id = member_id_;
  request.share_session_epoch = session.epoch;
  request.max_wait_ms = static_cast<int32_t>(dice_.between(10, 200));
  request.min_bytes = 1;
  request.max_bytes = world_.healed ? 1 << 20 : world_.knobs.workload.fetch_bytes;
  request.max_records = request.batch_size = world_.healed ? 500 : static_cast<int32_t>(dice_.skewed(1, 500));
  request.share_acquire_mode = static_cast<int8_t>(dice_.below(2));
  request.topics.emplace_back().topic_id = topic;
  std::vector<check::Item> asked;
  for (const int32_t partition : partitions) {
    auto& p = request.topics[0].partitions.emplace_back();
    p.partition_index = partition;
    put_acknowledgements(p);
    asked.push_back({.partition = world_.recorder.partition(kTopic, partition)});
  }
  for (const int32_t partition : std::exchange(session.partitions, partitions)) {
    if (partitions.contains(partition)) continue;
    if (request.forgotten_topics_data.empty()) request.forgotten_topics_data.emplace_back().topic_id = topic;
    request.forgotten_topics_data[0].partitions.push_back(partition);
  }
  check::Operation o = world_.recorder.make(check::Kind::acquire, name_, kGroup);
  if (world_.knobs.coordinated.share_read_committed) o.isolation = check::Isolation::read_committed;
  const Recorder::Id operation = world_.recorder.invoke(o, std::move(asked));
  client().call<wire::ShareFetchRequest>(
      client::Target::broker(exchange_.broker, client::Purpose::fetch), std::move(request), one_attempt(2),
      nullptr, [this, operation](const Result<wire::ShareFetchResponse>& r) {
        if (end_exchange(wire::ShareFetchRequest::kApiKey,
                         r.ok() ? error_from_wire(r->error_code) : r.code())) {
          fetched(operation, *r);
        } else {
          world_.recorder.finish(operation, r.ok() ? check::Outcome::fail : check::Outcome::info);
        }
        next();
      });
}

void SimShareConsumer::fetched(Recorder::Id operation, const wire::ShareFetchResponse& response) {
  Session& session = sessions_[exchange_.broker];
  session.fetch = operation;
  for (const int32_t partition : session.partitions) activity_[partition].fetched_us = exchange_.sent_us;
  std::vector<check::Item> items;
  for (const auto& topic : response.responses) {
    for (const auto& p : topic.partitions) {
      acknowledged(p.partition_index, error_from_wire(p.acknowledge_error_code));
      if (p.error_code == 0 && p.acquired_records.empty()) continue;
      activity_[p.partition_index].delivered_us = world_.scheduler.now_us();
      if (p.error_code != 0)
        note_answer(client::Target::leader(kTopic, 0), wire::ShareFetchRequest::kApiKey,
                    error_from_wire(p.error_code));
      const std::map<int64_t, SharedRecord> values = values_by_offset(p.records.view);
      check::Item item;
      item.partition = world_.recorder.partition(kTopic, p.partition_index);
      item.epoch = exchange_epoch(p.partition_index);
      for (const auto& range : p.acquired_records) {
        if (range.delivery_count > 1) world_.meet(rare("share-redelivered"));
        item.deliveries = range.delivery_count;
        for (item.offset = range.first_offset; item.offset <= range.last_offset; ++item.offset) {
          const auto value = values.find(item.offset);
          item.value = value == values.end() ? check::kUnknown : value->second.value;
          if (value != values.end() && value->second.deliver_at_ms) {
            world_.count("share records delivered with a time");
            if (const int64_t early_ms = *value->second.deliver_at_ms - clock_.now().wall_ms; early_ms > 0)
              world_.fail(fmt::format("early: {} got {}-{} offset {} {} ms before its time", name_, kTopic,
                                      p.partition_index, item.offset, early_ms));
          }
          session.held[p.partition_index].push_back(item);
          if (value != values.end()) items.push_back(item);
        }
      }
    }
  }
  world_.count("share records delivered", items.size());
  world_.recorder.finish(operation, check::Outcome::ok, std::move(items));
}

}  // namespace millrace::sim
