// Authorization rules that several handlers share. The basic check is Call::may(); docs/reference/permissions.md
// lists what each API needs. A handler checks a name before it looks the name up, so that the error does not
// show whether the resource exists.
//
// A node that starts decides nothing from outdated ACLs: its client listeners serve only after it has caught
// up with the metadata log, and its internal listener admits only super users.
#pragma once

#include <memory>
#include <string_view>

#include "broker/request/call.h"

namespace millrace::broker {

struct BrokerConfig;

/// The listener of requests that a broker sends to itself. No configured listener can have this name.
inline constexpr std::string_view kOwnListener = "(self)";
inline constexpr const char* kNotAuthorized = "Authorization failed.";

/// Whether the connection is on the listener that the nodes use among themselves.
bool on_internal_listener(const BrokerConfig& config, const link::ConnectionContext& connection);
/// Whether the connection is on the internal listener although its principal is no super user. Such a
/// connection must be closed. Always false without an authorizer.
bool is_barred(const BrokerConfig& config, const link::ConnectionContext& connection);
/// Whether the request comes from a node of this cluster, and not from a client.
bool from_broker(const Call& call);
/// The user whose share of a table (base/user_budget.h) pays for the request. Empty without a login, and for
/// brokers.
std::string budget_user(const Call& call);

/// The addresses to which ACLs with a host apply.
std::vector<std::string> acl_hosts(const link::ConnectionContext& connection);
security::AuditLog::Actor actor_of(const link::ConnectionContext& connection);
/// Counts a denial and writes it to the audit log.
[[gnu::cold]] void record_denial(LoopState& state, const link::ConnectionContext& client,
                                 std::string_view api, Operation operation, const Resource& resource);

/// A copy of the client's identity, for checks on another loop. Null if the broker has no authorizer.
std::shared_ptr<link::ConnectionContext> copy_identity(const Call& call);
/// Like Call::may(), on the loop of `state`. `api` is for the audit log.
bool client_may(LoopState& state, link::ConnectionContext& client, std::string_view api, Operation operation,
                Resource resource);

/// Needs CREATE on the cluster or on the topic.
bool may_create_topic(const Call& call, std::string_view name);
/// Needs IDEMPOTENT_WRITE on the cluster, or WRITE on any topic (KIP-679).
bool may_get_producer_id(const Call& call);
bool may_describe_topics(const Call& call, const std::vector<std::string>& names);
/// The error if the client may not describe or alter (`operation`) this configuration; otherwise none.
ErrorCode config_denial(const Call& call, Operation operation, const meta::ConfigResource& resource);

/// Whether the client may describe every topic of a Kafka Streams topology.
template <class Subtopology>
bool may_describe_topology(const Call& call, const std::vector<Subtopology>& subtopologies) {
  for (const Subtopology& sub : subtopologies) {
    if (!may_describe_topics(call, sub.source_topics) ||
        !may_describe_topics(call, sub.repartition_sink_topics))
      return false;
    for (const auto* topics : {&sub.repartition_source_topics, &sub.state_changelog_topics}) {
      for (const auto& t : *topics) {
        if (!call.may(Operation::describe, Resource::topic(t.name))) return false;
      }
    }
  }
  return true;
}

/// Removes the topics for which `allowed(name)` is false, and returns a result with an error for each.
template <class TopicResult, class Topics, class Allowed>
std::vector<TopicResult> take_denied_topics(Topics& topics, Allowed allowed) {
  std::vector<TopicResult> denied;
  std::erase_if(topics, [&](const auto& t) {
    if (allowed(t.name)) return false;
    denied.emplace_back().name = t.name;
    denied.back().error_code = static_cast<int16_t>(ErrorCode::topic_authorization_failed);
    denied.back().error_message = kNotAuthorized;
    return true;
  });
  return denied;
}

/// Replies with the top-level error cluster_authorization_failed.
template <class Response>
void deny_cluster(Call& call) {
  Response response;
  response.error_code = static_cast<int16_t>(ErrorCode::cluster_authorization_failed);
  if constexpr (requires { response.error_message; }) response.error_message = kNotAuthorized;
  call.reply(response);
}

}  // namespace millrace::broker
