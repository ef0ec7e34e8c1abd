// Commands that work directly on data directories: check all files, remove damaged data, adopt a partition
// from another cluster, recover the metadata quorum, accept a backup. They need no broker, and refuse a directory that a running broker has locked.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/context.h"

namespace millrace::cli {

struct VerifyDisk {
  std::vector<std::string> paths;  // data directories or partition directories
  std::string config;              // a properties file whose log.dirs are checked, too
  bool records = false;            // also decode every record
  bool force = false;              // check even if a broker is running
  bool quiet = false;              // print only damage and the summary
  size_t threads = 0;              // 0: one per processor, at most 8
};

struct DiskRepair {
  std::string path;  // a partition's directory
  bool drop_from_damage = false;
  bool skip_damaged = false;
  std::vector<int64_t> commit;  // offsets of transactions whose outcome is not known
  std::vector<int64_t> abort;
  bool force = false;  // although the data directory has no record of the partition
  bool dry_run = false;
  bool yes = false;
};

struct DiskAcceptNew {
  std::vector<std::string> paths;  // data directories
};

struct DiskReplayJournal {
  std::vector<std::string> paths;  // data directories
};

struct DiskAdopt {
  std::string path;  // a partition's directory
  std::string topic_id;
  int32_t leader_epoch = 0;
  std::optional<int64_t> log_start_offset{};
  bool yes = false;
  bool compacted = false;
};

struct DiskRecoverQuorum {
  std::string path;  // the data directory with the metadata log
  bool yes = false;  // false: only say what would happen
};

struct DiskAcceptBackup {
  std::string path;  // the data directory with the metadata log
  bool yes = false;  // false: only say what would happen
};

/// Exit code `damaged` if any damage is found.
Result<ExitCode> execute(const VerifyDisk& options, const CommandContext& context);
Status execute(const DiskAcceptNew& options, const CommandContext& context);
Status execute(const DiskRepair& options, const CommandContext& context);
Status execute(const DiskReplayJournal& options, const CommandContext& context);
Status execute(const DiskAdopt& options, const CommandContext& context);
Status execute(const DiskRecoverQuorum& options, const CommandContext& context);
Status execute(const DiskAcceptBackup& options, const CommandContext& context);

}  // namespace millrace::cli
