// Debezium's ExtractNewRecordState and ByLogicalTableRouter.
#include "base/strings/text.h"
#include "platform/connect/api/change_event.h"
#include "platform/connect/api/names.h"
#include "platform/connect/transforms/change_event.h"
#include "platform/connect/transforms/renaming.h"

namespace millrace::connect::transforms {
namespace {

// clang-format off
constexpr service::Option kNewStateOptions[] = {
  {.name = "delete.tombstone.handling.mode", .type = service::OptionType::choice, .default_value = "tombstone",
   .allowed = "tombstone,delete-to-tombstone,drop,rewrite,rewrite-with-tombstone",
   .doc = "What a delete and its tombstone become: one tombstone (the first two), nothing, the old row with `__deleted`, or that and a tombstone."},
  {.name = "delete.handling.mode", .type = service::OptionType::choice, .allowed = "drop,rewrite,none",
   .doc = "The older key for the delete alone. `none` makes it a tombstone, which is the default unless `drop.tombstones=false`."},
  {.name = "drop.tombstones", .type = service::OptionType::flag, .default_value = "true", .doc = "The older key for the tombstone that follows a delete."},
  {.name = "drop.deletes", .type = service::OptionType::flag, .default_value = "false", .doc = "The oldest: `true` is `delete.handling.mode=drop`."},
  {.name = "add.fields", .doc = "Fields of the event to add to the row, separated by commas: `op`, `table`, `source.ts_ms`, `op:name`."},
  {.name = "add.fields.prefix", .default_value = "__", .doc = "Precedes their names."},
  {.name = "add.source.fields", .doc = "The older key for fields of `source`."},
  {.name = "add.headers", .doc = "Like `add.fields`, but as headers."},
  {.name = "add.headers.prefix", .default_value = "__", .doc = "Precedes their names."},
  {.name = "operation.header", .type = service::OptionType::flag, .default_value = "false", .doc = "The older key for a header `__debezium-operation`."},
  {.name = "route.by.field", .doc = "A text column whose value becomes the topic."},
  kReplaceNull};

constexpr service::Option kLogicalTableOptions[] = {
  {.name = "topic.regex", .required = true, .doc = "The records of a topic that matches as a whole go to another topic."},
  {.name = "topic.replacement", .required = true, .doc = "That topic, with `$1` for a group. The schemas are named after it."},
  {.name = "key.enforce.uniqueness", .type = service::OptionType::flag, .default_value = "true",
   .doc = "Adds a field to the key, so that equal keys of different tables stay different."},
  {.name = "key.field.name", .default_value = kPhysicalTableField, .doc = "The name of that field. Its value is the old topic."},
  {.name = "key.field.regex", .doc = "If the old topic matches, the value is `key.field.replacement` instead."},
  {.name = "key.field.replacement", .doc = "With `$1` for a group."},
  {.name = "schema.name.adjustment.mode", .type = service::OptionType::choice, .default_value = "none", .allowed = "none,avro,avro_unicode",
   .doc = "As the connectors' key of this name."}};
// clang-format on

/// A field of the envelope, of its `source` or of its `transaction`, and its new name.
struct EventField {
  static EventField parse(std::string_view item, const std::string& prefix) {
    std::string_view path = trim(take_until(item, ':'));
    EventField out{.name = std::string(trim(item).empty() ? path : trim(item))};
    if (trim(item).empty()) std::ranges::replace(out.name, '.', '_');
    out.name.insert(0, prefix);
    if (path.contains('.')) {
      out.part = take_until(path, '.');
    } else if (path == "id" || path == "total_order" || path == "data_collection_order") {
      out.part = "transaction";
    } else if (path != "op" && path != "ts_ms" && path != "ts_us" && path != "ts_ns") {
      out.part = "source";
    }
    out.field = path;
    return out;
  }

