#include "platform/serde/json_schema/graph.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/document.h"
#include "platform/serde/json_schema/uri.h"

namespace millrace::serde::json_schema {
namespace {

constexpr size_t kSubschemasMax = 50'000;
constexpr size_t kResourcesMax = 5'000;
constexpr size_t kUriBytesMax = 2048;
constexpr int kRefChainMax = 100;
constexpr int64_t kPatternMemoryMax = 64 << 20;
// Of enums and lists of names. A "$ref" into such a value would otherwise multiply its memory.
constexpr size_t kConstantsMemoryMax = 32 << 20;
constexpr size_t kSetEntryBytes = 80;

constexpr Limit kLimits[] = {
    {"maximum", "MAXIMUM", kNumber, true},
    {"minimum", "MINIMUM", kNumber, false},
    {"exclusiveMaximum", "EXCLUSIVE_MAXIMUM", kNumber, true, true},
    {"exclusiveMinimum", "EXCLUSIVE_MINIMUM", kNumber, false, true},
    {"maxLength", "MAX_LENGTH", kString, true},
    {"minLength", "MIN_LENGTH", kString, false},
    {"maxItems", "MAX_ITEMS", kArray, true},
    {"minItems", "MIN_ITEMS", kArray, false},
    {"maxContains", "MAX_CONTAINS", kArray, true, false, true},
    {"minContains", "MIN_CONTAINS", kArray, false, false, true},
    {"maxProperties", "MAX_PROPERTIES", kObject, true},
    {"minProperties", "MIN_PROPERTIES", kObject, false},
};

constexpr auto kSchemaMaps = std::to_array<std::string_view>(
    {"properties", "patternProperties", "definitions", "$defs", "dependencies", "dependentSchemas"});
constexpr auto kSchemaHolders = std::to_array<std::string_view>(
    {"items", "prefixItems", "additionalItems", "unevaluatedItems", "contains", "additionalProperties",
     "unevaluatedProperties", "propertyNames", "allOf", "anyOf", "oneOf", "not", "if", "then", "else"});

std::string_view string_or_empty(const Value* value) {
  return value && value->kind() == Kind::string ? value->as_string() : "";
}

bool is_true(const Value* value) {
  return value && *value == Value::boolean(true);
}

Draft draft_of(Value schema, Draft otherwise) {
  constexpr std::pair<std::string_view, Draft> kDrafts[] = {{"/draft-04/", Draft::v4},
                                                            {"/draft-06/", Draft::v6},
                                                            {"/draft-07/", Draft::v7},
                                                            {"/draft/2019-09/", Draft::v2019_09},
                                                            {"/draft/2020-12/", Draft::v2020_12}};
  if (schema.kind() != Kind::map) return otherwise;
  const std::string_view uri = string_or_empty(schema.find("$schema"));
  for (const auto& [part, draft] : kDrafts) {
    if (uri.contains(part)) return draft;
  }
  return otherwise;
}

// First finds the URIs and anchors of all documents. Then reads the subschemas that the root uses from a queue,
// so that references do not deepen the stack. After an error it continues up to the end of the subschema.
class Compiler {
 public:
  Result<Graph> run(std::string_view text, std::span<const Reference> references, Draft draft) {
    TRY_ASSIGN(const Resource* root, add_document("", text, draft));
    for (const Reference& reference : references) {
      const auto added = add_document(reference.name, reference.text, root->draft);
      if (!added)
        return Error(added.code(),
                     fmt::format("reference {}: {}", bounded_text(reference.name), added.error().message));
    }
    graph_.root = node_of(root->source, root, "#");
    for (size_t i = 0; i < graph_.nodes.size() && status_.ok(); ++i) {
      node_ = graph_.nodes[i].get();
      read_node();
    }
    check_ref_chains();
    TRY(status_);
    return std::move(graph_);
  }

 private:
  struct Place {
    const Resource* resource = nullptr;
    const SchemaNode* node = nullptr;
    std::string_view label{};  // the property, keyword or reference that led here, for messages
  };

