#include "platform/serde/json_schema/document.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json_schema/instance.h"

namespace millrace::serde::json_schema {
namespace {

constexpr size_t kTagPathBytesMax = 4096;

/// One of the things that a subschema demands. Several make it an "allof". The names sort as Confluent sorts
/// the parts of a combination; its paths use a part's position in that order.
struct Aspect {
  std::string kind;     // "array", "combined", "conditional", "object", "string", ...
  std::string keyword;  // of a combination; "type" for a list of types
  auto operator<=>(const Aspect&) const = default;
};

std::vector<Aspect> aspects_of(const Json& schema) {
  const auto has = [&](std::string_view keyword) { return find_member(schema, keyword) != nullptr; };
  if (has("$ref")) return {{"reference", ""}};
  std::vector<Aspect> aspects;
  if (const auto type = string_member(schema, "type")) {
    // A definition that nothing refers to has not been checked.
    if (types_from_name(*type) != 0) aspects.push_back({*type == "integer" ? "number" : *type, ""});
  } else if (has("type")) {
    aspects.push_back({"combined", "type"});
  } else {
    if (has("properties") || has("required") || has("additionalProperties"))
      aspects.push_back({"object", ""});
    if (has("items")) aspects.push_back({"array", ""});
  }
  for (const char* keyword : {"allOf", "anyOf", "oneOf"}) {
    if (has(keyword)) aspects.push_back({"combined", keyword});
  }
  if (has("if")) aspects.push_back({"conditional", ""});
  for (const char* keyword : {"const", "enum", "not"}) {
    if (has(keyword)) aspects.push_back({keyword, ""});
  }
  std::ranges::sort(aspects);
  return aspects;
}

void append_sort_key(const Json& schema, std::vector<std::string>& key) {
  const std::vector<Aspect> aspects = aspects_of(schema);
  const std::string kind = aspects.empty() ? "empty" : aspects.size() > 1 ? "combined" : aspects[0].kind;
  key.push_back(kind);
  for (const char* keyword : {"title", "description"})
    key.push_back(string_member(schema, keyword).value_or(""));
  for (const char* keyword : {"properties", "required"}) {
    const Json* list = kind == "object" ? find_member(schema, keyword) : nullptr;
    key.push_back(fmt::format("{:09}", list != nullptr ? list->size() : 0));
    if (list == nullptr || !list->is_structured()) continue;
    for (auto item = list->begin(); item != list->end(); ++item)
      key.push_back(list->is_object() ? item.key() : exact_text(*item, false));
    std::sort(key.end() - std::ssize(*list), key.end());
  }
  if (const Json* items = kind == "array" ? find_member(schema, "items") : nullptr)
    append_sort_key(*items, key);
}

std::vector<const Json*> sorted_parts(const Json& list) {
  std::multimap<std::vector<std::string>, const Json*> by_key;
  for (const Json& part : list) {
    std::vector<std::string> key;
    append_sort_key(part, key);
    by_key.emplace(std::move(key), &part);
  }
  std::vector<const Json*> parts;
  for (const auto& entry : by_key) parts.push_back(entry.second);
  return parts;
}

class TagSearch {
 public:
  std::vector<TaggedEntity> found;

  // `scope` is empty or ends with a dot. The tags of a property's own schema are those of the field.
  void search(const Json* schema, const std::string& scope, bool is_property = false) {
    if (schema == nullptr || scope.size() > kTagPathBytesMax) return;
    const std::vector<Aspect> aspects = aspects_of(*schema);
    for (size_t i = 0; i < aspects.size(); ++i)
      aspect(*schema, aspects[i], aspects.size() == 1 ? scope : fmt::format("{}allof.{}.", scope, i),
             is_property || aspects.size() > 1);
  }

 private:
  void note(const Json& schema, const std::string& path, bool is_field) {
    if (std::vector<std::string> tags = tags_in(find_member(schema, kTagsMember)); !tags.empty())
      found.push_back({path, is_field, std::move(tags)});
  }

