#include "broker/monitoring/broker_loggers.h"

#include <algorithm>
#include <set>

#include "base/monitoring/trace_levels.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "control/requests.h"
#include "wire/messages/incremental_alter_configs.h"

namespace millrace::broker {
namespace {

using Request = wire::IncrementalAlterConfigsRequest;
using LoggersResponse = wire::IncrementalAlterConfigsResponse;
using AskedResource = Request::AlterConfigsResource;

bool is_logger(const AskedResource& r) {
  return r.resource_type == static_cast<int8_t>(meta::ResourceType::broker_logger);
}

Status check_change(const AskedResource& resource, size_t at) {
  const auto& c = resource.configs[at];
  const auto op = static_cast<control::AlterOp>(c.config_operation);
  if (op != control::AlterOp::set && op != control::AlterOp::remove)
    return Error(ErrorCode::invalid_request, "The level of a logger can only be set or deleted");
  if (op == control::AlterOp::set && !c.value)
    return Error(ErrorCode::invalid_request, "Null value not supported for : " + c.name);
  const bool again = std::any_of(resource.configs.begin(), resource.configs.begin() + static_cast<long>(at),
                                 [&](const auto& other) { return other.name == c.name; });
  if (again) return Error(ErrorCode::invalid_request, "Duplicate config key " + c.name);
  return TraceLevels::check(c.name, op == control::AlterOp::set ? c.value : std::nullopt);
}

// Changes all levels of a resource or none.
Status alter(const Call& call, const AskedResource& resource, bool validate_only) {
  if (!call.may(Operation::alter_configs, Resource::cluster()))
    return Error(ErrorCode::cluster_authorization_failed, kNotAuthorized);
  HandlerContext& broker = call.broker();
  if (resource.resource_name != std::to_string(broker.config().node_id.v)) {
    return Error(ErrorCode::invalid_request,
                 "The loggers of broker " + resource.resource_name + " are changed there");
  }
  for (size_t i = 0; i < resource.configs.size(); ++i) TRY(check_change(resource, i));
  TraceLevels* const levels = broker.environment().trace_levels;
  if (validate_only || levels == nullptr) return {};
  for (const auto& c : resource.configs) {
    const bool set = static_cast<control::AlterOp>(c.config_operation) == control::AlterOp::set;
    call.audit("logger " + c.name, ErrorCode::none);  // first, because the change may silence the audit log
    TRY(levels->set(c.name, set ? c.value : std::nullopt));
    call.loop_state().trace.info("log level of {}: {}", c.name, levels->level(c.name));
  }
  return {};
}

struct Split {
  LoggersResponse response;       // in the order of the request
  std::vector<size_t> elsewhere;  // positions in `response` of the resources that are not loggers
  Request rest;
};

Split split(const Call& call, Request& request) {
  Split out;
  out.rest.validate_only = request.validate_only;
  std::set<std::string> seen;
  std::set<std::string> twice;
  for (const AskedResource& r : request.resources) {
    if (is_logger(r) && !seen.insert(r.resource_name).second) twice.insert(r.resource_name);
  }
  for (AskedResource& r : request.resources) {
    auto& answer = out.response.responses.emplace_back();
    answer.resource_type = r.resource_type;
    answer.resource_name = r.resource_name;
    answer.error_message.reset();
    if (!is_logger(r)) {
      out.elsewhere.push_back(out.response.responses.size() - 1);
      out.rest.resources.push_back(std::move(r));
      continue;
    }
    const Status done = twice.contains(r.resource_name)
                            ? Error(ErrorCode::invalid_request, "Each resource must appear at most once.")
                            : alter(call, r, request.validate_only);
    answer.error_code = static_cast<int16_t>(wire_code(done.code()));
    if (!done.ok()) answer.error_message = done.error().message;
  }
  return out;
}

}  // namespace

Status alter_loggers_first(Call&& call, MutableByteView body,
                           const std::function<Status(Call&&, MutableByteView)>& run) {
  wire::Reader reader(body);
  reader.limit_memory();
  Request request;
  TRY(decode(reader, call.version(), request));
  if (std::ranges::none_of(request.resources, is_logger)) return run(std::move(call), body);
  auto parts = std::make_shared<Split>(split(call, request));
  if (parts->elsewhere.empty()) {
    call.reply(parts->response);
    return {};
  }
  const SharedCall whole = share(std::move(call));
  wire::RequestHeader header;
  header.request_api_key = static_cast<int16_t>(whole->api().key);
  header.request_api_version = whole->version();
  header.client_id = whole->client_id();
  ForwardSink sink([whole, parts](std::optional<Bytes> said) {
    if (!said) return whole->close_connection();
    wire::Reader answer{MutableByteView(*said)};
    LoggersResponse others;
    if (!decode(answer, whole->version(), others).ok() || others.responses.size() != parts->elsewhere.size())
      return whole->close_connection();
    for (size_t i = 0; i < parts->elsewhere.size(); ++i)
      parts->response.responses[parts->elsewhere[i]] = std::move(others.responses[i]);
    whole->reply(parts->response);
  });
  wire::Writer writer;
  encode(writer, whole->version(), parts->rest);
  Bytes rest = writer.take_bytes();
  return run(Call(whole->loop_state(), whole->shared_connection(), whole->api(), std::move(header),
                  std::move(sink), whole->start_ns()),
             rest);
}

}  // namespace millrace::broker