  std::string name;
  std::string part{};  ///< empty for the envelope itself
  std::string field{};
};

class ExtractNewRecordState final : public Transform {
 public:
  Status configure(const service::Options& options, Context& context) {
    context_ = &context;
    const std::string mode = options.text("delete.tombstone.handling.mode");
    const bool is_old = !options.is_set("delete.tombstone.handling.mode") &&
                        (options.is_set("delete.handling.mode") || options.is_set("drop.tombstones") ||
                         options.is_set("drop.deletes"));
    std::string old_mode = options.text("delete.handling.mode");
    if (old_mode.empty()) {
      const bool drops =
          options.is_set("drop.deletes") ? options.flag("drop.deletes") : !options.flag("drop.tombstones");
      old_mode = drops ? "drop" : "none";
    }
    rewrites_ = (is_old ? old_mode : mode).starts_with("rewrite");
    drops_deletes_ = (is_old ? old_mode : mode) == "drop";
    drops_tombstones_ = is_old ? options.flag("drop.tombstones") : mode != "rewrite-with-tombstone";
    replaces_null_ = options.flag(kReplaceNull.name);
    topic_field_ = trim(options.text("route.by.field"));
    const auto prefix = [&](std::string_view key) {
      return options.settings().text(key, "__");
    };  // can be empty
    for (const std::string& item : options.list("add.fields"))
      fields_.push_back(EventField::parse(item, prefix("add.fields.prefix")));
    for (const std::string& item : options.list("add.source.fields"))
      fields_.push_back({"__" + item, "source", item});
    for (const std::string& item : options.list("add.headers"))
      headers_.push_back(EventField::parse(item, prefix("add.headers.prefix")));
    if (options.flag("operation.header")) headers_.push_back({"__debezium-operation", "", "op"});
    return {};
  }

  Result<bool> apply(Record& record, Arena& arena) override {
    const Value event = record.value.value;
    if (event.is_null()) return keeps_tombstone(record) && add_tombstone_headers(record, arena);
    deleted_.reset();
    TRY_ASSIGN(const Plan* const plan,
               plans_.find(record.value.schema, [&] { return make_plan(record.value.schema); }));
    if (!plan->envelope) return true;
    const std::string_view operation = plan->envelope->operation(event);
    const bool is_delete = operation == "d";
    if (operation == "t" && !tombstones_follow(record) && !(drops_deletes_ && drops_tombstones_))
      return bad_record(
          "the table was truncated, and its rows have no tombstones, so a copy would keep them. To accept "
          "that, add t to skipped.operations of the source, or drop the event with a Filter");
    if (operation == "t" || (is_delete && drops_deletes_)) return false;
    if (is_delete && drops_tombstones_) {
      deleted_arena_.reset();
      deleted_ = {deleted_arena_.string(record.topic).as_string(), deleted_arena_.clone(record.key.value)};
    }

    const std::span<Header> headers = more_headers(record, headers_.size(), arena);
    for (size_t i = 0; i < headers.size(); ++i)
      headers[i] = {headers_[i].name, {plan->headers[i].schema, plan->headers[i].in(event)}};
    const Value row = event[is_delete ? plan->envelope->before : plan->envelope->after];
    if (plan->topic_field && record.origin.where != nullptr && leaves_topic(*plan, event, record.key))
      return wrong_setting(
          "route.by.field",
          "the row may have had another value, and would stay in that target. Route the rows in the "
          "source connector, which deletes them from their former topic");
    if (plan->topic_field && !row.is_null() && !row[*plan->topic_field].is_null())
      TRY(route(record, row[*plan->topic_field].as_string(), arena));
    // Without a schema, too: with one, JsonConverter would write `null`, and compaction would keep the key.
    record.value = row.is_null() || (is_delete && !rewrites_)
                       ? Datum()
                       : Datum{plan->schema, extended(*plan, event, row, is_delete, arena)};
    return true;
  }

 private:
  struct Place {
    Value in(Value event) const {
      const Value holder = part ? event[*part] : event;
      return holder.is_null() ? holder : holder[field];
    }

    std::optional<size_t> part;
    size_t field;
    const Schema* schema;
  };
  struct Plan {
    std::optional<Envelope> envelope;
    const Schema* schema = nullptr;
    std::vector<Place> fields{};
    std::vector<Place> headers{};
    std::optional<size_t> topic_field{};
  };

