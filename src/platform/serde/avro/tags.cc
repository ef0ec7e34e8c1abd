#include "platform/serde/avro/tags.h"

#include <nlohmann/json.hpp>

#include "base/strings/text.h"

namespace millrace::serde::avro {
namespace {

/// Calls `visit` with the namespace, the rest of the path, whether that is a field's, and the object.
template <class Visit>
void visit_entities(Json& type, const std::string& outer_space, Visit visit) {
  if (type.is_array()) {
    for (Json& branch : type) visit_entities(branch, outer_space, visit);
  }
  for (const char* member : {"items", "values"}) {
    if (find_member(type, member) != nullptr) visit_entities(type[member], outer_space, visit);
  }
  if (find_member(type, "fields") == nullptr) return;
  const std::string space = string_member(type, "namespace").value_or(outer_space);
  const std::string name = string_member(type, "name").value_or("");
  visit(space, name, false, type);
  for (Json& field : type["fields"]) {
    visit(space, name + '.' + string_member(field, "name").value_or(""), true, field);
    visit_entities(field["type"], space, visit);
  }
}

std::string entity_path(const std::string& space, const std::string& rest) {
  return space.empty() ? rest : space + '.' + rest;
}

}  // namespace

std::vector<TaggedEntity> tags_of(const std::string& text) {
  std::vector<TaggedEntity> found;
  Result<Json> root = parse_json(text);
  if (!root.ok()) return found;
  visit_entities(
      *root, "", [&](const std::string& space, const std::string& rest, bool is_field, Json& object) {
        if (std::vector<std::string> tags = tags_in(find_member(object, kTagsMember)); !tags.empty())
          found.push_back({entity_path(space, rest), is_field, std::move(tags)});
      });
  return found;
}

Result<std::string> with_changed_tags(const std::string& text, std::span<const TagChange> changes) {
  TRY_ASSIGN(Json root, parse_json(text));
  for (const TagChange& change : changes) {
    std::string_view path = change.entity.path;
    take_prefix(path, ".");
    Json *exact = nullptr, *namesake = nullptr;
    visit_entities(root, "",
                   [&](const std::string& space, const std::string& rest, bool is_field, Json& object) {
                     if (is_field != change.entity.is_field || !path.ends_with(rest)) return;
                     if (path == entity_path(space, rest)) exact = &object;
                     if (path == rest && namesake == nullptr) namesake = &object;
                   });
    if (exact == nullptr && namesake == nullptr) return change.no_such_entity();
    change.apply(exact != nullptr ? *exact : *namesake);
  }
  return dump_json(root);
}

}  // namespace millrace::serde::avro
