// Judges each restore point when it is finished, and the branches and restored topics at the end. A point must
//
//   - have all its objects, as long as it is listed,
//   - have one cut, in all of its partitions,
//   - have each transaction wholly or not at all,
//   - have no offset of the members' group beyond its records, and
//   - have the latest value of each key of a compacted topic.
//
// A copy must begin with the batches that its source had below the cut, and have neither its open transactions nor its producers.
#pragma once

#include "sim/clients/client_process.h"
#include "sim/cluster/tiered_records.h"

namespace millrace::sim {

class CopyRules {
 public:
  CopyRules(World& world, const std::vector<std::unique_ptr<SimNode>>& nodes)
      : world_(world), nodes_(nodes) {}

  void look();
  /// Judges the point of a lost cluster, and takes it as the source of the copies in a new one. Returns the topics that must appear.
  std::vector<Uuid> expect_restore_of(const meta::RestorePoint& point);
  /// What is wrong with the copies, or unfinished; empty if nothing is. All nodes must run.
  std::string problem();

 private:
  struct Original {
    meta::Cut cut;
    Bytes batches;
  };
  using Place = WrittenRecords::Place;

  std::string problem_of_point(const meta::RestorePoint& point);
  std::string problem_of_keys(const Place& place, const meta::TierState& state, ByteView batches);
  std::string problem_of_copy(const meta::Image& image, const meta::TierKey& key, const Original& original);

  World& world_;
  const std::vector<std::unique_ptr<SimNode>>& nodes_;
  LogIndex seen_{0};
  int64_t judged_point_ = 0;
  bool has_writes_of_clients_ = true;  // a restored cluster lacks the later ones
  std::map<meta::TierKey, Original> originals_;
};

}  // namespace millrace::sim
