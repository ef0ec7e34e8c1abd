// What a task commits about the internal topics that it writes, in the metadata of its offsets after Task::clocks().
// It ties the offsets to these topics, and says which records of each changelog the state still needs:
//
//   clocks=...;state=CHECKSUM OF THE TOPIC IDS/NEEDED FROM:MARK OFFSET:MARK TIME:END/...
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace millrace::streams {

/// Windows expire by stream time, which a broker does not know. So their changelog has no retention by time, and
/// the task deletes its beginning.
struct ChangelogRetention {
  int64_t needed_from = 0;  ///< the records before this offset have expired
  int64_t mark_offset = 0;  ///< no record before this offset is of a window later than `mark_time_ms`
  int64_t mark_time_ms = -1;
  int64_t end = 0;  ///< the offsets belong to the state with all records before this one

  /// Call it before a commit. `committed_end`: an offset up to which the changelog is committed.
  /// `latest_time_ms`: as TaskState::latest_time(). `limit_ms`: as TaskState::limit_expiry().
  void advance(int64_t committed_end, int64_t latest_time_ms, int64_t retention_ms,
               int64_t limit_ms = INT64_MAX);
};

/// Begins the metadata of an offset that was found beyond the end of its partition. It keeps the query from skipping
/// the new records when the partition grows again. Resetting the offset removes it.
inline constexpr std::string_view kBeyondEndMark = "beyond-end;";

/// With Topology::holds_time, the metadata of an offset ends with this and the Task::input_time_ms() of its input.
inline constexpr std::string_view kInputTimeMark = ";time=";
/// -1 if the metadata has none.
int64_t committed_input_time(std::string_view metadata);

struct CommittedState {
  int64_t topics = 0;  ///< TopicLayout::internal_checksum()
  std::vector<ChangelogRetention> changelogs{};

  /// Empty without internal topics.
  std::string encode() const;
  /// Nothing if the offset was committed by a tool.
  static std::optional<CommittedState> decode(std::string_view metadata);
};

}  // namespace millrace::streams
