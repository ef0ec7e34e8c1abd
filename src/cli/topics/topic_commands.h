// `millrace topic`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/context.h"
#include "cli/topics/deletion_consent.h"

namespace millrace::cli {

struct TopicCreate {
  std::vector<std::string> names;
  int32_t partitions = -1;  // -1: the broker's default
  int16_t replication_factor = -1;
  std::vector<std::string> configs;  // key=value
  bool if_not_exists = false;
  bool dry_run = false;
};
struct TopicList {
  bool internal = false;
  std::string sort = "name";
};
struct TopicDescribe {
  std::vector<std::string> names;
};
struct TopicAlter {
  std::string name;
  std::vector<std::string> set;    // key=value
  std::vector<std::string> unset;  // key
  bool dry_run = false;
  DeletionConsent consent;
};
struct TopicDelete {
  std::vector<std::string> names;
  bool if_exists = false;
  DeletionConsent consent;
};
struct TopicAddPartitions {
  std::string name;
  int32_t total = 0;
  bool dry_run = false;
};
struct TopicDeleteRecords {
  std::string name;
  std::string partitions;  // "0,3,5-7"; empty: all
  std::string before;      // offset, @TIME, or "end"
  DeletionConsent consent;
};

Result<ExitCode> execute(const TopicCreate& options, const CommandContext& context);
Status execute(const TopicList& options, const CommandContext& context);
Result<ExitCode> execute(const TopicDescribe& options, const CommandContext& context);
Status execute(const TopicAlter& options, const CommandContext& context);
Result<ExitCode> execute(const TopicDelete& options, const CommandContext& context);
Status execute(const TopicAddPartitions& options, const CommandContext& context);
Result<ExitCode> execute(const TopicDeleteRecords& options, const CommandContext& context);

}  // namespace millrace::cli
