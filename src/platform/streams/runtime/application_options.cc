#include "platform/streams/runtime/application_options.h"

#include <algorithm>

#include "base/strings/text.h"
#include "platform/service/options.h"
#include "platform/streams/runtime/options.h"
#include "record/codec.h"

namespace millrace::streams {
namespace {

constexpr std::pair<std::string_view, int64_t ApplicationOptions::*> kNumberFields[] = {
    {"acceptable.recovery.lag", &ApplicationOptions::recovery_lag},
    {"batch.size", &ApplicationOptions::batch_bytes},
    {"commit.interval.ms", &ApplicationOptions::commit_interval_ms},
    {"heartbeat.interval.ms", &ApplicationOptions::heartbeat_interval_ms},
    {"max.task.idle.ms", &ApplicationOptions::task_idle_ms},
    {"metadata.max.age.ms", &ApplicationOptions::metadata_age_ms},
    {"num.standby.replicas", &ApplicationOptions::standbys},
    {"num.stream.threads", &ApplicationOptions::threads},
    {"repartition.purge.interval.ms", &ApplicationOptions::purge_interval_ms},
    {"replication.factor", &ApplicationOptions::replication_factor},
    {"session.timeout.ms", &ApplicationOptions::session_timeout_ms},
    {"state.cleanup.delay.ms", &ApplicationOptions::cleanup_delay_ms},
    {"statestore.cache.max.bytes", &ApplicationOptions::cache_bytes},
    {"transaction.timeout.ms", &ApplicationOptions::transaction_timeout_ms},
};

service::Settings without_client_prefixes(const ApplicationOptions::Values& values) {
  ApplicationOptions::Values plain;
  for (const auto& [key, value] : values) {
    std::string_view rest = key;
    if (take_prefix(rest, "consumer.") || take_prefix(rest, "producer.")) plain[std::string(rest)] = value;
    plain.emplace(rest, value);
  }
  return service::Settings(std::move(plain));
}

Result<ApplicationOptions> read_application_options(const service::Settings& settings) {
  const auto invalid = [](const char* why) { return Error(ErrorCode::invalid_config, why); };
  TRY_ASSIGN(const service::Options options, service::Options::read(kOptions, settings));
  ApplicationOptions out;
  for (const auto& [key, field] : kNumberFields) out.*field = options.number(key);
  const std::string guarantee = lower_case(options.text("processing.guarantee"));
  out.exactly_once = guarantee.empty() || guarantee == "exactly_once_v2" || guarantee == "exactly_once";
  if (!out.exactly_once && guarantee != "at_least_once")
    return invalid("processing.guarantee must be at_least_once or exactly_once_v2");
  out.commits_when_idle = out.exactly_once && !options.is_set("commit.interval.ms");
  if (out.commits_when_idle) out.commit_interval_ms = 1'000;
  out.cache_grows = !options.is_set("statestore.cache.max.bytes");
  out.from_beginning = options.text("auto.offset.reset") == "earliest";
  TRY_ASSIGN(out.codec, record::parse_codec(options.text("compression.type")));
  out.heartbeat_interval_ms = std::min(out.heartbeat_interval_ms, out.session_timeout_ms / 3);
  if (out.commits_when_idle || !options.is_set("processing.guarantee"))
    out.commit_interval_ms = std::min(out.commit_interval_ms, out.transaction_timeout_ms / 2);
  if (out.exactly_once && out.commit_interval_ms >= out.transaction_timeout_ms)
    return invalid("commit.interval.ms must be less than transaction.timeout.ms");
  out.instance_id = options.text("group.instance.id");
  out.endpoint = options.text("application.server");
  out.topic_configs = settings.with_prefix("topic.");
  if (out.instance_id.size() > 200 || out.endpoint.size() > 1000)
    return invalid("group.instance.id or application.server is too long");
  return out;
}

}  // namespace

Result<ApplicationOptions> ApplicationOptions::read(const Values& values) {
  return read_application_options(without_client_prefixes(values));
}

std::string ApplicationOptions::start_key(const std::string& topic, const Uuid& id) {
  return std::string(topic).append(":").append(id.to_string());
}

bool ApplicationOptions::knows(std::string_view key) {
  if (!take_prefix(key, "consumer.")) take_prefix(key, "producer.");
  return key.starts_with("topic.") || std::ranges::any_of(kOptions, [key](const service::Option& o) {
           return key == o.name || (!key.empty() && key == o.older_name);
         });
}

}  // namespace millrace::streams
