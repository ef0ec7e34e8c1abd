// The transforms that add, remove, hide or copy fields: InsertField, ReplaceField, MaskField, HeaderFrom, ValueToKey.

#include <algorithm>

#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/connect/transforms/part_transform.h"
#include "platform/connect/transforms/required_names.h"
#include "platform/serde/decimal.h"
#include "platform/serde/hash_map_order.h"
#include "platform/serde/scalar_text.h"

namespace millrace::connect::transforms {
namespace {

using service::Option;

/// A struct made of some fields of another.
struct Selection {
  const Schema* schema = nullptr;
  std::vector<size_t> indexes{};
};

// The first five rows are in the order of the inserted fields.
constexpr Option kInsertOptions[] = {
    {.name = "topic.field",
     .doc = "The name of a new field for the topic. Like the others, it is optional unless `!` follows the "
            "name."},
    {.name = "partition.field", .doc = "The name of a new field for the partition."},
    {.name = "offset.field", .doc = "The name of a new field for the offset. Only for sinks."},
    {.name = "timestamp.field", .doc = "The name of a new field for the record's timestamp."},
    {.name = "static.field", .doc = "The name of a new field for `static.value`."},
    {.name = "static.value", .doc = "The text in `static.field`."},
    kReplaceNull};

class InsertField final : public PartTransform {
  enum Source : uint8_t { topic, partition, offset, timestamp, constant };
  struct Insertion {
    Source source;
    std::string name;
    const Schema* schema;
  };

  Status configure(const service::Options& options) override {
    const Schema* text = schemas().primitive(Type::string);
    const Schema* types[] = {text, schemas().primitive(Type::int32), schemas().primitive(Type::int64),
                             schemas().timestamp(), text};
    for (const Source source : {topic, partition, offset, timestamp, constant}) {
      std::string name(trim(options.text(kInsertOptions[source].name)));
      if (name.empty()) continue;
      const bool optional = !name.ends_with('!');
      if (!optional || name.ends_with('?')) name.pop_back();
      insertions_.push_back({source, std::move(name), schemas().optional(types[source], optional)});
    }
    if (insertions_.empty()) return wrong_setting("static.field", "no field to insert is set");
    if ((insertions_.back().source == constant) != options.is_set("static.value"))
      return wrong_setting("static.value", "static.field and static.value must be set together");
    constant_ = trim(options.text("static.value"));
    return {};
  }

  Result<Value> value_of(Source source, const Record& record) const {
    if (source == topic || source == constant)
      return Value::string(source == topic ? record.topic : constant_);
    if (source == partition) return record.partition ? Value::integer(*record.partition) : Value();
    if (source == timestamp) return record.timestamp_ms ? Value::integer(*record.timestamp_ms) : Value();
    if (record.origin.fetched == nullptr) return bad_record("offset.field is only for sinks");
    return Value::integer(record.origin.fetched->offset);
  }

  Result<const Schema*> plan(const Schema& schema) const {
    TRY_ASSIGN(const Schema* type, struct_of(schema));
    Schema out = basics_of(*type);
    out.fields = type->fields;
    for (const Insertion& insertion : insertions_) TRY(add_field(out, insertion.name, insertion.schema));
    return schemas().add(std::move(out));
  }

  Status change(Datum& datum, Record& record, Arena& arena) override {
    if (datum.value.is_null()) return {};
    if (datum.schema == nullptr) {
      TRY_ASSIGN(MapEditor map, MapEditor::copy(datum.value, insertions_.size(), arena));
      for (const Insertion& insertion : insertions_) {
        TRY_ASSIGN(const Value value, value_of(insertion.source, record));
        if (!value.is_null()) map.put(insertion.name, value);
      }
      datum.value = map.value();
      return {};
    }
    TRY_ASSIGN(const Schema** schema, plans_.find(datum.schema, [&] { return plan(*datum.schema); }));
    const std::span<Value> fields = fields_of(datum, arena, insertions_.size());
    for (size_t i = fields.size() - insertions_.size(); const Insertion& insertion : insertions_) {
      TRY_ASSIGN(fields[i], value_of(insertion.source, record));
      if (fields[i++].is_null() && !is_optional(*insertion.schema))
        return bad_record("the record has no value for the required field '{}'", insertion.name);
    }
    datum = {*schema, Value::record(fields)};
    return {};
  }

