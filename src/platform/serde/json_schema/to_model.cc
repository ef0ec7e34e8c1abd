#include <algorithm>
#include <array>

#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json_schema/graph.h"
#include "platform/serde/json_schema/model.h"

namespace millrace::serde::json_schema {
namespace {

constexpr size_t kModelBytesMax = 64 << 20;
constexpr size_t kConjunctsMax = 64;

// How a JSON Schema names the types of the data model that JSON lacks.
struct LogicalAnnotation {
  Logical logical;
  Type type;
  std::string_view keyword;
  std::string_view value;
};

// Connect's logical types are titles. The others have Avro's keyword.
constexpr LogicalAnnotation kLogicalAnnotations[] = {
    {Logical::decimal, Type::bytes, "title", "org.apache.kafka.connect.data.Decimal"},
    {Logical::date, Type::int32, "title", "org.apache.kafka.connect.data.Date"},
    {Logical::time_millis, Type::int32, "title", "org.apache.kafka.connect.data.Time"},
    {Logical::timestamp_millis, Type::int64, "title", "org.apache.kafka.connect.data.Timestamp"},
    {Logical::uuid, Type::string, "format", "uuid"},
    {Logical::uuid, Type::fixed, "logicalType", "uuid"},
    {Logical::time_micros, Type::int64, "logicalType", "time-micros"},
    {Logical::timestamp_micros, Type::int64, "logicalType", "timestamp-micros"},
    {Logical::timestamp_nanos, Type::int64, "logicalType", "timestamp-nanos"},
    {Logical::local_timestamp_millis, Type::int64, "logicalType", "local-timestamp-millis"},
    {Logical::local_timestamp_micros, Type::int64, "logicalType", "local-timestamp-micros"},
    {Logical::local_timestamp_nanos, Type::int64, "logicalType", "local-timestamp-nanos"},
    {Logical::duration, Type::fixed, "logicalType", "duration"},
    {Logical::uint64, Type::int64, "logicalType", "uint64"},
};

// The keys in "connect.parameters"; their values are strings.
constexpr char kScaleParameter[] = "scale";
constexpr char kPrecisionParameter[] = "connect.decimal.precision";
constexpr char kSizeParameter[] = "connect.fixed.size";

// Whether a keyword is kept as a Property. The others describe the structure or have members in Schema.
bool is_kept_as_property(std::string_view keyword) {
  constexpr auto kInterpreted =
      std::to_array<std::string_view>({"type", "enum", "required", "title", "description", "default", "id",
                                       "logicalType", "connect.type", "connect.index"});
  return !keyword.starts_with('$') && !has_subschemas(keyword) &&
         !std::ranges::contains(kInterpreted, keyword);
}

// The subschemas that all apply to a value: a node and those that it includes by "$ref" and "allOf".
struct Conjunction {
  Nodes nodes;
  Types types = kAllTypes;
  bool is_complete = true;

  void add(const SchemaNode* node) {
    if (!node || std::ranges::contains(nodes, node)) return;
    is_complete = is_complete && nodes.size() + node->all_of.size() < kConjunctsMax && !node->dynamic_ref;
    if (!is_complete) return;
    nodes.push_back(node);
    types &= node->types;
    add(node->ref);
    for (const SchemaNode* part : node->all_of) add(part);
  }

  const SchemaNode* with(std::string_view keyword) const {
    const auto found =
        std::ranges::find_if(nodes, [&](const SchemaNode* node) { return node->find(keyword) != nullptr; });
    return found == nodes.end() ? nullptr : *found;
  }

  std::string_view text(std::string_view keyword) const {
    return with(keyword) ? with(keyword)->text(keyword) : "";
  }

  std::optional<int32_t> parameter(std::string_view key, int32_t min, int32_t max) const {
    const SchemaNode* node = with("connect.parameters");
    const Value parameters = node ? *node->find("connect.parameters") : Value();
    const Value* value = parameters.kind() == Kind::map ? parameters.find(key) : nullptr;
    if (!value || value->kind() != Kind::string) return std::nullopt;
    return parse_integer<int32_t>(value->as_string(), min, max);
  }
};

int64_t connect_index(const SchemaNode* node) {
  const Value* index = node->find("connect.index");
  return index && index->kind() == Kind::integer ? index->as_integer() : INT64_MAX;
}

class ModelReader {
 public:
  explicit ModelReader(SchemaPool& pool) : pool_(pool), any_(pool.primitive(Type::any)) {}

  Result<const Schema*> run(const SchemaNode* root) {
    const Schema* schema = convert(root);
    // The fields are read from a queue, so only records are part of cycles.
    for (size_t i = 0; i < records_.size() && spend(0); ++i) {
      const auto [record, conjunction] = records_[i];
      add_fields(*record, conjunction);
    }
    for (const auto& [field, value] : defaults_) set_default(*field, *value);
    if (!spend(0)) return Error(ErrorCode::limit_exceeded, "the schema is too large for the data model");
    return schema;
  }

