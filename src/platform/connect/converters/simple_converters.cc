// The converters for strings, bytes, numbers and headers.

#include "base/strings/utf8.h"
#include "platform/connect/converters/converters.h"
#include "platform/connect/converters/plugins.h"
#include "platform/connect/converters/value_text.h"
#include "platform/serde/primitive.h"

namespace millrace::connect::converters {
namespace {

/// Connector files often keep these keys when they change the converter. They never had an effect on these.
constexpr std::string_view kKeysOfOthers = "converter.type,schemas.enable,schema.registry.url";

constexpr service::Option kStringOptions[] = {{.name = "converter.encoding",
                                               .type = service::OptionType::choice,
                                               .default_value = "UTF-8",
                                               .allowed = "UTF-8,UTF8,ISO-8859-1",
                                               .doc = "The character set of the bytes in the topic."}};

class StringConverter final : public Converter {
 public:
  StringConverter(Schemas& schemas, bool latin1)
      : schema_(schemas.optional(schemas.primitive(Type::string))), latin1_(latin1) {}

  Result<Datum> read(std::string_view, record::OptionalBytes data, const record::HeaderRange&,
                     Arena& arena) override {
    if (!data) return Datum{schema_};
    if (!latin1_ && !is_utf8(*data))
      return bad_record(
          "the bytes are not UTF-8; use ByteArrayConverter, the converter of their format, or "
          "converter.encoding=ISO-8859-1");
    if (!latin1_) return Datum{schema_, Value::string(as_text(*data))};
    buffer_.clear();
    for (const uint8_t byte : *data) {
      if (byte >= 0x80) buffer_ += static_cast<char>(0xc0 | byte >> 6);
      buffer_ += static_cast<char>(byte & (byte >= 0x80 ? 0xbf : 0x7f));
    }
    return Datum{schema_, arena.string(buffer_)};
  }

  Result<bool> write(std::string_view, Datum datum, Bytes& out) override {
    if (datum.value.is_null()) return false;
    const bool is_string = datum.value.kind() == Kind::string;
    buffer_.clear();
    if (!is_string) text_.append_java(datum.schema, datum.value, buffer_);
    const std::string_view text = is_string ? datum.value.as_string() : buffer_;
    if (!latin1_) {
      append_bytes(text, out);
      return true;
    }
    for (size_t i = 0; i < text.size(); ++i) {
      const auto byte = static_cast<uint8_t>(text[i]);
      if (byte >= 0x80 && ((byte & 0xfe) != 0xc2 || ++i == text.size()))
        return bad_record("the text has a character that ISO-8859-1 lacks");
      out.push_back(byte < 0x80 ? byte : static_cast<uint8_t>(byte << 6 | (text[i] & 0x3f)));
    }
    return true;
  }

 private:
  const Schema* const schema_;
  const bool latin1_;
  const ValueText text_;
  std::string buffer_;
};

/// Bytes, or a number or boolean as Kafka's serializers write it.
class PrimitiveConverter final : public Converter {
 public:
  PrimitiveConverter(Schemas& schemas, Type type)
      : schema_(schemas.optional(schemas.primitive(type))),
        decoder_(*serde::primitive_decoder(required(*schema_))),
        encoder_(*serde::primitive_encoder(required(*schema_))) {}

  Result<Datum> read(std::string_view, record::OptionalBytes data, const record::HeaderRange&,
                     Arena& arena) override {
    if (!data) return Datum{schema_};
    TRY_ASSIGN(const Value value, decoder_->decode(*data, arena));
    return Datum{schema_, value};
  }

  Result<bool> write(std::string_view, Datum datum, Bytes& out) override {
    if (datum.value.is_null()) return false;
    const Schema& wanted = required(*schema_);
    if (const Schema* given = datum.schema ? &required(*datum.schema) : nullptr;
        given != nullptr && (given->type != wanted.type || given->logical != Logical::none)) {
      return serde::type_mismatch(wanted, given->name.empty() ? serde::type_name(given->type) : given->name);
    }
    TRY(encoder_->encode(datum.value, out));
    return true;
  }

