// The transforms that change the nesting or the name of a datum: ExtractField, HoistField, Flatten, SetSchemaMetadata.

#include "base/strings/text.h"
#include "platform/connect/transforms/part_transform.h"

namespace millrace::connect::transforms {
namespace {

/// The steps of a path (KIP-821). Dots separate them. A step in backticks may contain dots; it ends at a backtick
/// before a dot or the end, unless a backslash precedes that.
std::optional<std::vector<std::string>> steps_of(std::string_view path) {
  std::vector<std::string> steps;
  const bool ends_empty = path.ends_with('.');
  while (!path.empty()) {
    std::string& step = steps.emplace_back();
    if (!take_prefix(path, "`")) {
      step = take_until(path, '.');
      continue;
    }
    while (!take_prefix(path, "`.")) {
      if (path.empty() || path == "\\`") return std::nullopt;
      if (path == "`") return steps;
      const bool escaped = take_prefix(path, "\\`.");
      step += escaped ? "`." : path.substr(0, 1);
      path.remove_prefix(escaped ? 0 : 1);
    }
  }
  if (ends_empty) steps.emplace_back();
  return steps;
}

constexpr service::Option kExtractOptions[] = {
    {.name = "field", .required = true, .doc = "The field that replaces the whole key or value."},
    {.name = "field.syntax.version",
     .type = service::OptionType::choice,
     .default_value = "V1",
     .allowed = "V1,V2",
     .doc = "With `V2`, `field` is a path such as `address.city`; a name that contains a dot is enclosed "
            "in backticks."},
    kReplaceNull};

class ExtractField final : public PartTransform {
  struct Plan {
    std::vector<size_t> indexes;
    const Schema* schema;
    const Schema* schema_of_null;
  };

  Status configure(const service::Options& options) override {
    steps_ = {std::string(trim(options.text("field")))};
    if (options.text("field.syntax.version") == "V1") return {};
    const auto steps = steps_of(steps_[0]);
    if (!steps) return wrong_setting("field", "a backtick is not closed");
    steps_ = *steps;
    return {};
  }

  Result<Plan> plan(const Schema* schema) const {
    std::vector<size_t> indexes;
    for (const std::string& step : steps_) {
      TRY_ASSIGN(const Schema* type, struct_of(*schema));
      TRY_ASSIGN(const size_t index, index_of(*type, step));
      indexes.push_back(index);
      schema = type->fields[index].schema;
    }
    return Plan{std::move(indexes), schema, schemas().optional(schema)};
  }

  Status change(Datum& datum, Record&, Arena&) override {
    if (datum.schema == nullptr) {
      for (size_t i = 0; i < steps_.size() && !datum.value.is_null(); ++i) {
        TRY(require_map(datum.value));
        const Value* found = datum.value.find(steps_[i]);
        datum.value = found != nullptr ? *found : Value();
      }
      return {};
    }
    TRY_ASSIGN(const Plan* known, plans_.find(datum.schema, [&] { return plan(datum.schema); }));
    for (size_t i = 0; i < known->indexes.size() && !datum.value.is_null(); ++i) {
      const size_t index = known->indexes[i];
      datum = {required(*datum.schema).fields[index].schema, field_of(*datum.schema, datum.value, index)};
    }
    datum.schema = datum.value.is_null() ? known->schema_of_null : known->schema;
    return {};
  }

  std::vector<std::string> steps_;
  Plans<Plan> plans_;
};

constexpr service::Option kHoistOptions[] = {
    {.name = "field", .required = true, .doc = "The name of the only field of the new struct or object."}};

class HoistField final : public PartTransform {
  Status configure(const service::Options& options) override {
    name_ = trim(options.text("field"));
    return {};
  }

  Status change(Datum& datum, Record&, Arena& arena) override {
    if (datum.schema == nullptr) {
      if (datum.value.is_null()) return {};  // a tombstone must still delete
      datum.value = arena.map({Value::string(name_), datum.value});
      return {};
    }
    TRY_ASSIGN(const Schema** schema, plans_.find(datum.schema, [&]() -> Result<const Schema*> {
      return schemas().add({.type = Type::record, .fields = {{.name = name_, .schema = datum.schema}}});
    }));
    datum = {*schema, arena.record({datum.value})};
    return {};
  }

  std::string name_;
  Plans<const Schema*> plans_;
};

constexpr service::Option kFlattenOptions[] = {
    {.name = "delimiter", .default_value = ".", .doc = "What joins the names of the levels."}, kReplaceNull};

class Flatten final : public PartTransform {
  /// Each name repeats those of the levels above it, so the size of an object does not limit them.
  static constexpr size_t kNameBytesMax = 16 << 20;

  Status configure(const service::Options& options) override {
    delimiter_ = trim(options.text("delimiter"));
    return {};
  }

  /// `fallback` is the default of `type`, or null.
  Status add_leaves(const Schema& type, const std::string& prefix, bool optional, Value fallback,
                    Schema& out) {
    for (size_t i = 0; i < type.fields.size(); ++i) {
      const serde::Field& field = type.fields[i];
      Schema leaf = required(*field.schema);
      const bool leaf_optional = optional || is_optional(*field.schema);
      const Value leaf_default = leaf.default_value.value_or(fallback.is_null() ? fallback : fallback[i]);
      if (leaf.type == Type::map) return bad_record("field {}: a map cannot be flattened", field.name);
      name_bytes_ += prefix.size() + field.name.size();
      if (name_bytes_ > kNameBytesMax) return bad_record("the flattened names are too long");
      if (leaf.type == Type::record) {
        TRY(add_leaves(leaf, prefix + field.name + delimiter_, leaf_optional, leaf_default, out));
        continue;
      }
      if (!leaf_default.is_null()) leaf.default_value = leaf_default;
      TRY(add_field(out, prefix + field.name,
                    schemas().optional(schemas().add(std::move(leaf)), leaf_optional)));
    }
    return {};
  }

