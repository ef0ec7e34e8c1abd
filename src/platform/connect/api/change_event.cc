#include "platform/connect/api/change_event.h"

#include "base/strings/text.h"

namespace millrace::connect {
namespace {

std::string_view text_or_empty(const std::optional<Datum>& member) {
  return member && member->value.kind() == serde::Kind::string ? member->value.as_string() : "";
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

}  // namespace

std::optional<ChangeEvent> ChangeEvent::of(Datum value, Among among) {
  const std::optional<Datum> op = member_of(value, "op");
  const std::optional<Datum> source = op ? member_of(value, "source") : std::nullopt;
  if (!source) return std::nullopt;
  const std::optional<Datum> before = member_of(value, "before"), after = member_of(value, "after");
  const bool is_from_debezium = !text_or_empty(member_of(*source, "connector")).empty();
  if (!is_from_debezium && (among == Among::any_rows || (!before && !after))) return std::nullopt;
  return ChangeEvent{operation_named(text_or_empty(op)), before.value_or(Datum()), after.value_or(Datum()),
                     *source};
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

std::optional<TimeType> field_time_type(const serde::Schema& schema) {
  if (const std::optional<TimeType> time = time_type_of(&schema)) return time;
  return debezium_time_type(schema.non_null().name);
}

}  // namespace millrace::connect
