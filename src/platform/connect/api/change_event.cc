#include "platform/connect/api/change_event.h"

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::connect {
namespace {

bool is_envelope_field(std::string_view name) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"before", "after", "source", "op", "ts_ms", "ts_us", "ts_ns", "transaction", "message"});
  return std::ranges::contains(kNames, name);
}

bool has_only_envelope_fields(Datum object) {
  const Members members(object);
  for (size_t i = 0; i < members.size(); ++i) {
    if (!is_envelope_field(members[i].name)) return false;
  }
  return members.is_object();
}

std::optional<TimeType> debezium_time_type(std::string_view schema_name) {
  if (!take_prefix(schema_name, "io.debezium.time.")) return std::nullopt;
  int64_t per_second = 1000;
  if (take_prefix(schema_name, "Micro")) {
    per_second = 1'000'000;
  } else if (take_prefix(schema_name, "Nano")) {
    per_second = 1'000'000'000;
  }
  if (schema_name == "Time") return TimeType{TimeType::Kind::time_of_day, per_second};
  if (schema_name == "Timestamp") return TimeType{TimeType::Kind::local_timestamp, per_second};
  return std::nullopt;
}

bool has_logical_type(const serde::Schema* schema) {
  if (schema == nullptr) return false;
  const serde::Schema& type = schema->non_null();
  return type.logical != serde::Logical::none || type.name.starts_with("io.debezium.");
}

/// ExtractNewRecordState can turn a delete event into a row with this field, which users often cast to a boolean.
bool is_marked_deleted(Datum row) {
  const serde::Value mark = member_of(row, "__deleted").value_or(Datum()).value;
  return mark == serde::Value::string("true") || mark == serde::Value::boolean(true);
}

}  // namespace

Result<std::optional<ChangeEvent>> ChangeEvent::of(Datum value, Among among) {
  const std::optional<ChangeEvent> row;
  const std::optional<Datum> op = member_of(value, "op");
  if (!op) return row;
  const std::string_view letter = op->value.kind() == serde::Kind::string ? op->value.as_string() : "";
  const std::optional<Datum> source = member_of(value, "source");
  const std::optional<Datum> before = member_of(value, "before"), after = member_of(value, "after");
  const std::optional<ChangeEvent> event = ChangeEvent{operation_named(letter), before.value_or(Datum()),
                                                       after.value_or(Datum()), source.value_or(Datum())};
  const bool is_from_debezium = !text_member_of(event->source, "connector").empty();
  const bool has_image = before || after;
  if (is_from_debezium && has_image) return event;
  if (!is_from_debezium && !has_image) return row;
  if (has_only_envelope_fields(value)) {
    if (is_from_debezium || among == Among::changes) return event;
  } else if (!is_from_debezium && (among == Among::any_rows || !source)) {
    return row;
  }
  return Error(ErrorCode::invalid_record,
               "the record can be a change event or a row. An event needs source.connector, and before or "
               "after, also in its schema. If it is a row, rename its field op with the transform "
               "ReplaceField");
}

ChangeEvent::Operation ChangeEvent::operation_named(std::string_view letter) {
  switch (letter.size() == 1 ? letter[0] | 0x20 : 0) {
    case 'c':
    case 'r':
    case 'u':
    case 'i':
      return Operation::write;
    case 'd':
      return Operation::remove;
    case 't':
      return Operation::truncate;
    case 'm':
      return Operation::message;
    default:
      return Operation::unknown;
  }
}

std::string_view header_text(const Record& record, std::string_view name) {
  const auto found = std::ranges::find(record.headers, name, &Header::name);
  if (found == record.headers.end()) return "";
  if (found->datum.value.kind() == serde::Kind::string) return found->datum.value.as_string();
  if (record.origin.fetched == nullptr) return "";
  // The default converter of headers takes some texts for numbers, booleans or dates.
  for (const record::Header& header : record.origin.fetched->headers) {
    if (as_text(header.key) == name && header.value) return as_text(*header.value);
  }
  return "";
}

KeyTypes::Field KeyTypes::restore(const client::TopicPartition& where, const Member& field, Datum row,
                                  bool is_delete) {
  constexpr size_t kKnownMax = 100'000;
  const serde::Value value = field.datum.value;
  // The items of another struct could have another order than those in the row.
  if (value.kind() >= serde::Kind::array || has_logical_type(field.datum.schema))
    return {field.datum, Source::key};
  const std::optional<Datum> in_row = member_of(row, field.name);
  // If the values differ, a transform has changed one of them.
  const bool is_typed_in_row = in_row && has_logical_type(in_row->schema) && in_row->value == value;
  const int64_t number = value.kind() == serde::Kind::integer ? value.as_integer() : 0;
  const auto& [topic, partition] = where;
  ByPartition* partitions = find(topic, field.name);
  if (is_typed_in_row) {
    Known known{&in_row->schema->non_null(), value.kind(), std::nullopt};
    if (is_delete || is_marked_deleted(row)) known.deleted = number;
    if (known_count_ < kKnownMax && partitions == nullptr)
      partitions = &known_[topic][std::string(field.name)];
    if (partitions != nullptr && (known_count_ < kKnownMax || partitions->contains(partition)))
      known_count_ += partitions->insert_or_assign(partition, known).second;
    return {{known.type, value}, Source::row};
  }
  if (partitions == nullptr) return {field.datum};
  if (in_row) known_count_ -= partitions->erase(partition);
  if (partitions->empty()) return {field.datum};
  const auto here = partitions->find(partition);
  const Known& known = (here != partitions->end() ? here : partitions->begin())->second;
  if (known.kind != value.kind()) return {field.datum};
  // Milliseconds are what every number without a unit is taken for.
  const std::optional<TimeType> time = field_time_type(*known.type);
  const bool follows_its_delete = here != partitions->end() && number == known.deleted;
  const bool is_doubtful = !follows_its_delete && time && time->per_second != 1000;
  return {{known.type, value}, is_doubtful ? Source::other_row : Source::row};
}

KeyTypes::ByPartition* KeyTypes::find(std::string_view topic, std::string_view field) {
  const auto fields = known_.find(topic);
  if (fields == known_.end()) return nullptr;
  const auto found = fields->second.find(field);
  return found == fields->second.end() ? nullptr : &found->second;
}

Status check_members_have_types(Datum object) {
  if (object.value.kind() != serde::Kind::map || object.schema == nullptr) return {};
  const serde::Schema* member = object.schema->non_null().element;
  if (member == nullptr || member->non_null().name != kJsonTextName) return {};
  return Error(ErrorCode::invalid_record,
               "the JSON Schema does not give the types of this object's members; declare its properties");
}

std::optional<TimeType> field_time_type(const serde::Schema& schema) {
  if (const std::optional<TimeType> time = debezium_time_type(schema.non_null().name)) return time;
  return time_type_of(&schema);
}

}  // namespace millrace::connect
