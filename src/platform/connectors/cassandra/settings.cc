#include "platform/connectors/cassandra/settings.h"

#include "base/strings/text.h"

namespace millrace::connectors::cassandra {
namespace {

using connect::wrong_setting;
using service::OptionType;

constexpr service::Option kOptions[] = {
    {.name = "contactPoints",
     .default_value = "localhost",
     .address = true,
     .doc = "Nodes, separated by commas, each with or without a port. No others are discovered."},
    {.name = "port",
     .type = OptionType::number,
     .default_value = "9042",
     .min = 1,
     .max = 65535,
     .doc = "The port for contact points that do not specify one."},
    {.name = "loadBalancing.localDc", .doc = "If set, only contact points in this data centre are used."},
    {.name = "topic.*",
     .doc = "`TOPIC.KEYSPACE.TABLE.mapping`, and [the other keys of a "
            "table](../guides/connect/cassandra.md#tables)."},
    {.name = "maxConcurrentRequests",
     .type = OptionType::number,
     .default_value = "500",
     .min = 1,
     .max = 32768,
     .doc = "The most writes of a task in flight."},
    {.name = "queryExecutionTimeout",
     .type = OptionType::number,
     .default_value = "30",
     .min = 1,
     .doc = "The seconds without an answer after which the task connects again."},
    {.name = "ignoreErrors",
     .type = OptionType::choice,
     .default_value = "None",
     .allowed = "None,false",
     .doc = "Use `errors.tolerance`, which skips only the records that are at fault."},
    {.name = "auth.provider",
     .type = OptionType::choice,
     .default_value = "None",
     .allowed = "None,PLAIN,DSE",
     .doc = "With each of them, the login is used if the node asks for one."},
    {.name = "auth.username", .doc = "For the login."},
    {.name = "auth.password", .secret = true, .doc = "For the login."},
    {.name = "ssl.provider",
     .type = OptionType::choice,
     .default_value = "None",
     .allowed = "None,JDK,OpenSSL",
     .doc = "`JDK` and `OpenSSL` both mean TLS."},
    {.name = "ssl.hostnameValidation",
     .type = OptionType::flag,
     .default_value = "true",
     .doc = "Whether the certificate must name the contact point."},
    {.name = "ssl.cipherSuites", .doc = "IANA names, separated by commas."},
    {.name = "ssl.truststore.path",
     .doc = "The trusted certificates, as PEM, PKCS12 or JKS. Default: the system's."},
    {.name = "ssl.truststore.password", .secret = true, .doc = "The password of the trust store."},
    {.name = "ssl.keystore.path", .doc = "The client's key and certificate, as PEM, PKCS12 or JKS."},
    {.name = "ssl.keystore.password", .secret = true, .doc = "The password of the key store."},
    {.name = "ssl.openssl.keyCertChain",
     .doc = "Instead of a key store: the PEM file with the client's certificates."},
    {.name = "ssl.openssl.privateKey", .doc = "The PEM file with their key."},
};

constexpr std::string_view kUnits = "NANOSECONDS,MICROSECONDS,MILLISECONDS,SECONDS,MINUTES,HOURS,DAYS";
constexpr int64_t kUnitNanos[] = {
    1, 1000, 1'000'000, 1'000'000'000, 60'000'000'000, 3'600'000'000'000, 86'400'000'000'000};
constexpr std::string_view kLevels = "ANY,ONE,TWO,THREE,QUORUM,ALL,LOCAL_QUORUM,EACH_QUORUM,LOCAL_ONE";
constexpr int64_t kLevelCodes[] = {0, 1, 2, 3, 4, 5, 6, 7, 10};

// The guide describes these two tables.
constexpr service::Option kTableOptions[] = {
    {.name = "mapping", .required = true},
    {.name = "query"},
    {.name = "consistencyLevel",
     .type = OptionType::choice,
     .default_value = "LOCAL_QUORUM",
     .allowed = kLevels},
    {.name = "ttl", .type = OptionType::number, .default_value = "-1", .min = -1, .max = INT64_MAX},
    {.name = "ttlTimeUnit", .type = OptionType::choice, .default_value = "SECONDS", .allowed = kUnits},
    {.name = "timestampTimeUnit",
     .type = OptionType::choice,
     .default_value = "MICROSECONDS",
     .allowed = kUnits},
    {.name = "nullToUnset", .type = OptionType::flag, .default_value = "false"},
    {.name = "deletesEnabled", .type = OptionType::flag, .default_value = "true"},
};
constexpr service::Option kCodecOptions[] = {
    {.name = "unit", .type = OptionType::choice, .allowed = kUnits},
    {.name = "truncate", .type = OptionType::flag, .default_value = "false"},
    {.name = "timeZone", .default_value = "UTC"},
    {.name = "locale", .type = OptionType::choice, .allowed = "en_US"},
    {.name = "timestamp",
     .type = OptionType::choice,
     .allowed = "CQL_TIMESTAMP,ISO_INSTANT,ISO_OFFSET_DATE_TIME,ISO_LOCAL_DATE_TIME,UNITS_SINCE_EPOCH"},
    {.name = "date", .type = OptionType::choice, .allowed = "ISO_LOCAL_DATE"},
    {.name = "time", .type = OptionType::choice, .allowed = "ISO_LOCAL_TIME"},
};

size_t index_in(std::string_view list, std::string_view word) {
  return static_cast<size_t>(
      std::ranges::count(list.substr(0, fmt::format(",{},", list).find(fmt::format(",{},", word))), ','));
}

std::string unquoted(std::string_view name) {
  name = trim(name);
  return std::string(name.size() > 2 && name.starts_with('"') && name.ends_with('"')
                         ? name.substr(1, name.size() - 2)
                         : name);
}

/// Copies the keys of `table` behind `prefix` from `all` to `own`, to which the result refers.
Result<service::Options> options_behind(const std::string& prefix, service::OptionTable table,
                                        const service::Settings& all, service::Settings& own) {
  service::Settings::Values values;
  for (const service::Option& option : table) {
    if (const auto value = all.find(prefix + std::string(option.name))) values.emplace(option.name, *value);
  }
  if (const auto problems = service::validate(table, values); !problems.empty())
    return wrong_setting(prefix + problems[0].key, problems[0].message);
  own = service::Settings(std::move(values));
  return service::Options::read(table, own);
}

Status read_mapping(const std::vector<std::string>& entries, TableSettings& table) {
  using enum Selector::Part;
  const std::string setting = table.prefix + "mapping";
  for (const std::string& entry : entries) {
    std::string_view rest = entry;
    const std::string column = unquoted(take_until(rest, '=')), source = unquoted(rest);
    rest = source;
    const std::string_view part = take_until(rest, '.');
    const bool is_now = source == "now()" && table.query.empty() && !column.starts_with("__");
    if (column.empty() ||
        !(is_now || part == "key" || part == "value" || (part == "header" && !rest.empty())))
      return wrong_setting(
          setting,
          fmt::format(
              "'{}' is not like COLUMN=value.FIELD; the sources are key, value, header.NAME and now()",
              bounded_text(entry)));
    const Selector selector{is_now            ? now
                            : part == "key"   ? key
                            : part == "value" ? value
                                              : header,
                            unquoted(rest)};
    if (!table.mapping.emplace(column, selector).second)
      return wrong_setting(setting, column + " appears twice");
  }
  return {};
}

/// `path` is topic.TOPIC.KEYSPACE.TABLE; only the topic can have dots.
Result<TableSettings> table_of(std::string_view path, const service::Settings& all) {
  TableSettings table;
  table.prefix = std::string(path) + ".";
  take_prefix(path, "topic.");
  for (std::string* name : {&table.name, &table.keyspace}) {
    const size_t dot = path.rfind('.');
    if (dot == path.npos)
      return wrong_setting(table.prefix + "mapping", "the key must be topic.TOPIC.KEYSPACE.TABLE.mapping");
    *name = unquoted(path.substr(dot + 1));
    path = path.substr(0, dot);
  }
  table.topic = path;
  service::Settings own, codec_values;
  TRY_ASSIGN(const service::Options options, options_behind(table.prefix, kTableOptions, all, own));
  table.query = options.text("query");
  table.consistency = kLevelCodes[index_in(kLevels, options.text("consistencyLevel"))];
  table.ttl = options.number("ttl");
  table.ttl_unit_ns = kUnitNanos[index_in(kUnits, options.text("ttlTimeUnit"))];
  table.write_time_unit_ns = kUnitNanos[index_in(kUnits, options.text("timestampTimeUnit"))];
  table.null_to_unset = options.flag("nullToUnset");
  table.deletes = options.flag("deletesEnabled");
  if (!table.query.empty() && (table.deletes || table.ttl >= 0))
    return wrong_setting(table.prefix + "query", "it needs deletesEnabled=false, and no ttl");
  TRY(read_mapping(options.list("mapping"), table));

  const std::string codec_prefix = fmt::format("topic.{}.codec.", table.topic);
  TRY_ASSIGN(const service::Options codec, options_behind(codec_prefix, kCodecOptions, all, codec_values));
  if (codec.is_set("unit")) table.times.unit_ns = kUnitNanos[index_in(kUnits, codec.text("unit"))];
  table.times.truncates = codec.flag("truncate");
  const Result<serde::Zone> zone = serde::Zone::named(codec.text("timeZone"));
  if (!zone.ok()) return wrong_setting(codec_prefix + "timeZone", zone.error().message);
  table.times.zone = *zone;
  return table;
}

Result<std::shared_ptr<net::TlsContext>> tls_context_of(const service::Options& options,
                                                        const connect::Context& context) {
  security::TlsConfig tls;
  TRY_ASSIGN(tls.truststore_location, path_setting(options, "ssl.truststore.path", context));
  TRY_ASSIGN(tls.keystore_location, path_setting(options, "ssl.keystore.path", context));
  TRY_ASSIGN(tls.certificate_location, path_setting(options, "ssl.openssl.keyCertChain", context));
  TRY_ASSIGN(tls.key_location, path_setting(options, "ssl.openssl.privateKey", context));
  if (options.text("ssl.provider") == "None") {
    if (tls != security::TlsConfig())
      return wrong_setting("ssl.provider", "the other keys ssl.* need JDK or OpenSSL");
    return std::shared_ptr<net::TlsContext>();
  }
  tls.truststore_password = options.text("ssl.truststore.password");
  tls.keystore_password = options.text("ssl.keystore.password");
  tls.cipher_suites = options.list("ssl.cipherSuites");
  tls.verify_host = options.flag("ssl.hostnameValidation");
  return net::TlsContext::load(tls, net::TlsRole::client);
}

}  // namespace

service::OptionTable Settings::options() {
  return kOptions;
}

Result<Settings> Settings::of(const service::Options& options, const connect::Context& context) {
  Settings settings;
  for (const std::string& text : options.list("contactPoints")) {
    const std::optional<io::Endpoint> node = endpoint_of(text, options.number("port"));
    if (!node) return wrong_setting("contactPoints", "an address is HOST or HOST:PORT");
    settings.nodes.push_back(*node);
  }
  if (settings.nodes.empty()) return wrong_setting("contactPoints", "it is empty");
  settings.data_centre = options.text("loadBalancing.localDc");
  settings.user = options.text("auth.username");
  settings.password = options.text("auth.password");
  settings.timeout_ms = 1000 * options.number("queryExecutionTimeout");
  settings.requests_max = static_cast<size_t>(options.number("maxConcurrentRequests"));
  TRY_ASSIGN(settings.tls, tls_context_of(options, context));

  const service::Settings all(options.settings().values());
  for (const auto& [key, value] : all.values()) {
    if (!key.starts_with("topic.") || !key.ends_with(".mapping")) continue;
    TRY_ASSIGN(settings.tables.emplace_back(), table_of(key.substr(0, key.rfind('.')), all));
  }
  for (const std::string& key : all.unread()) {
    if (key.starts_with("topic."))
      return wrong_setting(key,
                           "it is not a setting of a table that has a mapping; names are case-sensitive");
  }
  if (settings.tables.empty()) return wrong_setting("topic.*", "set topic.TOPIC.KEYSPACE.TABLE.mapping");
  return settings;
}

}  // namespace millrace::connectors::cassandra