  Result<const Schema*> plan(const Schema& schema) {
    TRY_ASSIGN(const Schema* type, struct_of(schema));
    Schema out = basics_of(*type);
    name_bytes_ = 0;
    TRY(add_leaves(*type, "", is_optional(schema), type->default_value.value_or(Value()), out));
    return schemas().add(std::move(out));
  }

  void copy_leaves(const Schema& type, Value record, Value*& next) const {
    for (size_t i = 0; i < type.fields.size(); ++i) {
      const Schema& leaf = required(*type.fields[i].schema);
      const Value value = record.is_null() ? record : field_of(type, record, i);
      leaf.type == Type::record ? copy_leaves(leaf, value, next) : void(*next++ = value);
    }
  }

  Status collect(Value map, Arena& arena) {
    const size_t prefix = name_.size();
    for (size_t i = 0; i < map.items().size(); i += 2) {
      if (map[i].kind() != Kind::string) return bad_record("the object has a name that is not a string");
      name_.resize(prefix);
      name_ += map[i].as_string();
      if (map[i + 1].kind() == Kind::map) {
        name_ += delimiter_;
        TRY(collect(map[i + 1], arena));
        continue;
      }
      name_bytes_ += name_.size();
      if (name_bytes_ > kNameBytesMax) return bad_record("the flattened names are too long");
      items_.insert(items_.end(), {prefix == 0 ? map[i] : arena.string(name_), map[i + 1]});
    }
    return {};
  }

  Status flatten_map(Value& map, Arena& arena) {
    TRY(require_map(map));
    items_.clear();
    name_.clear();
    name_bytes_ = 0;
    TRY(collect(map, arena));
    names_.clear();
    for (size_t i = 0; i < items_.size(); i += 2) names_.push_back(items_[i].as_string());
    std::ranges::sort(names_);
    if (const auto twice = std::ranges::adjacent_find(names_); twice != names_.end())
      return bad_record("the object would have the field '{}' twice", bounded_text(*twice));
    map = Value::map(arena.copy(items_));
    return {};
  }

  Status change(Datum& datum, Record&, Arena& arena) override {
    if (datum.value.is_null()) return {};
    if (datum.schema == nullptr) return flatten_map(datum.value, arena);
    TRY_ASSIGN(const Schema** schema, plans_.find(datum.schema, [&] { return plan(*datum.schema); }));
    const std::span<Value> fields = arena.values((*schema)->fields.size());
    Value* next = fields.data();
    copy_leaves(required(*datum.schema), datum.value, next);
    datum = {*schema, Value::record(fields)};
    return {};
  }

  std::string delimiter_;
  Plans<const Schema*> plans_;
  // Of the current object or schema.
  std::vector<Value> items_;
  std::vector<std::string_view> names_;
  std::string name_;
  size_t name_bytes_ = 0;
};

constexpr service::Option kMetadataOptions[] = {{.name = "schema.name", .doc = "The new name of the schema."},
                                                {.name = "schema.version",
                                                 .type = service::OptionType::number,
                                                 .min = INT32_MIN,
                                                 .doc = "Its new version."},
                                                kReplaceNull};

class SetSchemaMetadata final : public PartTransform {
  Status configure(const service::Options& options) override {
    if (options.is_set("schema.name")) name_ = trim(options.text("schema.name"));
    if (options.is_set("schema.version")) version_ = static_cast<int32_t>(options.number("schema.version"));
    if (!name_ && !version_) return wrong_setting("schema.name", "this key or schema.version must be set");
    return {};
  }

  Result<const Schema*> plan(const Schema& schema) const {
    Schema out = required(schema);
    if (name_) out.name = *name_;
    if (version_) set_version(out, version_);
    const Schema* renamed = schemas().add(std::move(out));
    if (renamed->kind() != required(schema).kind())
      return bad_record("the name decides whether bytes are a Decimal");
    return schemas().optional(renamed, is_optional(schema));
  }

  Status change(Datum& datum, Record&, Arena& arena) override {
    if (datum.schema == nullptr)
      return datum.value.is_null() ? Status() : bad_record("the record has no schema");
    TRY_ASSIGN(const Schema** schema, plans_.find(datum.schema, [&] { return plan(*datum.schema); }));
    datum = {*schema,
             datum.value.kind() == Kind::record ? Value::record(fields_of(datum, arena)) : datum.value};
    return {};
  }

  std::optional<std::string> name_;
  std::optional<int32_t> version_;
  Plans<const Schema*> plans_;
};

}  // namespace

void add_shape_transforms(Plugins& plugins) {
  add_part_transform(plugins, "ExtractField", "Replaces a struct or an object by one of its fields.",
                     kExtractOptions, new_part_transform<ExtractField>);
  add_part_transform(plugins, "HoistField",
                     "Wraps the whole key or value in a struct or an object with one field.", kHoistOptions,
                     new_part_transform<HoistField>);
  add_part_transform(plugins, "Flatten", "Moves the fields of nested structs or objects to the top.",
                     kFlattenOptions, new_part_transform<Flatten>);
  add_part_transform(plugins, "SetSchemaMetadata", "Sets the name and the version of the schema.",
                     kMetadataOptions, new_part_transform<SetSchemaMetadata>);
}

}  // namespace millrace::connect::transforms
