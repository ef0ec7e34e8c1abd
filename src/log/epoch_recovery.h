// Restores the leader epochs while a log is opened: from leader-epoch-checkpoint as far as that file can be
// trusted, and otherwise from the batches. All calls may wait for the disk.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "log/epoch_cache.h"
#include "log/open_params.h"
#include "log/segment/segment.h"

namespace millrace::log {

class LogDirectory;
class LogEpochs;
class SegmentList;

class EpochRecovery {
 public:
  EpochRecovery(const LogDirectory& files, SegmentList& segments, LogEpochs& epochs, const OpenParams& params)
      : files_(files), segments_(segments), epochs_(epochs), params_(params) {}

  /// Reads leader-epoch-checkpoint. Call it first, once the segments are listed. Errors: those of reading the
  /// file.
  Status load();
  /// True if the file is missing or unusable: every batch of the log must then be passed to note_batch().
  bool lost() const { return epochs_lost_; }
  /// Call it for the batches that the recovery reads, in the order of the log.
  void note_batch(const BatchHeader& batch);
  /// note_batch() for all batches of a segment. Errors: io_error, corrupt.
  Status note_segment(const Segment& segment);
  /// Rebuilds the epochs if the batches contradict the file. Call it last, when the log's start and end
  /// offsets are known. Errors: io_error, corrupt.
  Status compare_with_batches();
  /// The epoch in which a log ends whose records were all deleted, if the file has it.
  std::optional<LeaderEpoch> epoch_of_emptied_log() const;

 private:
  Status read_file();
  void check_start();
  void note_epoch(const BatchHeader& batch);
  bool epoch_fits(Offset at, bool begins = false);
  Status for_each_batch(const Segment& segment, const std::function<void(const BatchHeader&)>& note);
  std::string path() const;

  const LogDirectory& files_;
  SegmentList& segments_;
  LogEpochs& epochs_;
  const OpenParams& params_;
  bool epochs_lost_ = false;
  std::vector<EpochStart> known_epochs_;  // as read from the file
  Offset batches_end_{0};                 // end of the batches read so far
};

}  // namespace millrace::log
