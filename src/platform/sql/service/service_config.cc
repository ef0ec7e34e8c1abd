#include "platform/sql/service/service_config.h"

#include <algorithm>

#include <fmt/format.h>
#include <re2/re2.h>
#include <unistd.h>
#include "base/strings/text.h"
#include "io/posix_host.h"
#include "io/text_file.h"
#include "platform/http/syntax.h"
#include "platform/service/callers.h"
#include "platform/service/options.h"
#include "platform/service/peers.h"
#include "platform/sql/catalog/command.h"
#include "platform/sql/planner/dialect.h"
#include "platform/sql/planner/messages.h"
#include "platform/sql/service/errors.h"
#include "platform/sql/service/options.h"
#include "platform/sql/syntax/parser.h"
#include "platform/sql/syntax/property_name.h"

namespace millrace::sql {
namespace {

/// The runtime's keys that a session may set, with the greatest value if that must be limited.
constexpr std::pair<std::string_view, uint64_t> kSessionRuntimeKeys[] = {
    {"auto.offset.reset", 0},
    {"processing.guarantee", 0},
    {"commit.interval.ms", 0},
    {"max.task.idle.ms", 0},
    {"compression.type", 0},
    {"num.stream.threads", 16},
    {"num.standby.replicas", 8},
    {"cache.max.bytes.buffering", 256 << 20},
    {"statestore.cache.max.bytes", 256 << 20}};

/// Keys that only tune ksqlDB, Kafka Streams or its clients. A session can set them, without effect.
constexpr std::string_view kTuningKeys[] = {"batch.size",
                                            "buffer.memory",
                                            "buffered.records.per.partition",
                                            "delivery.timeout.ms",
                                            "fetch.max.bytes",
                                            "fetch.max.wait.ms",
                                            "fetch.min.bytes",
                                            "heartbeat.interval.ms",
                                            "ksql.nested.error.set.null",
                                            "ksql.shared.runtimes.count",
                                            "ksql.sink.window.change.log.additional.retention",
                                            "ksql.suppress.buffer.size.bytes",
                                            "ksql.timestamp.throw.on.invalid",
                                            "linger.ms",
                                            "max.block.ms",
                                            "max.partition.fetch.bytes",
                                            "max.poll.interval.ms",
                                            "max.poll.records",
                                            "poll.ms",
                                            "request.timeout.ms",
                                            "retry.backoff.ms",
                                            "session.timeout.ms",
                                            "task.timeout.ms",
                                            "topology.optimization",
                                            "windowstore.changelog.additional.retention.ms"};

SqlSettings default_properties() {
  SqlSettings all = default_plan_settings();
  for (const char* key : {kStandbyReadsKey, kStandbyLagKey, kPullWaitKey, kFailOnBadInputKey,
                          kFailOnProcessingKey, kFailOnBadResultKey, kSubstitutionKey})
    all.emplace(key, service::find_option(kOptions, key)->default_value);
  return all;
}

/// A value must be of the same kind as the default.
Result<std::string> checked_property(const std::string& key, const std::string& value) {
  constexpr size_t kValueBytesMax = 256;
  const auto is_flag = [](std::string_view text) { return text == "true" || text == "false"; };
  const auto is_number = [](std::string_view text) {
    return parse_integer<uint64_t>(text).value_or(UINT64_MAX) <= INT64_MAX;
  };
  const std::string usual = default_properties()[key];
  if (value.size() > kValueBytesMax) return bad_statement(key + ": the value is too long");
  if (key == kDialectKey && value != usual && value != "5")
    return bad_statement(key + " must be current or 5");
  if (is_flag(usual) && !is_flag(lower_case(value))) return bad_statement(key + " must be true or false");
  if (is_number(usual) && !is_number(value)) return bad_statement(key + " must be a number");
  return is_flag(usual) ? lower_case(value) : value;
}

std::string similar_property(std::string_view name) {
  std::vector<std::string> known;
  for (const std::string& key : session_property_names()) known.emplace_back(property_stem(key));
  const std::string* similar = similar_name(property_stem(name), known);
  return similar != nullptr ? fmt::format(" Did you mean '{}'?", *similar) : " SHOW PROPERTIES lists them.";
}

Status read_hidden_topics(const service::Options& options, ServiceConfig& out) {
  const auto pattern = std::make_shared<const RE2>(
      fmt::format("{}", fmt::join(options.list("ksql.hidden.topics"), "|")), RE2::Quiet);
  if (!pattern->ok()) return bad_statement("ksql.hidden.topics: " + pattern->error());
  out.hides_topic = [pattern](const std::string& name) { return RE2::FullMatch(name, *pattern); };
  return {};
}

Status read_properties(const service::Settings& settings, SqlSettings& out) {
  out = default_properties();
  for (auto& [key, value] : out) {
    TRY_ASSIGN(value, checked_property(key, settings.text(key, value)));
  }
  // As in ksqlDB, a key of the runtime counts with or without its prefix.
  for (const std::string& key : settings.unread()) {
    std::string_view name = key;
    take_prefix(name, kRuntimePrefix);
    if (!streams::ApplicationOptions::knows(name)) continue;
    out[std::string(kRuntimePrefix).append(property_stem(key))] = settings.text(key);
  }
  TRY(runtime_options(out, {}));
  return {};
}

void read_processing_log(const service::Options& options, ServiceConfig& out) {
  const std::string stem = "ksql.logging.processing.";
  const bool topic = options.flag(stem + "topic.auto.create");
  const bool stream = options.flag(stem + "stream.auto.create");
  const std::string name = stem + "topic.name";
  if (topic)
    out.log.topic = options.is_set(name) ? options.text(name) : out.service_id + "ksql_processing_log";
  if (topic && stream) out.log.stream = upper_case(options.text(stem + "stream.name"));
  out.log.partitions = options.number(stem + "topic.partitions");
  out.log.replicas = options.number(stem + "topic.replication.factor");
  out.log.include_rows = options.flag(stem + "rows.include");
}

Result<std::vector<ast::Statement>> read_queries_file(const std::string& path) {
  using enum ast::StatementKind;
  TRY_ASSIGN(const std::string script, io::read_text_file(path));
  const Variables none;
  TRY_ASSIGN(std::vector<ast::Statement> statements, parse_script(script, &none));
  bool has_query = false;
  for (const ast::Statement& s : statements) {
    if (s.kind == create_as || s.kind == insert_select) {
      has_query = true;
    } else if (SqlSettings unused; s.kind == set) {
      TRY(override_property(unused, s.name.text, s.value));
    } else if (s.kind != create_source && s.kind != create_type && s.kind != unset && s.kind != define &&
               s.kind != undefine) {
      return error_at(
          s.position,
          "the file may only create streams, tables, types and queries, and set properties and variables");
    }
  }
  if (!has_query) return bad_statement("there is no CREATE ... AS SELECT or INSERT INTO ... SELECT");
  return statements;
}

std::string url_setting(const service::Options& options, std::string_view key) {
  std::string url = options.text(key);
  if (url.ends_with('/')) url.pop_back();
  return url;
}

Status read_connections(const service::Options& options, ServiceConfig& out) {
  const service::Settings& settings = options.settings();
  TRY_ASSIGN(out.server, settings.http_server());
  out.host_name = options.text("host.name");
  out.advertised_url = url_setting(options, "ksql.advertised.listener");
  const std::string url = out.advertised_url.empty()
                              ? service::advertised_url(out.server.listeners, out.host_name)
                              : out.advertised_url;
  std::string_view authority = url;
  if (!take_prefix(authority, "http://") && !take_prefix(authority, "https://"))
    return bad_statement("ksql.advertised.listener must begin with http:// or https://");
  out.server.allowed_hosts.push_back(lower_case(take_until(authority, ':')));

  TRY_ASSIGN(out.brokers, settings.brokers(""));
  if (out.brokers.client_id.empty()) out.brokers.client_id = "millrace-sql";
  out.schemas.urls = options.text("ksql.schema.registry.url");
  TRY_ASSIGN(out.schemas.http, settings.http_client("ksql.schema.registry."));
  out.schemas.http.timeout_ms = 10'000;
  out.schemas.retries = 1;
  out.connect_url = url_setting(options, "ksql.connect.url");
  TRY_ASSIGN(out.connect, settings.http_client("ksql.connect."));
  if (options.flag("client.login.shared") || out.headless) return {};  // a headless server has no callers
  TRY_ASSIGN(out.separate_logins, service::separates_logins(out.server, out.brokers,
                                                            {{out.schemas.urls, out.schemas.http},
                                                             {out.connect_url, out.connect}}));
  return {};
}

void read_budgets(const service::Options& options, ServiceConfig& out) {
  streams::StateLimits& state = out.state_limits;
  state.block_cache_bytes = static_cast<size_t>(options.number("ksql.plugins.rocksdb.cache.size"));
  const int64_t shared = options.number("ksql.state.cache.shared.bytes");
  if (shared >= 0) {
    state.shared_cache_bytes = static_cast<size_t>(shared);
  } else if (!options.is_set("ksql.query.persistent.max.bytes.buffering.total")) {
    state.shared_cache_bytes = std::min<size_t>(io::memory_bytes_max() / 8, 1 << 30);
  }
  state.free_bytes_min = options.number("ksql.state.free.bytes.min");
  state.transient_bytes_max = options.number("ksql.query.transient.max.bytes.state");
  out.push_cache_bytes_max = options.number("ksql.query.transient.max.bytes.buffering.total");
  out.persistent_cache_bytes_max = options.number("ksql.query.persistent.max.bytes.buffering.total");
  for (int64_t* total : {&out.push_cache_bytes_max, &out.persistent_cache_bytes_max}) {
    if (*total < 0) *total = INT64_MAX;
  }
}

Status read_service_config(const service::Settings& settings, ServiceConfig& out) {
  TRY_ASSIGN(const service::Options options, service::Options::read(kOptions, settings));
  out.service_id = options.text("ksql.service.id");
  if (out.service_id.empty() || out.service_id.size() > 64 ||
      !std::ranges::all_of(out.service_id, [](char c) { return http::is_alphanumeric_or(c, "._-"); }))
    return bad_statement("ksql.service.id must have 1 to 64 letters, digits, '.', '_' or '-'");
  if (const std::string path = options.text("ksql.queries.file"); !path.empty()) {
    auto statements = read_queries_file(path);
    if (!statements.ok())
      return bad_statement(fmt::format("ksql.queries.file {}: {}", path, statements.error().message));
    out.headless = std::move(*statements);
  }
  TRY(read_connections(options, out));
  out.state_directory = options.is_set("ksql.streams.state.dir")
                            ? options.text("ksql.streams.state.dir")
                            : fmt::format("/tmp/millrace-sql-{}-{}-{}", getuid(), out.service_id,
                                          out.server.listeners.front().endpoint.port);
  read_budgets(options, out);
  out.extension_directory = options.text("ksql.extension.dir");
  out.command_replicas = options.number("ksql.internal.topic.replicas");
  out.push_queries_max = options.number("ksql.max.push.queries");
  out.requests_max = options.is_set("ksql.max.concurrent.requests")
                         ? options.number("ksql.max.concurrent.requests")
                         : out.push_queries_max + 400;
  out.persistent_queries_max = options.number("ksql.query.persistent.active.limit");
  read_processing_log(options, out);
  TRY(read_hidden_topics(options, out));
  return read_properties(settings, out.properties);
}

}  // namespace

SqlSettings ServiceConfig::with(SqlSettings overrides) const {
  overrides.insert(properties.begin(), properties.end());
  return overrides;
}

Result<ServiceConfig> service_config_of(const service::Settings& settings) {
  ServiceConfig config;
  const Status read = read_service_config(settings, config);
  if (!read.ok()) return Error(ErrorCode::invalid_config, read.error().message);
  return config;
}

std::vector<std::string> session_property_names() {
  std::vector<std::string> names;
  for (const auto& [key, value] : default_properties()) names.push_back(key);
  for (const auto& [key, most] : kSessionRuntimeKeys)
    names.push_back(std::string(kRuntimePrefix).append(key));
  return names;
}

Result<std::string> session_property(std::string_view name) {
  if (default_properties().contains(std::string(name))) return std::string(name);
  const std::string_view stem = property_stem(name);
  for (const auto& [key, most] : kSessionRuntimeKeys) {
    if (key == stem) return std::string(kRuntimePrefix).append(stem);
  }
  // These tune ksqlDB, or switch on what is always on here.
  if (name.starts_with("ksql.query.pull.") || name.starts_with("ksql.query.push.") ||
      name.starts_with("ksql.query.retry.") || std::ranges::contains(std::span(kTuningKeys), stem) ||
      (name.starts_with("ksql.") && name.ends_with(".enabled")))
    return std::string();
  return bad_statement(fmt::format("'{}' is not a property that a session can set.{}", bounded_text(name),
                                   similar_property(name)));
}

Status override_property(SqlSettings& overrides, std::string_view name,
                         const std::optional<std::string>& value) {
  TRY_ASSIGN(const std::string key, session_property(name));
  if (!value || key.empty()) {
    overrides.erase(key);
    return {};
  }
  TRY_ASSIGN(const std::string checked, checked_property(key, *value));
  TRY(runtime_options({{key, checked}}, {}));
  for (const auto& [limited, most] : kSessionRuntimeKeys) {
    if (most > 0 && key.ends_with(limited) && parse_integer<uint64_t>(checked).value_or(UINT64_MAX) > most)
      return bad_statement(fmt::format("A session can set {} to at most {}.", limited, most));
  }
  overrides[key] = checked;
  return {};
}

Result<streams::ApplicationOptions> runtime_options(const SqlSettings& properties,
                                                    const std::vector<SourcePtr>& sources) {
  streams::ApplicationOptions::Values values;
  for (const auto& [key, value] : properties) {
    if (key.starts_with(kRuntimePrefix)) values.emplace(key.substr(kRuntimePrefix.size()), value);
  }
  TRY_ASSIGN(streams::ApplicationOptions options, streams::ApplicationOptions::read(values));
  for (const SourcePtr& source : sources) {
    if (source->table && sources.size() > 1) options.whole_topics.insert(source->topic);
  }
  return options;
}

}  // namespace millrace::sql
