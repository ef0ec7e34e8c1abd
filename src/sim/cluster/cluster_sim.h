// Simulates a whole cluster in one thread, from one seed: brokers, disks, network and clients in virtual
// time, with all the faults that nemesis.h injects. Every answer that a client gets is checked.
//
// A run: the nodes form a quorum and the topics are created. Clients work while faults occur (safety). All
// faults are repaired, and everything that waits must finish in bounded time (liveness). Then everything is
// read once more, the replicas are compared, and the history is checked by the rules of check/rules.h. Some
// invariants are checked all the time (invariants.h). The run ends with one of disasters.h.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "sim/clients/client_process.h"

namespace millrace::sim {

struct ClusterSimOptions {
  uint64_t seed = 0;
  /// Called with a line for every step, if set; with `verbose` also with the nodes' log lines.
  std::function<void(const std::string&)> narrate;
  bool verbose = false;
};

struct ClusterSimOutcome {
  std::string failure;   // empty: none
  std::string found_by;  // the rule or kind of invariant: "lost-write", "raft", "liveness", ...
  std::string timeline;  // the operations around the first violation of a rule
  std::string knobs;
  uint64_t hash = 0;
  uint64_t faults = 0;
  uint64_t acknowledged = 0;  // number of acknowledged writes
  uint64_t operations = 0;
  uint64_t events = 0;
  int64_t simulated_ms = 0;
  Counts counts;
  RareCounts met{};

  /// Whether the run is a useful test: false if hardly anything was written.
  bool counts_as_run() const { return acknowledged >= 200; }
};

ClusterSimOutcome run_cluster_sim(const ClusterSimOptions& options);

}  // namespace millrace::sim