  void fail(std::string_view message, ErrorCode code = ErrorCode::parse_error) {
    if (!status_.ok()) return;
    status_ =
        Error(code, node_ ? fmt::format("in \"{}\": {}", bounded_text(places_[node_->source].label), message)
                          : std::string(message));
  }

  bool within(size_t count, size_t limit, std::string_view what) {
    if (count > limit && status_.ok())
      fail(fmt::format("more than {} {}", limit, what), ErrorCode::limit_exceeded);
    return status_.ok();
  }

  bool may_store(std::string_view constant) {
    constants_bytes_ += kSetEntryBytes + constant.size();
    return within(constants_bytes_, kConstantsMemoryMax, "bytes of constants and names");
  }

  Result<const Resource*> add_document(std::string_view name, std::string_view text, Draft draft) {
    const auto document = decoder_->decode(graph_.arena.string(text).as_bytes(), graph_.arena);
    if (!document) {
      TRY(parse_json(text));  // its message has the line and the column
      return Error(ErrorCode::parse_error, document.error().message);
    }
    // Subschemas are identified by their addresses, so the root, too, needs one that lasts.
    const Value* source = graph_.arena.copy({&*document, 1}).data();
    Resource* resource = add_resource(resolve_uri("", take_until(name, '#')), source, draft);
    within(values_ += weight_of(*source), JsonLimits().values_max, "values");
    index(source, resource);
    TRY(status_);
    return resource;
  }

  Resource* add_resource(std::string uri, const Value* source, Draft draft) {
    graph_.resources.push_back(std::make_unique<Resource>(Resource{"", draft_of(*source, draft), source}));
    within(graph_.resources.size(), kResourcesMax, "schemas with an $id");
    set_uri(*graph_.resources.back(), std::move(uri));
    return graph_.resources.back().get();
  }

  void set_uri(Resource& resource, std::string uri) {
    within(uri.size(), kUriBytesMax, "bytes in a URI");
    resources_.emplace(uri, &resource);
    resource.uri = std::move(uri);
  }

  // Descends only into keywords that hold schemas: an "$id" inside "enum" or "default" is data.
  void index(const Value* source, Resource* resource) {
    if (source->kind() != Kind::map || !within(places_.size(), kSubschemasMax, "subschemas")) return;
    resource = read_identifiers(source, resource);
    places_[source].resource = resource;
    for (const auto& [keyword, value] : sorted_members(*source)) {
      if (!has_subschemas(keyword)) continue;
      if (value->kind() == (std::ranges::contains(kSchemaMaps, keyword) ? Kind::map : Kind::array)) {
        for (const Value& item : value->items()) index(&item, resource);
      } else {
        index(value, resource);
      }
    }
  }

  // Returns the resource of `source`.
  Resource* read_identifiers(const Value* source, Resource* resource) {
    const bool is_document = source == resource->source;
    // Up to draft 7 all keywords beside "$ref" are ignored, "$id" included.
    if (resource->draft <= Draft::v7 && !is_document && source->find("$ref")) return resource;
    std::string_view fragment = string_or_empty(source->find(resource->draft == Draft::v4 ? "id" : "$id"));
    if (const std::string_view id = take_until(fragment, '#'); !id.empty()) {
      std::string uri = resolve_uri(resource->uri, id);
      if (is_document) {
        set_uri(*resource, std::move(uri));
      } else if (uri != resource->uri) {
        resource = add_resource(std::move(uri), source, resource->draft);
      }
    }
    const std::string_view dynamic = string_or_empty(source->find("$dynamicAnchor"));
    for (const std::string_view anchor : {fragment, dynamic, string_or_empty(source->find("$anchor"))}) {
      if (!anchor.empty()) resource->anchors.emplace(anchor, source);
    }
    // "$recursiveAnchor" (2019-09) is treated as a dynamic anchor with the empty name.
    if (!dynamic.empty() || (source == resource->source && is_true(source->find("$recursiveAnchor")))) {
      resource->dynamic_anchors.emplace(dynamic, node_of(source, resource, dynamic));
    }
    return resource;
  }