  std::vector<Insertion> insertions_;
  std::string constant_;
  Plans<const Schema*> plans_;
};

constexpr Option kNowFieldOptions[] = {
    {.name = "fields", .required = true, .doc = "The fields to add or replace, separated by commas."}};

class TimestampNowField final : public PartTransform {
  Status configure(const service::Options& options) override {
    names_ = options.list("fields");
    return {};
  }

  Result<Selection> plan(const Schema& schema) const {
    TRY_ASSIGN(const Schema* type, struct_of(schema));
    Schema out = basics_of(*type);
    out.fields = type->fields;
    Selection stamped;
    for (const std::string& name : names_) {
      const size_t index = stamped.indexes.emplace_back(out.find(name).value_or(out.fields.size()));
      if (index == out.fields.size()) out.fields.emplace_back();
      out.fields[index] = {.name = name, .schema = schemas().timestamp()};
    }
    stamped.schema = schemas().add(std::move(out));
    return stamped;
  }

  Status change(Datum& datum, Record&, Arena& arena) override {
    if (datum.value.is_null()) return {};
    const Value now = Value::integer(context().wall_ms());
    if (datum.schema == nullptr) {
      TRY_ASSIGN(MapEditor map, MapEditor::copy(datum.value, names_.size(), arena));
      for (const std::string& name : names_) map.put(name, now);
      datum.value = map.value();
      return {};
    }
    TRY_ASSIGN(const Selection* stamped, plans_.find(datum.schema, [&] { return plan(*datum.schema); }));
    const std::span<Value> fields =
        fields_of(datum, arena, stamped->schema->fields.size() - datum.value.items().size());
    for (const size_t index : stamped->indexes) fields[index] = now;
    datum = {stamped->schema, Value::record(fields)};
    return {};
  }

  std::vector<std::string> names_;
  Plans<Selection> plans_;
};

constexpr Option kReplaceOptions[] = {
    {.name = "exclude", .older_name = "blacklist", .doc = "The fields to remove, separated by commas."},
    {.name = "include", .older_name = "whitelist", .doc = "If set, only these fields are kept."},
    {.name = "renames", .doc = "`OLD:NEW`, separated by commas."},
    kOptionalNames,
    kReplaceNull};

class ReplaceField final : public PartTransform {
  bool hides() const override { return !excluded_.empty() || !included_.empty(); }
  bool would_hide(const Record& record) const override {
    return included_.empty() ? has_any_name(part_of(record), excluded_) : !part_of(record).value.is_null();
  }

  Status configure(const service::Options& options) override {
    excluded_ = options.list("exclude");
    included_ = options.list("include");
    required_ = {options, "exclude"};
    required_by_schema_ = {options, "include"};
    TRY_ASSIGN(renames_, pairs_of(options, "renames"));
    std::ranges::reverse(renames_);  // the last one for a name counts
    return {};
  }

  bool keeps(std::string_view name) const {
    return !std::ranges::contains(excluded_, name) &&
           (included_.empty() || std::ranges::contains(included_, name));
  }

  std::string_view renamed(std::string_view name) const {
    const auto found = std::ranges::find(renames_, name, &Parameters::value_type::first);
    return found == renames_.end() ? name : found->second;
  }

  Result<Selection> plan(const Schema& schema, std::string_view topic) const {
    TRY_ASSIGN(const Schema* type, struct_of(schema));
    const auto has = [type](std::string_view name) { return type->find(name).has_value(); };
    TRY(required_.check(topic, has));
    TRY(required_by_schema_.check(topic, has));
    Schema out = basics_of(*type);
    Selection selection;
    for (size_t i = 0; i < type->fields.size(); ++i) {
      if (!keeps(type->fields[i].name)) continue;
      TRY(add_field(out, renamed(type->fields[i].name), type->fields[i].schema));
      selection.indexes.push_back(i);
    }
    selection.schema = schemas().add(std::move(out));
    return selection;
  }

