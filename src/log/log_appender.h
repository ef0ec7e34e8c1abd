// Appends batches to one log: checks their producers, assigns offsets, rolls the active segment when it is
// full or old, and writes. The bytes of a failed write are truncated before anything else is appended. A part
// of Log: the rules for locks in log.h apply.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/time.h"
#include "log/log_config.h"
#include "log/producers/producer_state.h"
#include "log/producers/txn_guard.h"
#include "log/segment/batch_header.h"
#include "log/segment/segment_writer.h"

namespace millrace::log {

class LogDirectory;
class LogEpochs;
class LogSync;
class ProducerHistory;
class SegmentList;

struct AppendResult {
  Offset base_offset;      // of the first batch
  Offset last_offset;      // of the last batch
  int64_t timestamp = -1;  // greatest timestamp of the last batch
  Offset log_start_offset;
  uint64_t bytes = 0;
  size_t batches = 0;
  bool duplicate = false;  // nothing was appended: these are the original batch's offsets
  bool rolled = false;
};

class LogAppender {
 public:
  LogAppender(LogDirectory& files, const LogConfig& config, SegmentList& segments, LogEpochs& epochs,
              ProducerHistory& producers, LogSync& sync)
      : files_(files),
        config_(config),
        segments_(segments),
        epochs_(epochs),
        producers_(producers),
        sync_(sync) {}

  /// See the functions of the same names in log.h for the behaviour and the errors of these three calls.
  Result<AppendResult> append_as_leader(std::span<const MutableByteView> pieces, LeaderEpoch epoch, Now now);
  Result<AppendResult> append_as_follower(ByteView batches, Now now);
  Status roll(Now now);
  /// True if the last append failed in the middle of its write. The partial write was cut off, but a power
  /// failure before the next sync can bring its bytes back.
  bool append_in_doubt() const { return append_in_doubt_; }

  TxnGuard& txn_guard() { return txn_guard_; }

  SegmentWriter& writer() { return writer_; }
  /// Removes the zeros and reserved blocks beyond the end of the active segment. May block.
  Status trim();

 private:
  struct ParsedBatch {
    BatchHeader header;
    ByteView bytes;
  };

  /// Appends the parsed batches to parsed_.
  Status parse(ByteView batches);
  Status check_producers(std::optional<ProducerBatch>& duplicate) const;
  bool must_roll(uint64_t bytes, Offset last_offset, Now now) const;
  Status make_room(uint64_t bytes, Offset first_offset, Offset last_offset, Now now, bool& rolled);
  Status roll_at(Offset base_offset, Now now);
  void note_trim();
  Status write_out(std::span<const ByteView> pieces, size_t bytes, Now now);
  /// Writes `pieces`, which hold the batches of parsed_.
  Result<AppendResult> commit_append(std::span<const ByteView> pieces, Now now, bool rolled);

  LogDirectory& files_;
  const LogConfig& config_;
  SegmentList& segments_;
  LogEpochs& epochs_;
  ProducerHistory& producers_;
  LogSync& sync_;
  SegmentWriter writer_{config_};
  std::vector<ParsedBatch> parsed_;  // scratch of one append
  std::vector<ByteView> pieces_;     // scratch of one append
  TxnGuard txn_guard_;
  bool append_in_doubt_ = false;
};

}  // namespace millrace::log
