#include "platform/serde/delimited.h"

#include <fmt/format.h>

#include "base/strings/text.h"
#include "platform/serde/scalar_text.h"

namespace millrace::serde {

namespace {

Status check_delimited(const Schema& schema, char delimiter) {
  if (delimiter == '"' || delimiter == '\r' || delimiter == '\n')
    return Error(ErrorCode::invalid_argument, "the delimiter must not be a quote or a line break");
  if (schema.type != Type::record) return Error(ErrorCode::invalid_argument, "delimited text needs a record");
  for (const Field& field : schema.fields) {
    const Type type = field.schema->non_null().type;
    if (type == Type::array || type == Type::map || type == Type::record || type == Type::variant ||
        type == Type::any) {
      return in_field(field.name, {ErrorCode::invalid_argument,
                                   fmt::format("delimited text has no type {}", type_name(type))});
    }
  }
  return {};
}

class DelimitedDecoder final : public Decoder {
 public:
  DelimitedDecoder(const Schema& schema, const Projection& projection, char delimiter)
      : fields_(schema.fields), delimiter_(delimiter) {
    for (const Field& field : fields_) wanted_.push_back(projection.select(field.name) != nullptr);
  }

  Result<Value> decode(ByteView data, Arena& arena) override {
    std::string_view rest = as_text(data);
    if (rest.ends_with('\n')) rest.remove_suffix(rest.ends_with("\r\n") ? 2 : 1);
    while (at_line_end(rest)) rest.remove_prefix(1);
    const auto values = arena.values(fields_.size());
    for (size_t i = 0; i < fields_.size(); ++i) {
      if (i > 0 && !take_prefix(rest, {&delimiter_, 1})) return wrong_count("fewer");
      const auto value = read_column(rest, i, arena);
      if (!value) return in_field(fields_[i].name, value.error());
      values[i] = *value;
    }
    while (at_line_end(rest)) rest.remove_prefix(1);
    if (!rest.empty()) return wrong_count("more");
    return Value::record(values);
  }

 private:
  static bool at_line_end(std::string_view rest) {
    return !rest.empty() && (rest[0] == '\n' || rest[0] == '\r');
  }
  bool at_column_end(std::string_view rest) const {
    return rest.empty() || rest[0] == delimiter_ || at_line_end(rest);
  }

  Result<Value> read_column(std::string_view& rest, size_t index, Arena& arena) {
    const bool quoted = take_prefix(rest, "\"");
    std::string_view text;
    if (quoted) {
      if (!unquote(rest)) return Error(ErrorCode::invalid_record, "a quoted column must end with its quote");
      text = unquoted_;
    } else {
      for (text = rest; !at_column_end(rest);) rest.remove_prefix(1);
      text.remove_suffix(rest.size());
    }
    if (!wanted_[index]) return Value();
    const Schema& schema = *fields_[index].schema;
    const Schema& scalar = schema.non_null();
    const bool can_be_empty = scalar.kind() == Kind::string || scalar.kind() == Kind::bytes;
    if (text.empty() && schema.nullable() && !(quoted && can_be_empty)) return Value();
    if (scalar.kind() == Kind::real && text.size() > 1 && text.find_last_of("dDfF") + 1 == text.size())
      text.remove_suffix(1);  // Java's suffixes
    return scalar_from_text(scalar, text, arena);
  }

  // `rest` begins after the opening quote. Two quotes stand for one (RFC 4180).
  bool unquote(std::string_view& rest) {
    unquoted_.clear();
    while (rest.contains('"')) {
      unquoted_ += take_until(rest, '"');
      if (!take_prefix(rest, "\"")) {
        while (!at_column_end(rest) && (rest[0] == ' ' || rest[0] == '\t')) rest.remove_prefix(1);
        return at_column_end(rest);
      }
      unquoted_ += '"';
    }
    return false;
  }

  Error wrong_count(std::string_view found) const {
    return {ErrorCode::invalid_record, fmt::format("expected {} columns, found {}", fields_.size(), found)};
  }

  const std::vector<Field>& fields_;
  const char delimiter_;
  std::vector<bool> wanted_;
  std::string unquoted_;
};

class DelimitedEncoder final : public Encoder {
 public:
  DelimitedEncoder(const Schema& schema, char delimiter) : schema_(schema), delimiter_(delimiter) {}

  Status encode(Value value, Bytes& out) override {
    TRY(check_shape(schema_, value));
    for (size_t i = 0; i < schema_.fields.size(); ++i) {
      const Field& field = schema_.fields[i];
      if (i > 0) out.push_back(static_cast<uint8_t>(delimiter_));
      if (value[i].is_null() && field.schema->nullable()) continue;
      const Schema& scalar = field.schema->non_null();
      if (auto status = check_shape(scalar, value[i]); !status) return in_field(field.name, status.error());
      text_.clear();
      append_scalar(scalar, value[i], text_);
      const bool quoted = needs_quotes(i == 0);
      if (quoted) out.push_back('"');
      for (const uint8_t byte : as_bytes(text_)) {
        if (byte == '"') out.push_back(byte);
        out.push_back(byte);
      }
      if (quoted) out.push_back('"');
    }
    return {};
  }

 private:
  bool needs_quotes(bool is_first) const {
    if (text_.empty()) return true;
    if (text_.find_first_of(std::string{delimiter_, '"', '\r', '\n'}) != text_.npos) return true;
    const uint8_t head = as_bytes(text_).front();
    const bool is_plain = (head >= '0' && head <= '9') || ((head | 0x20) >= 'a' && (head | 0x20) <= 'z');
    return (is_first && !is_plain) || head <= '#' || as_bytes(text_).back() <= ' ';
  }

  const Schema& schema_;
  const char delimiter_;
  std::string text_;
};

}  // namespace

Result<std::unique_ptr<Decoder>> delimited_decoder(const Schema& schema, const Projection& projection,
                                                   char delimiter) {
  TRY(check_delimited(schema, delimiter));
  return {std::make_unique<DelimitedDecoder>(schema, projection, delimiter)};
}

Result<std::unique_ptr<Encoder>> delimited_encoder(const Schema& schema, char delimiter) {
  TRY(check_delimited(schema, delimiter));
  return {std::make_unique<DelimitedEncoder>(schema, delimiter)};
}

}  // namespace millrace::serde
