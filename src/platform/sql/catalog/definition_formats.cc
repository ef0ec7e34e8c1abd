// The formats of a new stream or table, and its schemas in the registry.

#include <algorithm>

#include "base/strings/text.h"
#include "base/strings/topic_name.h"
#include "platform/sql/catalog/definition.h"
#include "platform/sql/formats/foreign_schema.h"
#include "platform/sql/planner/messages.h"
#include "platform/sql/planner/query_plan.h"
#include "platform/sql/planner/settings.h"
#include "platform/sql/syntax/parser.h"

namespace millrace::sql {
namespace {

bool is_protobuf_format(DataFormat format) {
  return format == DataFormat::protobuf || format == DataFormat::protobuf_nosr;
}

/// The names that ksqlDB gives: consumers may have generated classes for them.
std::string default_avro_name(std::string_view source_name, serde::RecordPart part) {
  std::string name = "io.confluent.ksql.avro_schemas.";
  if (part == serde::RecordPart::value) return name + "KsqlDataSourceSchema";
  while (!source_name.empty()) {
    const std::string_view word = take_until(source_name, '_');
    if (!word.empty()) name.append(upper_case(word.substr(0, 1))).append(lower_case(word.substr(1)));
  }
  return name + "Key";
}

Result<const serde::Schema*> model_for(const Encoding& encoding, const KnownSchema& known,
                                       Position position) {
  if (known.parsed->format() != encoding.registry_format()) {
    return refusal(position, "The {} format is {}, but the registered schema {} is of type {}.",
                   serde::part_name(encoding.part), format_name(encoding.format), known.id,
                   serde::format_name(known.parsed->format()));
  }
  const Result<std::vector<int32_t>> message = message_path(*known.parsed, encoding.schema_name);
  const Result<const serde::Schema*> model = message ? known.parsed->model(*message) : message.error();
  return model ? model : refusal(position, "Cannot use the schema {}: {}", known.id, model.error().message);
}

}  // namespace

const ast::Property* Definition::property_of(const Encoding& encoding, std::string_view suffix) const {
  return statement_.property(fmt::format("{}_{}", upper_case(serde::part_name(encoding.part)), suffix));
}

Status Definition::read_format(Encoding& encoding, const Encoding* inherited) {
  const std::string_view part = serde::part_name(encoding.part);
  const ast::Property* given = property_of(encoding, "FORMAT");
  if (const ast::Property* both = statement_.property("FORMAT")) {
    if (given) return refusal(given->name.position, "Cannot supply both FORMAT and {}.", given->name.text);
    given = both;
  }
  const Position position = given ? given->name.position : statement_.position;
  const std::string name =
      given       ? given->value
      : inherited ? std::string(format_name(inherited->format))
                  : plan_setting(environment_, fmt::format("ksql.persistence.default.format.{}", part));
  if (name.empty())
    return refusal(position, "The WITH clause needs a format, for example {}_FORMAT='JSON'.",
                   upper_case(part));
  const std::optional<DataFormat> format = data_format_from_name(name);
  if (!format) {
    return refusal(position,
                   "Unknown format: {}. The formats are JSON, JSON_SR, AVRO, PROTOBUF, PROTOBUF_NOSR, "
                   "DELIMITED, KAFKA and NONE.",
                   name);
  }
  encoding.format = *format;
  if (inherited && inherited->format == *format) {
    encoding.delimiter = inherited->delimiter;
    encoding.nulls = inherited->nulls;
  }
  if (is_protobuf_format(*format) && encoding.part == serde::RecordPart::value) {
    // Without a registry, only the statement can tell whether another program means 0 or NULL by an absent field.
    const bool has_own_schema = source_.derived || *format == DataFormat::protobuf;
    if (encoding.nulls == ProtobufNulls::as_default && has_own_schema && !has_narrow_types(environment_))
      encoding.nulls = ProtobufNulls::optional;
    const auto replaced = environment_.catalog.sources.find(source_.name);
    if (replaced != environment_.catalog.sources.end() && !has_first_plan_version(environment_))
      encoding.nulls = replaced->second->value.nulls;
  }
  if (inherited && inherited->format == *format && is_protobuf_format(*format) &&
      !property_of(encoding, "SCHEMA_ID"))
    encoding.schema_name = inherited->schema_name;
  if (encoding.registry_format()) {
    if (!replaying() && !environment_.schemas) return no_registry();
    encoding.subject =
        serde::subject_name(serde::SubjectStrategy::topic_name, source_.topic, encoding.part, "");
  }
  if (*format == DataFormat::avro) encoding.schema_name = default_avro_name(source_.name, encoding.part);
  return read_format_options(encoding);
}

Status Definition::read_format_options(Encoding& encoding) {
  const auto require = [&](const ast::Property& option, bool supported) {
    return supported ? Status()
                     : refusal(option.name.position, "The format {} does not support {}.",
                               format_name(encoding.format), option.name.text);
  };
  if (const ast::Property* option = property_of(encoding, "DELIMITER")) {
    TRY(require(*option, encoding.format == DataFormat::delimited));
    const std::string word = upper_case(option->value);
    const std::string delimiter = word == "TAB" ? "\t" : word == "SPACE" ? " " : option->value;
    if (delimiter.size() != 1 || delimiter.find_first_of("\"\r\n") == 0)
      return refusal(
          option->name.position,
          "A delimiter is 'TAB', 'SPACE' or one ASCII character, but no double quote or line break.");
    encoding.delimiter = delimiter[0];
  }
  if (const ast::Property* option = property_of(encoding, "PROTOBUF_NULLABLE_REPRESENTATION")) {
    TRY(require(*option, is_protobuf_format(encoding.format)));
    const std::string word = upper_case(option->value);
    if (word != "OPTIONAL" && word != "WRAPPER")
      return refusal(option->name.position, "{} must be OPTIONAL or WRAPPER.", option->name.text);
    encoding.nulls = word == "OPTIONAL" ? ProtobufNulls::optional : ProtobufNulls::wrapper;
  }
  for (const ast::Property* option :
       {property_of(encoding, "AVRO_SCHEMA_FULL_NAME"), property_of(encoding, "SCHEMA_FULL_NAME")}) {
    if (!option) continue;
    TRY(require(*option, encoding.format == DataFormat::avro || is_protobuf_format(encoding.format)));
    if (option->value.empty() || !std::ranges::all_of(option->value, is_topic_character))
      return refusal(option->name.position, "{} must be a name such as 'com.example.Order'.",
                     option->name.text);
    encoding.schema_name = option->value;
  }
  if (const ast::Property* option = property_of(encoding, "SCHEMA_ID")) {
    TRY(require(*option, encoding.registry_format().has_value()));
    TRY_ASSIGN(const int64_t id, integer_property(*option, 0, INT32_MAX));
    encoding.schema_id = static_cast<int32_t>(id);
  }
  return {};
}

Result<bool> Definition::wraps_single_column(const Encoding& encoding) const {
  const bool always = is_protobuf_format(encoding.format) || encoding.format == DataFormat::delimited;
  const bool never = encoding.format == DataFormat::kafka;
  if (encoding.part == serde::RecordPart::key) return always;
  const ast::Property* given = statement_.property("WRAP_SINGLE_VALUE");
  if (!given) return always || (!never && plan_flag(environment_, "ksql.persistence.wrap.single.values"));
  const std::string word = lower_case(given->value);
  const Position position = given->name.position;
  if (word != "true" && word != "false") return refusal(position, "WRAP_SINGLE_VALUE must be true or false.");
  if (encoding.columns.size() > 1)
    return refusal(position, "WRAP_SINGLE_VALUE is only valid for a single value column.");
  const bool is_delimited = encoding.format == DataFormat::delimited;
  if (word == "true" ? never || is_delimited : is_protobuf_format(encoding.format))
    return refusal(position, "The format {} does not support WRAP_SINGLE_VALUE={}.",
                   format_name(encoding.format), word);
  return always || word == "true";
}

Result<std::optional<KnownSchema>> Definition::registered_schema(const Encoding& encoding) const {
  if (!environment_.schemas) return no_registry();
  Schemas& schemas = *environment_.schemas;
  const Result<KnownSchema> known =
      encoding.schema_id ? schemas.find(*encoding.schema_id) : schemas.latest(encoding.subject);
  if (known) return std::optional(*known);
  if (known.code() != ErrorCode::not_found) return known.error();
  if (encoding.schema_id)
    return refusal(statement_.position, "The registry has no schema with the id {}.", *encoding.schema_id);
  return std::optional<KnownSchema>();
}

Result<SqlType> Definition::registered_columns(const Encoding& encoding) const {
  const bool is_key = encoding.part == serde::RecordPart::key;
  TRY_ASSIGN(const std::optional<KnownSchema> known, registered_schema(encoding));
  // Many topics have a schema only for their values. The source then has no key column.
  if (!known && is_key) return SqlType::structure({});
  if (!known) {
    return refusal(statement_.position,
                   "The schema registry has no subject '{}'. Produce a record in the format {} first, or "
                   "list the columns.",
                   encoding.subject, format_name(encoding.format));
  }
  TRY_ASSIGN(const serde::Schema* model, model_for(encoding, *known, statement_.position));
  if (constexpr int32_t kSecondMessage[] = {1}; encoding.format == DataFormat::protobuf &&
                                                encoding.schema_name.empty() &&
                                                known->parsed->model(kSecondMessage)) {
    return refusal(statement_.position,
                   "The schema {} has several messages. Name one, as in {}_SCHEMA_FULL_NAME='{}'.", known->id,
                   is_key ? "KEY" : "VALUE", known->parsed->name());
  }
  // With a schema id the names keep their case.
  const Result<SqlType> type = infer_type(*model, known->parsed->format(), encoding.schema_id.has_value());
  if (!type)
    return refusal(statement_.position, "Cannot infer columns from the schema {}: {}", known->id,
                   type.error().message);
  TRY_ASSIGN(const bool wrapped, wraps_single_column(encoding));
  if (!wrapped) return SqlType::structure({{is_key ? "ROWKEY" : "ROWVAL", *type}});
  if (type->id() == TypeId::structure) return type;
  return refusal(statement_.position,
                 "The schema {} is not a record. Add WRAP_SINGLE_VALUE=false to read it as one column.",
                 known->id);
}

Status Definition::infer_columns(const Encoding& encoding) {
  if (!encoding.registry_format()) return {};
  const std::string_view part = serde::part_name(encoding.part);
  if (!slots_of(source_, encoding.part).empty()) {
    const ast::Property* id = property_of(encoding, "SCHEMA_ID");
    return id ? refusal(id->name.position, "{} gives the {} columns, so they cannot also be listed.",
                        id->name.text, part)
              : Status();
  }
  // The inferred columns are stored in the command as text. Applying it later needs no registry, and gives
  // the same columns even if the subject has changed.
  std::string& fact = prepared_.command.facts[fmt::format("{}.columns", part)];
  if (!replaying()) {
    TRY_ASSIGN(const SqlType registered, registered_columns(encoding));
    if (!registered.fields().empty()) fact = registered.to_string();
  }
  if (fact.empty()) return {};
  TRY_ASSIGN(const ast::Type written, parse_type(fact));
  TRY_ASSIGN(const SqlType type, resolve_type(written));
  const bool is_key = encoding.part == serde::RecordPart::key;
  const ast::ColumnRole role = !is_key         ? ast::ColumnRole::value
                               : source_.table ? ast::ColumnRole::primary_key
                                               : ast::ColumnRole::key;
  std::vector<Column> columns;
  for (const SqlField& field : type.fields()) {
    // Change data capture repeats the key in the value.
    const std::optional<size_t> same = source_.find(field.name);
    if (!same || !source_.columns[*same].is_key()) columns.push_back({field.name, field.type, role});
  }
  source_.columns.insert(is_key ? source_.columns.begin() : source_.columns.end(), columns.begin(),
                         columns.end());
  return {};
}

Status Definition::complete_encoding(Encoding& encoding) {
  const std::vector<SqlField> layout = row_layout(source_);
  encoding.columns.clear();
  for (const size_t slot : slots_of(source_, encoding.part)) encoding.columns.push_back(layout[slot]);
  TRY_ASSIGN(const bool wraps_single, wraps_single_column(encoding));
  encoding.wrapped = wraps_single || encoding.columns.size() != 1;
  const bool has_schema = encoding.registry_format() && !encoding.columns.empty();
  if (has_schema) TRY(choose_schema(encoding));
  if (const Status fits = encoding.check(); !fits) return error_at(statement_.position, fits.error().message);
  if (!has_schema) return {};
  if (property_of(encoding, "SCHEMA_ID") && encoding.schema_id) return adopt_given_schema(encoding);
  if (encoding.schema_id || source_.read_only || replaying()) return {};
  // Declaring columns for the topic of another program does not change its subject.
  if (!source_.derived) {
    TRY_ASSIGN(const std::optional<KnownSchema> known, registered_schema(encoding));
    if (known) return {};
  }
  TRY_ASSIGN(prepared_.register_schemas.emplace_back(), encoding.generate_schema());
  return {};
}

// The schema becomes a version of the topic's subject, and queries inherit the name of its message.
Status Definition::adopt_given_schema(Encoding& encoding) {
  std::string& name = prepared_.command.facts[fmt::format("{}.schema.name", serde::part_name(encoding.part))];
  if (!replaying()) {
    TRY_ASSIGN(const std::optional<KnownSchema> known, registered_schema(encoding));
    const serde::ParsedSchema& parsed = *known->parsed;
    if (encoding.format == DataFormat::protobuf) name = parsed.name();
    const Result<KnownSchema> latest = environment_.schemas->latest(encoding.subject);
    // A schema with references is not valid by itself. Its records name it by its id all the same.
    if (!source_.read_only && (!latest || latest->id != known->id) &&
        serde::parse_schema(parsed.format(), parsed.canonical_text()))
      prepared_.register_schemas.push_back({encoding.subject, parsed.format(), parsed.canonical_text()});
  }
  if (encoding.schema_name.empty()) encoding.schema_name = name;
  return {};
}

// Inserts into an existing topic use its schema if that has all the columns.
Status Definition::choose_schema(Encoding& encoding) {
  if (source_.derived && !encoding.schema_id) return {};
  TRY(encoding.type().check_limits());
  std::string& fact = prepared_.command.facts[fmt::format("{}.schema.id", serde::part_name(encoding.part))];
  if (!replaying()) {
    TRY_ASSIGN(const std::optional<KnownSchema> known, registered_schema(encoding));
    if (!known) return {};
    TRY_ASSIGN(const serde::Schema* model, model_for(encoding, *known, statement_.position));
    const SchemaMapping mapping(encoding.type(), *model);
    if (!encoding.schema_id) {
      // JSON is read without its schema, and its strings can hold numbers.
      if (const Status read = mapping.check_types(SchemaMapping::Use::read);
          !read && encoding.format != DataFormat::json_sr) {
        return refusal(statement_.position,
                       "The columns are incompatible with the subject '{}': {}. Correct the type, or leave "
                       "the columns out to infer them.",
                       encoding.subject, read.error().message);
      }
      if (const Status written = mapping.check_types(SchemaMapping::Use::write);
          !written && !source_.read_only) {
        prepared_.warnings.push_back(
            fmt::format("The columns differ from the subject '{}', so the registry may refuse inserts: {}.",
                        encoding.subject, written.error().message));
      }
    }
    if (mapping.complete()) {
      fact = std::to_string(known->id);
    } else if (encoding.schema_id) {
      return refusal(statement_.position,
                     "The schema {} has no matching field for some of the columns in {}.", known->id,
                     encoding.type().to_string());
    }
  }
  if (const Result<int64_t> id = integer_property({.value = fact}, 0, INT32_MAX))
    encoding.schema_id = static_cast<int32_t>(*id);
  return {};
}

Status Definition::check_sink(const Source& sink) const {
  for (const Encoding* encoding : {&sink.key, &sink.value}) {
    if (replaying() || !encoding->schema_id || encoding->columns.empty()) continue;
    TRY_ASSIGN(const std::optional<KnownSchema> known, registered_schema(*encoding));
    TRY_ASSIGN(const serde::Schema* model, model_for(*encoding, *known, statement_.position));
    const SchemaMapping mapping(encoding->type(), *model);
    if (const Status fits = mapping.check_types(SchemaMapping::Use::write); !fits.ok())
      return refusal(statement_.position, "No row of `{}` can be written with the schema {}: {}.", sink.name,
                     known->id, fits.error().message);
    if (const std::string field = mapping.unfilled_field(); !field.empty()) {
      return refusal(statement_.position,
                     "The schema {} requires the field `{}`, but no {} column of `{}` fills it. Add such a "
                     "column, or give the field a default.",
                     known->id, field, serde::part_name(encoding->part), sink.name);
    }
  }
  return {};
}

// A BIGINT has the unit of its field in the schema, but ROWTIME has milliseconds.
Status Definition::read_timestamp_unit() {
  const std::optional<size_t> index = source_.find(source_.timestamp_column);
  if (!index || source_.columns[*index].type.id() != TypeId::bigint) return {};
  const Encoding& encoding = source_.columns[*index].is_key() ? source_.key : source_.value;
  if (!encoding.registry_format()) return {};
  std::string& fact = prepared_.command.facts["timestamp.units"];
  if (!replaying()) {
    TRY_ASSIGN(const std::optional<KnownSchema> known, registered_schema(encoding));
    if (!known) return {};
    TRY_ASSIGN(const serde::Schema* model, model_for(encoding, *known, statement_.position));
    fact = std::to_string(SchemaMapping(encoding.type(), *model).time_units(source_.timestamp_column));
  }
  if (const Result<int64_t> units = integer_property({.value = fact}, 1, INT32_MAX))
    source_.timestamp_units = *units;
  return {};
}

}  // namespace millrace::sql
