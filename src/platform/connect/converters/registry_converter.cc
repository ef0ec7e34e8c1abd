// AvroConverter, ProtobufConverter and JsonSchemaConverter. Each record is read with the schema that it names.

#include <map>
#include <set>

#include "base/strings/text.h"
#include "platform/connect/api/proxy.h"
#include "platform/connect/converters/plugins.h"
#include "platform/connect/converters/registry_options.h"
#include "platform/connect/converters/registry_schemas.h"
#include "platform/registry/client/client.h"
#include "platform/serde/avro/binary.h"
#include "platform/serde/framing.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/protobuf/exact_times.h"
#include "platform/serde/protobuf/protobuf.h"

namespace millrace::connect::converters {
namespace {

struct RegistrySettings {
  serde::Format format{};
  serde::RecordPart part{};
  serde::SubjectStrategy strategy{};
  bool auto_register = true;
  bool use_latest = false;
  int32_t schema_id = -1;
  bool normalize = false;
  bool validate = false;
  bool truncates_times = false;
  bool truncates_nanoseconds = false;
  bool has_default_nulls = false;  ///< the user has not chosen how Protobuf marks optional fields
  SchemaStyle schema{};
  JsonStyle json{};
  registry::ClientConfig client{};
};

/// Only an answer about the record's own schema makes it a bad record. A wrong URL or login fails the task.
Error from_registry(const Error& error, std::string_view what, bool reading) {
  std::string message = fmt::format("{}: {}", what, error.message);
  if (error.code == ErrorCode::closed || error.code == ErrorCode::timed_out ||
      error.code == ErrorCode::io_error || error.code == ErrorCode::corrupt)
    return unavailable("the schema registry is not available: " + message);
  const bool unknown_id = reading && error.code == ErrorCode::not_found;
  const bool bad_schema = error.code == ErrorCode::policy_violation || error.code == ErrorCode::parse_error;
  return Error(unknown_id || bad_schema ? ErrorCode::invalid_record : ErrorCode::invalid_config,
               std::move(message));
}

/// Confluent's Avro serializers write a value of the type bytes without its length.
bool is_raw(serde::Format format, const Schema& model) {
  return format == serde::Format::avro && model.type == Type::bytes;
}

class RegistryConverter final : public Converter {
 public:
  RegistryConverter(RegistrySettings settings, Schemas& schemas)
      : settings_(std::move(settings)), schemas_(schemas), client_(settings_.client) {}

  Result<Datum> read(std::string_view topic, record::OptionalBytes data, const record::HeaderRange& headers,
                     Arena& arena) override {
    if (!data) return Datum{};
    const record::OptionalBytes tag_header = serde::schema_header(headers, settings_.part);
    TRY_ASSIGN(const serde::Frame frame, serde::Frame::read(*data, tag_header));
    message_.clear();
    TRY_ASSIGN(const ByteView payload, frame.payload(settings_.format, message_));
    if (message_.size() > 1) TRY(settle_message(topic, frame.tag(), payload));
    const auto is_named = [&](const Reader& reader) {
      return reader.tag == frame.tag() && reader.message == message_ && reader.topic == topic;
    };
    if (last_reader_ >= readers_.size() || !is_named(readers_[last_reader_])) {
      last_reader_ = static_cast<size_t>(std::ranges::find_if(readers_, is_named) - readers_.begin());
      if (last_reader_ == readers_.size()) {
        TRY_ASSIGN(Reader reader, make_reader(topic, frame.tag()));
        if (last_reader_ == kCachedMax)
          readers_.erase(readers_.begin() + static_cast<ptrdiff_t>(--last_reader_));
        readers_.push_back(std::move(reader));
      }
    }
    TRY_ASSIGN(Datum datum, read_payload(readers_[last_reader_], payload, arena));
    // Values can refer to their schema, and the reader in the last place may be replaced.
    if (last_reader_ + 1 == kCachedMax) datum.value = arena.clone(datum.value);
    return datum;
  }

