#include "platform/serde/tags.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "base/strings/text.h"

namespace millrace::serde {

void TagChange::apply(std::vector<std::string>& tags) const {
  for (const std::string& tag : entity.tags) {
    if (!adds) std::erase(tags, tag);
    if (adds && std::ranges::find(tags, tag) == tags.end()) tags.push_back(tag);
  }
}

void TagChange::apply(Json& object) const {
  std::vector<std::string> tags = tags_in(find_member(object, kTagsMember));
  apply(tags);
  if (tags.empty()) {
    object.erase(std::string(kTagsMember));
  } else {
    object[std::string(kTagsMember)] = tags;
  }
}

Error TagChange::no_such_entity() const {
  return {ErrorCode::invalid_argument,
          fmt::format("the schema has no {} with the path '{}'", entity.is_field ? "field" : "record",
                      bounded_text(entity.path))};
}

std::vector<std::string> tags_in(const Json* list) {
  std::vector<std::string> tags;
  if (list == nullptr || !list->is_array()) return tags;
  for (const Json& tag : *list) {
    if (tag.is_string()) tags.push_back(tag.get<std::string>());
  }
  return tags;
}

}  // namespace millrace::serde
