// Debezium's outbox router: an insert into the outbox table becomes the message that the application has put there.
#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/connect/api/change_event.h"
#include "platform/connect/transforms/change_event.h"
#include "platform/connect/transforms/renaming.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/document.h"

namespace millrace::connect::transforms {
namespace {

// clang-format off
constexpr service::Option kOutboxOptions[] = {
  {.name = "table.field.event.id", .default_value = "id", .doc = "The column for the header `id`."},
  {.name = "table.field.event.key", .default_value = "aggregateid", .older_name = "table.field.event.payload.id", .doc = "The column for the key."},
  {.name = "table.field.event.payload", .default_value = "payload", .doc = "The column for the value."},
  {.name = "table.field.event.timestamp", .doc = "The column for the record's timestamp. By default the time at which the change was read."},
  {.name = "table.field.event.schema.version", .doc = "An integer column for the version of the value's schema, if that is a struct."},
  {.name = "table.fields.additional.placement",
   .doc = "Further columns, separated by commas: `COLUMN:header`, `COLUMN:envelope` (the value becomes a struct with `payload`) or "
          "`COLUMN:partition`, each with an optional `:NAME`."},
  {.name = "table.fields.additional.error.on.missing", .type = service::OptionType::flag, .default_value = "true",
   .doc = "If false, a further column that the table lacks is left out."},
  {.name = "table.expand.json.payload", .type = service::OptionType::flag, .default_value = "false",
   .doc = "A payload that is a JSON object becomes a struct. Another payload stays a string, as does one with an array of mixed types or a number that a double would round."},
  {.name = "table.json.payload.null.behavior", .type = service::OptionType::choice, .default_value = "ignore", .allowed = "ignore,optional_bytes",
   .doc = "Whether a member that is null is left out of that struct, or is optional bytes."},
  {.name = "table.op.invalid.behavior", .type = service::OptionType::choice, .default_value = "fatal", .allowed = "warn,error,fatal",
   .doc = "An update of the outbox is an invalid record; with `warn` or `error` it is logged and dropped. Deletes are dropped."},
  {.name = "route.by.field", .default_value = "aggregatetype", .doc = "The text column from which the topic is made."},
  {.name = "route.topic.regex", .default_value = "(?<routedByValue>.*)", .doc = "If its value matches, the topic is the replacement; otherwise the value."},
  {.name = "route.topic.replacement", .default_value = "outbox.event.${routedByValue}", .doc = "With `$1` or `${name}` for a group."},
  {.name = "route.tombstone.on.empty.payload", .type = service::OptionType::flag, .default_value = "false",
   .doc = "An empty payload gives a tombstone. NULL always does, unless the value is a struct."}};
// clang-format on

/// A JSON document as a struct, all of whose parts are optional.
class JsonExpansion {
 public:
  JsonExpansion(Schemas& schemas, bool keeps_null) : schemas_(schemas), keeps_null_(keeps_null) {}

  /// The schema that fits all `samples`; null if they are only nulls and empty arrays. Error: they have no common type.
  Result<const Schema*> schema_of(const std::vector<const serde::Json*>& samples, const std::string& name) {
    Schema schema;
    std::vector<const serde::Json*> items;
    std::vector<std::pair<std::string, std::vector<const serde::Json*>>> members;
    std::map<std::string, size_t> member_indexes;
    for (const serde::Json* sample : samples) {
      const Type type = type_of(*sample);
      const auto is_number = [](Type t) { return t >= Type::int32 && t <= Type::float64; };
      if (type == Type::null) continue;
      if (schema.type != Type::null && schema.type != type && !(is_number(type) && is_number(schema.type)))
        return bad_record("the values of {} in the payload have different types", bounded_text(name));
      schema.type = std::max(schema.type, type);
      for (auto item = sample->begin(); sample->is_structured() && item != sample->end(); ++item) {
        if (type == Type::array) {
          items.push_back(&*item);
          continue;
        }
        const auto [index, is_new] = member_indexes.try_emplace(item.key(), members.size());
        if (is_new) members.push_back({item.key(), {}});
        members[index->second].second.push_back(&*item);
      }
    }
    if (schema.type == Type::array) {
      TRY_ASSIGN(schema.element, schema_of(items, name));
      if (schema.element == nullptr) schema.type = Type::null;
      const bool has_null =
          std::ranges::any_of(items, [](const serde::Json* item) { return item->is_null(); });
      if (schema.element != nullptr && required(*schema.element).type == Type::record && !has_null)
        schema.element = &required(*schema.element);  // as in Debezium
    }
    if (schema.type == Type::record) schema.name = name;
    for (const auto& [member, values] : members) {
      if (name.size() + member.size() > kNameBytesMax)
        return bad_record("the names in the payload are too long");
      TRY_ASSIGN(const Schema* field, schema_of(values, name + "." + member));
      if (field != nullptr) schema.fields.push_back({member, field});
    }
    if (schema.type == Type::null && keeps_null_ && !samples.empty() && samples[0]->is_null())
      schema.type = Type::bytes;
    return schema.type == Type::null ? nullptr : schemas_.optional(schemas_.add(std::move(schema)));
  }

