// Recognises data directories that are an old copy: a backup or a disk snapshot of a node that has run on
// since. Such a node has forgotten votes that it gave and records that it acknowledged, and its directory ids
// do not show it.
//
// While a node has a leader of the metadata log, it increments a number, its generation, every ten seconds and
// stores it in the file `generation` of each data directory. The nodes pass these numbers on in their hello
// messages (broker/quorum/discovery.h) and store the highest ones. A node whose files have a lower number than
// another process has stored was started from a copy. So was a directory whose number does not fit the node's
// other directories. A copy that is younger than the last stored number is not recognised.
//
// Without the file a node begins a new series of numbers, which is compared with no earlier one. So does one on which
// a backup was accepted or the quorum was recovered; it also ends its old series with a number that no copy has.
// Runs on the control loop.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/request/broker_config.h"

namespace millrace::broker {

class DataDirectories;

using ledger::kGenerationFile;

/// The file of the first of `log_dirs`; nullopt if it is missing or damaged. Blocking; changes nothing on
/// disk. Error: inconsistent_cluster_id, if one of the directories is older than another.
Result<std::optional<ledger::GenerationFile>> read_generation(io::Disk& disk,
                                                              const std::vector<std::string>& log_dirs);

class Generations {
 public:
  Generations(const BrokerEnvironment& env, const BrokerConfig& config, const DataDirectories& directories)
      : env_(env), config_(config), directories_(directories) {}

  /// `stored`: the result of read_generation(). `process` identifies this run of the process.
  void adopt(std::optional<ledger::GenerationFile> stored, const Uuid& process);
  /// The numbers to pass on.
  std::vector<ledger::Generation> known() const;
  /// Takes the numbers that the node `from` has passed on. Error: inconsistent_cluster_id, if this node's
  /// directories are an old copy.
  Status learn(BrokerId from, std::span<const ledger::Generation> known);
  /// Writes the files if that is due; call it regularly. `has_others`: the cluster has other nodes.
  /// `advanced` is called when a new number of this node is on disk.
  void step(bool has_leader, bool has_others, std::function<void()> advanced);

 private:
  void learn_one(const ledger::Generation& news);

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const DataDirectories& directories_;
  ledger::GenerationFile file_;  // of the first directory; `own` is as on disk
  Uuid process_;
  int64_t due_ms_ = INT64_MIN;  // of the next increment
  bool restart_seen_ = false;   // another node has restarted, and the file does not show it yet
  bool writing_ = false;
};

}  // namespace millrace::broker
