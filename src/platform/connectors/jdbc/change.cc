#include "platform/connectors/jdbc/change.h"

#include <algorithm>

#include "base/strings/text.h"
#include "platform/connectors/placeholder.h"

namespace millrace::connectors::jdbc {
namespace {

using connect::Datum;
using connect::Member;
using connect::Members;

Error bad_record(std::string message) {
  return Error(ErrorCode::invalid_record, std::move(message));
}

Result<Change::Kind> kind_of(connect::ChangeEvent::Operation operation) {
  using enum connect::ChangeEvent::Operation;
  if (operation == write) return Change::Kind::write;
  if (operation == remove) return Change::Kind::remove;
  if (operation == truncate) return Change::Kind::truncate;
  if (operation == message) return Change::Kind::none;
  return bad_record("the operation of the change event is none of c, r, i, u, d, t and m");
}

bool is_listed(std::span<const std::string> list, std::string_view topic, std::string_view field) {
  return std::ranges::any_of(list, [&](std::string_view entry) {
    return entry == field || (take_prefix(entry, topic) && take_prefix(entry, ":") && entry == field);
  });
}

}  // namespace

Status Change::read(const connect::Record& record, const SinkSettings& settings) {
  fields.clear();
  key_count = 0;
  is_partial = false;
  Datum value = record.value, source;
  kind = value.value.is_null() ? Kind::remove : Kind::write;
  TRY_ASSIGN(const auto event, connect::ChangeEvent::of(value, connect::ChangeEvent::Among::any_rows));
  is_event = event.has_value();
  if (event) {
    TRY_ASSIGN(kind, kind_of(event->operation));
    source = event->source;
    value = event->after;
    if (settings.key_mode == KeyMode::none && !settings.skips_deletes &&
        lower_case(connect::text_member_of(record.value, "op")) == "u")
      return bad_record(
          "the record is an update, and without a key it would become a second row. Give the source table a "
          "key, and "
          "use insert.mode=upsert; or collect all versions of the rows with the transform "
          "ExtractNewRecordState");
  }
  skip = Skip::none;
  if (kind == Kind::remove || kind == Kind::truncate) TRY(choose_removal(record, settings));
  if (kind == Kind::none) return {};

  const bool is_captured = is_event || !connect::header_text(record, connect::kServerHeader).empty();
  captured_row = is_captured && kind == Kind::write ? value.schema : nullptr;
  topic = record.topic;
  TRY(connect::check_members_have_types(value));
  is_table_guessed = false;
  if (topic_.empty() || topic_ != record.topic) TRY(find_table(record, source, settings));
  if (kind == Kind::none) return {};
  if (kind == Kind::truncate) return {};
  TRY(add_key(record, value, settings));
  type_sources.assign(key_count, connect::KeyTypes::Source::key);
  if (settings.key_mode == KeyMode::record_key)
    restore_key_types(record, event && kind == Kind::remove ? event->before : value, settings);
  return kind == Kind::write ? add_values(value, settings) : Status();
}

Status Change::choose_removal(const connect::Record& record, const SinkSettings& settings) {
  using enum SinkSettings::Truncating;
  const bool is_truncation =
      kind == Kind::truncate ||
      connect::header_text(record, connect::kRemovedByHeader) == connect::kRemovedByTruncate;
  if (is_truncation && settings.truncating == never) {
    skip = Skip::by_setting;
  } else if (kind == Kind::truncate) {
    if (settings.truncating == if_safe && connect::tombstones_follow(record)) skip = Skip::needless;
  } else if (!settings.deletes) {
    if (!settings.skips_deletes)
      return bad_record(fmt::format(
          "the record is a delete or a tombstone: set {}=record_key and delete.enabled=true, or {}",
          settings.is_debezium ? "primary.key.mode" : "pk.mode",
          settings.is_debezium ? "skip such records with delete.enabled=false" : "filter such records out"));
    skip = Skip::by_setting;
  }
  if (skip != Skip::none) kind = Kind::none;
  return {};
}

// Only a change event names its table. But a tombstone can come without its event, after compaction or from a repair.
Status Change::find_table(const connect::Record& record, Datum source, const SinkSettings& settings) {
  constexpr size_t kKnownTopicsMax = 10'000;
  const bool is_tombstone = record.value.value.is_null();
  const auto known = tables_of_events_.find(record.topic);
  if (is_tombstone && known != tables_of_events_.end() &&
      connect::header_text(record, connect::kRemovedByHeader).empty()) {
    topic_.clear();
    table = known->second;
    if (table.empty()) kind = Kind::none;
    if (table.empty()) skip = Skip::without_table;
    return {};
  }
  TRY(name_table(record, is_tombstone ? nullptr : &source, settings));
  if (!topic_.empty() || is_tombstone) return {};
  if (known != tables_of_events_.end()) {
    if (known->second != table) known->second.clear();
  } else if (tables_of_events_.size() < kKnownTopicsMax) {
    tables_of_events_.emplace(record.topic, table);
  }
  return {};
}

Status Change::name_table(const connect::Record& record, const Datum* source, const SinkSettings& settings) {
  const auto mapped = settings.tables_of_topics.find(topic);
  std::string_view format =
      mapped == settings.tables_of_topics.end() ? settings.table_format : mapped->second;
  topic_ = topic;
  table.clear();
  while (!format.empty()) {
    if (take_prefix(format, "${topic}")) {
      for (const char c : topic) {
        const bool is_replaced = settings.normalizes_topics ? std::isalnum(static_cast<unsigned char>(c)) == 0
                                                            : settings.is_debezium && c == '.';
        table += is_replaced ? '_' : c;
      }
    } else if (take_prefix(format, "${source.")) {
      topic_.clear();
      const std::string_view name = take_until(format, '}');
      if (source != nullptr) TRY(connect::check_members_have_types(*source));
      std::string_view part =
          source != nullptr
              ? connect::text_member_of(*source, name)
              : connect::header_text(record, fmt::format("{}{}", connect::kSourceHeaderPrefix, name));
      if (source == nullptr && part.empty()) {
        // Debezium's topics are named PREFIX.SCHEMA.TABLE.
        part = name == "table" ? topic : topic.substr(0, topic.rfind('.'));
        part.remove_prefix(part.rfind('.') + 1);
        is_table_guessed = true;
      }
      if (part.empty())
        return bad_record(fmt::format("the name of the table needs source.{} of a change event", name));
      for (const char c : part) table += c == '.' ? '_' : c;  // a record does not choose the schema
    } else {
      table += format.front();
      format.remove_prefix(1);
    }
  }
  return {};
}

Status Change::add_key(const connect::Record& record, Datum value, const SinkSettings& settings) {
  const std::vector<std::string>& names = settings.key_fields;
  if (settings.key_mode == KeyMode::kafka) {
    const std::string& origin =
        *origin_topics_.insert(record.origin.where->topic + record.origin.history->suffix("+")).first;
    fields = {{names[0], {nullptr, serde::Value::string(origin)}},
              {names[1], {nullptr, serde::Value::integer(record.origin.where->partition)}},
              {names[2], {nullptr, serde::Value::integer(record.origin.fetched->offset)}}};
  } else if (settings.key_mode == KeyMode::record_header) {
    for (const connect::Header& header : record.headers) {
      if (names.empty() || is_listed(names, "", header.name)) fields.push_back({header.name, header.datum});
    }
    if (fields.size() < names.size()) return bad_record("a header of the primary key is missing");
  } else if (settings.key_mode != KeyMode::none) {
    const bool is_in_key = settings.key_mode == KeyMode::record_key;
    if (is_in_key) TRY(connect::check_members_have_types(record.key));
    const Datum object = is_in_key ? record.key : value;
    const Members members(object);
    if (members.is_object()) {
      for (size_t i = 0; names.empty() && i < members.size(); ++i) fields.push_back(members[i]);
      for (const std::string& name : names)
        fields.push_back({name, connect::member_of(object, name).value_or(Datum())});
    } else if (is_in_key && !record.key.value.is_null()) {
      if (names.size() != 1)
        return bad_record("the key is not a struct, so the settings must name exactly one column for it");
      fields.push_back({names[0], record.key});
    }
  }
  key_count = fields.size();
  if (key_count == 0 && settings.key_mode != KeyMode::none)
    return bad_record("the record has no fields for the primary key");
  for (const Member& field : fields) {
    if (field.datum.value.is_null())
      return bad_record(
          fmt::format("the field {} of the primary key is missing or null", bounded_text(field.name)));
  }
  return {};
}

void Change::restore_key_types(const connect::Record& record, Datum row, const SinkSettings& settings) {
  for (size_t i = 0; i < key_count; ++i) {
    if (std::ranges::contains(settings.timestamp_fields, fields[i].name))
      continue;  // the user has given the unit
    const auto typed = key_types_.restore(*record.origin.where, fields[i], row, kind == Kind::remove);
    fields[i].datum = typed.datum;
    type_sources[i] = typed.source;
  }
}

Status Change::add_values(Datum value, const SinkSettings& settings) {
  const Members members(value);
  if (!members.is_object())
    return bad_record(
        "the value is neither a struct nor a JSON object: check value.converter, or wrap it with HoistField");
  for (size_t i = 0; i < members.size(); ++i) {
    Member field = members[i];
    if (std::ranges::any_of(std::span(fields).first(key_count),
                            [&](const Member& key) { return key.name == field.name; }) ||
        (!settings.included_fields.empty() && !is_listed(settings.included_fields, topic, field.name)) ||
        is_listed(settings.excluded_fields, topic, field.name))
      continue;
    serde::Value& content = field.datum.value;
    if (settings.replaces_null && content.is_null() && field.datum.schema != nullptr)
      content = field.datum.schema->non_null().default_value.value_or(content);
    if (is_placeholder(content, settings.placeholders)) {
      is_partial = true;
    } else {
      fields.push_back(field);
    }
  }
  return fields.empty() ? bad_record("the record has no field to write") : Status();
}

}  // namespace millrace::connectors::jdbc
