#include "platform/connectors/cdc/record_format.h"

#include <nlohmann/json.hpp>

namespace millrace::connectors::cdc {
namespace {

/// With Debezium's defaults, which the topics of an offset without a stored format have.
constexpr std::pair<const char*, const char*> kTypeModeKeys[] = {{"bigint.unsigned.handling.mode", "long"},
                                                                 {"interval.handling.mode", "numeric"}};
constexpr const char* kNamingKeys[] = {"topic.delimiter", "topic.naming.strategy"};

std::string format_partition(const std::string& prefix) {
  return serde::dump_json({{"server", prefix}, {"subject", "format"}});
}

Error strands_consumers(const connect::Context& context, std::string_view change) {
  return Error(
      ErrorCode::invalid_config,
      fmt::format("{0}, and sinks would wait at the old topics. Restore the setting. To fill new topics "
                  "instead, run `millrace connect stop {1}`, `millrace connect offsets {1} --reset "
                  "--yes` and `millrace connect resume {1}`, and point the sinks to them",
                  change, context.connector()));
}

}  // namespace

RecordFormat::RecordFormat(service::OptionTable table, const service::Options& options,
                           const connect::SourceContext& context)
    : table_(table),
      values_(options.settings().values()),
      prefix_(options.text("topic.prefix")),
      has_position_(context.offset(serde::dump_json({{"server", prefix_}})).has_value()) {
  if (const auto stored = serde::parse_json(context.offset(format_partition(prefix_)).value_or("{}"));
      stored.ok()) {
    for (const auto& member : stored->items())
      stored_[member.key()] = serde::text_member(*stored, member.key());
  }
  for (const auto& [key, debeziums] : kTypeModeKeys) {
    if (service::find_option(table, key) == nullptr) continue;
    current_[key] = options.is_set(key)     ? options.text(key)
                    : stored_.contains(key) ? stored_[key]
                    : has_position_         ? debeziums
                                            : options.text(key);
    values_[key] = current_[key];
  }
  for (const char* key : kNamingKeys) current_[key] = options.text(key);
}

Status RecordFormat::confirm(connect::SourceContext& context, const Product& product, const TableRules& rules,
                             std::span<const TableName> tables) const {
  for (const connect::SourceOffset& offset :
       has_position_ ? std::vector<connect::SourceOffset>() : context.stored_offsets()) {
    const Result<serde::Json> partition = serde::parse_json(offset.partition);
    if (partition.ok() && partition->size() == 1 && partition->contains("server"))
      return strands_consumers(context, fmt::format("topic.prefix has changed from {} to {}",
                                                    serde::text_member(*partition, "server"), prefix_));
  }
  if (stored_ == current_) return {};

  service::Settings::Values values = values_;
  for (const char* key : kNamingKeys) {
    if (const auto stored = stored_.find(key); has_position_ && stored != stored_.end())
      values[key] = stored->second;
  }
  const service::Settings settings(std::move(values));
  TRY_ASSIGN(const service::Options options, service::Options::read(table_, settings));
  TRY_ASSIGN(const TableRules earlier, TableRules::read(options, product));
  for (const TableName& table : tables) {
    if (earlier.topic_of(table) != rules.topic_of(table))
      return strands_consumers(
          context,
          fmt::format("topic.naming.strategy or topic.delimiter has changed, so {} would move from the "
                      "topic {} to {}",
                      table.text(), earlier.topic_of(table), rules.topic_of(table)));
  }
  serde::Json offset = serde::Json::object();
  for (const auto& [key, value] : current_) offset[key] = value;
  return context.store({{{format_partition(prefix_), serde::dump_json(offset)}}});
}

}  // namespace millrace::connectors::cdc
