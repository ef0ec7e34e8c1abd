#include "platform/sql/formats/row_codec.h"

#include <cmath>

#include <algorithm>

#include "base/binary/byte_buffer.h"
#include "platform/serde/delimited.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/scalars.h"
#include "platform/serde/primitive.h"
#include "platform/sql/expression/temporal.h"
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

/// See Encoding::holds_null.
class NullKeyCodec final : public RowCodec {
 public:
  NullKeyCodec(std::unique_ptr<RowCodec> others, ByteView null_key)
      : others_(std::move(others)), null_key_(as_text(null_key)) {}

  Result<Value> decode(ByteView data, Arena& arena) override {
    if (as_text(data) == null_key_) return Value::record(arena.values(1));
    return others_->decode(data, arena);
  }

  Status encode(Value row, Bytes& out) override {
    if (row[0].is_null()) {
      out.insert(out.end(), null_key_.begin(), null_key_.end());
      return {};
    }
    const size_t start = out.size();
    TRY(others_->encode(row, out));
    if (as_text(out).substr(start) == null_key_) return reserved_key();
    return {};
  }

 private:
  const std::unique_ptr<RowCodec> others_;
  const std::string_view null_key_;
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
      decoder_ = *serde::delimited_decoder(schema, SchemaMapping(type, schema).projection(wanted),
                                           encoding.delimiter);
      encoder_ = *serde::delimited_encoder(schema, encoding.delimiter);
    }
  }

  Result<Value> decode(ByteView data, Arena& arena) override { return decoder_->decode(data, arena); }
  Status encode(Value value, Bytes& out) override { return encoder_->encode(value, out); }

 private:
  serde::SchemaPool pool_;
  std::unique_ptr<serde::Decoder> decoder_;
  std::unique_ptr<serde::Encoder> encoder_;
};

std::optional<int64_t> parse_json_time(serde::Logical logical, std::string_view text) {
  if (logical == serde::Logical::none || logical == serde::Logical::decimal) return std::nullopt;
  return parse_temporal(logical == serde::Logical::date          ? TypeId::date
                        : logical == serde::Logical::time_millis ? TypeId::time
                                                                 : TypeId::timestamp,
                        text);
}

class JsonRowCodec final : public BufferedRowCodec {
 public:
  JsonRowCodec(const SqlType& type, const std::vector<bool>& wanted, bool lenient)
      : schema_(*type.to_schema(pool_)),
        fields_(schema_.non_null().fields),
        decoder_(serde::json_decoder(
            schema_, SchemaMapping(type, schema_).projection(wanted),
            {.ignore_case = true, .coerce = true, .lenient = lenient, .parse_time = parse_json_time})) {
    for (const serde::Field& field : fields_) {
      std::string prefix = prefixes_.empty() ? "{" : ",";
      serde::append_json_string(field.name, prefix);
      prefixes_.push_back(prefix + ':');
    }
  }

  Result<Value> decode(ByteView data, Arena& arena) override {
    // No JSON text in UTF-8 starts with this byte: it is the schema id of JSON_SR.
    constexpr size_t kTagBytes = 5;
    return decoder_->decode(data.size() > kTagBytes && data[0] == 0 ? data.subspan(kTagBytes) : data, arena);
  }
  bool decode_columns(ByteView data, Arena& arena, std::span<Value> columns) override {
    return decoder_->decode_fields(data, arena, columns);
  }

  [[gnu::flatten]] Result<ByteView> encode_view(Value row, Bytes&) override {
    if (prefixes_.empty() || row.is_null()) return any_value(schema_, row);
    out_.clear();
    const std::span<const Value> columns = row.items();
    for (size_t i = 0; const std::string& prefix : prefixes_) {
      // The types of the columns are known, so the common ones need none of the checks of append_json().
      const Value& column = columns[i++];
      const bool is_string = column.kind() == serde::Kind::string;
      const size_t size =
          prefix.size() + (is_string ? column.as_bytes().size() + 2 : serde::kJsonIntegerBytesMax);
      uint8_t* at = copy_short(out_.room(size), prefix.data(), prefix.size());
      if (column.kind() == serde::Kind::integer) {
        out_.advance_to(serde::put_json_integer(at, column.as_integer()));
      } else if (uint8_t* end = is_string ? serde::put_plain_json_string(at, column.as_string()) : nullptr) {
        out_.advance_to(end);
      } else {
        out_.advance_to(at);
        TRY_ASSIGN(const ByteView text, any_value(*fields_[i - 1].schema, column));
        out_.append(text);
      }
      if (out_.size() > kEncodedBytesMax) return row_too_large();
    }
    out_.append(as_bytes("}"));
    return out_.view();
  }