  Result<bool> write(std::string_view topic, Datum datum, Bytes& out) override {
    if (datum.value.is_null()) return false;
    if (last_writer_ == nullptr || last_writer_->first.first != datum.schema ||
        last_writer_->first.second != topic) {
      WriterKey key(datum.schema, topic);
      auto entry = writers_.find(key);
      if (entry == writers_.end()) {
        TRY_ASSIGN(Writer writer, make_writer(topic, datum.schema));
        if (writers_.size() == kCachedMax) writers_.clear();
        entry = writers_.emplace(std::move(key), std::move(writer)).first;
      }
      last_writer_ = &*entry;
    }
    const Writer& writer = last_writer_->second;
    out.insert(out.end(), writer.tag.begin(), writer.tag.end());
    const size_t start = out.size();
    TRY(write_payload(writer, datum, out));
    if (settings_.validate || datum.schema == nullptr)
      TRY(writer.parsed->validate(ByteView(out).subspan(start)));
    return true;
  }

 private:
  static constexpr size_t kCachedMax = 1000;

  struct Reader {
    serde::SchemaTag tag;
    std::vector<int32_t> message;
    std::string topic;  // its subject has the version
    serde::ParsedSchemaPtr parsed;
    const Schema* model = nullptr;
    const Schema* schema = nullptr;
    std::unique_ptr<serde::Decoder> decoder{};
    std::optional<Mapping> mapping{};  // none for a JSON Schema that allows anything
    std::optional<JsonReader> json{};  // replaces the two before it
  };

  struct Writer {
    Bytes tag{};
    serde::ParsedSchemaPtr parsed{};
    const Schema* model = nullptr;
    std::unique_ptr<serde::Encoder> encoder{};  // null: JSON is written directly
    Mapping mapping{};
  };
  using WriterKey = std::pair<const Schema*, std::string>;

  Status settle_message(std::string_view topic, const serde::SchemaTag& tag, ByteView payload) {
    serde::ParsedSchemaPtr parsed;
    if (const auto known = std::ranges::find(readers_, tag, &Reader::tag); known != readers_.end()) {
      parsed = known->parsed;
    } else {
      TRY_ASSIGN(const Reader reader, make_reader(topic, tag));
      parsed = reader.parsed;
    }
    serde::settle_protobuf_message(*parsed, payload, message_);
    return {};
  }

  Result<Datum> read_payload(Reader& reader, ByteView payload, Arena& arena) const {
    if (settings_.validate) TRY(reader.parsed->validate(payload));
    if (reader.json) return reader.json->read(payload, arena);
    TRY_ASSIGN(Value value, is_raw(settings_.format, *reader.model)
                                ? serde::avro::value_of_content(*reader.model, payload)
                                : reader.decoder->decode(payload, arena));
    if (reader.mapping) {
      TRY_ASSIGN(value, reader.mapping->apply(value, arena));
    }
    return Datum{reader.schema, value};
  }

  Status write_payload(const Writer& writer, Datum datum, Bytes& out) {
    if (writer.encoder == nullptr) {
      json_.clear();
      TRY(append_json_value(datum.schema, datum.value, settings_.json, json_));
      append_bytes(json_, out);
      return {};
    }
    scratch_.reset();
    TRY_ASSIGN(const Value value, writer.mapping.apply(datum.value, scratch_));
    if (!is_raw(settings_.format, *writer.model)) return writer.encoder->encode(value, out);
    TRY_ASSIGN(const ByteView content, serde::avro::content_of_value(*writer.model, value, scratch_));
    append_bytes(as_text(content), out);
    return {};
  }

  Result<const Schema*> model_of(const serde::ParsedSchema& parsed, serde::MessagePath message) const {
    if (parsed.format() != settings_.format) {
      return bad_record("the schema has the type {}, and this converter is for {}",
                        serde::format_name(parsed.format()), serde::format_name(settings_.format));
    }
    const Result<const Schema*> model = parsed.model(message);
    return model ? model : bad_record("{}", model.error().message);
  }

