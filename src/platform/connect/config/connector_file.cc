#include "platform/connect/config/connector_file.h"

#include <nlohmann/json.hpp>

#include "base/strings/properties.h"
#include "base/strings/text.h"
#include "io/text_file.h"

namespace millrace::connect {

Status merge_properties(const serde::Json& object, Properties& properties) {
  if (!object.is_object()) return Error(ErrorCode::invalid_argument, "The settings must be a JSON object.");
  for (const auto& member : object.items()) {
    const serde::Json& value = member.value();
    if (value.is_structured())
      return Error(ErrorCode::invalid_argument,
                   fmt::format("The value of '{}' must be a string.{}", bounded_text(member.key()),
                               member.key() == "config" ? " Send only the content of 'config' here." : ""));
    properties.erase(member.key());
    if (!value.is_null())
      properties[member.key()] = value.is_string() ? value.get<std::string>() : serde::dump_json(value);
  }
  return {};
}

Result<ConnectorDefinition> definition_of(const serde::Json& request) {
  const serde::Json* config = serde::find_member(request, "config");
  if (config == nullptr)
    return Error(ErrorCode::invalid_argument, R"(The request must be {"name": "...", "config": {...}}.)");
  ConnectorDefinition out;
  TRY(merge_properties(*config, out.properties));
  const std::string name(trim(serde::string_member(request, "name").value_or(out.properties["name"])));
  if (const std::string_view inner = trim(out.properties["name"]); !inner.empty() && inner != name)
    return Error(ErrorCode::invalid_argument, "The name in 'config' differs from the name of the connector.");
  out.properties["name"] = name;
  const std::string state = upper_case(serde::string_member(request, "initial_state").value_or("RUNNING"));
  if (state != "RUNNING" && state != "PAUSED" && state != "STOPPED")
    return Error(ErrorCode::invalid_argument, "initial_state must be RUNNING, PAUSED or STOPPED.");
  out.target = state == "RUNNING"  ? TargetState::started
               : state == "PAUSED" ? TargetState::paused
                                   : TargetState::stopped;
  return out;
}

Result<ConnectorDefinition> read_connector_file(const std::string& path) {
  TRY_ASSIGN(const std::string text, io::read_text_file(path));
  ConnectorDefinition out;
  if (!trim(text).starts_with('{')) {
    TRY_ASSIGN(const std::vector<Property> properties, parse_properties(text));
    for (const Property& property : properties) out.properties[property.key] = trim(property.value);
    return out;
  }
  TRY_ASSIGN(const serde::Json json, serde::parse_json(text));
  if (serde::find_member(json, "config") != nullptr) return definition_of(json);
  TRY(merge_properties(json, out.properties));
  return out;
}

}  // namespace millrace::connect
