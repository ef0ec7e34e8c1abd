// The commands for the object store: `millrace tier`, `backup`, `topic restore` and `topic branch`.
#pragma once

#include <string>
#include <vector>

#include "cli/context.h"

namespace millrace::cli {

struct TierStatus {
  std::vector<std::string> topics;  // empty: all that are uploaded
};
struct TierVerify {
  std::vector<std::string> topics;
};

struct PointChoice {
  std::string cluster;   // empty: the one that the command connects to
  std::string at;        // empty: the newest point
  std::string timeline;  // empty: the only one
};
struct BackupNow {
  double wait_s = 1'200;
};
struct BackupList {
  PointChoice from;
};
struct BackupClusters {};
struct BackupTimelines {
  PointChoice from;
};
struct BackupTakeOver {
  bool yes = false;
};
struct BackupVerify {
  PointChoice from;
};
struct BackupRestore {
  PointChoice from;
  bool no_wait = false;
};
struct TopicRestore {
  std::string name;
  std::string as;  // empty: its old name
  PointChoice from;
  bool no_wait = false;
};
struct TopicBranch {
  std::string source;
  std::string name;
  std::string at;
  std::string offsets;  // "0:100,1:250"
  double wait_s = 1'200;
  bool no_wait = false;
};

Status execute(const TierStatus& options, const CommandContext& context);
Status execute(const TierVerify& options, const CommandContext& context);
Status execute(const BackupNow& options, const CommandContext& context);
Status execute(const BackupList& options, const CommandContext& context);
Status execute(const BackupClusters& options, const CommandContext& context);
Status execute(const BackupTimelines& options, const CommandContext& context);
Status execute(const BackupTakeOver& options, const CommandContext& context);
Status execute(const BackupVerify& options, const CommandContext& context);
Status execute(const BackupRestore& options, const CommandContext& context);
Status execute(const TopicRestore& options, const CommandContext& context);
Status execute(const TopicBranch& options, const CommandContext& context);

}  // namespace millrace::cli
