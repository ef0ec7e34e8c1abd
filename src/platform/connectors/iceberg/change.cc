#include "platform/connectors/iceberg/change.h"

#include "base/text.h"
#include "platform/connectors/placeholder.h"
#include "platform/serde/scalar_text.h"

namespace millrace::connectors::iceberg {
namespace {

using connect::Datum;
using connect::member_of;
using serde::Kind;

/// By its fields, because converters drop or change the name of its schema.
bool is_envelope(Datum value) {
  return member_of(value, "op") && member_of(value, "source") &&
         (member_of(value, "after") || member_of(value, "before"));
}

}  // namespace

Result<Change> change_of(const connect::Record& record, const Settings& settings) {
  Change change{.row = record.value, .key = record.key};
  if (record.value.value.is_null()) return change;
  const bool enveloped = settings.upserts && is_envelope(record.value);
  if (enveloped || !settings.operation_field.empty()) {
    const std::string operation =
        lower_case(text_at(record.value, enveloped ? "op" : std::string_view(settings.operation_field)));
    if (enveloped) {
      change.row = member_of(record.value, "after").value_or(Datum());
      change.before = member_of(record.value, "before").value_or(Datum());
    }
    if (operation == "d")
      return Change{.before = enveloped ? change.before : record.value, .key = record.key};
    if (operation == "t")
      return Error(
          ErrorCode::invalid_record,
          "a truncation cannot be applied, because it has no order with the changes in other partitions");
    if (operation != "c" && operation != "r" && operation != "u" && operation != "i")
      return Error(ErrorCode::invalid_record, "the operation is none of c, r, i, u and d");
  }
  const serde::Value row = change.row.value;
  if (row.kind() != Kind::record && row.kind() != Kind::map)
    return Error(ErrorCode::invalid_record,
                 "a row must be a struct or a JSON object; the transform HoistField makes one");
  if (settings.upserts && std::ranges::any_of(row.items(), [&](serde::Value item) {
        return is_placeholder(item, settings.placeholders);
      }))
    return Error(
        ErrorCode::invalid_record,
        "the change lacks a large value that has not changed; set REPLICA IDENTITY FULL on the source table");
  return change;
}

std::string text_at(Datum object, std::string_view path) {
  while (!path.empty()) object = member_of(object, take_until(path, '.')).value_or(Datum());
  std::string text;
  serde::append_scalar({}, object.value, text);
  return text;
}

}  // namespace millrace::connectors::iceberg
