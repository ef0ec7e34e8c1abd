#include "platform/connectors/iceberg/settings.h"

#include <algorithm>

#include "base/strings/text.h"
#include "platform/connectors/placeholder.h"

namespace millrace::connectors::iceberg {
namespace {

using connect::wrong_setting;

constexpr int64_t kRowGroupBytes = 32 << 20;
constexpr int64_t kTargetFileBytes = 512 << 20;
/// Stays below the 10,000 parts of an upload.
constexpr int64_t kTargetFileBytesMax = int64_t{32} << 30;

Status set_for_table(std::string_view key, std::string_view name, const std::string& value,
                     TableSettings& table) {
  if (name == "commit-branch") {
    table.branch = value.empty() ? "main" : value;
  } else if (name == "id-columns") {
    const std::vector<std::string_view> names = split_list(value);
    table.id_columns.assign(names.begin(), names.end());
  } else if (name == "partition-by") {
    const Result<PartitionSpec> spec = PartitionSpec::parse_setting(trim(value));
    if (!spec) return wrong_setting(key, spec.error().message);
    table.partitioning = *spec;
  } else if (name == "route-regex") {
    table.route = std::make_shared<RE2>(value, RE2::Quiet);
    if (!table.route->ok()) return wrong_setting(key, "this is not a valid regular expression");
  } else {
    return wrong_setting(key,
                         "a table has the settings route-regex, id-columns, partition-by and commit-branch");
  }
  return {};
}

Status read_tables(const service::Options& options, Settings& out) {
  const bool dynamic = options.flag("iceberg.tables.dynamic-enabled");
  if (dynamic != out.tables.empty())
    return wrong_setting("iceberg.tables", "set either this or iceberg.tables.dynamic-enabled=true");
  if (dynamic && out.route_field.empty())
    return wrong_setting("iceberg.tables.route-field", "iceberg.tables.dynamic-enabled needs it");
  for (const std::string name : {"commit-branch", "id-columns", "partition-by"}) {
    const std::string key = "iceberg.tables.default-" + name;
    TRY(set_for_table(key, name, options.text(key), out.defaults));
  }
  const bool all_are_listed = !dynamic && !options.text("iceberg.tables").contains("${topic}");
  for (const auto& [rest, value] : options.settings().with_prefix("iceberg.table.")) {
    const std::string key = "iceberg.table." + rest, table = rest.substr(0, rest.rfind('.'));
    if (all_are_listed && !std::ranges::contains(out.tables, table))
      return wrong_setting(key, "the table is not in iceberg.tables");
    TRY(set_for_table(key, rest.substr(rest.rfind('.') + 1), value,
                      out.by_table.try_emplace(table, out.defaults).first->second));
  }
  for (const std::string& table : out.tables) {
    if (!is_table_name(table_for_topic(table, "t")))
      return wrong_setting("iceberg.tables", "expected NAMESPACE.TABLE, of letters, digits, _ and -");
    if (out.route_field.empty() != (out.table(table).route == nullptr))
      return wrong_setting("iceberg.tables.route-field",
                           fmt::format("set both this and iceberg.table.{}.route-regex, or neither", table));
  }
  return {};
}

}  // namespace

Result<Settings> Settings::of(const service::Options& options, connect::Context& context) {
  const std::string operation_field = options.text("iceberg.tables.cdc-field");
  const bool upserts = options.flag("iceberg.tables.upsert-mode-enabled") || !operation_field.empty();
  const std::string_view defaults_key = "iceberg.tables.replace-null-with-default";
  Settings out{
      .tables = options.list("iceberg.tables"),
      .route_field = options.text("iceberg.tables.route-field"),
      .creates = options.flag("iceberg.tables.auto-create-enabled"),
      .evolves = options.flag("iceberg.tables.evolve-schema-enabled"),
      .rules = {.ignore_case = options.flag("iceberg.tables.schema-case-insensitive"),
                .force_optional = options.flag("iceberg.tables.schema-force-optional"),
                .null_is_default = options.is_set(defaults_key) ? options.flag(defaults_key) : !upserts,
                .numbers_are_ms = options.flag("iceberg.tables.numbers-are-milliseconds"),
                .rounded = options.list("rounded.columns")},
      .new_properties = options.settings().with_prefix("iceberg.tables.auto-create-props."),
      .write_properties = options.settings().with_prefix("iceberg.tables.write-props."),
      .upserts = upserts,
      .operation_field = operation_field,
      .placeholders = placeholder_forms(options.text("unavailable.value.placeholder")),
      .key_cache_bytes = static_cast<size_t>(options.number("iceberg.tables.key-cache-bytes")),
      .interval_ms = options.number("iceberg.control.commit.interval-ms"),
      .expires = options.flag("iceberg.tables.expire-snapshots-enabled"),
      .snapshots_max = options.number("iceberg.tables.max-snapshots")};
  TRY_ASSIGN(out.catalog, CatalogConfig::of(options, context));
  TRY(read_tables(options, out));
  TRY(FileRules::of(out.write_properties, out.new_properties));
  out.new_properties.insert(
      {{"format-version", "2"}, {"write.metadata.delete-after-commit.enabled", "true"}});
  if (out.new_properties["format-version"] != "2")
    return wrong_setting("iceberg.tables.auto-create-props.format-version", "only 2 is supported");
  return out;
}

Result<FileRules> FileRules::of(Properties overrides, const Properties& table) {
  const std::string prefix = "iceberg.tables.write-props.";
  const auto take = [&](const std::string& key, const std::string& otherwise) {
    const auto given = overrides.extract(key);
    return lower_case(given ? given.mapped() : text_of(table, key, otherwise));
  };
  const auto take_size = [&](const std::string& key, int64_t otherwise) -> Result<int64_t> {
    if (const std::optional<int64_t> bytes = parse_integer(take(key, std::to_string(otherwise)), 1))
      return *bytes;
    return wrong_setting(prefix + key, "expected a number of bytes");
  };
  if (take("write.format.default", "parquet") != "parquet")
    return wrong_setting(prefix + "write.format.default",
                         "set it to parquet, the only format that is supported");
  const std::string name = take("write.parquet.compression-codec", "zstd");
  const Result<record::Codec> codec = record::parse_codec(name == "uncompressed" ? "none"
                                                          : name == "lz4_raw"    ? "lz4"
                                                                                 : name);
  if (!codec)
    return wrong_setting(prefix + "write.parquet.compression-codec",
                         "set it to zstd, snappy, gzip, lz4 or uncompressed");
  TRY_ASSIGN(const int64_t group_bytes, take_size("write.parquet.row-group-size-bytes", kRowGroupBytes));
  TRY_ASSIGN(const int64_t file_bytes, take_size("write.target-file-size-bytes", kTargetFileBytes));
  if (!overrides.empty())
    return wrong_setting(prefix + overrides.begin()->first, "this property is not supported");
  return FileRules{*codec, static_cast<size_t>(std::min(group_bytes, file_bytes)),
                   std::min(file_bytes, kTargetFileBytesMax)};
}

}  // namespace millrace::connectors::iceberg
