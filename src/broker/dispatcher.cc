#include "broker/dispatcher.h"

#include <array>

#include "broker/broker.h"
#include "broker/forwarding.h"
#include "broker/handlers/handlers.h"
#include "broker/monitoring/broker_loggers.h"
#include "broker/produce/append_queue.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "broker/request/throttling.h"
#include "broker/shares/share_sessions.h"
#include "broker/unserved.h"
#include "link/addressee.h"
#include "wire/messages/add_offsets_to_txn.h"
#include "wire/messages/add_partitions_to_txn.h"
#include "wire/messages/add_raft_voter.h"
#include "wire/messages/alter_client_quotas.h"
#include "wire/messages/alter_configs.h"
#include "wire/messages/alter_partition_reassignments.h"
#include "wire/messages/alter_replica_log_dirs.h"
#include "wire/messages/alter_share_group_offsets.h"
#include "wire/messages/alter_user_scram_credentials.h"
#include "wire/messages/api_versions.h"
#include "wire/messages/backup.h"
#include "wire/messages/connections.h"
#include "wire/messages/consumer_group_describe.h"
#include "wire/messages/consumer_group_heartbeat.h"
#include "wire/messages/create_acls.h"
#include "wire/messages/create_delegation_token.h"
#include "wire/messages/create_partitions.h"
#include "wire/messages/create_topics.h"
#include "wire/messages/delete_acls.h"
#include "wire/messages/delete_groups.h"
#include "wire/messages/delete_records.h"
#include "wire/messages/delete_share_group_offsets.h"
#include "wire/messages/delete_share_group_state.h"
#include "wire/messages/delete_topics.h"
#include "wire/messages/describe_acls.h"
#include "wire/messages/describe_client_quotas.h"
#include "wire/messages/describe_cluster.h"
#include "wire/messages/describe_configs.h"
#include "wire/messages/describe_delegation_token.h"
#include "wire/messages/describe_groups.h"
#include "wire/messages/describe_log_dirs.h"
#include "wire/messages/describe_producers.h"
#include "wire/messages/describe_quorum.h"
#include "wire/messages/describe_share_group_offsets.h"
#include "wire/messages/describe_topic_partitions.h"
#include "wire/messages/describe_transactions.h"
#include "wire/messages/describe_user_scram_credentials.h"
#include "wire/messages/elect_leaders.h"
#include "wire/messages/end_txn.h"
#include "wire/messages/expire_delegation_token.h"
#include "wire/messages/fetch.h"
#include "wire/messages/find_coordinator.h"
#include "wire/messages/get_telemetry_subscriptions.h"
#include "wire/messages/heartbeat.h"
#include "wire/messages/incremental_alter_configs.h"
#include "wire/messages/init_producer_id.h"
#include "wire/messages/initialize_share_group_state.h"
#include "wire/messages/join_group.h"
#include "wire/messages/leave_group.h"
#include "wire/messages/list_config_resources.h"
#include "wire/messages/list_groups.h"
#include "wire/messages/list_offsets.h"
#include "wire/messages/list_partition_reassignments.h"
#include "wire/messages/list_transactions.h"
#include "wire/messages/metadata.h"
#include "wire/messages/mirror.h"
#include "wire/messages/offset_commit.h"
#include "wire/messages/offset_delete.h"
#include "wire/messages/offset_fetch.h"
#include "wire/messages/offset_for_leader_epoch.h"
#include "wire/messages/produce.h"
#include "wire/messages/push_telemetry.h"
#include "wire/messages/read_share_group_state.h"
#include "wire/messages/read_share_group_state_summary.h"
#include "wire/messages/remove_raft_voter.h"
#include "wire/messages/renew_delegation_token.h"
#include "wire/messages/sasl_authenticate.h"
#include "wire/messages/sasl_handshake.h"
#include "wire/messages/share_acknowledge.h"
#include "wire/messages/share_fetch.h"
#include "wire/messages/share_group_describe.h"
#include "wire/messages/share_group_heartbeat.h"
#include "wire/messages/streams_group_describe.h"
#include "wire/messages/streams_group_heartbeat.h"
#include "wire/messages/streams_group_topology_description_update.h"
#include "wire/messages/sync_group.h"
#include "wire/messages/txn_offset_commit.h"
#include "wire/messages/unregister_broker.h"
#include "wire/messages/unregister_controller.h"
#include "wire/messages/update_features.h"
#include "wire/messages/write_share_group_state.h"
#include "wire/messages/write_txn_markers.h"
#include "wire/reader.h"

