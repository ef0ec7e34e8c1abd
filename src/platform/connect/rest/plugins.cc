// /connector-plugins: the plug-ins, their keys, and the validation of settings.
#include "base/strings/text.h"
#include "millrace/version.h"
#include "platform/connect/config/catalog.h"
#include "platform/connect/config/connector_file.h"
#include "platform/connect/config/connector_options.h"
#include "platform/connect/rest/call.h"
#include "platform/connect/task/pipeline.h"

namespace millrace::connect {
namespace {

/// Every plug-in with its type in Kafka's words. Connectors come first.
std::vector<std::pair<const PluginInfo*, std::string_view>> typed_plugins(const Plugins& plugins,
                                                                          bool connectors_only) {
  std::vector<std::pair<const PluginInfo*, std::string_view>> out;
  for (const ConnectorPlugin& p : plugins.connectors)
    out.emplace_back(&p.info, p.make_sink ? "sink" : "source");
  if (connectors_only) return out;
  for (const ConverterPlugin& p : plugins.converters) out.emplace_back(&p.info, "converter");
  for (const TransformPlugin& p : plugins.transforms) out.emplace_back(&p.info, "transformation");
  for (const PredicatePlugin& p : plugins.predicates) out.emplace_back(&p.info, "predicate");
  return out;
}

/// The tables of a plug-in of this type. Its own comes first.
std::vector<std::pair<std::string_view, service::OptionTable>> option_groups(const PluginInfo& info,
                                                                             std::string_view type) {
  if (type == "sink")
    return {{"Plug-in", info.options}, {"Sink", kSinkOptions}, {"Common", kConnectorOptions}};
  if (type == "source")
    return {{"Plug-in", info.options}, {"Source", kSourceOptions}, {"Common", kConnectorOptions}};
  return {{"Plug-in", info.options}};
}

serde::Json text_or_null(std::string_view text) {
  return text.empty() ? serde::Json() : serde::Json(text);
}

/// Kafka's ConfigKeyInfo. We add the range, the older name and the allowed values.
serde::Json option_definition(const service::Option& option, std::string_view group, size_t order) {
  using service::OptionType;
  const char* number = option.max > INT32_MAX ? "LONG" : "INT";
  serde::Json out{{"name", option.name},
                  {"type", option.secret                       ? "PASSWORD"
                           : option.type == OptionType::number ? number
                           : option.type == OptionType::flag   ? "BOOLEAN"
                                                               : "STRING"},
                  {"required", option.required},
                  {"default_value", text_or_null(option.default_value)},
                  {"importance", option.required ? "HIGH" : "MEDIUM"},
                  {"documentation", option.doc},
                  {"group", group},
                  {"order_in_group", order},
                  {"width", "NONE"},
                  {"display_name", option.name},
                  {"dependents", serde::Json::array()}};
  if (option.type == OptionType::number) out["range"] = {option.min, option.max};
  if (!option.older_name.empty()) out["older_name"] = option.older_name;
  if (!option.allowed.empty()) out["allowed_values"] = split_list(option.allowed);
  return out;
}

/// Kafka's ConfigInfo for a key that may have no row.
serde::Json checked_option(const std::string& key, const service::Option* option, serde::Json definition,
                           const Properties& given, const ConnectorConfig& config) {
  const auto is_meant = [&](std::string_view name) {
    return name == key || (option != nullptr && name == option->older_name);
  };
  std::string value(option == nullptr ? "" : option->default_value);
  for (const auto& [name, text] : given) {
    if (is_meant(name))
      value = option != nullptr && option->secret
                  ? std::string(kHidden)
                  : config.secrets.remove_from(without_embedded_secrets(text));
  }
  serde::Json errors = serde::Json::array();
  for (const service::OptionProblem& problem : config.problems) {
    if (is_meant(problem.key)) errors.push_back(problem.message);
  }
  return {{"definition", std::move(definition)},
          {"value",
           {{"name", key},
            {"value", text_or_null(value)},
            {"recommended_values", split_list(option == nullptr ? "" : option->allowed)},
            {"errors", errors},
            {"visible", true}}}};
}

}  // namespace

Answer list_plugins(const Call& call) {
  const bool connectors_only = lower_case(call.request.query("connectorsOnly").value_or("")) != "false";
  serde::Json out = serde::Json::array();
  for (const auto& [info, type] : typed_plugins(call.config().plugins, connectors_only)) {
    if (const auto name = call.request.query("class"); name && !is_named(*info, *name)) continue;
    const bool built_in = info->version.empty();
    out.push_back({{"class", info->class_name},
                   {"type", type},
                   {"version", built_in ? kVersion : info->version},
                   {"summary", info->summary},
                   {"licence", built_in ? "Apache-2.0" : info->licence},
                   {"author", built_in ? "Millrace" : info->author}});
    if (info->guarantee.empty()) continue;
    out.back().update({{"guarantee", info->guarantee}, {"tried", info->tried}, {"example", info->example}});
  }
  return json_response(out);
}

Answer get_plugin_options(const Call& call) {
  const std::string name = call.request.param("plugin");
  for (const auto& [info, type] : typed_plugins(call.config().plugins, false)) {
    if (!is_named(*info, name)) continue;
    serde::Json out = serde::Json::array();
    for (const auto& [group, table] : option_groups(*info, type)) {
      for (size_t order = 0; const service::Option& option : table)
        out.push_back(option_definition(option, group, ++order));
    }
    return json_response(out);
  }
  std::string similar;
  for (const auto& [info, type] : typed_plugins(call.config().plugins, false)) {
    const std::string_view known = simple_name(info->class_name);
    if (lower_case(known).contains(lower_case(name)))
      similar.append(similar.empty() ? " Similar names: " : ", ").append(known);
  }
  return Error(ErrorCode::not_found, fmt::format("Unknown plugin {}.{}", name, similar));
}

Answer validate_config(const Call& call) {
  TRY_ASSIGN(const serde::Json body, call.body());
  Properties given;
  TRY(merge_properties(body, given));
  const std::string name = call.request.param("plugin");
  const Result<const ConnectorPlugin*> plugin = find_plugin(call.config().plugins.connectors, name);
  if (!plugin.ok()) return Error(ErrorCode::invalid_argument, plugin.error().message);
  const std::string& class_name = given.try_emplace("connector.class", name).first->second;
  const Result<const ConnectorPlugin*> included =
      find_plugin(call.config().plugins.connectors, trim(class_name));
  if (!included.ok() || *included != *plugin)
    return Error(ErrorCode::invalid_argument, "connector.class differs from the class in the path.");

  Properties complete = given;
  TRY(call.restore_secrets(complete));
  ConnectorConfig config = ConnectorConfig::read(call.config(), complete, false);
  if (const Status reached = try_plugins(call.worker.parts(), config, true); !reached.ok())
    config.add_problem("", reached.error());
  check_beside_others(call, config);

  serde::Json out{
      {"name", class_name}, {"error_count", config.problems.size()}, {"groups", {}}, {"configs", {}}};
  if (!config.ignored_keys.empty()) out["ignored_keys"] = config.ignored_keys;
  std::set<std::string_view> listed;
  for (const auto& [group, table] :
       option_groups((*plugin)->info, (*plugin)->make_sink ? "sink" : "source")) {
    out["groups"].push_back(group);
    for (size_t order = 0; const service::Option& option : table) {
      if (option.name.ends_with('*') || !listed.insert(option.name).second) continue;
      listed.insert(option.older_name);
      out["configs"].push_back(checked_option(std::string(option.name), &option,
                                              option_definition(option, group, ++order), given, config));
    }
  }
  for (const service::OptionProblem& problem : config.problems) {
    if (listed.insert(problem.key).second)
      out["configs"].push_back(checked_option(problem.key, nullptr, nullptr, given, config));
  }
  return json_response(out);
}

}  // namespace millrace::connect
