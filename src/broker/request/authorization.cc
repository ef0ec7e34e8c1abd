#include "broker/request/authorization.h"

#include <algorithm>

#include "base/strings/text.h"
#include "broker/request/handler_context.h"

namespace millrace::broker {
namespace {

// Null for the broker's requests to itself, which may do everything.
[[gnu::cold]] security::Authorizer* make_authorizer(const LoopState& state, link::ConnectionContext& client) {
  if (client.listener == kOwnListener) return nullptr;
  client.authorizer = std::make_shared<security::Authorizer>(
      state.broker.config().authorizer, client.principal.text, acl_hosts(client), client.principal.groups);
  return client.authorizer.get();
}

inline security::Operations permitted_to(const LoopState& state, link::ConnectionContext& client,
                                         const Resource& resource) {
  security::Authorizer* authorizer =
      client.authorizer ? client.authorizer.get() : make_authorizer(state, client);
  return authorizer == nullptr ? ~0 : authorizer->permitted(state.view->image->acls(), resource);
}

}  // namespace

bool Call::authorize(Operation operation, const Resource& resource) const {
  if ((permitted(resource) & security::bit_of(operation)) != 0) return true;
  record_denial(*loop_state_, *connection_, api_->name, operation, resource);
  return false;
}

security::Operations Call::permitted(const Resource& resource) const {
  return permitted_to(*loop_state_, *connection_, resource);
}

int32_t Call::authorized_operations(Resource resource, bool asked) const {
  if (!asked) return INT32_MIN;
  if (!may_quietly(Operation::describe, resource)) return 0;
  return security::operations_of(resource.type) & (checks_acls() ? permitted(resource) : ~0);
}

void Call::audit(std::string_view subject, ErrorCode result) const {
  if (!checks_acls() && principal().anonymous()) return;  // a broker without security has no audit log
  // A denial has its own line already.
  if (result == ErrorCode::topic_authorization_failed || result == ErrorCode::group_authorization_failed ||
      result == ErrorCode::cluster_authorization_failed ||
      result == ErrorCode::delegation_token_authorization_failed)
    return;
  loop_state_->audit.change(now().mono_ms, actor_of(*connection_), api_->name, subject, result);
}

bool on_internal_listener(const BrokerConfig& config, const link::ConnectionContext& connection) {
  return config.internal && connection.listener == config.internal->name;
}

bool is_barred(const BrokerConfig& config, const link::ConnectionContext& connection) {
  return config.authorizer.enabled && on_internal_listener(config, connection) &&
         !config.authorizer.is_super_user(connection.principal.text);
}

bool from_broker(const Call& call) {
  const BrokerConfig& config = call.broker().config();
  const link::ConnectionContext& connection = call.connection();
  return connection.listener == kOwnListener ||
         (on_internal_listener(config, connection) && !is_barred(config, connection));
}

std::string budget_user(const Call& call) {
  return call.principal().anonymous() || from_broker(call) ? std::string()
                                                           : bounded_text(call.principal().text);
}

std::vector<std::string> acl_hosts(const link::ConnectionContext& connection) {
  return connection.caller_addresses.empty() ? std::vector{connection.peer.host}
                                             : connection.caller_addresses;
}

security::AuditLog::Actor actor_of(const link::ConnectionContext& connection) {
  // A list of one address is the peer, or is proved by a signature.
  const std::vector<std::string>& forwarded = connection.caller_addresses;
  return {connection.principal.text, forwarded.size() == 1 ? forwarded[0] : connection.peer.host,
          connection.listener};
}

void record_denial(LoopState& state, const link::ConnectionContext& client, std::string_view api,
                   Operation operation, const Resource& resource) {
  state.metrics.denials->add();
  state.audit.denial(state.broker.environment().clock->now().mono_ms, actor_of(client), api, operation,
                     resource);
}

std::shared_ptr<link::ConnectionContext> copy_identity(const Call& call) {
  if (!call.checks_acls()) return nullptr;
  auto copy = std::make_shared<link::ConnectionContext>();
  copy->principal = call.principal();
  copy->peer = call.connection().peer;
  copy->caller_addresses = call.connection().caller_addresses;
  copy->listener = call.connection().listener;
  return copy;
}

bool client_may(LoopState& state, link::ConnectionContext& client, std::string_view api, Operation operation,
                Resource resource) {
  if ((permitted_to(state, client, resource) & security::bit_of(operation)) != 0) return true;
  record_denial(state, client, api, operation, resource);
  return false;
}

bool may_create_topic(const Call& call, std::string_view name) {
  return call.may_quietly(Operation::create, Resource::cluster()) ||
         call.may(Operation::create, Resource::topic(name));
}

bool may_get_producer_id(const Call& call) {
  // If the first check fails, the connection has an authorizer. The last check records the denial.
  return call.may_quietly(Operation::idempotent_write, Resource::cluster()) ||
         call.connection().authorizer->may_write_some_topic(call.view().image->acls()) ||
         call.may(Operation::idempotent_write, Resource::cluster());
}

bool may_describe_topics(const Call& call, const std::vector<std::string>& names) {
  return std::ranges::all_of(
      names, [&](const std::string& name) { return call.may(Operation::describe, Resource::topic(name)); });
}

ErrorCode config_denial(const Call& call, Operation operation, const meta::ConfigResource& resource) {
  const auto unless = [&](Resource checked, ErrorCode error) {
    return call.may(operation, checked) ? ErrorCode::none : error;
  };
  if (resource.type == meta::ResourceType::topic)
    return unless(Resource::topic(resource.name), ErrorCode::topic_authorization_failed);
  if (resource.type == meta::ResourceType::group)
    return unless(Resource::group(resource.name), ErrorCode::group_authorization_failed);
  return unless(Resource::cluster(), ErrorCode::cluster_authorization_failed);
}

}  // namespace millrace::broker
