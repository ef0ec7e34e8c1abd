// DescribeConfigs (32), versions 1-4: the configuration of topics (2), brokers (4; the empty name means the
// cluster-wide default), the loggers of this broker (8), client metrics subscriptions (16) and groups (32;
// also groups that do not exist). Without a list of keys, or with an empty one, all keys are returned.
//   1 synonyms, source | 3 documentation, type | 4 flexible
#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "base/monitoring/broker_report.h"
#include "broker/handlers/handlers.h"
#include "broker/monitoring/reports.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "meta/config_view.h"
#include "wire/messages/describe_configs.h"

namespace millrace::broker {
namespace {

using ConfigsResponse = wire::DescribeConfigsResponse;
using ConfigsResult = ConfigsResponse::DescribeConfigsResult;

class DescribeConfigsRun {
 public:
  DescribeConfigsRun(Call& call, const wire::DescribeConfigsRequest& request)
      : call_(call),
        request_(request),
        view_(*call.view().image, call.broker().config().node_id, *call.broker().config().settings) {}

  ConfigsResponse run() const {
    ConfigsResponse r;
    // A resource that is named several times is described once, so that the answer is never larger than one
    // for all resources.
    std::set<std::pair<int8_t, std::string>> seen;
    for (const auto& resource : request_.resources) {
      if (seen.emplace(resource.resource_type, resource.resource_name).second)
        r.results.push_back(one(resource));
    }
    return r;
  }

 private:
  ConfigsResult one(const wire::DescribeConfigsRequest::DescribeConfigsResource& asked) const {
    ConfigsResult out;
    out.resource_type = asked.resource_type;
    out.resource_name = asked.resource_name;
    out.error_message.reset();
    const auto refuse = [&](ErrorCode code, std::string message) {
      out.error_code = static_cast<int16_t>(code);
      out.error_message = std::move(message);
      return out;
    };
    const auto type = static_cast<meta::ResourceType>(asked.resource_type);
    const ErrorCode denial = config_denial(call_, Operation::describe_configs, {type, asked.resource_name});
    if (denial != ErrorCode::none) return refuse(denial, kNotAuthorized);
    switch (type) {
      case meta::ResourceType::topic:
        if (call_.view().image->topic(asked.resource_name) == nullptr) {
          return refuse(ErrorCode::unknown_topic_or_partition, "there is no topic " + asked.resource_name);
        }
        for (const meta::OptionDef& o : meta::topic_options()) {
          add(out, asked, o, [&] { return view_.shown_topic(asked.resource_name, o); }, o.millrace_only);
        }
        return out;
      case meta::ResourceType::broker: {
        if (asked.resource_name.empty()) {
          for (const meta::OptionDef& o : meta::broker_options()) {
            const meta::EffectiveConfig c = view_.broker_default(o);
            if (c.source == meta::ConfigSource::dynamic_default_broker)
              add(out, asked, o, [&] { return c; }, false);
          }
          for (const std::string& key : view_.unlisted_default_keys()) {
            const meta::OptionDef o = meta::unlisted_broker_option(key);
            add(out, asked, o, [&] { return view_.broker_default(o); }, is_read_only(o));
          }
          return out;
        }
        if (!is_self(asked.resource_name))
          return refuse(ErrorCode::invalid_request, "ask broker " + asked.resource_name + " itself");
        for (const meta::OptionDef& o : meta::broker_options())
          add(out, asked, o, [&] { return own(o); }, is_read_only(o));
        for (const std::string& key : view_.unlisted_broker_keys()) {
          const meta::OptionDef o = meta::unlisted_broker_option(key);
          add(out, asked, o, [&] { return view_.broker(o); }, is_read_only(o));
        }
        return out;
      }
      case meta::ResourceType::broker_logger:
        if (!is_self(asked.resource_name))
          return refuse(ErrorCode::invalid_request, "ask broker " + asked.resource_name + " itself");
        add_loggers(out, asked);
        return out;
      case meta::ResourceType::client_metrics:
        if (asked.resource_name.empty())
          return refuse(ErrorCode::invalid_request, "the name of the subscription is empty");
        for (const meta::OptionDef& o : meta::client_metrics_options())
          add(out, asked, o, [&] { return view_.client_metrics(asked.resource_name, o); }, false);
        return out;
      case meta::ResourceType::group:
        if (asked.resource_name.empty())
          return refuse(ErrorCode::invalid_request, "the name of the group is empty");
        for (const meta::OptionDef& o : meta::group_options()) {
          add(out, asked, o, [&] { return view_.group(asked.resource_name, o); }, false);
        }
        return out;
      default:
        return refuse(ErrorCode::invalid_request,
                      "unknown resource type " + std::to_string(asked.resource_type));
    }
  }

  bool is_self(const std::string& broker) const {
    return broker == std::to_string(call_.broker().config().node_id.v);
  }
  meta::EffectiveConfig own(const meta::OptionDef& o) const {
    meta::EffectiveConfig c = view_.shown_broker(o);
    if (o.name == "cluster.id") c.value = call_.broker().cluster_id();  // also if it was generated
    return c;
  }
  static bool is_read_only(const meta::OptionDef& o) { return o.mode == meta::OptionMode::read_only; }
  static bool wants(const wire::DescribeConfigsRequest::DescribeConfigsResource& asked,
                    std::string_view key) {
    const auto& keys = asked.configuration_keys;
    return !keys || keys->empty() || std::ranges::contains(*keys, key);
  }

  void add_loggers(ConfigsResult& out,
                   const wire::DescribeConfigsRequest::DescribeConfigsResource& asked) const {
    const TraceLevels* levels = call_.broker().environment().trace_levels;
    if (levels == nullptr) return;
    for (const std::string_view logger : TraceLevels::loggers()) {
      if (!wants(asked, logger)) continue;
      auto& e = out.configs.emplace_back();
      e.name = logger;
      e.value = std::string(levels->level(logger));
      e.config_source = static_cast<int8_t>(meta::ConfigSource::dynamic_broker_logger);
      e.documentation.reset();
    }
  }

  template <class Effective>
  void add(ConfigsResult& out, const wire::DescribeConfigsRequest::DescribeConfigsResource& asked,
           const meta::OptionDef& o, Effective effective, bool read_only) const {
    if (!wants(asked, o.name)) return;
    meta::EffectiveConfig c = effective();
    if (c.value) c.value = meta::plain_config_value(o, *c.value);
    auto& e = out.configs.emplace_back();
    e.name = o.name;
    e.value = o.sensitive ? std::nullopt : std::move(c.value);
    e.read_only = read_only;
    e.config_source = static_cast<int8_t>(c.source);
    e.is_sensitive = o.sensitive;
    e.config_type = static_cast<int8_t>(o.type);
    e.documentation.reset();
    if (request_.include_documentation) e.documentation = std::string(o.doc);
    if (!request_.include_synonyms) return;
    for (meta::ConfigSynonym& s : c.synonyms) {
      e.synonyms.push_back({std::move(s.name), o.sensitive ? std::nullopt : std::move(s.value),
                            static_cast<int8_t>(s.source)});
    }
  }

  Call& call_;
  const wire::DescribeConfigsRequest& request_;
  const meta::ConfigView view_;
};

}  // namespace

void handle(Call call, wire::DescribeConfigsRequest& request) {
  if (request.resources.size() == 1 && request.resources[0].resource_type == kReportResource)
    return answer_report(std::move(call), request.resources[0].resource_name);
  const ConfigsResponse response = DescribeConfigsRun(call, request).run();
  call.reply(response);
}

}  // namespace millrace::broker
