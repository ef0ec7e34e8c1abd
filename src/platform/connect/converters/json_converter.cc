// JsonConverter: plain JSON, or the envelope {"schema":...,"payload":...}. The schema is usually the larger part of an
// envelope and the same for many records, so its text is kept and is neither built nor parsed again.

#include <map>

#include "platform/connect/converters/json_data.h"
#include "platform/connect/converters/plugins.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/tokens.h"

namespace millrace::connect::converters {
namespace {

constexpr service::Option kJsonOptions[] = {{.name = "schemas.enable",
                                             .type = service::OptionType::flag,
                                             .default_value = "true",
                                             .doc = "Whether each record is an envelope with the members "
                                                    "`schema` and `payload`. Set it to `false` for plain "
                                                    "JSON."},
                                            {.name = "schema.content",
                                             .doc = "With `schemas.enable=true`: the schema of all records "
                                                    "that are read, written as in an envelope. The "
                                                    "records are then plain JSON."},
                                            kDecimalFormat,
                                            kReplaceNull};

class JsonConverter final : public Converter {
 public:
  JsonConverter(const service::Options& options, Schemas& schemas)
      : schemas_(schemas), envelopes_(options.flag("schemas.enable")), style_(json_style_of(options)) {}

  Status set_schema(std::string_view json) {
    TRY_ASSIGN(given_, reader_for(json));
    return {};
  }

  Result<Datum> read(std::string_view, record::OptionalBytes data, const record::HeaderRange&,
                     Arena& arena) override {
    if (!data || (data->empty() && !envelopes_)) return Datum{};
    if (!envelopes_ || given_ != nullptr) return read_payload(given_, as_text(*data), arena);
    if (std::string_view text = as_text(*data);
        !head_.empty() && text.starts_with(head_) && text.ends_with('}')) {
      text.remove_prefix(head_.size());
      text.remove_suffix(1);
      if (Result<Datum> datum = read_payload(head_reader_, text, arena)) return datum;
    }
    return read_envelope(as_text(*data), arena);
  }

  Result<bool> write(std::string_view, Datum datum, Bytes& out) override {
    if (datum.schema == nullptr && datum.value.is_null()) return false;
    if (envelopes_) {
      TRY_ASSIGN(const std::string* head, heads_.find(datum.schema, [&] { return head_of(datum.schema); }));
      append_bytes(*head, out);
    }
    buffer_.clear();
    TRY(append_json_value(datum.schema, datum.value, style_, buffer_));
    if (envelopes_) buffer_ += '}';
    append_bytes(buffer_, out);
    return true;
  }

 private:
  static constexpr size_t kTextBytesMax = 4 << 20;

  Result<std::string> head_of(const Schema* schema) const {
    std::string head = schema != nullptr ? R"({"schema":)" : R"({"schema":null)";
    if (schema != nullptr) TRY(append_json_schema(*schema, style_, head));
    return head + R"(,"payload":)";
  }

  Result<Datum> read_payload(JsonReader* reader, std::string_view json, Arena& arena) {
    if (reader != nullptr) return reader->read(as_bytes(json), arena);
    TRY_ASSIGN(const Value value, schemaless_->decode(as_bytes(json), arena));
    return Datum{nullptr, value};
  }

  Result<Datum> read_envelope(std::string_view json, Arena& arena) {
    std::string_view schema, payload;
    size_t count = 0;
    serde::JsonChildren parts(json);
    for (std::string_view name, text; parts.next(name, text); ++count) {
      if (name == R"("schema")") schema = text;
      if (name == R"("payload")") payload = text;
    }
    if (!parts.complete() || count != 2 || schema.empty() || payload.empty()) {
      return bad_record(
          "with schemas.enable=true a record must be a JSON object with exactly the members \"schema\" and "
          "\"payload\"; for plain JSON set value.converter=JsonConverter and "
          "value.converter.schemas.enable=false, or the same for key.converter");
    }
    TRY_ASSIGN(JsonReader * reader, reader_for(schema));
    if (schema.data() < payload.data()) {
      head_.assign(json.data(), payload.data());
      head_reader_ = reader;
    }
    return read_payload(reader, payload, arena);
  }

  /// Null for the schema `null`.
  Result<JsonReader*> reader_for(std::string_view json) {
    if (json == "null") return nullptr;
    if (const auto known = by_text_.find(json); known != by_text_.end()) return known->second;
    TRY_ASSIGN(const Schema* schema, parse_json_schema_member(json, schemas_));
    TRY_ASSIGN(JsonReader * reader, readers_.find(schema, [&] {
      return JsonReader::make(*schema, *schema, style_.replace_null);
    }));
    text_bytes_ += json.size();
    if (text_bytes_ > kTextBytesMax) {
      by_text_.clear();
      text_bytes_ = json.size();
    }
    return by_text_[std::string(json)] = reader;
  }

  Schemas& schemas_;
  const bool envelopes_;
  const JsonStyle style_;

  const std::unique_ptr<serde::Decoder> schemaless_ = serde::schemaless_json_decoder();
  Plans<JsonReader> readers_;
  std::map<std::string, JsonReader*, std::less<>> by_text_;
  size_t text_bytes_ = 0;
  JsonReader* given_ = nullptr;  // by schema.content
  std::string head_;             // the last envelope up to its payload
  JsonReader* head_reader_ = nullptr;

  Plans<std::string> heads_;
  std::string buffer_;
};

Result<std::unique_ptr<Converter>> make_json_converter(const service::Options& options, Converter::Role,
                                                       Context& context) {
  auto converter = std::make_unique<JsonConverter>(options, context.schemas());
  if (const std::string schema = options.text("schema.content"); !schema.empty()) {
    if (!options.flag("schemas.enable")) return wrong_setting("schema.content", "needs schemas.enable=true");
    if (const Status set = converter->set_schema(schema); !set)
      return wrong_setting("schema.content", set.error().message);
  }
  return {std::move(converter)};
}

}  // namespace

void add_json_converter(Plugins& plugins) {
  plugins.converters.push_back({{.class_name = "org.apache.kafka.connect.json.JsonConverter",
                                 .summary = "JSON, with or without a schema in each record.",
                                 .options = kJsonOptions,
                                 .ignored = "converter.type,schemas.cache.size,schema.registry.url"},
                                make_json_converter});
}

}  // namespace millrace::connect::converters