  /// `json` was a sample of `schema`. Error: it would have too many values, or a rounded number.
  Result<Value> value_of(const serde::Json& json, const Schema& optional, Arena& arena) {
    const Schema& schema = required(optional);
    if (json.is_null() || schema.type == Type::bytes) return Value();
    if (json.is_string()) return arena.string(json.get_ref<const std::string&>());
    if (json.is_boolean()) return Value::boolean(json.get<bool>());
    if (schema.type == Type::float64) {
      const std::string number = serde::dump_exact(json);
      if (serde::real_loses_digits<double>(number)) return bad_record("a double would round a number");
      return Value::real(parse_real(number).value_or(0));
    }
    if (json.is_number()) return Value::integer(json.get<int64_t>());
    const size_t count = json.is_array() ? json.size() : schema.fields.size();
    value_count_ += count;
    if (value_count_ > kValuesMax) return bad_record("the payload has too many values");
    const std::span<Value> values = arena.values(count);
    for (size_t i = 0; i < count; ++i) {
      const serde::Json* part = json.is_array() ? &json[i] : serde::find_member(json, schema.fields[i].name);
      if (part == nullptr) continue;
      TRY_ASSIGN(values[i],
                 value_of(*part, json.is_array() ? *schema.element : *schema.fields[i].schema, arena));
    }
    return json.is_array() ? Value::array(values) : Value::record(values);
  }

 private:
  static constexpr size_t kNameBytesMax = 1000;
  static constexpr size_t kValuesMax = 1'000'000;

  static Type type_of(const serde::Json& json) {
    if (json.is_binary() || (json.is_number_unsigned() && json.get<uint64_t>() > INT64_MAX))
      return Type::float64;
    if (json.is_number())
      return serde::in_range(Type::int32, json.get<int64_t>()) ? Type::int32 : Type::int64;
    return json.is_object()    ? Type::record
           : json.is_array()   ? Type::array
           : json.is_string()  ? Type::string
           : json.is_boolean() ? Type::boolean
                               : Type::null;
  }

  Schemas& schemas_;
  const bool keeps_null_;
  size_t value_count_ = 0;
};

class OutboxRouter final : public Transform {
 public:
  Status configure(const service::Options& options, Context& context) {
    constexpr std::string_view kPlacementKey = "table.fields.additional.placement";
    context_ = &context;
    id_ = options.text("table.field.event.id");
    key_ = options.text("table.field.event.key");
    payload_ = options.text("table.field.event.payload");
    timestamp_ = options.text("table.field.event.timestamp");
    version_ = options.text("table.field.event.schema.version");
    topic_ = options.text("route.by.field");
    expands_ = options.flag("table.expand.json.payload");
    keeps_null_ = options.text("table.json.payload.null.behavior") == "optional_bytes";
    refuses_updates_ = options.text("table.op.invalid.behavior") == "fatal";
    needs_all_ = options.flag("table.fields.additional.error.on.missing");
    empty_is_tombstone_ = options.flag("route.tombstone.on.empty.payload");
    for (const std::string& item : options.list(kPlacementKey)) {
      std::string_view rest = item;
      Placement& placed = placements_.emplace_back();
      placed.column = take_until(rest, ':');
      placed.place = lower_case(take_until(rest, ':'));
      placed.name = rest.empty() ? placed.column : rest;
      if (placed.place != "header" && placed.place != "envelope" && placed.place != "partition")
        return wrong_setting(
            kPlacementKey,
            "expected COLUMN:header, COLUMN:envelope or COLUMN:partition, and optionally :NAME");
      has_envelope_ = has_envelope_ || placed.place == "envelope";
    }
    return renaming_.configure(options, "route.topic.regex", "route.topic.replacement");
  }

  Result<bool> apply(Record& record, Arena& arena) override {
    const Datum event = record.value;
    if (event.value.is_null()) return false;
    TRY_ASSIGN(const std::optional<Envelope>* const envelope,
               envelopes_.find(event.schema, [&]() -> Result<std::optional<Envelope>> {
                 return Envelope::of(event.schema);
               }));
    if (!*envelope) return true;
    const std::string_view operation = (*envelope)->operation(event.value);
    if (operation == "u" && refuses_updates_)
      return bad_record(
          "a row of the outbox was updated, and only inserts become messages. If the application only marks "
          "rows as sent, set the transform's table.op.invalid.behavior=warn");
    if (operation == "u")
      context_->trace().warn("dropping an update of the outbox in topic {}", record.topic);
    const Datum row{(*envelope)->row, event.value[(*envelope)->after]};
    if (operation == "u" || row.value.is_null()) return false;

    TRY_ASSIGN(const Datum topic, column(row, topic_));
    if (topic.value.kind() != Kind::string)
      return bad_record("the column {} of the outbox has no text for the topic", topic_);
    const std::string routed_by =
        has_envelope_ ? fmt::format("{}.{}", record.topic, topic.value.as_string()) : "";
    const std::optional<std::string>& renamed = renaming_.apply(topic.value.as_string());
    TRY(route(record, renamed ? *renamed : topic.value.as_string(), arena));
    TRY_ASSIGN(record.key, column(row, key_));
    TRY_ASSIGN(const Datum id, column(row, id_));
    more_headers(record, 1, arena)[0] = {"id", id};
    TRY_ASSIGN(const Datum time, timestamp_.empty() ? column(event, "ts_ms") : column(row, timestamp_));
    TRY_ASSIGN(record.timestamp_ms, millis_of(time));
    record.partition.reset();
    TRY_ASSIGN(record.value, payload_of(row, arena));
    TRY(place_columns(row, routed_by, record, arena));
    return true;
  }