 private:
  const Schema* const schema_;
  const std::unique_ptr<serde::Decoder> decoder_;
  const std::unique_ptr<serde::Encoder> encoder_;
};

class HeaderConverter final : public Converter {
 public:
  HeaderConverter(Schemas& schemas, bool guess)
      : string_(schemas.primitive(Type::string)), bytes_(schemas.primitive(Type::bytes)) {
    if (guess) parser_.emplace(schemas);
  }

  Result<Datum> read(std::string_view, record::OptionalBytes data, const record::HeaderRange&,
                     Arena& arena) override {
    if (!data) return Datum{};
    if (!is_utf8(*data)) return Datum{bytes_, Value::bytes(*data)};
    return parser_ ? parser_->parse(as_text(*data), arena) : Datum{string_, Value::string(as_text(*data))};
  }

  Result<bool> write(std::string_view, Datum datum, Bytes& out) override {
    const Kind kind = datum.value.kind();
    if (kind == Kind::null) return false;
    const bool unchanged = kind == Kind::string || (kind == Kind::bytes && !parser_);
    buffer_.clear();
    if (!unchanged) text_.append_header(datum.schema, datum.value, buffer_);
    append_bytes(unchanged ? datum.value.as_string() : buffer_, out);
    return true;
  }

 private:
  const Schema* const string_;
  const Schema* const bytes_;
  const ValueText text_;
  std::optional<HeaderParser> parser_;
  std::string buffer_;
};

}  // namespace

void add_simple_converters(Plugins& plugins) {
  using Made = Result<std::unique_ptr<Converter>>;
  plugins.converters.push_back(
      {{.class_name = "org.apache.kafka.connect.storage.StringConverter",
        .summary = "Reads text, and writes any value as text.",
        .options = kStringOptions,
        .ignored = kKeysOfOthers},
       [](const service::Options& options, Converter::Role, Context& context) -> Made {
         const bool latin1 = options.text("converter.encoding") == "ISO-8859-1";
         return {std::make_unique<StringConverter>(context.schemas(), latin1)};
       }});
  plugins.converters.push_back(
      {{.class_name = "org.apache.kafka.connect.storage.SimpleHeaderConverter",
        .summary = "Writes a header as text, and guesses its type when it reads one.",
        .ignored = kKeysOfOthers},
       [](const service::Options&, Converter::Role, Context& context) -> Made {
         return {std::make_unique<HeaderConverter>(context.schemas(), true)};
       }});
  const auto add_primitive = [&](std::string_view name, Type type, std::string summary) {
    plugins.converters.push_back(
        {{.class_name = fmt::format("org.apache.kafka.connect.converters.{}Converter", name),
          .summary = std::move(summary),
          .ignored = kKeysOfOthers},
         [type](const service::Options&, Converter::Role, Context& context) -> Made {
           return {std::make_unique<PrimitiveConverter>(context.schemas(), type)};
         }});
  };
  add_primitive("ByteArray", Type::bytes, "Passes bytes on unchanged.");
  add_primitive("Boolean", Type::boolean, "A boolean in one byte.");
  add_primitive("Short", Type::int16, "An int16 in 2 bytes, big-endian.");
  add_primitive("Integer", Type::int32, "An int32 in 4 bytes, big-endian.");
  add_primitive("Long", Type::int64, "An int64 in 8 bytes, big-endian.");
  add_primitive("Float", Type::float32, "A float32 in 4 bytes, big-endian.");
  add_primitive("Double", Type::float64, "A float64 in 8 bytes, big-endian.");
}

}  // namespace millrace::connect::converters

std::unique_ptr<millrace::connect::Converter> millrace::connect::make_default_header_converter(
    Context& context) {
  return std::make_unique<converters::HeaderConverter>(context.schemas(), false);
}
