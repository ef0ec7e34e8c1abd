#include "cli/perf/load_setup.h"

#include <algorithm>
#include <map>

#include "cli/arguments.h"
#include "cli/perf/call_kinds.h"
#include "cli/perf/group_member.h"
#include "cli/perf/login.h"
#include "cli/perf/share_consumer.h"
#include "cli/perf/transactional_producer.h"
#include "cli/topics/config_commands.h"
#include "client/admin/groups/group_description.h"
#include "client/offsets.h"
#include "io/posix_random.h"
#include "record/codec.h"
#include "wire/messages/create_topics.h"
#include "wire/messages/fetch.h"
#include "wire/messages/init_producer_id.h"
#include "wire/messages/offset_commit.h"
#include "wire/messages/produce.h"
#include "wire/messages/share_group_heartbeat.h"

namespace millrace::cli::perf {
namespace {

constexpr int64_t kLeaderPollMs = 20;

struct Leader {
  io::Endpoint endpoint;
  int16_t produce_version = 0;
  std::vector<int32_t> partitions;
};

Status create_topic(const PerfLoad& options, Session& session) {
  wire::CreateTopicsRequest request;
  request.timeout_ms = static_cast<int32_t>(session.timeout_ms());
  auto& t = request.topics.emplace_back();
  t.name = options.topic;
  t.num_partitions = options.create_partitions;
  t.replication_factor = options.replication_factor;
  for (const std::string& text : options.configs) {
    TRY_ASSIGN(const auto pair, parse_setting(text));
    auto& c = t.configs.emplace_back();
    c.name = pair.first;
    c.value = pair.second;
  }
  const auto error_of = [](const wire::CreateTopicsResponse& r) {
    return r.topics.empty() ? ErrorCode::none : error_from_wire(r.topics[0].error_code);
  };
  TRY_ASSIGN(const auto response, session.call<wire::CreateTopicsRequest>(client::Target::controller(),
                                                                          std::move(request), error_of));
  const ErrorCode code = error_of(response);
  if (code != ErrorCode::none && code != ErrorCode::topic_already_exists) {
    return Error(code, "topic " + options.topic + ": " + response.topics[0].error_message.value_or(""));
  }
  return {};
}

using Offsets = std::map<client::TopicPartition, client::OffsetAt>;

Result<Offsets> offsets_at(Session& session, const client::TopicInfo& topic, int64_t when) {
  std::map<client::TopicPartition, int64_t> asked;
  for (const client::PartitionInfo& p : topic.partitions) asked[{topic.name, p.id}] = when;
  TRY_ASSIGN(Offsets found, client::offsets_at(session, asked));
  for (const auto& [tp, at] : found) {
    if (at.error != ErrorCode::none) return Error(at.error, to_string(tp));
  }
  return found;
}

/// Waits until all partitions of the topic have leaders that serve them.
Result<client::TopicInfo> led_topic(const PerfLoad& options, Session& session) {
  const int64_t deadline = session.mono_ms() + session.timeout_ms();
  for (;;) {
    TRY(session.metadata(std::vector<std::string>{options.topic}));
    const Result<client::TopicInfo> topic = session.topic(options.topic);
    if (topic.code() == ErrorCode::unknown_topic_or_partition && options.create_partitions == 0)
      return Error(topic.code(), topic.error().message + "; --create-partitions N creates it");
    const bool complete =
        topic.ok() && static_cast<int32_t>(topic->partitions.size()) >= options.create_partitions &&
        !topic->partitions.empty() &&
        std::ranges::all_of(topic->partitions, [](const client::PartitionInfo& p) { return p.leader >= 0; });
    // A new leader may not have taken up its role yet: then ListOffsets fails.
    if (complete && offsets_at(session, *topic, client::kLatest).ok()) return *topic;
    if (session.mono_ms() > deadline) {
      return topic.ok() ? Error(ErrorCode::timed_out, options.topic + ": partitions without leaders")
                        : topic.error();
    }
    TRY(session.pause(kLeaderPollMs));
  }
}

template <class Request>
Result<int16_t> version_at(Session& session, int32_t broker, int16_t min, int16_t max) {
  return session.wait<int16_t>([&session, broker, min, max](client::Done<int16_t> done) {
    session.client().reach(client::Target::broker(broker), session.client().deadline_after(0),
                           [done, min, max](Result<std::shared_ptr<link::BrokerLink>> link) {
                             if (!link.ok()) return done(std::move(link).error());
                             done((*link)->ranges().choose(Request::kApiKey, min, max, (*link)->name()));
                           });
  });
}

/// The address of `target`. Errors: unsupported_version if it does not serve this version of the API.
Result<io::Endpoint> endpoint_of(Session& session, const client::Target& target, wire::ApiKey key,
                                 int16_t version) {
  return session.wait<io::Endpoint>([&](client::Done<io::Endpoint> done) {
    const auto reached = [done, key, version](Result<std::shared_ptr<link::BrokerLink>> link) {
      if (!link.ok()) return done(std::move(link).error());
      const auto chosen = (*link)->ranges().choose(key, version, version, (*link)->name());
      if (!chosen.ok()) return done(chosen.error());
      done((*link)->endpoint());
    };
    session.client().reach(target, session.client().deadline_after(0), reached);
  });
}

/// Leaders by broker id, with the protocol versions to use.
Result<std::map<int32_t, Leader>> find_leaders(const PerfLoad& options, Session& session,
                                               const client::TopicInfo& topic) {
  TRY_ASSIGN(const client::ClusterView view, session.metadata(std::vector<std::string>{options.topic}));
  std::map<int32_t, Leader> leaders;
  for (const client::PartitionInfo& p : topic.partitions) leaders[p.leader].partitions.push_back(p.id);
  for (auto& [id, leader] : leaders) {
    const client::BrokerInfo* broker = view.broker(id);
    if (broker == nullptr) return Error(ErrorCode::not_found, "broker " + std::to_string(id));
    leader.endpoint = broker->endpoint;
    TRY_ASSIGN(leader.produce_version,
               version_at<wire::ProduceRequest>(session, id, kProduceVersionMin, kProduceVersionMax));
    TRY(version_at<wire::FetchRequest>(session, id, kFetchVersion, kFetchVersion));
  }
  return leaders;
}

Result<SocketPtr> connect_to(const PerfLoad& options, Session& session, const io::Endpoint& endpoint,
                             LoadScene& scene) {
  TRY_ASSIGN(const SocketPtr socket, connect_and_log_in(session, endpoint, options.congestion));
  scene.congestion = socket->congestion();
  return socket;
}

size_t batch_size_of(const RecordShape& shape) {
  const auto batch = make_batch(shape, 1);
  return batch.ok() ? batch->size() : 0;
}

/// As many records as fit into a batch of options.batch_bytes, at least one.
RecordShape shape_of(const ProduceLoad& options) {
  RecordShape shape = options.shape;
  if (options.batch_bytes == 0) return shape;
  RecordShape plain = shape;
  plain.codec = record::Codec::none;
  plain.records = static_cast<int32_t>(std::clamp<size_t>(
      options.batch_bytes / std::max<size_t>(1, shape.key_bytes + shape.value_bytes), 1, size_t{1} << 20));
  while (plain.records > 1 && batch_size_of(plain) > options.batch_bytes) {
    plain.records -= std::max(1, plain.records / 256);
  }
  shape.records = std::max(1, plain.records);
  return shape;
}

/// The shape of the load's batches, which is also noted in `scene`.
Result<RecordShape> choose_shape(const ProduceLoad& options, LoadScene& scene) {
  RecordShape shape = shape_of(options);
  TRY_ASSIGN(shape.codec, record::parse_codec(options.compression));
  scene.records_per_batch = shape.records;
  scene.payload_bytes = static_cast<size_t>(shape.records) * (shape.key_bytes + shape.value_bytes);
  return shape;
}

/// `target`: the coordinator of a transactional id, or any broker for an idempotent producer.
Result<wire::InitProducerIdResponse> init_producer(Session& session, const client::Target& target) {
  constexpr int32_t kTransactionTimeoutMs = 60'000;
  wire::InitProducerIdRequest request;
  request.transactional_id.reset();
  if (!target.name.empty()) request.transactional_id = target.name;
  request.transaction_timeout_ms = kTransactionTimeoutMs;
  const auto error_of = [](const wire::InitProducerIdResponse& r) { return error_from_wire(r.error_code); };
  TRY_ASSIGN(auto response, session.call<wire::InitProducerIdRequest>(target, std::move(request), error_of));
  if (response.error_code != 0) return Error(error_from_wire(response.error_code), "InitProducerId");
  return response;
}

Status add_producers(const PerfLoad& options, Session& session, const std::map<int32_t, Leader>& leaders,
                     LoadRun& run, LoadScene& scene) {
  TRY_ASSIGN(const RecordShape shape, choose_shape(options.produce, scene));
  TRY_ASSIGN(const int16_t acks, parse_acks(options.produce.acks));
  if (options.produce.idempotent && acks != -1) {
    return Error(ErrorCode::invalid_argument, "--idempotent needs --acks all");
  }
  if (options.connections < leaders.size()) {
    return Error(ErrorCode::invalid_argument,
                 "--connections: at least one for each of " + std::to_string(leaders.size()) + " brokers");
  }
  auto next = leaders.begin();
  for (size_t i = 0; i < options.connections; ++i) {
    const Leader& leader = next->second;
    if (++next == leaders.end()) next = leaders.begin();
    TRY_ASSIGN(const Bytes batch, make_batch(shape, i + 1));
    scene.batch_bytes = batch.size();
    ProduceCalls::Options calls;
    calls.acks = acks;
    calls.records = shape.records;
    calls.partitions = leader.partitions;
    calls.first_partition = i * leader.partitions.size() / options.connections;
    calls.stamped = options.kind == LoadKind::both;
    const size_t at_once = std::min(options.produce.partitions_per_request, leader.partitions.size());
    calls.frame = make_produce_frame(leader.produce_version, options.topic, acks,
                                     static_cast<int32_t>(session.timeout_ms()), batch, at_once);
    if (options.produce.idempotent) {
      TRY_ASSIGN(const auto producer, init_producer(session, client::Target::any()));
      calls.producer_id = producer.producer_id;
      calls.producer_epoch = producer.producer_epoch;
    }
    TRY_ASSIGN(const SocketPtr socket, connect_to(options, session, leader.endpoint, scene));
    run.add(std::make_unique<CallChannel>(socket, std::make_unique<ProduceCalls>(std::move(calls)),
                                          options.in_flight, options.run.rate <= 0, run.calls_tally()));
  }
  return {};
}

Status add_transactional_producers(const PerfLoad& options, Session& session,
                                   const std::map<int32_t, Leader>& leaders, LoadRun& run, LoadScene& scene) {
  if (options.transaction.partitions > scene.partitions) {
    return Error(ErrorCode::invalid_argument,
                 "--partitions-per-transaction: the topic has only " + std::to_string(scene.partitions));
  }
  TRY_ASSIGN(const RecordShape shape, choose_shape(options.produce, scene));
  TRY_ASSIGN(const Bytes bytes, make_batch(shape, 1));
  TRY_ASSIGN(const record::BatchView batch, record::BatchView::parse(bytes));
  scene.batch_bytes = batch.size();
  TransactionalProducer::Options each;
  each.topic = options.topic;
  each.header = record::BatchHeader::of(batch);
  // Markers have the current time. Much older records between them would make the broker roll segments.
  each.header.base_timestamp = each.header.max_timestamp = session.wall_ms();
  each.records = to_bytes(batch.records());
  each.partitions_per_transaction = options.transaction.partitions;
  each.abort_every = options.transaction.abort_every;
  each.retry_backoff_ms = options.transaction.retry_backoff_ms;
  each.timeout_ms = static_cast<int32_t>(session.timeout_ms());
  for (size_t i = 0; i < options.connections; ++i) {
    each.transactional_id = options.transaction.id + "-" + std::to_string(i);
    each.first_partition = i * scene.partitions / options.connections;
    const auto target = client::Target::transaction_coordinator(each.transactional_id);
    TRY_ASSIGN(const auto identity, init_producer(session, target));
    each.header.producer_id = ProducerId(identity.producer_id);
    each.header.producer_epoch = ProducerEpoch(identity.producer_epoch);
    TRY_ASSIGN(const io::Endpoint endpoint,
               endpoint_of(session, target, wire::ApiKey::end_txn, TransactionalProducer::kEndTxnVersion));
    TRY_ASSIGN(const SocketPtr coordinator, connect_to(options, session, endpoint, scene));
    auto producer = std::make_unique<TransactionalProducer>(coordinator, each, run.calls_tally());
    for (const auto& [id, leader] : leaders) {
      TRY_ASSIGN(const SocketPtr socket, connect_to(options, session, leader.endpoint, scene));
      producer->add_leader(socket, leader.partitions);
    }
    run.add(std::move(producer));
  }
  return {};
}

/// Waits until the coordinator accepts commits: a new one may need a moment.
Status await_coordinator(Session& session, const std::string& group, const std::string& topic) {
  using Codes = std::map<client::TopicPartition, ErrorCode>;
  const client::TopicPartition tp{topic, 0};
  const int64_t deadline = session.mono_ms() + session.timeout_ms();
  for (;;) {
    const Result<Codes> codes = session.wait<Codes>([&](client::Done<Codes> done) {
      client::commit_offsets(session.client(), {.group = group, .member_id = {}, .instance_id = {}},
                             {{tp, 0}}, session.timeout_ms(), std::move(done));
    });
    const ErrorCode code = codes.ok() ? codes->at(tp) : codes.code();
    if (code == ErrorCode::none) return {};
    if (session.mono_ms() > deadline) return Error(code, "group " + group + " does not accept commits");
    TRY(session.pause(kLeaderPollMs));
  }
}

Status add_group_member(const PerfLoad& options, Session& session, size_t consumer,
                        std::vector<const FetchChannel*> fetchers, LoadRun& run, LoadScene& scene) {
  GroupMember::Options member{.group = options.group + "-" + std::to_string(consumer),
                              .member_id = io::PosixRandom().uuid().to_string(),
                              .topic = options.topic,
                              .commit_interval_ms = options.fetch.commit_interval_ms,
                              .fetchers = std::move(fetchers)};
  TRY(await_coordinator(session, member.group, options.topic));
  TRY_ASSIGN(const io::Endpoint endpoint,
             endpoint_of(session, client::Target::coordinator(member.group),
                         wire::ApiKey::consumer_group_heartbeat, GroupMember::kHeartbeatVersion));
  TRY_ASSIGN(const SocketPtr socket, connect_to(options, session, endpoint, scene));
  run.add(std::make_unique<GroupMember>(socket, std::move(member)));
  return {};
}

Status add_consumers(const PerfLoad& options, Session& session, const client::TopicInfo& topic,
                     const std::map<int32_t, Leader>& leaders, LoadRun& run, LoadScene& scene) {
  TRY_ASSIGN(const Offsets begin,
             offsets_at(session, topic, options.fetch.from_beginning ? client::kEarliest : client::kLatest));
  Offsets end;
  if (options.fetch.until_end) {
    TRY_ASSIGN(end, offsets_at(session, topic, client::kLatest));
  }
  for (size_t consumer = 0; consumer < options.fetch.consumers; ++consumer) {
    std::vector<const FetchChannel*> fetchers;
    for (const auto& [id, leader] : leaders) {
      const size_t connections = std::min(options.fetch.fetchers, leader.partitions.size());
      for (size_t c = 0; c < connections; ++c) {
        FetchChannel::Options fetch;
        fetch.topic = options.topic;
        fetch.limits = options.fetch.limits;
        fetch.read_committed = options.fetch.read_committed;
        fetch.session = !options.fetch.no_session;
        fetch.verify = options.fetch.verify;
        fetch.stamped = options.kind == LoadKind::both;
        for (size_t i = c; i < leader.partitions.size(); i += connections) {
          const client::TopicPartition tp{options.topic, leader.partitions[i]};
          fetch.positions.push_back({.partition = tp.partition, .offset = begin.at(tp).offset});
          if (options.fetch.until_end) fetch.ends.push_back(end.at(tp).offset);
        }
        TRY_ASSIGN(const SocketPtr socket, connect_to(options, session, leader.endpoint, scene));
        auto channel = std::make_unique<FetchChannel>(socket, std::move(fetch), run.fetches_tally());
        fetchers.push_back(channel.get());
        run.add(std::move(channel));
      }
    }
    if (options.fetch.commit_interval_ms > 0)
      TRY(add_group_member(options, session, consumer, std::move(fetchers), run, scene));
  }
  return {};
}

/// Sends heartbeats until all members have partitions in the same epoch. It does not wait for the heartbeat
/// interval, because the time to join is not measured.
Result<std::vector<ShareMembership>> form_share_group(const PerfLoad& options, Session& session) {
  io::PosixRandom random;
  std::vector<ShareMembership> members(options.fetch.consumers);
  for (ShareMembership& member : members) {
    member.group = options.group;
    member.topic = options.topic;
    member.member_id = random.uuid().to_string();
  }
  const auto error_of = [](const wire::ShareGroupHeartbeatResponse& r) {
    return error_from_wire(r.error_code);
  };
  const int64_t deadline = session.mono_ms() + session.timeout_ms();
  while (session.mono_ms() <= deadline) {
    bool stable = true;
    for (ShareMembership& member : members) {
      TRY_ASSIGN(const auto response,
                 session.call<wire::ShareGroupHeartbeatRequest>(client::Target::coordinator(options.group),
                                                                member.heartbeat(), error_of));
      TRY(member.update(response));
      stable = stable && !member.partitions.empty() && member.epoch == members.front().epoch;
    }
    if (stable) return members;
    TRY(session.pause(kLeaderPollMs));
  }
  return Error(ErrorCode::timed_out, "share group " + options.group + ": members without partitions");
}

Status add_share_consumers(const PerfLoad& options, Session& session, const client::TopicInfo& topic,
                           const std::map<int32_t, Leader>& leaders, LoadRun& run, LoadScene& scene) {
  if (options.fetch.from_beginning) {
    client::ConfigResource resource;
    resource.group = options.group;
    TRY(alter_configs(session, resource, {"share.auto.offset.reset=earliest"}, {}, false));
  }
  if (options.fetch.until_end) {
    TRY_ASSIGN(const Offsets begin, offsets_at(session, topic, client::kEarliest));
    TRY_ASSIGN(const Offsets end, offsets_at(session, topic, client::kLatest));
    uint64_t records = 0;
    for (const auto& [tp, at] : end) records += static_cast<uint64_t>(at.offset - begin.at(tp).offset);
    run.expect_records(records);
  }
  TRY_ASSIGN(const std::vector<ShareMembership> members, form_share_group(options, session));
  TRY_ASSIGN(const io::Endpoint endpoint, endpoint_of(session, client::Target::coordinator(options.group),
                                                      wire::ApiKey::share_fetch, ShareConsumer::kVersion));
  for (const ShareMembership& member : members) {
    TRY_ASSIGN(const SocketPtr coordinator, connect_to(options, session, endpoint, scene));
    auto consumer = std::make_unique<ShareConsumer>(coordinator, member, topic.id, options.fetch.limits,
                                                    run.fetches_tally());
    for (const auto& [id, leader] : leaders) {
      std::vector<int32_t> assigned = leader.partitions;
      std::erase_if(assigned, [&member](int32_t p) { return !member.partitions.contains(p); });
      if (assigned.empty()) continue;
      TRY_ASSIGN(const SocketPtr socket, connect_to(options, session, leader.endpoint, scene));
      consumer->add_leader(socket, assigned);
    }
    run.add(std::move(consumer));
  }
  return {};
}

Status add_committers(const PerfLoad& options, Session& session, LoadRun& run, LoadScene& scene) {
  for (size_t i = 0; i < options.connections; ++i) {
    // One group per connection: they spread over the coordinators, and none waits for another's lock.
    const std::string group = options.group + "-" + std::to_string(i);
    TRY(await_coordinator(session, group, options.topic));
    TRY_ASSIGN(const io::Endpoint endpoint, endpoint_of(session, client::Target::coordinator(group),
                                                        wire::ApiKey::offset_commit, kCommitVersion));
    TRY_ASSIGN(const SocketPtr socket, connect_to(options, session, endpoint, scene));
    run.add(std::make_unique<CallChannel>(socket, std::make_unique<CommitCalls>(group, options.topic, 0),
                                          options.in_flight, options.run.rate <= 0, run.calls_tally()));
  }
  return {};
}

}  // namespace

Result<LoadScene> set_up(const PerfLoad& options, Session& session, LoadRun& run) {
  LoadScene scene;
  if (options.create_partitions > 0) TRY(create_topic(options, session));
  TRY_ASSIGN(const client::TopicInfo topic, led_topic(options, session));
  TRY_ASSIGN(const auto leaders, find_leaders(options, session, topic));
  scene.partitions = topic.partitions.size();
  scene.brokers = leaders.size();
  if (options.kind == LoadKind::commits) {
    TRY(add_committers(options, session, run, scene));
  } else if (options.kind == LoadKind::transactions) {
    TRY(add_transactional_producers(options, session, leaders, run, scene));
  } else if (options.kind == LoadKind::share) {
    TRY(add_share_consumers(options, session, topic, leaders, run, scene));
  } else {
    if (options.produces()) TRY(add_producers(options, session, leaders, run, scene));
    if (options.fetches()) TRY(add_consumers(options, session, topic, leaders, run, scene));
  }
  return scene;
}

}  // namespace millrace::cli::perf
