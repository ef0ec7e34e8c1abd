#include "cli/topics/config_commands.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/similar_names.h"
#include "base/strings/text.h"
#include "cli/arguments.h"
#include "cli/output/table.h"
#include "cli/units.h"
#include "client/admin/cluster/cluster_state.h"
#include "meta/options.h"
#include "wire/messages/describe_configs.h"

namespace millrace::cli {
namespace {

constexpr int8_t kDefaultSource = 5;

std::string source_name(int8_t source) {
  switch (source) {
    case 1:
      return "topic";
    case 2:
      return "broker";
    case 3:
      return "broker-default";
    case 4:
      return "static";
    case kDefaultSource:
      return "default";
    case 6:
      return "broker-logger";
    case 7:
      return "client-metrics";
    case 8:
      return "group";
    default:
      return "unknown";
  }
}

Status check_named_once(const client::ConfigResource& r) {
  const int named = (r.topic.empty() ? 0 : 1) + (r.group.empty() ? 0 : 1) + (r.broker >= 0 ? 1 : 0) +
                    (r.broker_default ? 1 : 0);
  if (named != 1) {
    return Error(ErrorCode::invalid_argument,
                 "specify one of --topic NAME, --group NAME, --broker ID, --broker-default");
  }
  return {};
}

/// "; did you mean ...?" for a key that Millrace does not know; otherwise nothing.
std::string similar_keys(const client::ConfigResource& resource, std::string_view key) {
  std::span<const meta::OptionDef> options = meta::broker_options();
  if (!resource.topic.empty()) options = meta::topic_options();
  if (!resource.group.empty()) options = meta::group_options();
  std::vector<std::string> names;
  for (const meta::OptionDef& option : options) {
    if (option.name == key) return "";
    names.emplace_back(option.name);
  }
  for (const meta::OptionDef& option : options) {  // a broker's key for the default of a topic's
    if (std::ranges::count(option.synonyms, key, &meta::OptionSynonym::name) > 0)
      return did_you_mean({std::string(option.name)});
  }
  return resource.loggers ? "" : did_you_mean(similar_names(key, names));
}

}  // namespace

Status execute(const LogLevel& options, const CommandContext& context) {
  const std::string level = upper_case(options.level);
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(const auto brokers, read_brokers(*session));
  Table table({{"broker", "BROKER"}, {"logger", "LOGGER"}, {"level", "LEVEL"}});
  for (const auto& [id, broker] : brokers) {
    if (options.broker >= 0 ? id != options.broker : !broker.alive) continue;
    const client::ConfigResource resource{.topic = "", .broker = id, .loggers = true};
    if (level == "DEFAULT") {
      TRY(alter_configs(*session, resource, {}, {options.logger}, false));
    } else if (!level.empty()) {
      TRY(alter_configs(*session, resource, {options.logger + "=" + level}, {}, false));
    }
    TRY_ASSIGN(const auto loggers, describe_configs(*session, resource, {}));
    const bool all = level.empty() && options.logger == "root";
    for (const auto& c : loggers.configs) {
      if (all || c.name == options.logger) table.add({int64_t{id}, c.name, c.value.value_or("")});
    }
  }
  if (table.size() == 0) return Error(ErrorCode::not_found, "there is no such broker or logger");
  return print(table.render(context.output));
}

Status execute(const ConfigGet& options, const CommandContext& context) {
  TRY(check_named_once(options.resource));
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(const auto described, describe_configs(*session, options.resource, options.keys));
  auto configs = described.configs;
  std::ranges::sort(configs, [](const auto& a, const auto& b) { return a.name < b.name; });
  Table table({{"key", "KEY"},
               {"value", "VALUE"},
               {"source", "SOURCE"},
               {"read_only", "READ ONLY"},
               {"sensitive", "SENSITIVE"}});
  for (const auto& c : configs) {
    if (c.config_source == kDefaultSource && !options.all && options.keys.empty()) continue;
    Cell value;
    if (c.value) value = context.output == Output::json ? *c.value : with_unit(c.name, *c.value);
    table.add({c.name, value, source_name(c.config_source), c.read_only, c.is_sensitive});
  }
  if (!options.keys.empty() && table.size() == 0) {
    return Error(ErrorCode::resource_not_found,
                 "there is no such key" + similar_keys(options.resource, options.keys.front()));
  }
  return print_table(table, context.output, "all keys have their default values; --all shows them");
}

Error with_similar_keys(const Error& error, const client::ConfigResource& resource,
                        const std::vector<std::string>& settings) {
  if (error.code != ErrorCode::invalid_config) return error;
  for (std::string_view setting : settings) {
    const std::string_view key = take_until(setting, '=');
    if (error.message.ends_with(fmt::format(" {}", key)))
      return Error(error.code, error.message + similar_keys(resource, key));
  }
  return error;
}

Result<client::ConfigChanges> parse_changes(const std::vector<std::string>& set,
                                            const std::vector<std::string>& unset) {
  client::ConfigChanges changes;
  for (const std::string& text : set) {
    TRY_ASSIGN(const auto pair, parse_setting(text));
    changes.emplace_back(pair.first, pair.second);
  }
  for (const std::string& key : unset) changes.emplace_back(key, std::nullopt);
  return changes;
}

Status alter_configs(Session& session, const client::ConfigResource& resource,
                     const std::vector<std::string>& set, const std::vector<std::string>& unset, bool dry_run,
                     const DeletionConsent& consent) {
  TRY(check_named_once(resource));
  TRY_ASSIGN(const client::ConfigChanges changes, parse_changes(set, unset));
  TRY(consent.check_settings(session, resource, changes, dry_run));
  const Status changed = change_configs(session, resource, changes, dry_run);
  if (changed.ok()) return changed;
  return with_similar_keys(changed.error(), resource, set.empty() ? unset : set);
}

namespace {

Status alter_and_tell(const client::ConfigResource& resource, const std::vector<std::string>& set,
                      const std::vector<std::string>& unset, bool dry_run, const DeletionConsent& consent,
                      const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  return alter_configs(*session, resource, set, unset, dry_run, consent);
}

// Brokers also store unknown keys, so without this a misspelt key would not be noticed.
void mention_unknown_keys(const ConfigSet& options) {
  if (!options.resource.topic.empty() || !options.resource.group.empty()) return;
  for (const std::string& text : options.pairs) {
    const auto pair = parse_pair(text);
    if (pair.ok() && meta::find_broker_option(pair->first) == nullptr)
      complain(fmt::format("{} is not a broker key of Millrace: a Millrace broker ignores it{}", pair->first,
                           similar_keys(options.resource, pair->first)));
  }
}

}  // namespace

Status execute(const ConfigSet& options, const CommandContext& context) {
  TRY(alter_and_tell(options.resource, options.pairs, {}, options.dry_run, options.consent, context));
  mention_unknown_keys(options);
  return {};
}

Status execute(const ConfigUnset& options, const CommandContext& context) {
  return alter_and_tell(options.resource, {}, options.keys, options.dry_run, options.consent, context);
}

}  // namespace millrace::cli
