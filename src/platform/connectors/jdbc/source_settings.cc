#include "platform/connectors/jdbc/source_settings.h"

#include <algorithm>

#include <re2/re2.h>

#include "base/binary/crc32c.h"
#include "base/strings/text.h"
#include "platform/connectors/database/sink_offsets.h"

namespace millrace::connectors::jdbc {
namespace {

using Pattern = SourceSettings::Pattern;

Result<Pattern> compile(std::string_view key, std::string_view expression) {
  Pattern pattern = std::make_shared<const RE2>(std::string(expression), RE2::Quiet);
  if (!pattern->ok()) return connect::wrong_setting(key, pattern->error());
  return pattern;
}

Result<std::vector<Pattern>> read_patterns(const service::Options& options, std::string_view key) {
  std::vector<Pattern> patterns;
  for (const std::string& expression : options.list(key)) {
    TRY_ASSIGN(patterns.emplace_back(), compile(key, expression));
  }
  return patterns;
}

Result<Pattern> read_like_pattern(const service::Options& options, std::string_view key) {
  const std::string like = options.text(key);
  if (like.empty()) return Pattern();
  std::string expression;
  for (size_t i = 0; i < like.size(); ++i) {
    if (like[i] == '%' || like[i] == '_') {
      expression += like[i] == '%' ? ".*" : ".";
    } else {
      if (like[i] == '\\' && i + 1 < like.size()) ++i;
      expression += RE2::QuoteMeta(like.substr(i, 1));
    }
  }
  return compile(key, expression);
}

/// Those of `mapping_key`, then the columns of `name_key` for all other tables.
Result<std::vector<SourceSettings::Mapping>> read_mappings(const service::Options& options,
                                                           std::string_view mapping_key,
                                                           std::string_view name_key) {
  std::vector<SourceSettings::Mapping> mappings;
  for (const std::string& entry : options.list(mapping_key)) {
    const size_t colon = entry.rfind(':');
    if (colon == entry.npos)
      return connect::wrong_setting(mapping_key, "expected REGEX:column or REGEX:[first|second]");
    TRY_ASSIGN(mappings.emplace_back().tables, compile(mapping_key, entry.substr(0, colon)));
    std::string_view names = trim(std::string_view(entry).substr(colon + 1));
    if (take_prefix(names, "[")) names = take_until(names, ']');
    while (!names.empty()) mappings.back().columns.emplace_back(trim(take_until(names, '|')));
  }
  mappings.push_back({nullptr, options.list(name_key)});
  return mappings;
}

Status check_query(const SourceSettings& settings) {
  if (!settings.query.empty()) {
    if (!settings.whitelist.empty() || !settings.included.empty() || !settings.blacklist.empty() ||
        !settings.excluded.empty())
      return connect::wrong_setting("query", "cannot be combined with a list of tables");
    if (settings.topic_prefix.empty())
      return connect::wrong_setting("topic.prefix", "must name the topic of the query");
  }
  const std::string suffix = lower_case(settings.query_suffix);
  if (settings.by_time && !settings.by_number && (suffix.contains("limit") || suffix.contains("fetch")))
    return connect::wrong_setting(
        "query.suffix", "a limit would lose rows that have the same time; use mode=timestamp+incrementing");
  // A driver may run in this process, as SQLite's does, where other statements reach the worker's files.
  if (settings.login.address.product == database::Product::odbc) {
    const std::string query = lower_case(settings.query);
    if ((query + suffix).contains(';') ||
        !(query.empty() || query.starts_with("select") || query.starts_with("with")))
      return connect::wrong_setting(
          "query", "with ODBC it must be one SELECT, and neither it nor query.suffix may contain ';'");
  }
  return {};
}

}  // namespace

Result<SourceSettings> SourceSettings::read(const service::Options& options,
                                            const connect::Context& context) {
  SourceSettings s;
  TRY_ASSIGN(s.login, read_login(options, context));
  s.login.address.only_reads = true;
  s.by_number = options.text("mode").ends_with("incrementing");
  s.by_time = options.text("mode").starts_with("timestamp");
  s.topic_prefix = options.text("topic.prefix");
  s.query = trim(options.text(options.is_set("query.masked") ? "query.masked" : "query"));
  if (s.query.ends_with(';')) s.query.pop_back();
  s.query_suffix = options.text("query.suffix");

  s.whitelist = options.list("table.whitelist");
  s.blacklist = options.list("table.blacklist");
  for (const std::string& type : options.list("table.types")) s.table_types.push_back(upper_case(type));
  TRY_ASSIGN(s.included, read_patterns(options, "table.include.list"));
  TRY_ASSIGN(s.excluded, read_patterns(options, "table.exclude.list"));
  TRY_ASSIGN(s.schemas, read_like_pattern(options, "schema.pattern"));
  TRY_ASSIGN(s.catalogs, read_like_pattern(options, "catalog.pattern"));
  if (!s.whitelist.empty() && !s.included.empty())
    return connect::wrong_setting("table.include.list", "cannot be combined with table.whitelist");

  TRY_ASSIGN(s.number_columns,
             read_mappings(options, "incrementing.column.mapping", "incrementing.column.name"));
  TRY_ASSIGN(s.time_columns, read_mappings(options, "timestamp.columns.mapping", "timestamp.column.name"));
  if (s.by_time && s.time_columns.front().columns.empty())
    return connect::wrong_setting("timestamp.column.name", "this mode needs a value");
  if (options.is_set("incrementing.initial")) s.initial_number = options.number("incrementing.initial");
  if (options.is_set("timestamp.initial")) s.initial_ms = options.number("timestamp.initial");
  s.validate_non_null = options.flag("validate.non.null");
  s.delay_ms = options.number("timestamp.delay.interval.ms");
  s.transaction_wait_ms_max = options.number("transaction.wait.max.ms");
  s.poll_interval_ms = options.number("poll.interval.ms");
  s.table_poll_interval_ms = options.number("table.poll.interval.ms");
  const bool is_older_mapping =
      !options.is_set("numeric.mapping") && options.flag("numeric.precision.mapping");
  s.numeric_mapping = is_older_mapping ? "precision_only" : options.text("numeric.mapping");
  s.timestamp_granularity = options.text("timestamp.granularity");
  s.has_granularity = options.is_set("timestamp.granularity");
  TRY(check_query(s));
  return s;
}

std::vector<std::string> SourceSettings::spellings(const database::TableName& table) const {
  const database::Address& address = login.address;
  std::vector<std::string> names{table.text()};
  if (address.product == database::Product::postgresql)
    names.push_back(address.database + "." + table.text());
  if (!table.schema.empty()) names.push_back(table.schema + "." + table.name);
  // MySQL lists the tables of all databases.
  const bool is_elsewhere = address.product == database::Product::mysql && !catalogs &&
                            !address.database.empty() && table.catalog != address.database;
  if (!is_elsewhere) names.push_back(table.name);
  return names;
}

std::optional<size_t> SourceSettings::slot_of(const database::ListedTable& table) const {
  const std::vector<std::string> names = spellings(table.name);
  const auto is_named = [&](std::string entry) {
    std::erase_if(entry, [](char c) { return c == '"' || c == '`'; });
    return std::ranges::contains(names, entry);
  };
  const auto matches = [&](const Pattern& pattern) {
    return std::ranges::any_of(names,
                               [&](const std::string& name) { return RE2::FullMatch(name, *pattern); });
  };
  const auto is_in = [](const std::string& part, const Pattern& pattern) {
    return !pattern || part.empty() || RE2::FullMatch(part, *pattern);
  };
  if (whitelist.empty() && lower_case(table.name.name) == database::kSinkOffsetsTable) return std::nullopt;
  if (!std::ranges::contains(table_types, table.type) || !is_in(table.name.schema, schemas) ||
      !is_in(table.name.catalog, catalogs) || std::ranges::any_of(blacklist, is_named) ||
      std::ranges::any_of(excluded, matches))
    return std::nullopt;
  if (!whitelist.empty()) {
    const auto entry = std::ranges::find_if(whitelist, is_named);
    return entry == whitelist.end() ? std::nullopt
                                    : std::optional(static_cast<size_t>(entry - whitelist.begin()));
  }
  if (included.empty() ? !std::ranges::contains(names, table.name.name)
                       : std::ranges::none_of(included, matches))
    return std::nullopt;
  return crc32c(as_bytes(table.name.text()));
}

std::vector<std::string> SourceSettings::columns_of(std::span<const Mapping> mappings,
                                                    const database::TableName& table) const {
  for (const auto& [tables, columns] : mappings) {
    for (const std::string& name : spellings(table)) {
      if (!tables || RE2::FullMatch(name, *tables)) return columns;
    }
  }
  return {};
}

}  // namespace millrace::connectors::jdbc