  /// Only schemas that Connect has written contain their version. The others get it from their subject, so that sinks
  /// can tell the newer of two. It stays unknown if the subject does not have the schema, or may not be read.
  Result<const Schema*> with_version(const Schema* schema, std::string_view topic,
                                     const registry::RegisteredSchema& registered) {
    if (version_of(*schema) || required(*schema).type != Type::record) return schema;
    const std::string subject =
        serde::subject_name(settings_.strategy, topic, settings_.part, registered.parsed->name());
    const auto found = client_.look_up(subject, *registered.content);
    if (!found) {
      const Error error = from_registry(found.error(), "subject " + subject, true);
      return is_transient(error) ? Result<const Schema*>(error) : schema;
    }
    if (found->version <= 0) return schema;
    Schema versioned = required(*schema);
    set_version(versioned, found->version);
    return schemas_.optional(schemas_.add(std::move(versioned)), is_optional(*schema));
  }

  Result<Reader> make_reader(std::string_view topic, const serde::SchemaTag& tag) {
    const int32_t* id = std::get_if<int32_t>(&tag);
    const auto found = id != nullptr ? client_.by_id(*id) : client_.by_guid(std::get<Uuid>(tag));
    if (!found) return from_registry(found.error(), "schema " + serde::tag_text(tag), true);
    Reader reader{tag, message_, std::string(topic), found->parsed};
    TRY_ASSIGN(reader.model, model_of(*reader.parsed, message_));
    if ((reader.model->type == Type::map ? reader.model->element : reader.model)->type == Type::any) {
      reader.decoder = serde::schemaless_json_decoder();
      return reader;
    }
    TRY_ASSIGN(reader.schema, import_schema(settings_.format, *reader.model, settings_.schema, schemas_));
    TRY_ASSIGN(reader.schema, with_version(reader.schema, topic, *found));
    if (settings_.format == serde::Format::json_schema) {
      TRY_ASSIGN(reader.json, JsonReader::make(*reader.model, *reader.schema, settings_.json.replace_null));
    } else {
      TRY_ASSIGN(reader.decoder, reader.parsed->decoder({}, message_));
      TRY_ASSIGN(reader.mapping,
                 Mapping::compile(*reader.model, *reader.schema, settings_.json.replace_null));
      if (!settings_.truncates_times) reader.mapping->reject_lost_microseconds();
      if (settings_.format == serde::Format::protobuf && !settings_.truncates_nanoseconds)
        serde::protobuf::reject_lost_nanoseconds(
            *reader.decoder,
            "To drop them, set ProtobufConverter's time.precision.mode=truncate_to_microseconds");
    }
    return reader;
  }

  Result<serde::ParsedSchemaPtr> own_schema(const Schema* schema, const SchemaStyle& style) const {
    if (schema == nullptr)
      return bad_record("the record has no schema; use JsonConverter with schemas.enable=false");
    TRY_ASSIGN(const std::string text, export_schema(settings_.format, *schema, style));
    Result<serde::ParsedSchemaPtr> parsed = serde::parse_schema(settings_.format, text);
    if (parsed) return parsed;
    const bool about_name = parsed.error().message.contains("the name");
    return bad_record("the record's schema cannot be represented in {}: {}{}",
                      serde::format_name(settings_.format), parsed.error().message,
                      about_name ? "; set scrub.invalid.names=true" : "");
  }

  /// A subject can have the same Protobuf schema without the names of Debezium's types, the label `optional` or the marks of nulls,
  /// as Confluent's converter writes it. Keys must keep that one, because its id is among the bytes that choose their
  /// partition.
  Status keep_plainer_schema(const std::string& subject, const Schema* schema, Writer& writer) {
    if (settings_.format != serde::Format::protobuf) return {};
    if (settings_.part == serde::RecordPart::value && settings_.auto_register) return {};
    std::set<std::string> tried{std::string(writer.parsed->canonical_text())};
    for (const auto& [has_names, has_labels] :
         {std::pair{false, false}, {true, false}, {false, true}, {true, true}}) {
      SchemaStyle style = settings_.schema;
      style.connect_meta_data = has_names;
      style.marks_null_collections = false;
      if (settings_.has_default_nulls) style.optional_for_nullables = has_labels;
      TRY_ASSIGN(const serde::ParsedSchemaPtr plain, own_schema(schema, style));
      const registry::SchemaContent content{.format = settings_.format, .text = plain->canonical_text()};
      if (!tried.insert(content.text).second) continue;
      const auto found = client_.look_up(subject, content, settings_.normalize);
      if (found.code() == ErrorCode::not_found) continue;
      if (!found) return from_registry(found.error(), "subject " + subject, false);
      writer.parsed = plain;
      break;
    }
    return {};
  }