namespace millrace::broker {
namespace {

using Invoke = Status (*)(Call call, MutableByteView body);

// Decodes the request at its version and calls the handler. An error means that nothing was answered and that
// the connection must be closed, as Kafka does with a request that it cannot parse.
template <class Request>
Status invoke(Call call, MutableByteView body) {
  wire::Reader reader(body);
  reader.limit_memory();
  Request request;
  TRY(decode(reader, call.version(), request));
  handle(std::move(call), request);
  return {};
}

struct Route {
  wire::ApiKey key;
  Invoke invoke;
};

template <class Request>
constexpr Route route() {
  return {Request::kApiKey, &invoke<Request>};
}

constexpr auto kRoutes = std::to_array<Route>({
    route<wire::ProduceRequest>(),
    route<wire::FetchRequest>(),
    route<wire::ListOffsetsRequest>(),
    route<wire::MetadataRequest>(),
    route<wire::OffsetCommitRequest>(),
    route<wire::OffsetFetchRequest>(),
    route<wire::FindCoordinatorRequest>(),
    route<wire::JoinGroupRequest>(),
    route<wire::HeartbeatRequest>(),
    route<wire::LeaveGroupRequest>(),
    route<wire::SyncGroupRequest>(),
    route<wire::ConsumerGroupDescribeRequest>(),
    route<wire::ConsumerGroupHeartbeatRequest>(),
    route<wire::DescribeGroupsRequest>(),
    route<wire::ListGroupsRequest>(),
    route<wire::SaslHandshakeRequest>(),
    route<wire::SaslAuthenticateRequest>(),
    route<wire::ApiVersionsRequest>(),
    route<wire::CreateTopicsRequest>(),
    route<wire::DeleteTopicsRequest>(),
    route<wire::DeleteRecordsRequest>(),
    route<wire::InitProducerIdRequest>(),
    route<wire::OffsetForLeaderEpochRequest>(),
    route<wire::AddOffsetsToTxnRequest>(),
    route<wire::AddPartitionsToTxnRequest>(),
    route<wire::EndTxnRequest>(),
    route<wire::TxnOffsetCommitRequest>(),
    route<wire::WriteTxnMarkersRequest>(),
    route<wire::DescribeTransactionsRequest>(),
    route<wire::ListTransactionsRequest>(),
    route<wire::DescribeAclsRequest>(),
    route<wire::CreateAclsRequest>(),
    route<wire::DeleteAclsRequest>(),
    route<wire::CreateDelegationTokenRequest>(),
    route<wire::RenewDelegationTokenRequest>(),
    route<wire::ExpireDelegationTokenRequest>(),
    route<wire::DescribeDelegationTokenRequest>(),
    route<wire::DescribeClientQuotasRequest>(),
    route<wire::AlterClientQuotasRequest>(),
    route<wire::DescribeUserScramCredentialsRequest>(),
    route<wire::AlterUserScramCredentialsRequest>(),
    route<wire::DescribeConfigsRequest>(),
    route<wire::AlterConfigsRequest>(),
    route<wire::AlterReplicaLogDirsRequest>(),
    route<wire::DescribeLogDirsRequest>(),
    route<wire::CreatePartitionsRequest>(),
    route<wire::DeleteGroupsRequest>(),
    route<wire::IncrementalAlterConfigsRequest>(),
    route<wire::OffsetDeleteRequest>(),
    route<wire::DescribeClusterRequest>(),
    route<wire::DescribeProducersRequest>(),
    route<wire::GetTelemetrySubscriptionsRequest>(),
    route<wire::PushTelemetryRequest>(),
    route<wire::ListConfigResourcesRequest>(),
    route<wire::DescribeTopicPartitionsRequest>(),
    route<wire::StreamsGroupHeartbeatRequest>(),
    route<wire::StreamsGroupDescribeRequest>(),
    route<wire::StreamsGroupTopologyDescriptionUpdateRequest>(),
    route<wire::ShareGroupHeartbeatRequest>(),
    route<wire::ShareGroupDescribeRequest>(),
    route<wire::ShareFetchRequest>(),
    route<wire::ShareAcknowledgeRequest>(),
    route<wire::InitializeShareGroupStateRequest>(),
    route<wire::ReadShareGroupStateRequest>(),
    route<wire::WriteShareGroupStateRequest>(),
    route<wire::DeleteShareGroupStateRequest>(),
    route<wire::ReadShareGroupStateSummaryRequest>(),
    route<wire::DescribeShareGroupOffsetsRequest>(),
    route<wire::AlterShareGroupOffsetsRequest>(),
    route<wire::DeleteShareGroupOffsetsRequest>(),
    route<wire::ElectLeadersRequest>(),
    route<wire::AlterPartitionReassignmentsRequest>(),
    route<wire::ListPartitionReassignmentsRequest>(),
    route<wire::DescribeQuorumRequest>(),
    route<wire::UpdateFeaturesRequest>(),
    route<wire::UnregisterBrokerRequest>(),
    route<wire::UnregisterControllerRequest>(),
    route<wire::AddRaftVoterRequest>(),
    route<wire::RemoveRaftVoterRequest>(),
    route<wire::BackupRequest>(),
    route<wire::MirrorRequest>(),
    route<wire::ConnectionsRequest>(),
});

// Requests that only the active controller can answer: they are forwarded whole to its node.
constexpr auto kForController = std::to_array<wire::ApiKey>({
    wire::ApiKey::create_topics,
    wire::ApiKey::delete_topics,
    wire::ApiKey::alter_configs,
    wire::ApiKey::create_partitions,
    wire::ApiKey::elect_leaders,
    wire::ApiKey::incremental_alter_configs,
    wire::ApiKey::alter_partition_reassignments,
    wire::ApiKey::list_partition_reassignments,
    wire::ApiKey::describe_quorum,
    wire::ApiKey::update_features,
    wire::ApiKey::unregister_broker,
    wire::ApiKey::add_raft_voter,
    wire::ApiKey::remove_raft_voter,
    wire::ApiKey::create_acls,
    wire::ApiKey::delete_acls,
    wire::ApiKey::create_delegation_token,
    wire::ApiKey::renew_delegation_token,
    wire::ApiKey::expire_delegation_token,
    wire::ApiKey::alter_client_quotas,
    wire::ApiKey::alter_user_scram_credentials,
});

constexpr std::array<bool, kApiSlots> make_for_controller() {
  std::array<bool, kApiSlots> table{};
  for (const wire::ApiKey key : kForController) table[slot_of(key)] = true;
  return table;
}

constexpr std::array<bool, kApiSlots> kIsForController = make_for_controller();

constexpr std::array<Invoke, kApiSlots> make_table() {
  std::array<Invoke, kApiSlots> table{};
  for (const Route& r : kRoutes) table[slot_of(r.key)] = r.invoke;
  return table;
}

constexpr std::array<Invoke, kApiSlots> kTable = make_table();

Invoke find_handler(int16_t key) {
  const auto api = static_cast<wire::ApiKey>(key);
  return slot_of(api) < kKafkaApiSlots || is_own_api(api) ? kTable[slot_of(api)] : nullptr;
}

// Runs the request on the active controller's node: on this one, if there are no others.
Status run_at_controller(Forwarding& forwarding, Call&& call, MutableByteView body) {
  const auto key = static_cast<int16_t>(call.api().key);
  const Invoke handler = find_handler(key);
  if (!call.broker().config().has_peers()) return handler(std::move(call), body);
  if (body.size() > kForwardBytesMax)
    return Error(ErrorCode::limit_exceeded, "is too large to be passed on to the controller");
  ledger::ForwardRequest passed;
  passed.api_key = key;
  passed.api_version = call.version();
  passed.client_id = call.client_id();
  passed.listener = call.connection().listener;
  passed.principal = call.principal().text;
  passed.by_token = call.principal().by_token;
  passed.groups = call.principal().groups;
  passed.client_host = call.connection().peer.host;
  passed.caller_addresses = call.connection().caller_addresses;
  passed.needs_authorizer =
      call.checks_acls() && !call.broker().config().authorizer.is_super_user(passed.principal);
  passed.body = Slice::copy_of(body);
  const SharedCall shared = share(std::move(call));
  forwarding.pass_on(std::move(passed), shared, [handler, shared](const ledger::ForwardRequest& r) {
    Bytes copy(r.body.view().begin(), r.body.view().end());
    (void)handler(std::move(*shared), copy);  // the dropped Call closes the connection
  });
  return {};
}

}  // namespace

bool is_handled(int16_t api_key) {
  return find_handler(api_key) != nullptr;
}

Dispatcher::Dispatcher(Broker& broker, ConnectionCapacity capacity)
    : broker_(broker),
      capacity_(capacity),
      connections_(broker.config().internal ? broker.config().internal->name : "",
                   *broker.environment().metrics) {}

void Dispatcher::on_request(const std::shared_ptr<link::ConnectionContext>& context, link::Request request) {
  LoopState& state = broker_.loop_state(context->loop_index);
  const int16_t key = request.header.request_api_key;
  const int16_t version = request.header.request_api_version;
  const wire::ApiInfo* api = wire::find_api(key);
  const Invoke handler = find_handler(key);
  const auto complain = [&](std::string_view what, std::string_view why, bool closing = true) {
    state.metrics.requests_refused->add();
    uint64_t held_back = 0;
    const uint64_t kind = uint64_t{static_cast<uint16_t>(key)} << 16 | static_cast<uint16_t>(version);
    if (state.complaints.admit(kind, broker_.environment().clock->now().mono_ms, held_back)) {
      state.trace.warn("{} {}:{} on {}: {} v{} {} ({} similar lines suppressed)",
                       closing ? "closing the connection from" : "refusing a request from",
                       context->peer.host, context->peer.port, context->listener, what, version, why,
                       held_back);
    }
  };
  // Refuses a request that is not served: with an error, if the response has a field for it.
  const auto refuse = [&](const wire::ApiInfo& asked, std::string_view why) {
    const std::optional<Bytes> said = answer_unserved(asked, version, request.body);
    complain(asked.name, why, !said);
    if (!said) return request.responder.close_connection();
    wire::Writer writer;
    wire::encode_response_header(writer, asked.key, version, request.header.correlation_id);
    writer.write_raw(*said);
    request.responder.reply(writer.take_framed());
  };
  if (api == nullptr) {
    complain("an unknown api", "is not served");
    request.responder.close_connection();
    return;
  }
  if (api->key == wire::ApiKey::api_versions &&
      link::Addressee{broker_.config().node_id, state.broker.quorum_id()}.differs_from(
          request.header.client_id.value_or("")))
    context->is_misrouted = true;
  if (context->is_misrouted) {
    complain(api->name, "is meant for another node or cluster, whose address leads here");
    return request.responder.close_connection();
  }
  // A connection that has an authorizer has passed this check before. ApiVersions may precede the login.
  if (state.checks_acls && !context->authorizer && api->key != wire::ApiKey::api_versions &&
      is_barred(broker_.config(), *context)) {
    record_denial(state, *context, api->name, Operation::cluster_action, Resource::cluster());
    complain(api->name, "on the internal listener needs a principal of super.users");
    return request.responder.close_connection();
  }
  if (handler == nullptr || !api->served()) return refuse(*api, "is not served");
  const int64_t start_ns = broker_.environment().clock->mono_ns();
  // A request that follows a produce on the same connection must see the produced records.
  if (api->key != wire::ApiKey::produce && state.appends->any_of(*context)) state.appends->append_now();
  if (!api->serves(version)) {
    if (api->key == wire::ApiKey::api_versions) {
      wire::Writer writer;
      wire::encode_response_header(writer, api->key, 0, request.header.correlation_id);
      wire::encode(writer, 0, unsupported_api_versions());
      request.responder.reply(writer.take_framed());
      return;
    }
    return refuse(*api, "is an unsupported version");
  }
  const MutableByteView body = request.body;
  RequestMeter meter(state);
  const auto call = [&] {
    Call made(state, context, *api, std::move(request.header), std::move(request.responder), start_ns);
    if (made.has_quotas()) meter.begin(made, request.frame_bytes);
    return made;
  };
  Status done;
  if (api->key == wire::ApiKey::incremental_alter_configs) {
    done = alter_loggers_first(call(), body, [this](Call&& rest, MutableByteView rest_body) {
      return run_at_controller(broker_.forwarding(), std::move(rest), rest_body);
    });
  } else if (kIsForController[slot_of(api->key)]) {
    done = run_at_controller(broker_.forwarding(), call(), body);
  } else {
    done = handler(call(), body);
  }
  if (!done.ok()) complain(api->name, done.error().message);  // the dropped Call closes the connection
}

void run_forwarded(LoopState& state, const ledger::ForwardRequest& request, ForwardSink sink) {
  if (!is_handled(request.api_key) || !kIsForController[slot_of(static_cast<wire::ApiKey>(request.api_key))])
    return;
  if (request.needs_authorizer && !state.checks_acls) {
    uint64_t held_back = 0;
    if (state.complaints.admit(UINT64_MAX, state.broker.environment().clock->now().mono_ms, held_back))
      state.trace.warn("refusing a forwarded request: authorizer.class.name is set on some nodes only");
    return;
  }
  wire::RequestHeader header;
  header.request_api_key = request.api_key;
  header.request_api_version = request.api_version;
  header.client_id = request.client_id;
  Bytes body(request.body.view().begin(), request.body.view().end());
  auto client = std::make_shared<link::ConnectionContext>();
  client->listener = request.listener;
  client->peer.host = request.client_host;
  client->caller_addresses = request.caller_addresses;
  client->principal = {request.principal, request.by_token, request.groups};
  run_locally(state, std::move(header), std::move(client), body, std::move(sink));
}

void run_locally(LoopState& state, wire::RequestHeader header,
                 std::shared_ptr<link::ConnectionContext> context, MutableByteView body, ForwardSink sink) {
  const wire::ApiInfo* api = wire::find_api(header.request_api_key);
  const Invoke handler = find_handler(header.request_api_key);
  if (api == nullptr || handler == nullptr || !api->serves(header.request_api_version)) return;
  context->loop = state.loop;
  context->loop_index = state.index;
  const int64_t start_ns = state.broker.environment().clock->mono_ns();
  (void)handler(Call(state, std::move(context), *api, std::move(header), std::move(sink), start_ns),
                body);  // an error drops the sink, which reports it
}

void Dispatcher::admit(const link::ConnectionContext& context, const Verdict& done) {
  const meta::Image& image = *broker_.loop_state(context.loop_index).view->image;
  const security::AdmissionRules rules = admission_rules(broker_.config(), image, capacity_, context);
  broker_.environment().control_loop->post([this, context, rules, done] {
    const int64_t now_ms = broker_.environment().clock->now().mono_ms;
    const Result<int64_t> delay_ms = connections_.admit(context.listener, context.peer.host, rules, now_ms);
    context.loop->post([done, delay_ms] { done(delay_ms); });
  });
}

void Dispatcher::on_connection_closed(const link::ConnectionContext& context) {
  LoopState& state = broker_.loop_state(context.loop_index);
  broker_.environment().control_loop->post([this, listener = context.listener, address = context.peer.host] {
    connections_.release(listener, address);
  });
  state.refused_batches.forget(context.id);
  if (state.share_sessions) state.share_sessions->on_connection_closed(context.id);
}

}  // namespace millrace::broker
