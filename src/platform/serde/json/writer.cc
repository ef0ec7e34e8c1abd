#include "platform/serde/json/writer.h"

#include <cmath>

#include "platform/serde/json/codec.h"
#include "platform/serde/scalar_text.h"
#include "platform/serde/value_budget.h"

namespace millrace::serde {

namespace {

class PlainJsonEncoder final : public Encoder {
 public:
  explicit PlainJsonEncoder(const Schema& schema) : schema_(schema) {}

  Status encode(Value value, Bytes& out) override {
    text_.clear();
    TRY(append_json(schema_, value, text_));
    const ByteView bytes = as_bytes(text_);
    out.insert(out.end(), bytes.begin(), bytes.end());
    return {};
  }

 private:
  const Schema& schema_;
  std::string text_;
};

}  // namespace

Status JsonWriter::write(const Schema& schema, Value value, int depth) {
  if (depth > kValueDepthMax || out_.size() - start_ > kTextBytesMax) return ValueBudget::error();
  if (schema.type == Type::variant) {
    const auto branch = branch_of(schema, value);
    if (!branch) return type_mismatch(schema, kind_name(value.kind()));
    // The value of an optional type is stored as it is; that of any other union is wrapped with its branch.
    const bool plain = &schema.non_null() != &schema;
    return write_branch(*schema.fields[*branch].schema, plain ? value : value.content(), depth + 1);
  }
  // Protobuf keeps the number of an enum value that the schema does not name.
  const bool unknown_symbol = schema.type == Type::enumeration && value.kind() == Kind::integer;
  if (!unknown_symbol) TRY(check_shape(schema, value));
  const bool any = schema.type == Type::any;
  switch (value.kind()) {
    case Kind::null:
      out_ += "null";
      break;
    case Kind::boolean:
    case Kind::integer:
      append_scalar(schema, value, out_);
      break;
    case Kind::real:
      append_json_real(value.as_real(), schema.type, out_);
      break;
    case Kind::string:
      append_json_string(value.as_string(), out_);
      break;
    case Kind::decimal:
    case Kind::bytes:
      return write_binary(schema, value);
    case Kind::array:
      return write_array(any ? schema : *schema.element, value.items(), depth + 1);
    case Kind::map:
      return write_map(any ? schema : *schema.key, any ? schema : *schema.element, value.items(), depth + 1);
    case Kind::record:
      return any ? write_array(schema, value.items(), depth + 1) : write_record(schema, value, depth + 1);
    case Kind::variant:
      return write(schema, value.content(), depth + 1);
  }
  return {};
}

Status JsonWriter::write_binary(const Schema& schema, Value value) {
  const std::string_view quote = value.kind() == Kind::bytes ? "\"" : "";
  out_ += quote;
  append_scalar(schema, value, out_);
  out_ += quote;
  return {};
}

Status JsonWriter::write_array(const Schema& element, std::span<const Value> items, int depth) {
  out_ += '[';
  for (size_t i = 0; i < items.size(); ++i) {
    if (i > 0) out_ += ',';
    TRY(write(element, items[i], depth));
  }
  out_ += ']';
  return {};
}

Status JsonWriter::write_map(const Schema& key, const Schema& element, std::span<const Value> items,
                             int depth) {
  // A JSON object has only string keys. Any other map becomes an array of [key, value] pairs.
  bool pairs = key.type != Type::any && key.non_null().kind() != Kind::string;
  for (size_t i = 0; i < items.size(); i += 2) pairs = pairs || items[i].kind() != Kind::string;
  out_ += pairs ? '[' : '{';
  for (size_t i = 0; i < items.size(); i += 2) {
    if (i > 0) out_ += ',';
    if (pairs) out_ += '[';
    TRY(write(key, items[i], depth));
    out_ += pairs ? ',' : ':';
    TRY(write(element, items[i + 1], depth));
    if (pairs) out_ += ']';
  }
  out_ += pairs ? ']' : '}';
  return {};
}

Status JsonWriter::write_record(const Schema& schema, Value record, int depth) {
  out_ += '{';
  for (size_t i = 0; i < schema.fields.size(); ++i) {
    const Field& field = schema.fields[i];
    if (record[i].is_null() && field.omit_null) continue;
    if (out_.back() != '{') out_ += ',';
    append_json_string(field.name, out_);
    out_ += ':';
    if (auto status = write(*field.schema, record[i], depth); !status)
      return in_field(field.name, status.error());
  }
  out_ += '}';
  return {};
}

std::unique_ptr<Encoder> json_encoder(const Schema& schema) {
  return std::make_unique<PlainJsonEncoder>(schema);
}

Status append_json(const Schema& schema, Value value, std::string& out) {
  return JsonWriter(out).write(schema, value);
}

Status append_json(Value value, std::string& out) {
  return append_json({.type = Type::any}, value, out);
}

void append_json_real(double number, Type type, std::string& out) {
  // JSON has no numbers for NaN and the infinities.
  if (std::isfinite(number)) return append_real(number, type, out);
  out += '"';
  append_real(number, type, out);
  out += '"';
}

}  // namespace millrace::serde