  Result<Place> place_of(const Schema& envelope, const EventField& wanted) const {
    const Schema* holder = &envelope;
    std::optional<size_t> part;
    if (!wanted.part.empty()) {
      TRY_ASSIGN(part, index_of(envelope, wanted.part));
      TRY_ASSIGN(holder, struct_of(*envelope.fields[*part].schema));
    }
    TRY_ASSIGN(const size_t field, index_of(*holder, wanted.field));
    return Place{part, field, context_->schemas().optional(holder->fields[field].schema)};
  }

  Result<Plan> make_plan(const Schema* schema) const {
    Plan plan{Envelope::of(schema)};
    if (!plan.envelope) return plan;
    Schemas& schemas = context_->schemas();
    const Schema& row = required(*plan.envelope->row);
    Schema wider = basics_of(row);
    wider.fields = row.fields;
    if (rewrites_) TRY(add_field(wider, "__deleted", schemas.optional(schemas.primitive(Type::string))));
    for (const EventField& field : fields_) {
      TRY_ASSIGN(const Place place, place_of(required(*schema), field));
      TRY(add_field(wider, field.name, place.schema));
      plan.fields.push_back(place);
    }
    for (const EventField& header : headers_) {
      TRY_ASSIGN(const Place place, place_of(required(*schema), header));
      plan.headers.push_back(place);
    }
    plan.schema = schemas.add(std::move(wider));
    if (topic_field_.empty()) return plan;
    TRY_ASSIGN(plan.topic_field, index_of(row, topic_field_));
    if (required(*row.fields[*plan.topic_field].schema).type != Type::string)
      return bad_record("route.by.field: {} is not a string", topic_field_);
    return plan;
  }

  /// In a sink, where one record cannot become two. PostgreSQL may log only the key of the old row.
  bool leaves_topic(const Plan& plan, Value event, Datum key) const {
    const std::string_view operation = plan.envelope->operation(event);
    if ((operation != "u" && operation != "d") || member_of(key, topic_field_)) return false;
    const Value before = event[plan.envelope->before], after = event[plan.envelope->after];
    if (before.is_null()) return true;
    const Value former = before[*plan.topic_field];
    return after.is_null() ? former.is_null() : former != after[*plan.topic_field];
  }

  Value extended(const Plan& plan, Value event, Value row, bool is_delete, Arena& arena) const {
    if (!rewrites_ && fields_.empty() && !replaces_null_) return row;
    const std::span<Value> values = arena.values(plan.schema->fields.size());
    size_t at = 0;
    for (; at < row.items().size(); ++at)
      values[at] = or_default(*plan.schema->fields[at].schema, row[at], replaces_null_);
    if (rewrites_) values[at++] = Value::string(is_delete ? "true" : "false");
    for (const Place& place : plan.fields) values[at++] = place.in(event);
    return Value::record(values);
  }

  /// Only the tombstone of a delete that has just passed says nothing new. Others come alone: after TRUNCATE, from a
  /// repair, or because compaction has removed the delete.
  bool keeps_tombstone(const Record& record) {
    if (!drops_tombstones_) return true;
    const auto deleted = std::exchange(deleted_, std::nullopt);
    return !drops_deletes_ &&
           !(deleted && deleted->first == record.topic && deleted->second == record.key.value);
  }

  /// A tombstone has no envelope; only its operation is known.
  bool add_tombstone_headers(Record& record, Arena& arena) const {
    for (const EventField& header : headers_) {
      if (header.part.empty() && header.field == "op")
        more_headers(record, 1, arena)[0] = {header.name, {nullptr, Value::string("d")}};
    }
    return true;
  }

  Context* context_ = nullptr;
  bool rewrites_ = false;
  bool drops_deletes_ = false;
  bool drops_tombstones_ = false;
  bool replaces_null_ = false;
  std::optional<std::pair<std::string_view, Value>>
      deleted_;  // the topic and the key, if the last record was a delete
  Arena deleted_arena_;
  std::string topic_field_;
  std::vector<EventField> fields_;
  std::vector<EventField> headers_;
  Plans<Plan> plans_;
};

class ByLogicalTableRouter final : public Transform {
 public:
  Status configure(const service::Options& options, Context& context) {
    schemas_ = &context.schemas();
    name_mode_ = options.text("schema.name.adjustment.mode");
    if (options.flag("key.enforce.uniqueness")) key_field_ = trim(options.text("key.field.name"));
    if (options.is_set("key.field.regex")) {
      if (!options.is_set("key.field.replacement"))
        return wrong_setting("key.field.replacement", "key.field.regex needs it");
      TRY(key_renaming_.emplace().configure(options, "key.field.regex", "key.field.replacement"));
    }
    return topic_renaming_.configure(options, "topic.regex", "topic.replacement");
  }

