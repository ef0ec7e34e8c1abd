#include "platform/streams/runtime/application_options.h"

#include <algorithm>

#include "base/text.h"
#include "platform/service/settings.h"
#include "record/codec.h"

namespace millrace::streams {
namespace {

struct NumberOption {
  char key[32];
  int64_t ApplicationOptions::* field;
  int64_t least;
  int64_t most = INT32_MAX;
};

constexpr NumberOption kNumberOptions[] = {
    {"acceptable.recovery.lag", &ApplicationOptions::recovery_lag, 0, INT64_MAX},
    {"batch.size", &ApplicationOptions::batch_bytes, 0, 4 << 20},
    {"cache.max.bytes.buffering", &ApplicationOptions::cache_bytes, 0, int64_t{1} << 40},
    {"commit.interval.ms", &ApplicationOptions::commit_interval_ms, 0},
    {"heartbeat.interval.ms", &ApplicationOptions::heartbeat_interval_ms, 10},
    {"max.task.idle.ms", &ApplicationOptions::task_idle_ms, -1},
    {"metadata.max.age.ms", &ApplicationOptions::metadata_age_ms, 100, 3'600'000},
    {"num.standby.replicas", &ApplicationOptions::standbys, 0, 16},
    {"num.stream.threads", &ApplicationOptions::threads, 1, 64},
    {"repartition.purge.interval.ms", &ApplicationOptions::purge_interval_ms, 100},
    {"replication.factor", &ApplicationOptions::replication_factor, -1, INT16_MAX},
    {"session.timeout.ms", &ApplicationOptions::session_timeout_ms, 100},
    {"state.cleanup.delay.ms", &ApplicationOptions::cleanup_delay_ms, 0, INT64_MAX},
    {"statestore.cache.max.bytes", &ApplicationOptions::cache_bytes, 0, int64_t{1} << 40},
    {"transaction.timeout.ms", &ApplicationOptions::transaction_timeout_ms, 100},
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

Result<ApplicationOptions> read_application_options(const service::Settings& settings,
                                                    bool needs_transactions) {
  const auto invalid = [](const char* why) { return Error(ErrorCode::invalid_config, why); };
  ApplicationOptions out;
  const std::string guarantee = lower_case(settings.text("processing.guarantee"));
  out.exactly_once =
      guarantee.empty() ? needs_transactions : guarantee == "exactly_once_v2" || guarantee == "exactly_once";
  if (!out.exactly_once && !guarantee.empty() && guarantee != "at_least_once")
    return invalid("processing.guarantee must be at_least_once or exactly_once_v2");
  if (out.exactly_once) out.commit_interval_ms = 100;
  const std::string reset = lower_case(settings.text("auto.offset.reset", "latest"));
  out.from_beginning = reset == "earliest";
  if (!out.from_beginning && reset != "latest")
    return invalid("auto.offset.reset must be earliest or latest");
  const Result<record::Codec> codec =
      record::parse_codec(lower_case(settings.text("compression.type", "none")));
  if (!codec.ok()) return invalid("compression.type must be none, gzip, snappy, lz4 or zstd");
  out.codec = *codec;
  for (const NumberOption& o : kNumberOptions) {
    TRY_ASSIGN(out.*o.field, settings.number(o.key, out.*o.field, o.least, o.most));
  }
  out.heartbeat_interval_ms = std::min(out.heartbeat_interval_ms, out.session_timeout_ms / 3);
  if (out.exactly_once && guarantee.empty())
    out.commit_interval_ms = std::min(out.commit_interval_ms, out.transaction_timeout_ms / 2);
  if (out.exactly_once && out.commit_interval_ms >= out.transaction_timeout_ms)
    return invalid("commit.interval.ms must be less than transaction.timeout.ms");
  out.instance_id = settings.text("group.instance.id");
  out.endpoint = settings.text("application.server");
  out.topic_configs = settings.with_prefix("topic.");
  if (out.instance_id.size() > 200 || out.endpoint.size() > 1000)
    return invalid("group.instance.id or application.server is too long");
  return out;
}

}  // namespace

Result<ApplicationOptions> ApplicationOptions::read(const Values& values, bool needs_transactions) {
  return read_application_options(without_client_prefixes(values), needs_transactions);
}

std::string ApplicationOptions::start_key(const std::string& topic, const Uuid& id) {
  return std::string(topic).append(":").append(id.to_string());
}

bool ApplicationOptions::knows(std::string_view key) {
  const service::Settings settings = without_client_prefixes({{std::string(key), "1"}});
  (void)read_application_options(settings, false);  // it can only fail after it has read the key
  return settings.unread().empty();
}

}  // namespace millrace::streams
