#include "platform/sql/formats/row_codec.h"

#include <algorithm>
#include <charconv>

#include "platform/serde/delimited.h"
#include "platform/serde/json_codec.h"
#include "platform/serde/primitive.h"
#include "platform/sql/formats/foreign_schema.h"

namespace millrace::sql {
namespace {

/// Accepts any bytes, and writes `empty`.
class NoColumnsCodec final : public RowCodec {
 public:
  explicit NoColumnsCodec(std::string_view empty) : empty_(as_bytes(empty)) {}

  Result<Value> decode(ByteView, Arena&) override { return Value::record({}); }
  Status encode(Value, Bytes& out) override {
    out.insert(out.end(), empty_.begin(), empty_.end());
    return {};
  }

 private:
  const ByteView empty_;
};

class UnwrappedCodec final : public RowCodec {
 public:
  explicit UnwrappedCodec(std::unique_ptr<RowCodec> column) : column_(std::move(column)) {}

  Result<Value> decode(ByteView data, Arena& arena) override { return decode_record(data, {}, arena); }
  Result<Value> decode_record(ByteView data, record::HeaderRange headers, Arena& arena) override {
    TRY_ASSIGN(const Value value, column_->decode_record(data, headers, arena));
    if (value.is_null()) return value;
    const std::span<Value> row = arena.values(1);
    row[0] = value;
    return Value::record(row);
  }
  Status encode(Value row, Bytes& out) override { return column_->encode(row[0], out); }

 private:
  const std::unique_ptr<RowCodec> column_;
};

/// KAFKA and DELIMITED.
class FlatCodec final : public RowCodec {
 public:
  FlatCodec(const Encoding& encoding, const std::vector<bool>& wanted) {
    const SqlType type = encoding.type();
    const serde::Schema& schema = type.to_schema(pool_)->non_null();
    if (encoding.format == DataFormat::kafka) {
      // These cannot fail: Encoding::check() has accepted the columns.
      decoder_ = *serde::primitive_decoder(schema);
      encoder_ = *serde::primitive_encoder(schema);
    } else {
      const serde::DelimitedStyle style{.delimiter = encoding.delimiter,
                                        .commons_csv = !encoding.first_version};
      decoder_ = *serde::delimited_decoder(schema, SchemaMapping(type, schema).projection(wanted), style);
      encoder_ = *serde::delimited_encoder(schema, style);
    }
  }

  Result<Value> decode(ByteView data, Arena& arena) override { return decoder_->decode(data, arena); }
  Status encode(Value value, Bytes& out) override { return encoder_->encode(value, out); }

 private:
  serde::SchemaPool pool_;
  std::unique_ptr<serde::Decoder> decoder_;
  std::unique_ptr<serde::Encoder> encoder_;
};

class JsonRowCodec final : public RowCodec {
 public:
  JsonRowCodec(const SqlType& type, const std::vector<bool>& wanted, bool lenient)
      : schema_(*type.to_schema(pool_)),
        fields_(schema_.non_null().fields),
        decoder_(serde::json_decoder(schema_, SchemaMapping(type, schema_).projection(wanted),
                                     {.ignore_case = true, .coerce = true, .lenient = lenient})) {
    for (const serde::Field& field : fields_) {
      std::string prefix = prefixes_.empty() ? "{" : ",";
      serde::append_json_string(field.name, prefix);
      prefixes_.push_back(prefix + ':');
    }
  }

  Result<Value> decode(ByteView data, Arena& arena) override {
    // No JSON text starts with this byte: it is the schema id of JSON_SR.
    constexpr size_t kTagBytes = 5;
    return decoder_->decode(data.size() > kTagBytes && data[0] == 0 ? data.subspan(kTagBytes) : data, arena);
  }

  Status encode(Value value, Bytes& out) override {
    text_.clear();
    TRY(prefixes_.empty() || value.is_null() ? serde::append_json(schema_, value, text_)
                                             : append_columns(value));
    const ByteView bytes = as_bytes(text_);
    out.insert(out.end(), bytes.begin(), bytes.end());
    return {};
  }

 private:
  /// The types of the columns are known, so the common ones need none of the checks of append_json().
  Status append_columns(Value row) {
    for (size_t i = 0; i < prefixes_.size(); ++i) {
      const Value column = row[i];
      text_ += prefixes_[i];
      if (column.kind() == serde::Kind::string) {
        serde::append_json_string(column.as_string(), text_);
      } else if (column.kind() == serde::Kind::integer) {
        char digits[24];
        const char* end = std::to_chars(digits, std::end(digits), column.as_integer()).ptr;
        text_.append(digits, static_cast<size_t>(end - digits));
      } else if (column.kind() == serde::Kind::real) {
        serde::append_json_real(column.as_real(), serde::Type::float64, text_);
      } else {
        TRY(serde::append_json(*fields_[i].schema, column, text_));
      }
      if (text_.size() > kEncodedBytesMax) return row_too_large();
    }
    text_ += '}';
    return {};
  }

  serde::SchemaPool pool_;
  const serde::Schema& schema_;
  const std::vector<serde::Field>& fields_;
  const std::unique_ptr<serde::Decoder> decoder_;
  std::vector<std::string> prefixes_;  // {"A": and ,"B":
  std::string text_;
};

std::unique_ptr<RowCodec> make_format_codec(const Encoding& encoding, const SchemasPtr& schemas,
                                            const std::vector<bool>& wanted) {
  switch (encoding.format) {
    case DataFormat::internal:
      if (encoding.stored_type) return make_reordering_codec(encoding.type(), *encoding.stored_type);
      return make_internal_codec(encoding.type());
    case DataFormat::json:
      return make_json_codec(encoding.type(), wanted);
    case DataFormat::kafka:
    case DataFormat::delimited:
      return std::make_unique<FlatCodec>(encoding, wanted);
    default:
      return make_schema_codec(encoding, schemas, wanted);
  }
}

}  // namespace

std::unique_ptr<RowCodec> make_codec(const Encoding& encoding, const SchemasPtr& schemas,
                                     const std::vector<bool>& wanted) {
  if (encoding.columns.empty())
    return std::make_unique<NoColumnsCodec>(encoding.format == DataFormat::json ? "{}" : "");
  if (encoding.wrapped) return make_format_codec(encoding, schemas, wanted);
  return std::make_unique<UnwrappedCodec>(make_format_codec(encoding, schemas, {}));
}

std::unique_ptr<RowCodec> make_json_codec(const SqlType& type, const std::vector<bool>& wanted) {
  return std::make_unique<JsonRowCodec>(type, wanted, true);
}

std::unique_ptr<RowCodec> make_strict_json_codec(const SqlType& type) {
  return std::make_unique<JsonRowCodec>(type, std::vector<bool>(), false);
}

bool is_null_row(const Encoding& encoding, std::span<const Value> row) {
  return row.size() <= 1 && (!encoding.wrapped || encoding.part == serde::RecordPart::key) &&
         std::ranges::all_of(row, &Value::is_null);
}

Error row_too_large() {
  return {ErrorCode::invalid_record, "the row is too large"};
}

record::OptionalBytes last_header(record::HeaderRange headers, std::string_view key) {
  record::OptionalBytes value;
  for (const record::Header& header : headers) {
    if (as_text(header.key) == key) value = header.value;
  }
  return value;
}

}  // namespace millrace::sql
