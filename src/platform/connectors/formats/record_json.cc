#include "platform/connectors/formats/record_json.h"

#include "platform/serde/json/codec.h"
#include "platform/serde/json/writer.h"
#include "platform/serde/time/iso_time.h"

namespace millrace::connectors {

Status append_plain_json(connect::Datum datum, std::string& out) {
  if (datum.schema == nullptr || datum.value.is_null()) return serde::append_json(datum.value, out);
  return serde::append_json(*datum.schema, datum.value, out);
}

std::string iso_text(serde::Logical logical, int64_t number) {
  serde::TimeText text;
  if (logical == serde::Logical::date) return std::string(text.date(number).view());
  const std::optional<connect::TimeType> type = connect::time_type_of(logical);
  if (!type) return {};
  const serde::Time time = serde::Time::of(number, type->per_second);
  int digits = 0;
  for (int64_t rest = type->per_second; rest > 1; rest /= 10) ++digits;
  if (type->kind == connect::TimeType::Kind::time_of_day)
    return time.days() == 0 ? std::string(text.time(time, digits).view()) : "";
  text.timestamp(time, digits);
  if (type->kind == connect::TimeType::Kind::instant) text.add('Z');
  return std::string(text.view());
}

Status enter_part(connect::Datum& part, int depth, size_t bytes) {
  if (bytes > serde::JsonWriter::kTextBytesMax)
    return Error(ErrorCode::invalid_record, "the document is too large");
  if (part.schema != nullptr) part.schema = &part.schema->non_null();
  if (part.value.is_null()) return {};
  if (depth > serde::kValueDepthMax) return Error(ErrorCode::invalid_record, "the value has too many levels");
  if (part.schema != nullptr) return serde::check_shape(*part.schema, part.value);
  if (part.value.kind() == serde::Kind::record || part.value.kind() == serde::Kind::variant)
    return Error(ErrorCode::invalid_record, "a struct has no schema");
  return {};
}

connect::Datum part_at(connect::Datum whole, size_t index) {
  const serde::Schema* schema = whole.schema;
  if (schema == nullptr) return {nullptr, whole.value[index]};
  if (schema->type == serde::Type::record) return {schema->fields[index].schema, whole.value[index]};
  return {schema->type == serde::Type::map && index % 2 == 0 ? schema->key : schema->element,
          whole.value[index]};
}

}  // namespace millrace::connectors