  // Queues the node if it is new. nullptr after an error.
  const SchemaNode* node_of(const Value* source, const Resource* enclosing, std::string_view label) {
    if (!within(graph_.nodes.size(), kSubschemasMax, "subschemas")) return nullptr;
    Place& place = places_[source];
    if (!place.node) {
      SchemaNode& node = *graph_.nodes.emplace_back(std::make_unique<SchemaNode>());
      node.source = source;
      node.resource = place.resource ? place.resource : enclosing;
      place = {node.resource, &node, label};
    }
    return place.node;
  }

  // One step of a JSON Pointer (RFC 6901).
  const Value* follow_token(const Value* parent, const std::string& token) {
    if (parent->kind() == Kind::map) {
      const auto [entry, is_new] = members_.try_emplace(parent);
      if (is_new) entry->second = sorted_members(*parent);
      return find_sorted(entry->second, token);
    }
    if (parent->kind() != Kind::array) return nullptr;
    const size_t position = parse_integer<size_t>(token).value_or(SIZE_MAX);
    return position < parent->items().size() ? &parent->items()[position] : nullptr;
  }

  const SchemaNode* resolve(std::string_view reference) {
    std::string_view fragment = reference;
    const Resource* resource = node_->resource;
    if (const std::string_view uri = take_until(fragment, '#'); !uri.empty()) {
      auto found = resources_.find(resolve_uri(resource->uri, uri));
      // Clients register a reference under the text of "$ref", whatever the base URI is.
      if (found == resources_.end()) found = resources_.find(resolve_uri("", uri));
      if (found == resources_.end()) {
        fail(fmt::format("\"{}\" is not among the references, and schemas are not fetched",
                         bounded_text(uri)));
        return nullptr;
      }
      resource = found->second;
    }
    const Value* target = resource->source;
    while (target && take_prefix(fragment, "/")) {
      const std::string_view token = fragment.substr(0, fragment.find('/'));
      fragment.remove_prefix(token.size());
      const Value* parent = std::exchange(target, follow_token(target, decode_pointer_token(token)));
      // Confluent's registry also finds the "definitions" of a document under "$defs".
      if (parent == resource->source && token == "$defs" && fragment.starts_with('/')) {
        const std::string name = decode_pointer_token(fragment.substr(1, fragment.find('/', 1) - 1));
        if (!target || !follow_token(target, name)) target = follow_token(parent, "definitions");
      }
      // A pointer can lead into a subschema with its own "$id", which is then the base of further references.
      if (const auto place = places_.find(target); place != places_.end()) resource = place->second.resource;
    }
    if (target && !fragment.empty()) {
      const auto anchor = resource->anchors.find(fragment);
      target = anchor == resource->anchors.end() ? nullptr : anchor->second;
    }
    if (!target) fail(fmt::format("\"{}\" does not exist", bounded_text(reference)));
    return node_of(target, resource, reference);
  }

  // A cycle of references alone consumes no part of a value, so its validation would never end. The target of
  // a dynamic anchor depends on the path to it, and cannot be checked here.
  void check_ref_chains() {
    for (const auto& start : graph_.nodes) {
      node_ = start.get();
      const SchemaNode* end = node_;
      for (int i = 0; end && i < kRefChainMax; ++i)
        end = end->ref ? end->ref : end->dynamic_anchor ? nullptr : end->dynamic_ref;
      if (end)
        return fail(fmt::format("$ref leads into a cycle, or through more than {} others", kRefChainMax));
    }
  }

  bool since(Draft draft) const { return node_->resource->draft >= draft; }

  // The value of a keyword of the current node; nullptr if it is absent or has none of the `allowed` types.
  const Value* get(std::string_view keyword, Types allowed) {
    const Value* value = node_->find(keyword);
    if (!value) return nullptr;
    node_->constrained |= reading_for_;
    if (type_of(*value) & allowed) return value;
    fail(fmt::format("\"{}\" must be {}, not {}", keyword, types_text(allowed), types_text(type_of(*value))));
    return nullptr;
  }