 private:
  bool spend(size_t bytes) { return (bytes_ += bytes) <= kModelBytesMax; }

  std::string copy(std::string_view text) {
    return std::string(spend(sizeof(Field) + text.size()) ? text : "");
  }

  const Schema* convert(const SchemaNode* node) {
    // A node that only refers to another gets the same schema as that one.
    while (node && node->ref && !node->constrained && node->types == kAllTypes && node->all_of.empty())
      node = node->ref;
    if (!node || depth_ >= kValueDepthMax || !spend(sizeof(Field))) return any_;
    const auto [entry, is_new] = converted_.try_emplace(node, any_);
    if (!is_new) return entry->second;
    Conjunction all;
    all.add(node);
    ++depth_;
    if (all.is_complete) entry->second = variant_of(branches_of(all));
    --depth_;
    return entry->second;
  }

  std::vector<const Schema*> branches_of(const Conjunction& all) {
    std::vector<const Schema*> branches;
    Types types = all.types;
    if (const SchemaNode* node = all.with("oneOf") ? all.with("oneOf") : all.with("anyOf");
        node && (types & (kObject | kArray))) {
      if (all.with("properties")) return {};  // the alternatives can add more
      for (const SchemaNode* branch : node->one_of.empty() ? node->any_of : node->one_of)
        branches.push_back(convert(branch));
      spend(branches.size());
      return branches;
    }
    if (const SchemaNode* node = all.with("enum"); node && node->enumeration) {
      Types listed = 0;
      for (const Value item : node->find("enum")->items()) listed |= type_of(item);
      spend(node->find("enum")->items().size());
      types &= listed;
    } else if (types == kAllTypes) {
      // Without "type" these keywords show what is meant. Otherwise there is no branch, which gives `any`.
      types = all.with("properties") ? kObject
              : all.with("const")    ? type_of(*all.with("const")->find("const"))
                                     : 0;
    }
    if (types & kNull) branches.push_back(pool_.primitive(Type::null));
    for (const Types type : {kBoolean, kNumber, kString, kArray, kObject}) {
      if (types & type) branches.push_back(typed(all, types & type));
    }
    return branches;
  }

  // Flattens nested variants and keeps one branch of each primitive type.
  const Schema* variant_of(const std::vector<const Schema*>& branches) {
    Schema variant{.type = Type::variant};
    std::set<const Schema*> seen;
    for (const Schema* branch : branches) {
      for (const Field& part :
           branch->type == Type::variant ? branch->fields : std::vector<Field>{{.schema = branch}}) {
        const Type type = part.schema->type;
        if (type == Type::any || !spend(sizeof(Field))) return any_;
        if (seen.insert(type <= Type::string ? pool_.primitive(type) : part.schema).second)
          variant.fields.push_back(part);
      }
    }
    if (variant.fields.size() < 2) return variant.fields.empty() ? any_ : variant.fields[0].schema;
    return pool_.add(std::move(variant));
  }

  const Schema* typed(const Conjunction& all, Types type) {
    Schema& schema = *pool_.add({.type = Type::boolean, .name = copy(all.text("title"))});
    if (all.with("description")) schema.doc = copy(all.text("description"));
    for (const auto& [keyword, value] : all.nodes[0]->keywords) {
      if (is_kept_as_property(keyword) && spend(0))
        schema.properties.push_back({copy(keyword), copy(sorted_text_of(*value))});
    }
    if (type & (kNumber | kString)) read_scalar(all, type, schema);
    if (type == kArray) read_array(all, schema);
    if (type == kObject) read_object(all, schema);
    return &schema;
  }

  void read_scalar(const Conjunction& all, Types type, Schema& schema) {
    const std::string_view wanted = all.text("connect.type");
    schema.type = type == kString ? Type::string : type == kInteger ? Type::int64 : Type::float64;
    for (const Type narrow : {Type::int8, Type::int16, Type::int32, Type::float32}) {
      if (wanted == type_name(narrow) &&
          schema.type == (narrow == Type::float32 ? Type::float64 : Type::int64))
        schema.type = narrow;
    }
    if (wanted == "bytes") {
      if (const SchemaNode* node = all.with("connect.parameters"))
        spend(weight_of(*node->find("connect.parameters")));
      const auto size = type == kString ? all.parameter(kSizeParameter, 0, INT32_MAX) : std::nullopt;
      schema.type = size ? Type::fixed : Type::bytes;
      schema.size = static_cast<uint32_t>(size.value_or(0));
      if (type != kString) schema.logical = Logical::decimal;
    }
    for (const LogicalAnnotation& known : kLogicalAnnotations) {
      if (known.type != schema.type || all.text(known.keyword) != known.value) continue;
      if (known.type == Type::fixed && schema.size != (known.logical == Logical::uuid ? 16 : 12)) continue;
      schema.logical = known.logical;
      if (known.keyword == "title") schema.name.clear();
    }
    if (schema.logical == Logical::decimal) {
      schema.precision = all.parameter(kPrecisionParameter, 0, kDecimalDigitsMax).value_or(0);
      if (const auto scale = all.parameter(kScaleParameter, -kDecimalDigitsMax, kDecimalDigitsMax))
        schema.scale = static_cast<int16_t>(*scale);
    }
    const SchemaNode* listing = all.with("enum");
    if (schema.type != Type::string || schema.logical != Logical::none || !listing || !listing->enumeration)
      return;
    schema.type = Type::enumeration;
    Names seen;
    for (const Value item : listing->find("enum")->items()) {
      if (item.kind() == Kind::string && spend(sizeof(Value)) && seen.insert(item.as_string()).second)
        schema.fields.push_back({.name = copy(item.as_string())});
    }
  }

