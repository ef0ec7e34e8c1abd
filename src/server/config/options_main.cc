// millrace_options_dump: prints the option tables as JSON, for the documentation and for the test that
// compares it with config/. With --check FILE... it loads properties files and prints the broker's messages
// about them.
#include <fmt/core.h>

#include <cstdio>
#include <nlohmann/json.hpp>
#include <string>

#include "meta/options.h"
#include "platform/connect/config/client_settings.h"
#include "platform/connect/config/connector_options.h"
#include "platform/connect/converters/converters.h"
#include "platform/connect/transforms/transforms.h"
#include "platform/connectors/built_in.h"
#include "platform/streams/runtime/options.h"
#include "server/config/config.h"

namespace {

using millrace::meta::OptionDef;
using millrace::meta::OptionMode;
using nlohmann::ordered_json;

ordered_json describe(const OptionDef& option) {
  ordered_json j;
  j["name"] = option.name;
  j["type"] = millrace::meta::config_type_name(option.type);
  j["default"] =
      option.default_value ? ordered_json(std::string(*option.default_value)) : ordered_json(nullptr);
  j["doc"] = option.doc;
  j["min"] =
      option.min == std::numeric_limits<int64_t>::min() ? ordered_json(nullptr) : ordered_json(option.min);
  j["max"] =
      option.max == std::numeric_limits<int64_t>::max() ? ordered_json(nullptr) : ordered_json(option.max);
  j["allowed"] = millrace::meta::parse_config_list(option.allowed);
  j["mode"] = option.mode == OptionMode::read_only ? "read-only" : "cluster-wide";
  j["synonyms"] = ordered_json::array();
  for (const auto& s : option.synonyms) j["synonyms"].push_back({{"name", s.name}, {"scale", s.scale}});
  j["sensitive"] = option.sensitive;
  j["used"] = option.used;
  return j;
}

ordered_json describe(const millrace::service::Option& option) {
  constexpr const char* kTypeNames[] = {"STRING", "LONG", "BOOLEAN", "STRING"};
  const auto or_null = [](std::string_view text) {
    return text.empty() ? ordered_json(nullptr) : ordered_json(text);
  };
  ordered_json j;
  j["name"] = option.name;
  j["type"] = kTypeNames[static_cast<size_t>(option.type)];
  j["default"] = or_null(option.default_value);
  j["doc"] = option.doc;
  j["min"] = option.min;
  j["max"] = option.max == INT64_MAX ? ordered_json(nullptr) : ordered_json(option.max);
  j["allowed"] = millrace::meta::parse_config_list(option.allowed);
  j["older_name"] = or_null(option.older_name);
  j["required"] = option.required;
  j["secret"] = option.secret;
  j["url_of"] = or_null(option.url_of);
  j["data_folder"] = or_null(option.data_folder);
  return j;
}

ordered_json describe(const millrace::connect::PluginInfo& info) {
  ordered_json j{{"class", info.class_name},
                 {"other_names", info.other_names},
                 {"summary", info.summary},
                 {"guarantee", info.guarantee},
                 {"tried", info.tried},
                 {"example", info.example},
                 {"ignored", millrace::meta::parse_config_list(info.ignored)},
                 {"options", ordered_json::array()}};
  for (const auto& option : info.options) j["options"].push_back(describe(option));
  return j;
}

ordered_json describe_connect() {
  using namespace millrace::connect;
  Plugins plugins;
  add_converters(plugins);
  add_transforms(plugins);
  ordered_json j;
  j["shared"] = {
      describe(PluginInfo{
          .class_name = "all connectors", .options = kConnectorOptions, .ignored = kIgnoredConnectorKeys}),
      describe(PluginInfo{.class_name = "sinks", .options = kSinkOptions}),
      describe(PluginInfo{.class_name = "sources", .options = kSourceOptions}),
      describe(
          PluginInfo{.class_name = "clients", .options = kClientOptions, .ignored = kIgnoredClientKeys})};
  for (const auto& plugin : millrace::connectors::built_in_connectors())
    j["Connectors"].push_back(describe(plugin.info));
  for (const auto& plugin : plugins.converters) j["Converters"].push_back(describe(plugin.info));
  for (const auto& plugin : plugins.transforms) j["Transforms"].push_back(describe(plugin.info));
  for (const auto& plugin : plugins.predicates) j["Predicates"].push_back(describe(plugin.info));
  return j;
}

int dump() {
  ordered_json all;
  all["broker"] = ordered_json::array();
  for (const OptionDef& option : millrace::meta::broker_options()) all["broker"].push_back(describe(option));
  all["topic"] = ordered_json::array();
  for (const OptionDef& option : millrace::meta::topic_options()) all["topic"].push_back(describe(option));
  all["group"] = ordered_json::array();
  for (const OptionDef& option : millrace::meta::group_options()) all["group"].push_back(describe(option));
  all["kafka_known"] = ordered_json::array();
  for (const std::string_view key : millrace::meta::kafka_known_keys()) all["kafka_known"].push_back(key);
  for (const millrace::server::ServiceRole& role : millrace::server::kServiceRoles) {
    ordered_json& service = all["services"][std::string(role.name)];
    service["title"] = role.title;
    service["variable_prefix"] = role.variable_prefix;
    for (const auto& option : role.options) service["options"].push_back(describe(option));
  }
  for (const auto& option : millrace::streams::kOptions) all["streams"].push_back(describe(option));
  all["connect"] = describe_connect();
  fmt::print("{}\n", all.dump(1));
  return 0;
}

int check(const std::string& path) {
  const auto text = millrace::server::read_config_file(path);
  if (!text.ok()) {
    fmt::print(stderr, "{}\n", text.error().message);
    return 1;
  }
  const auto config = millrace::server::load_config({path, *text, {}, {}});
  if (!config.ok()) {
    fmt::print(stderr, "{}\n", config.error().message);
    return 1;
  }
  for (const auto& note : config->notes()) fmt::print("{}: {}\n", path, note.message);
  return 0;
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): a tool of the build may end so
int main(int argc, char** argv) {
  if (argc < 2) return dump();
  if (std::string_view(argv[1]) != "--check" || argc < 3) {
    fmt::print(stderr, "usage: millrace_options_dump [--check FILE...]\n");
    return 2;
  }
  int worst = 0;
  for (int i = 2; i < argc; ++i) worst = std::max(worst, check(argv[i]));
  return worst;
}
