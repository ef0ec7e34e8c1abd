// A JSON Schema and its references as a graph of subschemas, in one form for all drafts.
// The graph can have cycles, but none that consists only of "$ref".
#pragma once

#include <map>
#include <set>

#include "platform/serde/json_schema/instance.h"
#include "platform/serde/json_schema/pattern.h"
#include "platform/serde/parsed_schema.h"

namespace millrace::serde::json_schema {

enum class Draft : uint8_t { v4, v6, v7, v2019_09, v2020_12 };

/// A keyword that limits a number, a length or a count.
struct Limit {
  std::string_view keyword;
  std::string_view rule;  ///< how the names of its compatibility rules start
  Types types;            ///< the values that it applies to
  bool is_upper;
  bool is_exclusive = false;
  bool counts_contained = false;  ///< it limits the items that match "contains"
};

struct Bound {
  const Limit* limit;
  Value source;
  long double number;
};

struct SchemaNode;
using Nodes = std::vector<const SchemaNode*>;
using NamedNodes = std::map<std::string_view, const SchemaNode*>;
using Names = std::set<std::string_view>;

/// A document, or a subschema with a base URI of its own.
struct Resource {
  std::string uri;
  Draft draft;
  const Value* source;
  std::map<std::string_view, const Value*> anchors{};
  NamedNodes dynamic_anchors{};  ///< "$recursiveAnchor" has the empty name
};

/// One subschema. The members have the names of their keywords in draft 2020-12.
struct SchemaNode {
  struct Object {
    NamedNodes properties;
    std::vector<std::pair<const Pattern*, const SchemaNode*>> pattern_properties;
    const SchemaNode* additional = nullptr;
    const SchemaNode* unevaluated = nullptr;
    const SchemaNode* property_names = nullptr;
    Names required;
    std::map<std::string_view, Names> dependent_required;
    NamedNodes dependent_schemas;
  };
  struct Array {
    Nodes prefix_items;
    const SchemaNode* items = nullptr;  ///< those after the prefix
    const SchemaNode* unevaluated = nullptr;
    const SchemaNode* contains = nullptr;
    bool unique_items = false;
  };

  const Value* source = nullptr;
  std::vector<Member> keywords;  ///< of `source`, sorted
  const Resource* resource = nullptr;
  const SchemaNode* ref = nullptr;
  const SchemaNode* dynamic_ref = nullptr;         ///< the target unless an enclosing resource has the anchor
  std::optional<std::string_view> dynamic_anchor;  ///< absent if the target is fixed

  Types types = kAllTypes;                           ///< 0 for the schema `false`
  Types constrained = 0;                             ///< the types for which there are keywords
  std::optional<std::set<std::string>> enumeration;  ///< identity_of() each value
  std::optional<std::string> constant;
  std::vector<Bound> bounds;
  const Value* multiple_of = nullptr;
  const Pattern* pattern = nullptr;
  Object object;
  Array array;

  Nodes all_of, any_of, one_of;
  const SchemaNode* negated = nullptr;
  const SchemaNode* condition = nullptr;
  const SchemaNode* if_true = nullptr;
  const SchemaNode* if_false = nullptr;

  const Value* find(std::string_view keyword) const { return find_sorted(keywords, keyword); }
  /// Empty unless the keyword has a string.
  std::string_view text(std::string_view keyword) const;
};

/// Can be moved. Has only the subschemas that the root uses.
struct Graph {
  Arena arena;
  std::vector<std::unique_ptr<Resource>> resources;
  std::vector<std::unique_ptr<SchemaNode>> nodes;
  std::map<std::string_view, Pattern> patterns;
  const SchemaNode* root = nullptr;
};

/// `draft` applies if "$schema" names none. PARSE_ERROR or LIMIT_EXCEEDED.
Result<Graph> compile(std::string_view text, std::span<const Reference> references, Draft draft = Draft::v7);

/// Whether the value of the keyword is a subschema, or a list or map of them, in some draft.
bool has_subschemas(std::string_view keyword);

}  // namespace millrace::serde::json_schema