  void read_array(const Conjunction& all, Schema& schema) {
    const SchemaNode* node = all.with("items");
    const SchemaNode* items = node && node->array.prefix_items.empty() ? node->array.items : nullptr;
    const bool is_map = items && items->array.prefix_items.size() == 2 && all.text("connect.type") == "map";
    schema.type = is_map ? Type::map : Type::array;
    // Confluent's converter writes a map whose keys are not strings as an array of objects.
    if (!is_map && all.text("connect.type") == "map")
      schema.properties.push_back({"connect.type", R"("map")"});
    if (is_map) schema.key = convert(items->array.prefix_items[0]);
    schema.element = convert(is_map ? items->array.prefix_items[1] : items);
  }

  void read_object(const Conjunction& all, Schema& schema) {
    if (all.with("properties") && all.text("connect.type") != "map") {
      schema.type = Type::record;
      records_.emplace_back(&schema, all);
      return;
    }
    const SchemaNode* node = all.with("patternProperties") ? nullptr : all.with("additionalProperties");
    schema.type = Type::map;
    schema.key = pool_.primitive(Type::string);
    schema.element = convert(node ? node->object.additional : nullptr);
  }

  void add_fields(Schema& record, const Conjunction& all) {
    using Declared = std::pair<std::string_view, const SchemaNode*>;
    std::vector<Declared> declared;
    Names seen;
    for (const SchemaNode* node : all.nodes) {
      if (node->object.properties.empty()) continue;
      const Value in_order = *node->find("properties");
      for (size_t i = 0; i < in_order.items().size() && spend(sizeof(Declared)); i += 2) {
        const std::string_view name = in_order[i].as_string();
        if (seen.insert(name).second) declared.emplace_back(name, node->object.properties.at(name));
      }
    }
    std::ranges::stable_sort(declared, [](const Declared& a, const Declared& b) {
      return connect_index(a.second) < connect_index(b.second);
    });
    // `defaults_` keeps pointers to the fields.
    record.fields.reserve(declared.size());
    for (const auto& [name, node] : declared) {
      Field& field = record.fields.emplace_back(Field{.name = copy(name), .schema = convert(node)});
      if (node->find("description")) field.doc = copy(node->text("description"));
      const Value* value = node->find("default");
      if (const int64_t index = connect_index(node); index != INT64_MAX) {
        field.properties.push_back({"connect.index", std::to_string(index)});
        // Confluent's converter puts the default of an optional field into the branch that is not null.
        if (value == nullptr && node->one_of.size() == 2) value = node->one_of[1]->find("default");
      }
      if (value != nullptr) defaults_.emplace_back(&field, value);
      if (std::ranges::any_of(all.nodes, [&field](const SchemaNode* part) {
            return part->object.required.contains(field.name);
          }))
        continue;
      // An optional property that does not allow null must be left out when it has no value.
      field.omit_null = !field.schema->nullable() || field.schema == any_;
      field.schema = pool_.optional(field.schema);
    }
  }

  // JSON Schema allows a default that is not valid; it is left out.
  void set_default(Field& field, Value value) {
    if (!spend(0)) return;
    Arena scratch;
    const std::string text = sorted_text_of(value);
    const auto decoded = json_decoder(*field.schema)->decode(as_bytes(text), scratch);
    // A short default can grow by the defaults of its own fields.
    const size_t values = decoded ? weight_of(*decoded) : value.is_null() ? 0 : kValuesBaseMax / 16;
    if (spend(text.size() + values * sizeof(Value)) && decoded)
      field.default_value = pool_.arena().clone(*decoded);
  }

  SchemaPool& pool_;
  const Schema* const any_;
  std::map<const SchemaNode*, const Schema*> converted_;  // `any_` while a node is converted
  std::vector<std::pair<Schema*, Conjunction>> records_;
  std::vector<std::pair<Field*, const Value*>> defaults_;
  size_t bytes_ = 0;  // an estimate of memory and work
  int depth_ = 0;
};

}  // namespace

Result<const Schema*> to_model(const Graph& graph, SchemaPool& pool) {
  return ModelReader(pool).run(graph.root);
}

}  // namespace millrace::serde::json_schema