  const SchemaNode* subschema(std::string_view keyword) {
    const Value* value = get(keyword, kObject | kBoolean);
    return value ? node_of(value, node_->resource, keyword) : nullptr;
  }

  Nodes subschemas(std::string_view keyword) {
    Nodes nodes;
    if (const Value* list = get(keyword, kArray)) {
      for (const Value& item : list->items()) nodes.push_back(node_of(&item, node_->resource, keyword));
    }
    return nodes;
  }

  std::vector<Member> members(std::string_view keyword) {
    const Value* value = get(keyword, kObject);
    if (!value || !within(value->items().size() / 2, kSubschemasMax, "subschemas")) return {};
    return sorted_members(*value);
  }

  Names names(std::string_view keyword, Value list) {
    Names result;
    for (const Value item : list.items()) {
      if (item.kind() != Kind::string) fail(fmt::format("\"{}\" must list strings", keyword));
      if (!may_store("")) break;
      result.insert(item.as_string());
    }
    return result;
  }

  const Pattern* pattern(std::string_view text) {
    if (const auto known = graph_.patterns.find(text); known != graph_.patterns.end()) return &known->second;
    auto compiled = Pattern::compile(text, pattern_bytes_left_);
    if (compiled) return &graph_.patterns.emplace(text, std::move(*compiled)).first->second;
    fail(compiled.error().message, compiled.code());
    return nullptr;
  }

  void read_node() {
    const Value source = *node_->source;
    if (source.kind() == Kind::boolean) {
      node_->types = source.as_boolean() ? kAllTypes : 0;
      return;
    }
    if (source.kind() != Kind::map) return fail("a schema must be an object or a boolean");
    node_->keywords = sorted_members(source);
    reading_for_ = 0;
    read_references();
    if (node_->ref && !since(Draft::v2019_09)) return;  // the older drafts ignore keywords beside "$ref"
    read_values();
    read_combinators();
    read_bounds();
    read_object(node_->object);
    read_array(node_->array);
    reading_for_ = kString;
    if (const Value* text = get("pattern", kString)) node_->pattern = pattern(text->as_string());
  }

  void read_references() {
    if (const Value* uri = get("$ref", kString)) node_->ref = resolve(uri->as_string());
    if (!since(Draft::v2019_09)) return;
    const Value* uri = get(since(Draft::v2020_12) ? "$dynamicRef" : "$recursiveRef", kString);
    if (!uri) return;
    std::string_view anchor = uri->as_string();
    node_->dynamic_ref = resolve(anchor);
    take_until(anchor, '#');
    // The reference is dynamic only if its first target has the anchor. Otherwise it acts like "$ref".
    if (node_->dynamic_ref && node_->dynamic_ref->resource->dynamic_anchors.contains(anchor))
      node_->dynamic_anchor = anchor;
  }

  void read_values() {
    if (const Value* type = get("type", kString | kArray)) {
      node_->types = 0;
      for (const std::string_view name :
           type->kind() == Kind::array ? names("type", *type) : Names{type->as_string()}) {
        if (!types_from_name(name)) return fail(fmt::format("unknown type \"{}\"", bounded_text(name)));
        node_->types |= types_from_name(name);
      }
    }
    if (const Value* list = get("enum", kArray)) {
      node_->enumeration.emplace();
      for (const Value item : list->items()) {
        if (!may_store(*node_->enumeration->insert(identity_of(item)).first)) return;
      }
    }
    if (const Value* only = node_->find("const"); only && since(Draft::v6))
      may_store(node_->constant.emplace(identity_of(*only)));
  }

  void read_combinators() {
    node_->all_of = subschemas("allOf");
    node_->any_of = subschemas("anyOf");
    node_->one_of = subschemas("oneOf");
    // No value matches an empty list of alternatives.
    if ((node_->any_of.empty() && node_->find("anyOf")) || (node_->one_of.empty() && node_->find("oneOf")))
      node_->types = 0;
    node_->negated = subschema("not");
    if (!since(Draft::v7)) return;
    node_->condition = subschema("if");
    node_->if_true = subschema("then");
    node_->if_false = subschema("else");
  }