  auto find_or_register(const std::string& subject, const registry::SchemaContent& content) {
    if (settings_.auto_register) return client_.register_schema(subject, content, settings_.normalize);
    if (settings_.schema_id >= 0) return client_.by_id(settings_.schema_id, subject);
    if (settings_.use_latest) return client_.by_version(subject);
    return client_.look_up(subject, content, settings_.normalize);
  }

  Result<Writer> make_writer(std::string_view topic, const Schema* schema) {
    const bool chosen = !settings_.auto_register && (settings_.schema_id >= 0 || settings_.use_latest);
    const bool is_json = settings_.format == serde::Format::json_schema;
    Writer writer;
    if (!chosen || (schema == nullptr && !is_json)) {
      TRY_ASSIGN(writer.parsed, own_schema(schema, settings_.schema));
    }
    std::string name = schema != nullptr ? required(*schema).name : "";
    if (writer.parsed && !writer.parsed->name().empty()) name = writer.parsed->name();
    if (name.empty() && settings_.strategy != serde::SubjectStrategy::topic_name)
      return bad_record("the subject name strategy needs a schema that has a name");
    const std::string subject = serde::subject_name(settings_.strategy, topic, settings_.part, name);
    if (!chosen) TRY(keep_plainer_schema(subject, schema, writer));
    const registry::SchemaContent content{.format = settings_.format,
                                          .text = chosen ? "" : writer.parsed->canonical_text()};
    const auto found = find_or_register(subject, content);
    if (!found) return from_registry(found.error(), "subject " + subject, false);
    writer.parsed = found->parsed;
    TRY_ASSIGN(writer.model, model_of(*writer.parsed, {}));
    serde::append_tag(found->id, settings_.format, {}, writer.tag);
    if (is_json && (!chosen || schema == nullptr || writer.model->type == Type::any)) return writer;
    TRY_ASSIGN(writer.encoder, writer.parsed->encoder());
    TRY_ASSIGN(writer.mapping, Mapping::compile(*schema, *writer.model, settings_.json.replace_null));
    if (!settings_.json.replace_null) writer.mapping.reject_lost_nulls();
    writer.mapping.reject_lost_microseconds();
    return writer;
  }

  const RegistrySettings settings_;
  Schemas& schemas_;
  registry::Client client_;

  std::vector<Reader> readers_;
  size_t last_reader_ = 0;
  std::vector<int32_t> message_;  // of the current record