 private:
  struct Placement {
    std::string column;
    std::string place;
    std::string name;
  };

  static Result<Datum> column(Datum row, const std::string& name) {
    const std::optional<Datum> found = member_of(row, name);
    if (!found) return bad_record("the outbox has no column {}", name);
    return *found;
  }

  Result<int64_t> millis_of(Datum time) const {
    if (time.value.is_null() || required(*time.schema).type != Type::int64 || time.value.as_integer() < 0)
      return bad_record("the column {} of the outbox has no timestamp without a zone, and no milliseconds",
                        timestamp_);
    const std::optional<TimeType> type = field_time_type(*time.schema);
    const int64_t number = time.value.as_integer();
    if (type) return type->to_ms(number);
    // No other unit gives a time of an event in this range, which has the years from 1973 to 5138.
    if (number < 100'000'000'000 || number >= 100'000'000'000'000)
      return bad_record(
          "the column {} of the outbox has a number that is not in milliseconds; use a timestamp",
          timestamp_);
    return number;
  }

  /// Without a schema for a tombstone.
  Result<Datum> payload_of(Datum row, Arena& arena) const {
    TRY_ASSIGN(const Datum payload, column(row, payload_));
    const bool is_text = payload.value.kind() == Kind::string;
    const bool is_empty = payload.value.is_null() || (is_text && trim(payload.value.as_string()).empty());
    if ((is_empty && empty_is_tombstone_) || (payload.value.is_null() && !has_envelope_)) return Datum();
    if (!expands_ || !is_text) return payload;
    const Result<serde::Json> json =
        serde::parse_exact(payload.value.as_string(), {.depth_max = kSchemaDepthMax / 2});
    if (!json.ok() || !json->is_object()) return payload;
    JsonExpansion expansion(context_->schemas(), keeps_null_);
    const Result<const Schema*> schema = expansion.schema_of({&*json}, payload_);
    const Result<Value> value = schema.ok() ? expansion.value_of(*json, **schema, arena) : schema.error();
    if (value.ok()) return Datum{*schema, *value};
    context_->trace().warn("leaving a payload of the outbox as a string: {}", value.error().message);
    return payload;
  }

  Status place_columns(Datum row, std::string_view routed_by, Record& record, Arena& arena) const {
    Schema schema{.type = Type::record,
                  .name = fmt::format("{}.Value", routed_by),
                  .fields = {{payload_, record.value.schema}}};
    std::vector<Value> values{record.value.value};
    for (const Placement& placed : placements_) {
      if (!needs_all_ && !member_of(row, placed.column)) continue;
      TRY_ASSIGN(const Datum datum, column(row, placed.column));
      if (placed.place == "header") {
        more_headers(record, 1, arena)[0] = {placed.name, datum};
      } else if (placed.place == "envelope") {
        TRY(add_field(schema, placed.name, datum.schema));
        values.push_back(datum.value);
      } else if (datum.value.kind() == Kind::integer &&
                 serde::in_range(Type::int32, datum.value.as_integer())) {
        record.partition = static_cast<int32_t>(datum.value.as_integer());
      } else if (!datum.value.is_null()) {
        return bad_record("the column {} of the outbox does not contain a partition number", placed.column);
      }
    }
    if (!has_envelope_ || record.value.schema == nullptr) return {};
    if (!version_.empty()) {
      TRY_ASSIGN(const Datum version, column(row, version_));
      if (version.value.kind() == Kind::integer)
        set_version(schema, static_cast<int32_t>(version.value.as_integer()));
    }
    record.value = {context_->schemas().add(std::move(schema)), Value::record(arena.copy(values))};
    return {};
  }

  Context* context_ = nullptr;
  // Names of columns.
  std::string id_, key_, payload_, timestamp_, version_, topic_;
  std::vector<Placement> placements_;
  bool has_envelope_ = false;
  bool needs_all_ = true;
  bool expands_ = false;
  bool keeps_null_ = false;
  bool refuses_updates_ = false;
  bool empty_is_tombstone_ = false;
  Renaming renaming_;
  Plans<std::optional<Envelope>> envelopes_;
};

}  // namespace

void add_outbox_router(Plugins& plugins) {
  plugins.transforms.push_back(
      {{.class_name = "io.debezium.transforms.outbox.EventRouter",
        .summary = "Creates a message from each row that is inserted into an outbox table.",
        .options = kOutboxOptions,
        .ignored = "table.field.event.type,tracing.*"},
       make_configured<OutboxRouter>});
}

}  // namespace millrace::connect::transforms