  Result<bool> apply(Record& record, Arena& arena) override {
    const std::string_view old_topic = record.topic;
    const std::optional<std::string>& topic = topic_renaming_.apply(old_topic);
    if (!topic) return true;
    TRY(route(record, *topic, arena));
    Renamed& known = *renamed_.find(*topic, [](re2::StringPiece) { return std::make_unique<Renamed>(); });
    if (!record.value.value.is_null()) {
      TRY_ASSIGN(const Schema** const envelope, known.values.find(record.value.schema, [&] {
        return renamed_envelope(record.value.schema, *topic);
      }));
      if (*envelope == nullptr) return true;  // a heartbeat, a schema change or a transaction
      record.value.schema = *envelope;
    }
    if (record.key.value.kind() != Kind::record) return true;
    TRY_ASSIGN(const Schema** const key,
               known.keys.find(record.key.schema, [&] { return renamed_key(*record.key.schema, *topic); }));
    const std::span<Value> fields = arena.values((*key)->fields.size());
    std::ranges::copy(record.key.value.items(), fields.begin());
    if (!key_field_.empty())
      fields.back() =
          arena.string(key_renaming_ ? key_renaming_->apply(old_topic).value_or(std::string(old_topic))
                                     : std::string(old_topic));
    record.key = {*key, Value::record(fields)};
    return true;
  }

 private:
  struct Renamed {
    Plans<const Schema*> keys;
    Plans<const Schema*> values;  ///< null for what is no envelope
  };

  Schema renamed(const Schema& schema, const std::string& name) const {
    Schema copy = required(schema);
    copy.name = adjusted_name(name, name_mode_, true);
    return copy;
  }

  Result<const Schema*> renamed_envelope(const Schema* schema, const std::string& topic) const {
    const std::optional<Envelope> envelope = Envelope::of(schema);
    if (!envelope) return static_cast<const Schema*>(nullptr);
    Schema copy = renamed(*schema, topic + ".Envelope");
    copy.fields[envelope->before].schema = copy.fields[envelope->after].schema =
        schemas_->optional(schemas_->add(renamed(*envelope->row, topic + ".Value")));
    return schemas_->add(std::move(copy));
  }

  Result<const Schema*> renamed_key(const Schema& schema, const std::string& topic) const {
    Schema copy = renamed(schema, topic + ".Key");
    copy.default_value.reset();
    if (!key_field_.empty()) TRY(add_field(copy, key_field_, schemas_->primitive(Type::string)));
    return schemas_->add(std::move(copy));
  }

  Schemas* schemas_ = nullptr;
  std::string name_mode_;
  std::string key_field_;  // empty if none is added
  Renaming topic_renaming_;
  std::optional<Renaming> key_renaming_;
  TopicCache<std::unique_ptr<Renamed>> renamed_;  // by the new topic
};

}  // namespace

void add_change_event_transforms(Plugins& plugins) {
  for (const bool has_old_name : {false, true}) {
    plugins.transforms.push_back(
        {{.class_name = has_old_name ? "io.debezium.transforms.UnwrapFromEnvelope"
                                     : "io.debezium.transforms.ExtractNewRecordState",
          .summary = has_old_name ? "`ExtractNewRecordState` under its name before 2019."
                                  : "Replaces a change event by the row after the change.",
          .options = kNewStateOptions},
         make_configured<ExtractNewRecordState>});
  }
  plugins.transforms.push_back({{.class_name = "io.debezium.transforms.ByLogicalTableRouter",
                                 .other_names = {"io.debezium.transforms.ToLogicalTopicRouter"},
                                 .summary = "Sends the change events of several tables to one topic.",
                                 .options = kLogicalTableOptions,
                                 .ignored = "logical.table.cache.size"},
                                make_configured<ByLogicalTableRouter>});
}

}  // namespace millrace::connect::transforms
