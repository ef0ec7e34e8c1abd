#include "platform/connectors/iceberg/change.h"

#include "base/strings/text.h"
#include "platform/connect/api/change_event.h"
#include "platform/connectors/placeholder.h"
#include "platform/serde/scalar_text.h"

namespace millrace::connectors::iceberg {
namespace {

using connect::ChangeEvent;
using connect::Datum;
using connect::member_of;
using serde::Kind;

}  // namespace

Result<std::optional<Change>> change_of(const connect::Record& record, const Settings& settings) {
  Change change{.row = record.value, .key = record.key, .where = record.origin.where};
  if (record.value.value.is_null()) return std::optional(change);
  using Operation = ChangeEvent::Operation;
  std::optional<ChangeEvent> event;
  if (settings.upserts) {
    TRY_ASSIGN(event, ChangeEvent::of(record.value, ChangeEvent::Among::changes));
  }
  Operation operation = Operation::write;
  if (event) {
    operation = event->operation;
    change.row = event->after;
    change.before = event->before;
    change.is_event = true;
    TRY(connect::check_members_have_types(change.before));
    // A route would not match the name of a table in quotes.
    if (settings.route_field.starts_with("source.")) TRY(connect::check_members_have_types(event->source));
  } else if (!settings.operation_field.empty()) {
    operation = ChangeEvent::operation_named(text_at(record.value, settings.operation_field));
  }
  TRY(connect::check_members_have_types(change.row));
  if (operation == Operation::remove) {
    if (!event) change.before = record.value;
    change.row = {};
    return std::optional(change);
  }
  if (operation == Operation::truncate && connect::tombstones_follow(record)) return std::optional<Change>();
  if (operation == Operation::truncate)
    return Error(
        ErrorCode::invalid_record,
        "a truncation cannot be applied, because it has no order with the changes in other partitions");
  if (operation != Operation::write)
    return Error(ErrorCode::invalid_record, "the operation is none of c, r, i, u and d");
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
  return std::optional(change);
}

std::string text_at(Datum object, std::string_view path) {
  while (!path.empty()) object = member_of(object, take_until(path, '.')).value_or(Datum());
  std::string text;
  serde::append_scalar({}, object.value, text);
  return text;
}

}  // namespace millrace::connectors::iceberg
