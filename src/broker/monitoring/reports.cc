#include "broker/monitoring/reports.h"

#include <algorithm>

#include "base/monitoring/broker_report.h"
#include "broker/request/handler_context.h"
#include "broker/tiering/tiering.h"
#include "wire/messages/describe_configs.h"

namespace millrace::broker {
namespace {

void reply_with_report(Call& call, const std::string& name, ErrorCode error, std::string_view text = {}) {
  wire::DescribeConfigsResponse response;
  auto& result = response.results.emplace_back();
  result.resource_type = kReportResource;
  result.resource_name = name;
  result.error_code = static_cast<int16_t>(error);
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    if (line.size() <= INT16_MAX) result.configs.emplace_back().value = std::string(line);
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
  call.reply(response);
}

}  // namespace

void answer_report(Call call, const std::string& name) {
  using security::Operation;
  if (!call.may(name == kLogReport ? Operation::alter_configs : Operation::describe_configs,
                security::Resource::cluster())) {
    return reply_with_report(call, name, ErrorCode::cluster_authorization_failed);
  }
  const BrokerEnvironment& env = call.broker().environment();
  if (name == kLogReport && env.recent_log)
    return reply_with_report(call, name, ErrorCode::none, env.recent_log());
  LoopState& state = call.loop_state();
  std::function<std::string()> compute;
  if (name == kMetricsReport) compute = [&env] { return env.metrics->expose(); };
  if (name == kTierReport) compute = [&state] { return state.broker.tiering().report(); };
  if (name == kProblemsReport) compute = env.problems;
  if (!compute) return reply_with_report(call, name, ErrorCode::invalid_request);

  // These reports are computed on the control loop, which also sends heartbeats. Requests that arrive meanwhile share
  // one computation, so that clients cannot fill the queue of that loop.
  auto& waits = state.report_waits[name];
  waits.push_back([name, shared = share(std::move(call))](std::string_view text) {
    reply_with_report(*shared, name, ErrorCode::none, text);
  });
  if (waits.size() > 1) return;
  env.control_loop->post([&state, name, compute] {
    state.loop->post([&state, name, text = compute()] {
      for (const auto& reply : std::exchange(state.report_waits[name], {})) reply(text);
    });
  });
}

}  // namespace millrace::broker
