// How far compaction has changed a log. Replication needs this to find replicas that cannot continue from it
// (replica/follower.h). Both offsets are stored before the change, in the name of an empty file:
//
//   compacted-<compacted end>-<removed end>
//
// A name cannot be torn and needs no read. Kafka and earlier releases ignore the file.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/result.h"

namespace millrace::io {
class Disk;
}

namespace millrace::log {

struct CompactionHorizon {
  /// Records were removed because of later records below this offset. A log that ends before it is incomplete:
  /// it may have neither the old nor the new value of a key. `disk repair` marks its result in the same way.
  Offset compacted_end{0};
  /// All tombstones and transaction markers that were removed lay below this offset. At most `compacted_end`.
  Offset removed_end{0};

  /// The horizon of a log in which anything below `end` may have been removed.
  static CompactionHorizon at(Offset end) { return {end, end}; }
  CompactionHorizon raised_to(const CompactionHorizon& other) const {
    return {std::max(compacted_end, other.compacted_end), std::max(removed_end, other.removed_end)};
  }
  CompactionHorizon limited_to(Offset end) const {
    return {std::min(compacted_end, end), std::min(removed_end, end)};
  }
  /// The durable end of a log shows whether the base offset of its newest batch is damaged (BatchHeader::is_moved_up()).
  /// Returns kNoOffset instead if it may be the end of a batch that compaction or a repair has removed.
  Offset recorded_end(Offset durable_end) const {
    return durable_end >= compacted_end ? durable_end : kNoOffset;
  }
  bool operator==(const CompactionHorizon&) const = default;
};

/// nullopt if the file name has another form.
std::optional<CompactionHorizon> parse_horizon_name(std::string_view name);
/// Replaces the file in a log's directory durably. After a crash or an error both files may exist, and the
/// higher offsets count. Blocks. Errors: no_space, io_error.
Status write_horizon(io::Disk& disk, const std::string& directory, const CompactionHorizon& horizon);

}  // namespace millrace::log
