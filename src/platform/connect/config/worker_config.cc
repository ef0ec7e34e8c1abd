#include "platform/connect/config/worker_config.h"

#include "base/strings/text.h"
#include "platform/connect/config/client_settings.h"
#include "platform/connect/config/listeners.h"
#include "platform/connect/converters/converters.h"
#include "platform/connect/libraries/libraries.h"
#include "platform/connect/options.h"
#include "platform/connect/transforms/transforms.h"

namespace millrace::connect {
namespace {

InternalTopic internal_topic(const service::Options& options, const std::string& kind) {
  const int64_t replicas = options.number(kind + ".storage.replication.factor");
  return {options.text(kind + ".storage.topic"),
          kind == "config" ? 1 : static_cast<int32_t>(options.number(kind + ".storage.partitions")),
          replicas < 1 ? 3 : replicas};
}

/// Unlike Kafka's worker, the tasks connect as the worker does unless the keys behind `prefix` say otherwise.
Result<Properties> task_client(const service::Settings& settings, const std::string& prefix) {
  Properties keys = settings.with_prefix(prefix);
  for (const auto& [key, value] : settings.values()) {
    if (is_connection_key(key)) keys.emplace(key, value);
  }
  if (const auto problems = check_client_keys(keys); !problems.empty())
    return wrong_setting(prefix + problems.front().key, problems.front().message);
  return keys;
}

Status read_mode(const service::Options& options, WorkerConfig& out) {
  const std::string offset_file = options.text("offset.storage.file.filename");
  if (!options.is_set("config.storage.topic")) out.offset_file = offset_file;
  const std::string files = options.text("connector.files");
  for (const std::string_view file : split_list(files)) out.connector_files.emplace_back(file);
  if (!out.standalone() && !files.empty())
    return wrong_setting(
        "connector.files",
        "only a standalone worker reads them; post them, or set offset.storage.file.filename "
        "and remove config.storage.topic");
  out.exactly_once = options.text("exactly.once.source.support") == "enabled";
  if (out.standalone() && out.exactly_once)
    return wrong_setting("exactly.once.source.support",
                         "a standalone worker cannot store offsets in a transaction");

  out.group = options.text("group.id");
  out.config_topic = internal_topic(options, "config");
  out.offset_topic = internal_topic(options, "offset");
  out.status_topic = internal_topic(options, "status");
  if (out.group.empty()) return wrong_setting("group.id", "a value is required");
  if (std::set<std::string>{"", out.config_topic.name, out.offset_topic.name, out.status_topic.name}.size() !=
      4)
    return wrong_setting("config.storage.topic",
                         "the topics for configs, offsets and statuses need three different names");
  out.session_timeout_ms = static_cast<int32_t>(options.number("session.timeout.ms"));
  out.heartbeat_interval_ms = options.number("heartbeat.interval.ms");
  out.rebalance_delay_ms = options.number("scheduled.rebalance.max.delay.ms");
  return {};
}

}  // namespace

Result<WorkerConfig> read_worker_config(const service::Settings& settings,
                                        std::vector<ConnectorPlugin> connectors) {
  TRY_ASSIGN(const service::Options options, service::Options::read(kOptions, settings));
  WorkerConfig out;
  out.plugins.connectors = std::move(connectors);
  add_converters(out.plugins);
  add_transforms(out.plugins);
  TRY(add_libraries(options.text("plugin.path"), out.plugins));

  TRY_ASSIGN(out.server, read_listeners(settings));
  if (!options.text("rest.extension.classes").empty() && !out.server.needs_login())
    return wrong_setting("rest.extension.classes",
                         "Java classes cannot run here; for a login set authentication.method");
  const std::string administrators = options.text("rest.administrators");
  for (std::string_view rest = administrators; !rest.empty();)
    out.administrators.emplace_back(trim(take_until(rest, ';')));
  TRY_ASSIGN(out.brokers, settings.brokers(""));
  if (out.brokers.client_id.empty()) out.brokers.client_id = "connect";
  out.advertised_host = options.text("rest.advertised.host.name");
  out.advertised_port = options.number("rest.advertised.port");
  if (!out.advertised_host.empty()) out.server.allowed_hosts.push_back(out.advertised_host);
  TRY(read_mode(options, out));

  for (const std::string key : {"key.converter", "value.converter", "header.converter"}) {
    out.converters[key] = options.text(key);
    for (const auto& [name, value] : settings.with_prefix(key + "."))
      out.converters[key + "." + name] = value;
  }
  out.registry_url = options.text("schema.registry.url");
  TRY_ASSIGN(out.registry_login, settings.http_client("schema.registry."));
  TRY_ASSIGN(out.producer, task_client(settings, "producer."));
  TRY_ASSIGN(out.consumer, task_client(settings, "consumer."));
  out.override_policy = options.text("connector.client.config.override.policy");
  TRY_ASSIGN(out.access, LocalAccess::of(options.text("allowed.paths"), settings));

  out.creates_topics = options.flag("topic.creation.enable");
  out.tracks_topics = options.flag("topic.tracking.enable");
  out.resets_topics = options.flag("topic.tracking.allow.reset");
  out.hides_secrets = options.flag("rest.hide.secrets");
  out.flush_interval_ms = options.number("offset.flush.interval.ms");
  out.stop_timeout_ms = options.number("task.shutdown.graceful.timeout.ms");
  out.sink_bytes_max = static_cast<size_t>(options.number("sink.buffer.max.bytes"));
  out.tasks_max = options.number("worker.tasks.max");
  return out;
}

}  // namespace millrace::connect
