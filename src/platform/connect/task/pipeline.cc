#include "platform/connect/task/pipeline.h"

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/connect/config/catalog.h"
#include "platform/connect/converters/converters.h"

namespace millrace::connect {

Pipeline::Pipeline(TaskContext& context,
                   const std::function<void(const std::string&, const Error&)>& on_error)
    : context_(context),
      tolerant_(context.config().common_options().text("errors.tolerance") == "all"),
      logs_all_(context.config().common_options().flag("errors.log.enable")),
      logs_content_(context.config().common_options().flag("errors.log.include.messages")),
      header_(make_default_header_converter(context)) {
  const auto make = [&](const auto& part, auto& out, auto... role) {
    if (part.plugin == nullptr) return;
    auto made = part.plugin->make(part.options(), role..., context);
    if (!made.ok()) return on_error(part.prefix, made.error());
    out = std::move(*made);
  };
  const ConnectorConfig& config = context.config();
  make(config.key_converter, key_, Converter::Role::key);
  make(config.value_converter, value_, Converter::Role::value);
  make(config.header_converter, header_, Converter::Role::header);
  for (const TransformStep& given : config.transforms) {
    Step& step = steps_.emplace_back();
    step.config = &given;
    make(given.transform, step.transform);
    make(given.predicate, step.predicate);
  }
  context.on_expect_topic = [this](std::string_view topic) { route(topic); };
}

Status Pipeline::check_spared(const Step& step, const Record& record) {
  // A mistake in a negated predicate hides more, not less.
  if (step.config->negate || !step.transform->hides()) return {};
  const Predicate::Subject subject = step.predicate->subject();
  const bool misses_topics = subject == Predicate::Subject::topic && !step.has_selected;
  const bool misses_values = subject == Predicate::Subject::tombstone &&
                             step.config->transform.plugin->info.class_name.ends_with("$Value");
  if (!(misses_topics || misses_values) || !step.transform->would_hide(record)) return {};
  return wrong_setting(
      step.config->transform.prefix + "predicate",
      fmt::format("a record of topic {} has data that this transform hides, but the predicate {}",
                  bounded_text(record.topic),
                  misses_topics
                      ? "matches no topic of the connector. Correct its pattern, which must match the whole "
                        "name, or use negate=true with a pattern for the topics that may keep the data"
                      : "selects only tombstones. Set negate=true"));
}

Result<bool> Pipeline::transform(Record& record, serde::Arena& arena) {
  const Origin origin = record.origin;
  for (Step& step : steps_) {
    if (step.predicate && step.predicate->test(record) == step.config->negate) {
      TRY(check_spared(step, record));
      continue;
    }
    step.has_selected = true;
    Result<bool> kept = step.transform->apply(record, arena);
    record.origin = origin;  // a transform may replace the whole record
    if (kept.ok() && *kept) continue;
    if (kept.ok()) return false;
    const auto hides = [](const Step& later) { return later.transform->hides(); };
    stage_ = {"TRANSFORMATION", &step.config->transform.plugin->info,
              std::any_of(&step, &steps_.back() + 1, hides)};
    if (kept.code() != ErrorCode::invalid_config) return kept;
    return Error(kept.code(), step.config->transform.prefix + kept.error().message);
  }
  return true;
}

Pipeline::Route Pipeline::route(std::string_view topic) {
  serde::Arena arena;
  Route route{std::string(topic)};
  for (Step& step : steps_) {
    Record record{.topic = route.topic};
    if (step.predicate && step.predicate->test(record) == step.config->negate) continue;
    step.has_selected = true;
    const Result<bool> kept = step.transform->apply(record, arena);
    if (kept.ok() && *kept) route.topic = std::string(record.topic);
    if (kept.ok() && !*kept) route.keeps_tombstones = false;
  }
  return route;
}

Error Pipeline::failed(Converter::Role role, Error why) {
  const auto at = [this](std::string_view name, const Configured<ConverterPlugin>& part) {
    stage_ = {name, part.plugin == nullptr ? nullptr : &part.plugin->info};
  };
  if (role == Converter::Role::key) at("KEY_CONVERTER", context_.config().key_converter);
  if (role == Converter::Role::value) at("VALUE_CONVERTER", context_.config().value_converter);
  if (role == Converter::Role::header) at("HEADER_CONVERTER", context_.config().header_converter);
  return why;
}

/// The most frequent mistake is a converter for another format than the topic has.
Error Pipeline::unreadable(Converter::Role role, const record::OptionalBytes& data, Error why) {
  why = failed(role, std::move(why));
  const std::string_view text = data ? trim(as_text(*data)) : "";
  if (why.code != ErrorCode::invalid_record || text.empty() || stage_.plugin == nullptr) return why;
  const bool has_schema_id = text.size() > 4 && text.front() == '\0';
  const bool uses_registry = service::find_option(stage_.plugin->options, "schema.registry.url") != nullptr;
  if (has_schema_id && !uses_registry) {
    why.message =
        "it begins with a schema id, so it needs AvroConverter, ProtobufConverter or JsonSchemaConverter";
  } else if (!has_schema_id && std::isalpha(static_cast<unsigned char>(text.front())) != 0 &&
             is_utf8(*data)) {
    why.message += "; plain text needs StringConverter";
  }
  return why;
}

Result<bool> Pipeline::read(const client::TopicPartition& where, const client::FetchedRecord& fetched,
                            serde::Arena& arena, Record& out) {
  TRY(convert(where, fetched, arena, out));
  return transform(out, arena);
}

Status Pipeline::convert(const client::TopicPartition& where, const client::FetchedRecord& fetched,
                         serde::Arena& arena, Record& out) {
  Result<Datum> key = key_->read(where.topic, fetched.key, fetched.headers, arena);
  if (!key.ok()) return unreadable(Converter::Role::key, fetched.key, key.release_error());
  Result<Datum> value = value_->read(where.topic, fetched.value, fetched.headers, arena);
  if (!value.ok()) return unreadable(Converter::Role::value, fetched.value, value.release_error());
  out = {.topic = where.topic, .partition = where.partition, .key = *key, .value = *value};
  if (fetched.timestamp_ms >= 0) out.timestamp_ms = fetched.timestamp_ms;
  if (!fetched.headers.empty()) {
    const std::span<Header> headers = new_headers(arena, static_cast<size_t>(fetched.headers.size()));
    out.headers = headers;
    for (Header* next = headers.data(); const record::Header& header : fetched.headers) {
      Result<Datum> datum = header_->read(where.topic, header.value, {}, arena);
      if (!datum.ok()) return failed(Converter::Role::header, datum.release_error());
      *next++ = {as_text(header.key), *datum};
    }
  }
  out.origin = {&where, &fetched};
  return {};
}

Result<bool> Pipeline::write(Record& record, serde::Arena& arena, client::RecordView& out) {
  TRY_ASSIGN(const bool kept, transform(record, arena));
  if (kept) TRY(encode(record, arena, out));
  return kept;
}

Result<bool> Pipeline::write_key(Record& record, serde::Arena& arena, client::RecordView& out) {
  TRY_ASSIGN(const bool kept, transform(record, arena));
  record.value = {};
  if (kept) TRY(encode(record, arena, out));
  return kept;
}

Status Pipeline::encode(const Record& record, serde::Arena& arena, client::RecordView& out) {
  const auto encode_part = [&](Converter& converter, Converter::Role role, Datum datum, Bytes& buffer,
                               record::OptionalBytes& bytes) -> Status {
    buffer.clear();
    Result<bool> present = converter.write(record.topic, datum, buffer);
    if (!present.ok()) return failed(role, present.release_error());
    bytes = *present ? record::OptionalBytes(buffer) : std::nullopt;
    return {};
  };
  TRY(encode_part(*key_, Converter::Role::key, record.key, key_bytes_, out.key));
  TRY(encode_part(*value_, Converter::Role::value, record.value, value_bytes_, out.value));
  headers_.clear();
  for (const Header& header : record.headers) {
    record::OptionalBytes value;
    TRY(encode_part(*header_, Converter::Role::header, header.datum, header_bytes_, value));
    if (value) value = arena.bytes(*value).as_bytes();
    headers_.push_back({as_bytes(header.name), value});
  }
  out.topic = record.topic;
  out.partition = record.partition;
  out.headers = headers_;
  out.timestamp_ms = record.timestamp_ms.value_or(-1);
  return {};
}

Status Pipeline::tolerate(Stage stage, const Error& why, std::string_view which, record::OptionalBytes key,
                          record::OptionalBytes value, bool always) {
  // The error of a registry that refuses the login is not the record's fault, and would skip them all.
  if (why.code != ErrorCode::invalid_record) return why;
  const std::string text =
      fmt::format("{} failed in {}{}{}: {}", which, stage.name, stage.plugin == nullptr ? "" : " ",
                  stage.plugin == nullptr ? "" : simple_name(stage.plugin->class_name), why.message);
  if (!tolerant_ && !always)
    return Error(ErrorCode::invalid_record,
                 text + ". To continue, and keep such records as dead letters, set errors.tolerance=all");
  // A sink's dead letter has only the bytes that are in a topic already.
  if (stage.precedes_hiding && !context_.config().is_sink())
    return Error(
        ErrorCode::invalid_record,
        text +
            ". Its dead letter would have data that a transform was to hide. Correct the record or the "
            "transform, or put the transforms that hide data first");
  uint64_t others = 0;
  if (!logs_all_ && !logged_.admit(context_.mono_ms(), others)) return {};
  constexpr size_t kShownBytesMax = 1024;
  const auto shown = [](const record::OptionalBytes& bytes) {
    return bytes ? json_quoted(as_text(*bytes).substr(0, kShownBytesMax)) : "null";
  };
  context_.trace().warn("skipped: {}{}{}", text,
                        logs_content_ ? fmt::format("; key {}, value {}", shown(key), shown(value)) : "",
                        others > 0 ? fmt::format(" (and {} other records before it)", others) : "");
  return {};
}

Status try_plugins(const WorkerParts& worker, ConnectorConfig& config, bool connect) {
  if (!config.problems.empty()) return {};
  TaskSignals signals;
  TaskContext context(worker, config, 0, signals);
  Pipeline pipeline(context, std::bind_front(&ConnectorConfig::add_problem, &config));
  const ConnectorPlugin& plugin = *config.connector.plugin;
  Status tried = plugin.check ? plugin.check(config.connector.options(), context) : Status();
  if (tried.ok() && connect && plugin.test_connection && config.problems.empty()) {
    tried = plugin.test_connection(config.connector.options(), context);
    if (!tried.ok() && is_transient(tried.error()))
      return unavailable(config.secrets.remove_from(tried.error().message));
  }
  if (!tried.ok()) config.add_problem("", tried.error());
  return {};
}

}  // namespace millrace::connect