  Status change(Datum& datum, Record& record, Arena& arena) override {
    if (datum.value.is_null()) return {};
    if (datum.schema != nullptr) {
      TRY_ASSIGN(const Selection* selection,
                 plans_.find(datum.schema, [&] { return plan(*datum.schema, record.topic); }));
      datum = {selection->schema, select(datum, selection->indexes, arena)};
      return {};
    }
    TRY(require_map(datum.value));
    TRY(required_.check(record.topic,
                        [&](std::string_view name) { return datum.value.find(name) != nullptr; }));
    const std::span<const Value> items = datum.value.items();
    MapEditor map(items.size() / 2, arena);
    for (size_t i = 0; i < items.size(); i += 2) {
      if (items[i].kind() != Kind::string) return bad_record("the object has a name that is not a string");
      if (!keeps(items[i].as_string())) continue;
      const std::string_view name = renamed(items[i].as_string());
      if (std::ranges::count(renames_, name, &Parameters::value_type::second) > 0 &&
          map.value().find(name) != nullptr)
        return bad_record("the object would have the field '{}' twice", name);
      map.append(Value::string(name), items[i + 1]);
    }
    datum.value = map.value();
    return {};
  }

  std::vector<std::string> excluded_, included_;
  RequiredNames required_;
  RequiredNames
      required_by_schema_;  // a misspelt name would drop a column; without a schema, fields come and go
  Parameters renames_;
  Plans<Selection> plans_;
};

constexpr Option kMaskOptions[] = {
    {.name = "fields", .required = true, .doc = "The fields to hide, separated by commas."},
    {.name = "replacement",
     .doc = "The new value of strings and numbers. Without it they become empty or 0, as do other types."},
    kOptionalNames,
    kReplaceNull};

class MaskField final : public PartTransform {
  bool hides() const override { return true; }
  bool would_hide(const Record& record) const override { return has_any_name(part_of(record), names_); }

  Status configure(const service::Options& options) override {
    names_ = options.list("fields");
    if (names_.empty()) return wrong_setting("fields", "names no field");
    required_ = {options, "fields"};
    if (options.is_set("replacement")) replacement_ = trim(options.text("replacement"));
    if (replacement_ == "") return wrong_setting("replacement", "must not be empty");
    return {};
  }

  /// `type` is not optional, and is null without a schema.
  Result<Value> masked(const Schema* type, Value value, Arena& arena) const {
    const Kind kind = serde::is_long_real(type, value) ? Kind::real : value.kind();
    if (kind == Kind::null) return value;
    if (kind == Kind::string) return Value::string(replacement_ ? *replacement_ : std::string_view());
    if (replacement_) {
      const bool is_time = kind == Kind::integer && type != nullptr && type->logical != Logical::none;
      if (is_time || (kind != Kind::integer && kind != Kind::real && kind != Kind::decimal))
        return bad_record("a replacement is only for strings and numbers");
      if (type != nullptr) return serde::scalar_from_text(*type, *replacement_, arena);
      return serde::scalar_from_text({.type = kind == Kind::real ? Type::float64 : Type::int64},
                                     *replacement_, arena);
    }
    if (kind == Kind::boolean) return Value::boolean(false);
    if (kind == Kind::integer) return Value::integer(0);
    if (kind == Kind::real) return Value::real(0);
    if (kind == Kind::decimal) return Value::decimal(0, value.scale());
    if (kind == Kind::array) return Value::array({});
    if (kind == Kind::map) return Value::map({});
    return bad_record("a value of the type {} cannot be masked; remove it with ReplaceField",
                      serde::kind_name(kind));
  }

