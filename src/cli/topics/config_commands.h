// `millrace config`: the configuration of a topic, of a group, of one broker, or of all brokers.
// `millrace log-level`: the levels of the brokers' loggers (KIP-412).
#pragma once

#include <string>
#include <vector>

#include "cli/context.h"
#include "cli/topics/deletion_consent.h"
#include "client/admin/topics/configs.h"

namespace millrace::cli {

struct ConfigGet {
  client::ConfigResource resource;
  std::vector<std::string> keys;
  bool all = false;  // also keys that have their default value
};
struct ConfigSet {
  client::ConfigResource resource;
  std::vector<std::string> pairs;
  bool dry_run = false;
  DeletionConsent consent;
};
struct ConfigUnset {
  client::ConfigResource resource;
  std::vector<std::string> keys;
  bool dry_run = false;
  DeletionConsent consent;
};
struct LogLevel {
  std::string level;  // empty: change nothing; "default": use the level of the root logger
  std::string logger = "root";
  int32_t broker = -1;  // -1: all brokers that are alive
};

Status execute(const LogLevel& options, const CommandContext& context);
Status execute(const ConfigGet& options, const CommandContext& context);
Status execute(const ConfigSet& options, const CommandContext& context);
Status execute(const ConfigUnset& options, const CommandContext& context);

/// If the broker has refused the configuration, adds the keys that are similar to an unknown one among `settings`
/// (key or key=value).
Error with_similar_keys(const Error& error, const client::ConfigResource& resource,
                        const std::vector<std::string>& settings);
/// IncrementalAlterConfigs for one resource; `topic alter` uses it, too.
Status alter_configs(Session& session, const client::ConfigResource& resource,
                     const std::vector<std::string>& set, const std::vector<std::string>& unset, bool dry_run,
                     const DeletionConsent& consent = {});
/// Those arguments as changes. Error: invalid_argument.
Result<client::ConfigChanges> parse_changes(const std::vector<std::string>& set,
                                            const std::vector<std::string>& unset);

}  // namespace millrace::cli
