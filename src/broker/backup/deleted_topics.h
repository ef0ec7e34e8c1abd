// Finds the deleted topics that a restore point can bring back. The metadata know only their ids, so this reads points, but each
// of them once for a deletion. Runs on the control loop.
#pragma once

#include "broker/backup/cut_run.h"

namespace millrace::broker {

class DeletedTopics {
 public:
  /// For each name of a deleted topic, the number of the newest point with its records. The name may be in use again.
  tier::Task<std::map<std::string, int64_t>> find(const BackupContext& context);

 private:
  struct Search {
    int64_t searched_to = 0;  // no later point up to this one has the topic
    int64_t point = 0;        // 0: none was found
    std::string name{};
  };

  std::map<Uuid, Search> searches_;
};

}  // namespace millrace::broker