 private:
  [[gnu::noinline]] Result<ByteView> any_value(const serde::Schema& schema, Value value) {
    text_.clear();
    if (value.kind() == serde::Kind::string) {
      serde::append_json_string(value.as_string(), text_);
    } else if (value.kind() == serde::Kind::real) {
      serde::append_json_real(value.as_real(), serde::Type::float64, text_);
    } else {
      TRY(serde::append_json(schema, value, text_));
    }
    return as_bytes(text_);
  }

  serde::SchemaPool pool_;
  const serde::Schema& schema_;
  const std::vector<serde::Field>& fields_;
  const std::unique_ptr<serde::Decoder> decoder_;
  std::vector<std::string> prefixes_;  // {"A": and ,"B":
  ByteBuffer out_;
  std::string text_;
};

std::unique_ptr<RowCodec> make_format_codec(const Encoding& encoding, const SchemasPtr& schemas,
                                            const std::vector<bool>& wanted) {
  switch (encoding.format) {
    case DataFormat::internal:
      if (encoding.stored_type) return make_reordering_codec(encoding.type(), *encoding.stored_type);
      return make_internal_codec(encoding.type());
    case DataFormat::json:
      return make_json_codec(encoding, wanted);
    case DataFormat::kafka:
    case DataFormat::delimited:
      return std::make_unique<FlatCodec>(encoding, wanted);
    default:
      return make_schema_codec(encoding, schemas, wanted);
  }
}

}  // namespace

Status BufferedRowCodec::encode(Value value, Bytes& out) {
  Bytes unused;
  TRY_ASSIGN(const ByteView bytes, encode_view(value, unused));
  out.insert(out.end(), bytes.begin(), bytes.end());
  return {};
}

std::unique_ptr<RowCodec> make_codec(const Encoding& encoding, const SchemasPtr& schemas,
                                     const std::vector<bool>& wanted) {
  if (encoding.columns.empty())
    return std::make_unique<NoColumnsCodec>(encoding.format == DataFormat::json ? "{}" : "");
  if (encoding.wrapped) return make_format_codec(encoding, schemas, wanted);
  std::unique_ptr<RowCodec> codec =
      std::make_unique<UnwrappedCodec>(make_format_codec(encoding, schemas, {}));
  if (encoding.holds_null) return std::make_unique<NullKeyCodec>(std::move(codec), encoding.null_key());
  return codec;
}

std::unique_ptr<RowCodec> make_json_codec(const Encoding& encoding, const std::vector<bool>& wanted) {
  return std::make_unique<JsonRowCodec>(encoding.type(), wanted, /*lenient=*/true);
}

std::unique_ptr<RowCodec> make_strict_json_codec(const SqlType& type) {
  return std::make_unique<JsonRowCodec>(type, std::vector<bool>(), /*lenient=*/false);
}

bool is_null_row(const Encoding& encoding, std::span<const Value> row) {
  return row.size() <= 1 && (!encoding.wrapped || encoding.part == serde::RecordPart::key) &&
         std::ranges::all_of(row, &Value::is_null);
}

bool has_real_column(const Encoding& encoding) {
  return std::ranges::any_of(encoding.columns,
                             [](const SqlField& column) { return column.type.id() == TypeId::real; });
}

std::span<const Value> with_canonical_reals(std::span<const Value> columns, Arena& arena) {
  const std::span<Value> canonical = arena.copy(columns);
  for (Value& column : canonical) {
    if (column.kind() == serde::Kind::real)
      column = Value::real(std::isnan(column.as_real()) ? std::nan("") : column.as_real() + 0.0);
  }
  return canonical;
}

Error reserved_key() {
  return {ErrorCode::invalid_record, "the key consists of two zero bytes, which stand for the group of NULL"};
}

Error row_too_large() {
  return {ErrorCode::invalid_record, "the row is too large"};
}

}  // namespace millrace::sql