  void read_bounds() {
    for (const Limit& limit : kLimits) {
      if (limit.counts_contained && !since(Draft::v2019_09)) continue;
      reading_for_ = limit.types;
      const Value* value = get(limit.keyword, limit.is_exclusive       ? kNumber | kBoolean
                                              : limit.types == kNumber ? kNumber
                                                                       : kInteger);
      // Draft 4 has a flag beside the inclusive limit.
      if (is_true(value)) value = get(limit.is_upper ? "maximum" : "minimum", kNumber);
      if (value && value->kind() != Kind::boolean)
        node_->bounds.push_back({&limit, *value, number_of(*value)});
    }
    reading_for_ = kNumber;
    node_->multiple_of = get("multipleOf", kNumber);
    if (node_->multiple_of && number_of(*node_->multiple_of) <= 0) fail("\"multipleOf\" must be positive");
  }

  void read_object(SchemaNode::Object& object) {
    reading_for_ = kObject;
    for (const auto& [name, value] : members("properties"))
      object.properties[name] = node_of(value, node_->resource, name);
    for (const auto& [text, value] : members("patternProperties")) {
      const Pattern* compiled = pattern(text);
      object.pattern_properties.emplace_back(compiled, node_of(value, node_->resource, text));
    }
    object.additional = subschema("additionalProperties");
    if (const Value* list = get("required", kArray)) object.required = names("required", *list);
    if (since(Draft::v6)) object.property_names = subschema("propertyNames");
    if (since(Draft::v2019_09)) object.unevaluated = subschema("unevaluatedProperties");
    // Draft 2019-09 has split "dependencies" into the other two. The old keyword is read in all drafts.
    for (const std::string_view keyword : {"dependencies", "dependentRequired", "dependentSchemas"}) {
      for (const auto& [name, value] : members(keyword)) {
        if (value->kind() != Kind::array) {
          object.dependent_schemas[name] = node_of(value, node_->resource, name);
        } else if (may_store(name)) {
          object.dependent_required[name] = names(keyword, *value);
        }
      }
      if (!since(Draft::v2019_09)) break;
    }
  }

  void read_array(SchemaNode::Array& array) {
    reading_for_ = kArray;
    const Value* items = node_->find("items");
    // Before 2020-12 a tuple is a list in "items", and "additionalItems" has the schema of the rest.
    if (items && items->kind() == Kind::array) {
      array.prefix_items = subschemas("items");
      array.items = subschema("additionalItems");
    } else {
      if (since(Draft::v2020_12)) array.prefix_items = subschemas("prefixItems");
      array.items = subschema("items");
    }
    array.unique_items = is_true(get("uniqueItems", kBoolean));
    if (since(Draft::v6)) array.contains = subschema("contains");
    if (since(Draft::v2019_09)) array.unevaluated = subschema("unevaluatedItems");
  }

  Graph graph_;
  Status status_;
  std::unique_ptr<Decoder> decoder_ = schemaless_json_decoder();
  std::map<std::string, const Resource*> resources_;
  std::map<const Value*, Place> places_;
  std::map<const Value*, std::vector<Member>> members_;  // of the objects that pointers pass through
  int64_t pattern_bytes_left_ = kPatternMemoryMax;
  size_t constants_bytes_ = 0;
  size_t values_ = 0;
  SchemaNode* node_ = nullptr;  // the one that is being read
  Types reading_for_ = 0;       // the types that the current keywords apply to
};

}  // namespace

std::string_view SchemaNode::text(std::string_view keyword) const {
  return string_or_empty(find(keyword));
}

Result<Graph> compile(std::string_view text, std::span<const Reference> references, Draft draft) {
  return Compiler().run(text, references, draft);
}

bool has_subschemas(std::string_view keyword) {
  return std::ranges::contains(kSchemaMaps, keyword) || std::ranges::contains(kSchemaHolders, keyword);
}

}  // namespace millrace::serde::json_schema
