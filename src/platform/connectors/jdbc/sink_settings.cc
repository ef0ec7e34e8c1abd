#include "platform/connectors/jdbc/sink_settings.h"

#include <fmt/ranges.h>

#include "base/strings/text.h"
#include "platform/connectors/placeholder.h"

namespace millrace::connectors::jdbc {
namespace {

Status read_confluent_keys(const service::Options& options, SinkSettings& s) {
  s.creates = options.flag("auto.create");
  s.evolves = options.flag("auto.evolve");
  s.normalizes_topics = options.flag("table.name.normalize");
  const std::string quoting = options.text("quote.sql.identifiers");
  s.keeps_case = quoting == "always" || quoting == "true";
  s.included_fields = options.list("fields.whitelist");
  s.replaces_null = options.flag("replace.null.with.default");
  for (const std::string& entry : options.list("topics.to.tables.mapping")) {
    std::string_view table = entry;
    const std::string_view topic = take_until(table, ':');
    if (table.empty())
      return connect::wrong_setting("topics.to.tables.mapping", "expected topic:table,topic:table");
    s.tables_of_topics.emplace(trim(topic), trim(table));
  }
  return {};
}

void read_debezium_keys(const service::Options& options, SinkSettings& s) {
  s.creates = s.evolves = options.text("schema.evolution") == "basic";
  s.keeps_case = options.flag("quote.identifiers");
  s.included_fields = options.list("field.include.list");
  s.excluded_fields = options.list("field.exclude.list");
}

}  // namespace

Result<SinkSettings> SinkSettings::read(const service::Options& options, bool is_debezium,
                                        const connect::Context& context) {
  using database::Operation;
  SinkSettings s{.is_debezium = is_debezium};
  TRY_ASSIGN(s.login, read_login(options, context));
  const std::string mode = options.text("insert.mode");
  s.operation = mode == "upsert"   ? Operation::upsert
                : mode == "update" ? Operation::update
                                   : Operation::insert;
  s.offsets_table = options.text("offsets.table");
  if (s.offsets_table.empty()) return connect::wrong_setting("offsets.table", "expected a table, or none");
  s.deletes = options.flag("delete.enabled");
  s.skips_deletes = is_debezium && !s.deletes;
  if (options.is_set("truncate.enabled") || !s.deletes)
    s.truncating = options.is_set("truncate.enabled") && options.flag("truncate.enabled") ? Truncating::always
                                                                                          : Truncating::never;
  s.has_text_decimals = options.text("decimal.handling.mode") == "string";
  s.rounded_columns = options.list("rounded.columns");
  s.placeholders = placeholder_forms(options.text("unavailable.value.placeholder"));
  s.timestamp_fields = options.list("timestamp.fields.list");
  const std::string unit = options.text("timestamp.precision.mode");
  s.timestamp_per_second = unit == "milliseconds"   ? 1000
                           : unit == "microseconds" ? 1'000'000
                                                    : serde::kSecondNanos;
  if (is_debezium) read_debezium_keys(options, s);
  if (!is_debezium) TRY(read_confluent_keys(options, s));

  const char* format_key = is_debezium ? "collection.name.format" : "table.name.format";
  s.table_format = options.text(format_key);
  if (s.table_format.empty()) return connect::wrong_setting(format_key, "must not be empty");
  for (size_t at = 0; (at = s.table_format.find("${", at)) != std::string::npos; ++at) {
    const std::string_view rest = std::string_view(s.table_format).substr(at + 2);
    if (!rest.starts_with("topic}") && !(rest.starts_with("source.") && rest.contains('}')))
      return connect::wrong_setting(format_key, "only ${topic} and ${source.FIELD} can be replaced");
  }

  const char* mode_key = is_debezium ? "primary.key.mode" : "pk.mode";
  const char* fields_key = is_debezium ? "primary.key.fields" : "pk.fields";
  constexpr std::string_view kModes[] = {"none", "kafka", "record_key", "record_value", "record_header"};
  s.key_mode = static_cast<KeyMode>(std::ranges::find(kModes, options.text(mode_key)) - kModes);
  if (s.key_mode != KeyMode::none) s.key_fields = options.list(fields_key);
  if (s.key_mode == KeyMode::kafka && s.key_fields.empty())
    s.key_fields = {"__connect_topic", "__connect_partition", "__connect_offset"};
  if (s.key_mode == KeyMode::kafka && s.key_fields.size() != 3)
    return connect::wrong_setting(fields_key,
                                  "expected three columns: for the topic, the partition and the offset");
  if (s.key_mode == KeyMode::none && s.operation != Operation::insert)
    return connect::wrong_setting(mode_key, fmt::format("insert.mode={} needs a key", mode));
  if (!options.is_set("delete.enabled")) s.deletes = s.key_mode == KeyMode::record_key;
  if (s.deletes && s.key_mode != KeyMode::record_key)
    return connect::wrong_setting(mode_key,
                                  "delete.enabled needs record_key, because a tombstone has no value");
  return s;
}

}  // namespace millrace::connectors::jdbc
