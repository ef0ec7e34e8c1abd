// What a broker that makes a consistent cut (broker/backup/cut_run.h) and the leaders of the partitions send to each other.
#pragma once

#include <map>

#include "meta/image.h"

namespace millrace::tier {

struct CutPosition {
  Offset start{0};  ///< the log start at the time of the cut
  meta::Cut cut{};
};
using CutPositions = std::map<meta::TierKey, CutPosition>;

/// A request, and also its reply.
struct CutMessage {
  enum class Step : uint8_t {
    refused,  ///< only in a reply
    hold,  ///< no new commits of transactions. The reply lists the coordinators that have finished the earlier ones.
    note,     ///< the reply has the positions of the led partitions of `topics`
    release,  ///< refused if the hold has ended before
    upload,   ///< the leader is to upload the records below `positions`
    renew,  ///< the backups of the partitions in `positions` have lost an object, so the leader is to upload them again
    /// The reply lists the led partitions of `topics` whose leader has compared their state with the store. Earlier commits
    /// used 6 and 7 for other requests.
    reconcile = 8,
  };
  Step step = Step::refused;
  uint64_t id = 0;  ///< of the hold
  std::vector<Uuid> topics{};
  CutPositions positions{};
  /// In the reply to `upload`: why the uploads of one partition keep failing.
  std::string problem{};

  Bytes encode() const;
  /// Error: corrupt.
  static Result<CutMessage> decode(ByteView bytes);
};

}  // namespace millrace::tier