  void aspect(const Json& schema, const Aspect& what, const std::string& scope, bool is_property) {
    if (what.keyword == "type") {
      std::vector<std::string> types = tags_in(find_member(schema, "type"));
      std::erase_if(types, [](const std::string& type) { return types_from_name(type) == 0; });
      std::ranges::replace(types, std::string("integer"), std::string("number"));
      std::ranges::sort(types);
      types.erase(std::unique(types.begin(), types.end()), types.end());
      for (size_t i = 0; i < types.size(); ++i)
        aspect(schema, {types[i], ""}, fmt::format("{}anyof.{}.", scope, i), is_property);
    } else if (what.kind == "combined") {
      size_t i = 0;
      for (const Json* part : sorted_parts(*find_member(schema, what.keyword)))
        search(part, fmt::format("{}{}.{}.", scope, lower_case(what.keyword), i++));
    } else if (what.kind == "conditional") {
      for (const char* keyword : {"if", "then", "else"})
        search(find_member(schema, keyword), fmt::format("{}conditional.{}.", scope, keyword));
    } else if (what.kind == "array" || what.kind == "not") {
      search(find_member(schema, what.kind == "not" ? "not" : "items"), scope + what.kind + '.');
    } else if (what.kind == "object") {
      object(schema, scope + "object", is_property);
    }
  }

  void object(const Json& schema, const std::string& path, bool is_property) {
    if (!is_property) note(schema, path, false);
    for (const std::string_view keyword : {"properties", "definitions", "$defs"}) {
      const Json* members = find_member(schema, keyword);
      if (members == nullptr || !members->is_object()) continue;
      const bool fields = keyword == "properties";
      for (const auto& [name, member] : members->get_ref<const Json::object_t&>()) {
        const std::string inner =
            fields ? fmt::format("{}.{}", path, name) : fmt::format("{}.{}.{}", path, keyword, name);
        if (fields) note(member, inner, true);
        search(&member, inner + '.', fields);
      }
    }
  }
};

/// A name can contain dots. Removes it from `path`.
const Json* take_member(const Json* members, std::string_view& path) {
  for (std::string name; members != nullptr && !path.empty(); name += '.') {
    name += take_until(path, '.');
    if (const Json* member = find_member(*members, name)) return member;
  }
  return nullptr;
}

const Json* entity_at(const Json* schema, std::string_view path, bool is_field) {
  while (schema != nullptr && !path.empty()) {
    const std::string_view kind = take_until(path, '.');
    if (kind == "object") {
      if (path.empty()) return is_field ? nullptr : schema;
      const char* keyword = take_prefix(path, "definitions.") ? "definitions"
                            : take_prefix(path, "$defs.")     ? "$defs"
                                                              : "properties";
      schema = take_member(find_member(*schema, keyword), path);
      if (path.empty()) return schema;
    } else if (kind == "array" || kind == "not" || kind == "conditional") {
      schema = find_member(*schema, kind == "array" ? "items" : kind == "not" ? kind : take_until(path, '.'));
    } else if (kind == "allof" || kind == "anyof" || kind == "oneof") {
      const size_t index = parse_integer<size_t>(take_until(path, '.')).value_or(SIZE_MAX);
      const Json* list = find_member(*schema, std::string(kind.substr(0, 3)) + "Of");
      if (list == nullptr) continue;  // it stands for several keywords or types of this subschema
      const std::vector<const Json*> parts = sorted_parts(*list);
      schema = index < parts.size() ? parts[index] : nullptr;
    } else {
      return nullptr;
    }
  }
  return nullptr;
}

}  // namespace

std::string exact_text(const Json& document, bool sorted) {
  return dump_exact(document, sorted, java_number_text);
}

std::vector<TaggedEntity> tags_of(const Json& schema) {
  TagSearch search;
  search.search(&schema, "");
  return std::move(search.found);
}

Status change_tags(Json& schema, const TagChange& change) {
  const std::string& path = change.entity.path;
  const Json* entity =
      path.size() <= kTagPathBytesMax ? entity_at(&schema, path, change.entity.is_field) : nullptr;
  if (entity == nullptr || !entity->is_object()) return change.no_such_entity();
  change.apply(const_cast<Json&>(*entity));  // a part of `schema`
  return {};
}

}  // namespace millrace::serde::json_schema