  Result<Selection> plan(const Schema& schema, std::string_view topic) const {
    Selection selection;
    TRY_ASSIGN(selection.schema, struct_of(schema));
    TRY(required_.check(topic,
                        [&](std::string_view name) { return selection.schema->find(name).has_value(); }));
    for (size_t i = 0; i < selection.schema->fields.size(); ++i) {
      if (std::ranges::contains(names_, selection.schema->fields[i].name)) selection.indexes.push_back(i);
    }
    // A masked value is no UUID, and does not have the size of a fixed type.
    Schema result = *selection.schema;
    for (const size_t i : selection.indexes) {
      const Schema*& field = result.fields[i].schema;
      Schema type = required(*field);
      if (type.kind() != Kind::string && type.kind() != Kind::bytes) continue;
      set_annotation(type, Logical::none);
      type.size = 0;
      field = schemas().optional(schemas().add(std::move(type)), is_optional(*field));
    }
    selection.schema = schemas().optional(schemas().add(std::move(result)), is_optional(schema));
    return selection;
  }

  Status change(Datum& datum, Record& record, Arena& arena) override {
    if (datum.value.is_null()) return {};
    if (datum.schema == nullptr) {
      TRY_ASSIGN(MapEditor map, MapEditor::copy(datum.value, names_.size(), arena));
      TRY(required_.check(record.topic,
                          [&](std::string_view name) { return datum.value.find(name) != nullptr; }));
      for (const std::string& name : names_) {
        const Result<Value> value = masked(nullptr, map.get(name), arena);
        if (!value) return serde::in_field(name, value.error());
        map.put(name, *value);
      }
      datum.value = map.value();
      return {};
    }
    TRY_ASSIGN(const Selection* selection,
               plans_.find(datum.schema, [&] { return plan(*datum.schema, record.topic); }));
    const std::span<Value> fields = fields_of(datum, arena);
    for (const size_t i : selection->indexes) {
      const serde::Field& field = required(*selection->schema).fields[i];
      const Result<Value> value = masked(&required(*field.schema), fields[i], arena);
      if (!value) return serde::in_field(field.name, value.error());
      fields[i] = *value;
    }
    datum = {selection->schema, Value::record(fields)};
    return {};
  }

  std::vector<std::string> names_;
  RequiredNames required_;
  std::optional<std::string> replacement_;
  Plans<Selection> plans_;
};

constexpr Option kHeaderFromOptions[] = {
    {.name = "fields", .required = true, .doc = "The fields that become headers, separated by commas."},
    {.name = "headers", .required = true, .doc = "The names of these headers, in the same order."},
    {.name = "operation",
     .type = service::OptionType::choice,
     .allowed = "move,copy",
     .required = true,
     .doc = "Whether the fields are removed."},
    kReplaceNull};

class HeaderFrom final : public PartTransform {
  struct Plan {
    std::vector<size_t> sources;  // of the headers
    Selection rest;
  };

  Status configure(const service::Options& options) override {
    names_ = options.list("fields");
    headers_ = options.list("headers");
    move_ = options.text("operation") == "move";
    if (names_.size() != headers_.size())
      return wrong_setting("headers", "must have as many names as `fields`");
    return {};
  }

  Result<Plan> plan(const Schema& schema) const {
    TRY_ASSIGN(const Schema* type, struct_of(schema));
    Plan out;
    for (const std::string& name : names_) {
      TRY_ASSIGN(const size_t index, index_of(*type, name));
      out.sources.push_back(index);
    }
    Schema rest = basics_of(*type);
    for (size_t i = 0; i < type->fields.size(); ++i) {
      if (std::ranges::contains(out.sources, i)) continue;
      rest.fields.push_back(type->fields[i]);
      out.rest.indexes.push_back(i);
    }
    out.rest.schema = schemas().add(std::move(rest));
    return out;
  }

