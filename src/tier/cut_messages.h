// What a broker that makes a consistent cut (broker/backup/cut_run.h) and the leaders of the partitions send to each other.
#pragma once

#include <map>

#include "meta/image.h"

namespace millrace::tier {

struct CutPosition {
  Offset start{0};  ///< the log start at the time of the cut
  meta::Cut cut{};
  bool is_restoring = false;  ///< the leader still downloads the log, so `cut` is that of its state
};
using CutPositions = std::map<meta::TierKey, CutPosition>;

/// A request, and also its reply.
struct CutMessage {
  enum class Step : uint8_t {
    refused,  ///< only in a reply
    /// No new commits of transactions. The reply lists the coordinators that have written the earlier markers to `topics`.
    hold,
    /// The reply has the positions of the led partitions of `topics`. From the first such request on, their leader keeps the records
    /// of the cut. It stops after some seconds without `upload`.
    note,
    release,  ///< refused if the hold has ended before
    /// The leader is to upload the records below `positions`, and need not keep others. The reply lists those that it has lost.
    upload,
    renew,  ///< the backups of the partitions in `positions` have lost an object, so the leader is to upload them again
    /// The reply lists the led partitions of `topics` whose leader has compared their state with the store. Earlier commits
    /// used 6 and 7 for other requests.
    reconcile = 8,
  };
  Step step = Step::refused;
  uint64_t id = 0;  ///< of the cut
  std::vector<Uuid> topics{};
  CutPositions positions{};
  /// In a reply: why the uploads of one partition keep failing, or which marker a hold waits for.
  std::string problem{};

  Bytes encode() const;
  /// Error: corrupt.
  static Result<CutMessage> decode(ByteView bytes);
};

}  // namespace millrace::tier