  std::map<WriterKey, Writer> writers_;
  const std::pair<const WriterKey, Writer>* last_writer_ = nullptr;
  Arena scratch_;
  std::string json_;
};

Result<registry::ClientConfig> registry_client_config(const service::Options& options,
                                                      const Context& context) {
  // The worker retries, and a task that waits for an answer cannot be stopped.
  registry::ClientConfig config{.urls = options.text("schema.registry.url"), .retries = 0};
  for (const std::string_view url : split_list(config.urls)) {
    if (!url.starts_with("http://") && !url.starts_with("https://"))
      return wrong_setting("schema.registry.url", "each URL must begin with http:// or https://");
  }
  service::Settings::Values values = options.settings().with_prefix("schema.registry.");
  values["basic.auth.user.info"] = options.text("basic.auth.user.info");
  for (auto& [key, value] : values) {
    if (!key.ends_with(".location") || value.empty()) continue;
    const Result<std::string> path = context.allowed_path(value);
    if (!path) return wrong_setting("schema.registry." + key, path.error().message);
    value = *path;
  }
  const service::Settings settings(std::move(values));
  TRY_ASSIGN(config.http, settings.http_client(""));
  for (const std::string& key : settings.unread()) {
    if (key.starts_with("ssl.")) return wrong_setting("schema.registry." + key, "there is no such key");
  }
  TRY_ASSIGN(config.http.proxy, proxy_of(options, {"proxy.host", "proxy.port"}));
  // With settings of its own, a connector could make the worker's password go elsewhere.
  const bool has_own =
      config.http.credentials.has_secret() || !config.http.proxy.url.empty() ||
      std::ranges::any_of(settings.values(), [](const auto& s) { return s.first.starts_with("ssl."); });
  if (const http::ClientConfig* shared = context.registry_login(config.urls); shared != nullptr && !has_own)
    config.http = *shared;
  config.http.connect_timeout_ms = 3'000;
  config.http.timeout_ms = 10'000;
  return config;
}

Result<std::unique_ptr<Converter>> make_registry_converter(serde::Format format,
                                                           const service::Options& options,
                                                           Converter::Role role, Context& context) {
  if (role == Converter::Role::header)
    return Error(ErrorCode::invalid_config, "this converter is not for headers");
  RegistrySettings settings{
      .format = format,
      .part = role == Converter::Role::key ? serde::RecordPart::key : serde::RecordPart::value,
      .auto_register = options.flag("auto.register.schemas"),
      .use_latest = options.flag("use.latest.version"),
      .schema_id = static_cast<int32_t>(options.number("use.schema.id")),
      .normalize = options.flag("normalize.schemas")};
  const std::string key = fmt::format("{}.subject.name.strategy", serde::part_name(settings.part));
  const auto strategy = serde::subject_strategy_from_name(options.text(key));
  if (!strategy)
    return wrong_setting(key, "must be TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy");
  settings.strategy = *strategy;
  settings.json.replace_null = options.flag(kReplaceNull.name);
  SchemaStyle& style = settings.schema;
  if (format == serde::Format::avro) {
    style.connect_meta_data = options.flag("connect.meta.data");
    style.enhanced = options.flag("enhanced.avro.schema.support");
  } else if (format == serde::Format::protobuf) {
    style.enhanced = options.flag("enhanced.protobuf.schema.support");
    style.wrapper_for_nullables = options.flag("wrapper.for.nullables");
    const bool has_chosen_label = options.is_set("optional.for.nullables");
    settings.has_default_nulls = !has_chosen_label && !style.wrapper_for_nullables;
    style.optional_for_nullables =
        has_chosen_label ? options.flag("optional.for.nullables") : settings.has_default_nulls;
    style.marks_null_collections = style.optional_for_nullables || style.wrapper_for_nullables;
    const std::string precision = options.text("time.precision.mode");
    style.keeps_microseconds = precision.ends_with("microseconds");
    settings.truncates_times = precision == "truncate";
    settings.truncates_nanoseconds = precision.starts_with("truncate");
    style.struct_for_unions = options.flag("generate.struct.for.unions");
  } else {
    style.optional_for_nonrequired = options.flag("use.optional.for.nonrequired");
    settings.validate = options.flag("json.fail.invalid.schema");
    settings.json = json_style_of(options);
    settings.json.json_schema = true;
  }
  style.scrub_invalid_names = format != serde::Format::json_schema && options.flag(kScrubNames.name);
  TRY_ASSIGN(settings.client, registry_client_config(options, context));
  return {std::make_unique<RegistryConverter>(std::move(settings), context.schemas())};
}

}  // namespace

void add_registry_converters(Plugins& plugins) {
  const auto add = [&](serde::Format format, std::string name, std::string summary,
                       service::OptionTable table) {
    plugins.converters.push_back(
        {{.class_name = std::move(name),
          .summary = std::move(summary),
          .options = table,
          .ignored = kRegistryKeysIgnored},
         [format](const service::Options& options, Converter::Role role, Context& context) {
           return make_registry_converter(format, options, role, context);
         }});
  };
  add(serde::Format::avro, "io.confluent.connect.avro.AvroConverter", "Avro, with the schema in a registry.",
      kAvroOptions);
  add(serde::Format::protobuf, "io.confluent.connect.protobuf.ProtobufConverter",
      "Protobuf, with the schema in a registry.", kProtobufOptions);
  add(serde::Format::json_schema, "io.confluent.connect.json.JsonSchemaConverter",
      "JSON, with a JSON Schema in a registry.", kJsonSchemaOptions);
}

}  // namespace millrace::connect::converters