  Status change(Datum& datum, Record& record, Arena& arena) override {
    if (datum.value.is_null()) return {};
    const std::span<Header> all = new_headers(arena, record.headers.size() + names_.size());
    std::ranges::copy(record.headers, all.begin());
    const std::span<Header> added = all.last(names_.size());
    if (datum.schema == nullptr) {
      TRY_ASSIGN(MapEditor map, MapEditor::copy(datum.value, 0, arena));
      for (size_t i = 0; i < added.size(); ++i) added[i] = {headers_[i], {nullptr, map.get(names_[i])}};
      for (size_t i = 0; move_ && i < names_.size(); ++i) map.remove(names_[i]);
      datum.value = map.value();
    } else {
      TRY_ASSIGN(const Plan* known, plans_.find(datum.schema, [&] { return plan(*datum.schema); }));
      for (size_t i = 0; const size_t source : known->sources) {
        added[i].name = headers_[i];
        added[i++].datum = {required(*datum.schema).fields[source].schema,
                            field_of(*datum.schema, datum.value, source)};
      }
      if (move_) datum = {known->rest.schema, select(datum, known->rest.indexes, arena)};
    }
    record.headers = all;
    return {};
  }

  std::vector<std::string> names_, headers_;
  bool move_ = false;
  Plans<Plan> plans_;
};

constexpr Option kValueToKeyOptions[] = {
    {.name = "fields",
     .required = true,
     .doc = "The fields of the value that make the key, separated by commas."},
    kReplaceNull};

class ValueToKey final : public PartTransform {
  Status configure(const service::Options& options) override {
    for (const std::string& name : options.list("fields")) {
      if (!std::ranges::contains(names_, name)) names_.push_back(name);
    }
    if (names_.empty()) return wrong_setting("fields", "names no field");
    // The bytes of a key select its partition and decide about compaction, so they must be those that Java writes.
    for (const size_t index : serde::hash_map_order(names_, names_.size(), java_string_hash))
      map_names_.push_back(names_[index]);
    return {};
  }

  Result<Selection> plan(const Schema& schema) const {
    TRY_ASSIGN(const Schema* type, struct_of(schema));
    Schema key{.type = Type::record};
    Selection selection;
    for (const std::string& name : names_) {
      TRY_ASSIGN(const size_t index, index_of(*type, name));
      key.fields.push_back(type->fields[index]);
      selection.indexes.push_back(index);
    }
    selection.schema = schemas().add(std::move(key));
    return selection;
  }

  Status change(Datum& datum, Record& record, Arena& arena) override {
    if (datum.value.is_null())
      return bad_record(
          "a tombstone has no fields for a key; exclude it with the predicate RecordIsTombstone");
    if (datum.schema != nullptr) {
      TRY_ASSIGN(const Selection* selection, plans_.find(datum.schema, [&] { return plan(*datum.schema); }));
      record.key = {selection->schema, select(datum, selection->indexes, arena)};
      return {};
    }
    TRY(require_map(datum.value));
    MapEditor key(map_names_.size(), arena);
    for (const std::string& name : map_names_) {
      const Value* value = datum.value.find(name);
      // All such records would get the same key.
      if (value == nullptr) return bad_record("the object has no field '{}' for the key", name);
      key.append(Value::string(name), *value);
    }
    record.key = {nullptr, key.value()};
    return {};
  }

  std::vector<std::string> names_, map_names_;
  Plans<Selection> plans_;
};

}  // namespace

void add_field_transforms(Plugins& plugins) {
  add_part_transform(plugins, "InsertField",
                     "Adds fields with the record's topic, position or time, or a constant.", kInsertOptions,
                     new_part_transform<InsertField>);
  add_part_transform(plugins, "ReplaceField", "Removes and renames fields.", kReplaceOptions,
                     new_part_transform<ReplaceField>);
  add_part_transform(plugins, "MaskField", "Replaces the values of fields.", kMaskOptions,
                     new_part_transform<MaskField>);
  add_part_transform(plugins, "HeaderFrom", "Moves or copies fields into headers.", kHeaderFromOptions,
                     new_part_transform<HeaderFrom>);
  add_part_transform(plugins, "ValueToKey", "Builds the key from fields of the value.", kValueToKeyOptions,
                     new_part_transform<ValueToKey>);
  add_part_transform(plugins, "TimestampNowField", "Puts the current time into fields.", kNowFieldOptions,
                     new_part_transform<TimestampNowField>, kCommunityPackage);
}

}  // namespace millrace::connect::transforms
