#include "platform/sql/service/queries/row_writer.h"

#include <fmt/core.h>
#include <nlohmann/json.hpp>
#include "base/strings/json_string.h"
#include "platform/serde/json/codec.h"
#include "platform/sql/expression/values.h"
#include "security/crypto.h"

namespace millrace::sql {
namespace {

constexpr size_t kResultRowBytesMax = 16 << 20;

/// Unlike in records, dates, times and the keys of maps are text here.
Status append_result_value(const SqlType& type, Value value, std::string& out) {
  const auto append_text = [&out](const SqlType& of, Value v) {
    std::string text;
    append_value_text(of, v, text);
    serde::append_json_string(text, out);
  };
  if (out.size() > kResultRowBytesMax) return bad_statement("A row of the result is larger than 16 MiB.");
  if (value.is_null() || (!type.is_nested() && !type.is_temporal())) return serde::append_json(value, out);
  if (type.is_temporal()) {
    append_text(type, value);
    return {};
  }
  const bool is_array = type.id() == TypeId::array;
  const bool is_struct = type.id() == TypeId::structure;
  const std::span<const Value> items = value.items();
  out += is_array ? '[' : '{';
  for (size_t i = 0; i < items.size(); ++i) {
    if (i > 0) out += ',';
    if (is_struct) serde::append_json_string(type.fields()[i].name, out);
    if (type.id() == TypeId::map) append_text(type.key(), items[i++]);
    if (!is_array) out += ':';
    TRY(append_result_value(is_struct ? type.fields()[i].type : type.element(), items[i], out));
  }
  out += is_array ? ']' : '}';
  return {};
}

Json nested_type_json(const SqlType& type) {
  Json out{{"type", type_name(type.id())}, {"fields", nullptr}, {"memberSchema", nullptr}};
  if (type.id() == TypeId::decimal)
    out["parameters"] = {{"precision", type.precision()}, {"scale", type.scale()}};
  if (type.id() == TypeId::structure) {
    out["fields"] = Json::array();
    for (const SqlField& field : type.fields())
      out["fields"].push_back({{"name", field.name}, {"schema", nested_type_json(field.type)}});
  } else if (type.is_nested()) {
    out["memberSchema"] = nested_type_json(type.element());
  }
  return out;
}

}  // namespace

Json type_json(const SqlType& type) {
  Json out = nested_type_json(type);
  out["sql"] = type.to_string();
  return out;
}

Json fields_json(std::span<const Column> columns) {
  Json all = Json::array();
  for (const Column& column : columns) {
    Json& field = all.emplace_back(Json{{"name", column.name}, {"schema", type_json(column.type)}});
    if (column.role != ast::ColumnRole::value) field["type"] = column.is_key() ? "KEY" : "HEADER";
    if (column.role == ast::ColumnRole::header) field["headerKey"] = column.header_key;
  }
  return all;
}

std::vector<SqlField> fields_of_columns(std::span<const Column> columns) {
  std::vector<SqlField> fields;
  for (const Column& column : columns) fields.push_back({column.name, column.type});
  return fields;
}

Status RowWriter::describe(const std::string& query_id, const std::vector<Column>& columns, bool from_end) {
  fields_ = fields_of_columns(columns);
  Json header{{"queryId", query_id}};
  if (!plain()) header["schema"] = columns_text(columns);
  if (plain() || layout_ == RowLayout::tagged_lines) {
    for (const Column& column : columns) {
      header["columnNames"].push_back(column.name);
      header["columnTypes"].push_back(column.type.to_string());
    }
  }
  if (from_end && layout_ == RowLayout::tagged_lines) header["fromEnd"] = true;
  if (layout_ == RowLayout::protobuf) {
    const Encoding encoding{DataFormat::protobuf_nosr, fields_};
    TRY(encoding.check());
    TRY_ASSIGN(const NewSchema schema, encoding.generate_schema());
    header["protoSchema"] = schema.text;
    protobuf_ = make_codec(encoding, nullptr);
  }
  if (!plain()) header = layout_ == RowLayout::websocket ? fields_json(columns) : Json{{"header", header}};
  head_.body = framed(serde::dump_json(header));
  if (layout_ == RowLayout::plain_array)
    head_.body[0] = '[';
  else if (ends_with_row_)
    head_.body.replace(0, 2, "[");
  else if (in_array())
    head_.body = fmt::format("[{}", head_.body);
  return {};
}

bool RowWriter::in_array() const {
  return !fields_.empty() && (layout_ == RowLayout::plain_array || layout_ == RowLayout::tagged_array ||
                              layout_ == RowLayout::protobuf);
}

// If a tagged array has a last message, each row can end its line, comma included.
std::string RowWriter::framed(std::string message) const {
  if (layout_ == RowLayout::websocket) return message;
  if (layout_ == RowLayout::plain_array && in_array()) return fmt::format(",{}\n", message);
  if (ends_with_row_) return ",\n" + message;
  message += in_array() ? ",\n" : "\n";
  return message;
}

void RowWriter::begin() {
  if (begun_) return;
  job_.exchange().begin(std::move(head_));
  begun_ = true;
  if (rows_left_ == 0) job_.stop();
}

Status RowWriter::encode(std::span<const Value> values, std::string& out) {
  if (protobuf_) {
    Bytes message;
    TRY(protobuf_->encode(Value::record(values), message));
    out = fmt::format(R"({{"row":{{"protobufBytes":"{}")", security::to_base64(message));
    return {};
  }
  out += plain() ? "[" : R"({"row":{"columns":[)";
  for (size_t i = 0; i < values.size(); ++i) {
    if (i > 0) out += ',';
    TRY(append_result_value(fields_[i].type, values[i], out));
  }
  out += ']';
  return {};
}

void RowWriter::row(std::span<const Value> values, bool tombstone) {
  begin();
  if (job_.stopped() || (tombstone && plain())) return;
  std::string message;
  if (const Status encoded = encode(values, message); !encoded.ok()) return job_.stop(encoded);
  if (!plain()) message += tombstone ? R"(,"tombstone":true}})" : "}}";
  job_.write(framed(std::move(message)));
  count_row();
}

void RowWriter::line(std::string text, bool counts) {
  begin();
  if (job_.stopped()) return;
  job_.write(layout_ == RowLayout::websocket ? json_quoted(text) : framed(std::move(text)));
  if (counts) count_row();
}

void RowWriter::count_row() {
  if (--rows_left_ == 0) job_.stop();
}

void RowWriter::keep_alive() {
  if (begun_ && !plain() && layout_ != RowLayout::websocket) job_.exchange().write("\n");
}

void RowWriter::finish(const Status& outcome) {
  http::Exchange& exchange = job_.exchange();
  const bool websocket = layout_ == RowLayout::websocket;
  Json last = outcome.ok() ? Json() : error_entity(outcome.error());
  // A page cannot read the response to a handshake.
  if (!outcome.ok() && !begun_ && !websocket) return exchange.respond(failure_response(last));
  begin();
  if (websocket) {
    if (!outcome.ok()) last = Json{{"error", last["message"]}};
  } else if (!plain() && !fields_.empty() && !(ends_with_row_ && outcome.ok())) {
    last = outcome.ok() ? Json{{"finalMessage", rows_left_ == 0 ? "Limit Reached" : "Query Completed"}}
                        : Json{{"errorMessage", last}};
    if (skipped_ > 0) last["skippedRecords"] = skipped_.load();
  }
  std::string text = last.is_null() ? "" : framed(serde::dump_json(last));
  if (text.ends_with(",\n")) text.resize(text.size() - 2);
  if (in_array()) text += "]\n";
  exchange.write(std::move(text));
  exchange.end();
}

}  // namespace millrace::sql
