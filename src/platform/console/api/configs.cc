#include "platform/console/api/configs.h"

namespace millrace::console {

Answer read_configs(const Call& call, const client::ConfigResource& resource) {
  // By the numbers of the protocol (KIP-226).
  constexpr std::string_view kSources[] = {"unknown", "topic",   "broker", "cluster",
                                           "file",    "default", "logger"};
  TRY_ASSIGN(const auto described, client::describe_configs(call.session(), resource));
  Json rows = Json::array();
  for (const auto& key : described.configs) {
    const size_t source = static_cast<uint8_t>(key.config_source);
    const auto fallback =
        std::ranges::find_if(key.synonyms, [&](const auto& s) { return s.source != key.config_source; });
    const bool shows_fallback = !key.is_sensitive && fallback != key.synonyms.end();
    rows.push_back(
        {{"name", key.name},
         {"value", key.is_sensitive ? Json() : or_null(key.value)},
         {"secret", key.is_sensitive},

         {"source", kSources[source < std::size(kSources) ? source : 0]},
         {"otherwise",
          shows_fallback ? Json{{"name", fallback->name}, {"value", or_null(fallback->value)}} : Json()},
         {"doc", key.documentation.value_or("")}});
  }
  return json_answer(rows);
}

Result<client::ConfigChanges> changes_in_body(const Call& call) {
  client::ConfigChanges changes;
  for (const auto& change : member(call.body, "changes").items()) {
    if (!change.value().is_string() && !change.value().is_null())
      return bad_request("A value must be text or null.");
    changes.emplace_back(change.key(), serde::string_member(member(call.body, "changes"), change.key()));
  }
  return changes;
}

Answer write_configs(const Call& call, const client::ConfigResource& resource) {
  TRY_ASSIGN(const client::ConfigChanges changes, changes_in_body(call));
  if (const Json& seen = member(call.body, "seen"); !seen.empty()) {
    TRY_ASSIGN(const auto described, client::describe_configs(call.session(), resource));
    for (const auto& key : described.configs) {
      if (seen.contains(key.name) && !key.is_sensitive && member(seen, key.name) != or_null(key.value))
        return changed_since_preview(key.name + " has changed");
    }
  }
  TRY(client::change_configs(call.session(), resource, changes));
  return json_answer();
}

}  // namespace millrace::console
