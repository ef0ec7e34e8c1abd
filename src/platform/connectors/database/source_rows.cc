#include "platform/connectors/database/source_rows.h"

#include <bit>

#include "platform/connect/api/members.h"
#include "platform/connectors/placeholder.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"

namespace millrace::connectors {
namespace {

/// Different values give different bytes. The width of a number does not count, because a column can be widened.
void append_canonical(serde::Value value, std::string& out) {
  using enum serde::Kind;
  const auto append_number = [&](int64_t number) {
    out.append(std::bit_cast<std::array<char, 8>>(number).data(), 8);
  };
  value = value.content();
  out += static_cast<char>(value.kind());
  if (value.kind() == boolean) append_number(value.as_boolean() ? 1 : 0);
  if (value.kind() == integer) append_number(value.as_integer());
  if (value.kind() == real) append_number(std::bit_cast<int64_t>(value.as_real()));
  if (value.kind() == decimal) {
    std::string digits = serde::decimal_to_text(value);
    if (!digits.contains('.')) digits += '.';
    out.append(digits, 0, digits.find_last_not_of('0') + 1) += ';';
  }
  if (value.kind() == string || value.kind() == bytes) {
    append_number(std::ssize(value.as_string()));
    out += value.as_string();
  }
  if (value.kind() == array || value.kind() == map || value.kind() == record) {
    append_number(std::ssize(value.items()));
    for (const serde::Value item : value.items()) append_canonical(item, out);
  }
}

}  // namespace

Status SourceRows::describe(const connect::Record& record, std::span<const std::string> key_fields,
                            const connect::VisitRow& visit) {
  using Kind = connect::ComparableRow::Kind;
  connect::Datum value = record.value;
  const std::string_view operation = connect::text_member_of(value, "op");
  const bool is_event = operation.size() == 1 && connect::member_of(value, "source") &&
                        (connect::member_of(value, "after") || connect::member_of(value, "before"));
  if (is_event) value = connect::member_of(value, "after").value_or(connect::Datum());
  const bool is_deleted =
      value.value.is_null() || (!is_event && connect::text_member_of(value, "__deleted") == "true");
  row_.start(is_event && operation == "t" ? Kind::truncation
             : is_deleted                 ? Kind::deletion
                                          : Kind::row,
             record.topic);
  if (row_.kind == Kind::truncation) return visit(row_);

  if (!record.key.value.is_null()) {
    TRY(append_key(record.key));
  } else {
    for (const std::string& name : key_fields) {
      const std::optional<connect::Datum> part = connect::member_of(value, name);
      if (!part) {
        row_.key.clear();
        break;
      }
      row_.key.append(row_.key.empty() ? "" : ", ").append(name) += '=';
      TRY(append_key(*part));
    }
  }
  if (row_.key.empty()) row_.kind = Kind::without_key;
  if (row_.kind != Kind::row) return visit(row_);

  if (value.value.kind() == serde::Kind::record && value.schema != nullptr) {
    for (size_t i = 0; const serde::Field& field : value.schema->non_null().fields)
      add_cell(field.name, value.value[i++], is_event);
  } else if (value.value.kind() == serde::Kind::map) {
    for (size_t i = 0; i < value.value.items().size(); i += 2) {
      if (value.value[i].kind() == serde::Kind::string)
        add_cell(value.value[i].as_string(), value.value[i + 1], is_event);
    }
  } else {
    add_cell("value", value.value, is_event);
  }
  return visit(row_);
}

Status SourceRows::append_key(connect::Datum key) {
  return key.schema != nullptr ? serde::append_json(*key.schema, key.value, row_.key)
                               : serde::append_json(key.value, row_.key);
}

void SourceRows::add_cell(std::string_view name, serde::Value value, bool is_event) {
  if (!is_event && name.starts_with("__")) return;
  if (value.content().is_null()) return row_.add(name, std::nullopt);
  if (is_placeholder(value, placeholders_))
    return row_.cells.push_back({name, connect::ComparableRow::Cell::kUnchanged});
  bytes_.clear();
  append_canonical(value, bytes_);
  row_.add(name, bytes_);
}

}  // namespace millrace::connectors
