// The figures of all topics and groups at one time, as one login sees them. Lists show them beside fresh names, so that
// no page waits for thousands of offsets.
#pragma once

#include "platform/console/survey/each_broker.h"

namespace millrace::console {

/// A number that could not always be obtained.
using Figure = std::optional<int64_t>;
/// Unknown if either is.
inline Figure add(Figure a, Figure b) {
  return a && b ? Figure(*a + *b) : std::nullopt;
}

struct Survey {
  struct Topic {
    std::vector<int64_t> ends{};  ///< by partition; the last known one, or -1
    std::set<size_t> silent{};    ///< the partitions whose end is not of this survey
    int64_t produced = 0;         ///< offsets since the survey before
    Figure bytes{};               ///< of one replica of each partition
    int64_t readers = 0;          ///< groups
  };
  /// What one group does with one topic.
  struct Input {
    std::map<int32_t, int64_t> committed{};
    int64_t consumed = 0;  ///< offsets since the survey before
    Figure lag = 0;
    int64_t moves = 0;  ///< recent surveys that have found higher offsets and no sign of a consumer
    int64_t moved_ms = 0;
  };
  struct Group {
    Figure members{};
    std::map<std::string, Input> inputs{};

    /// Also unknown without a committed offset.
    Figure lag() const;
  };

  int64_t wall_ms = 0;
  std::map<std::string, Topic> topics{};
  std::map<std::string, Group> groups{};
};

/// Sends a few requests to each broker, however many topics and groups there are. The groups of a broker that does
/// not answer keep their offsets of `before`. Errors: those of Session::metadata().
Result<Survey> take_survey(client::Session& session, const Survey& before);

/// Kafka and its services begin the names of their own topics so.
inline bool is_internal_name(std::string_view topic) {
  return topic.starts_with('_');
}

}  // namespace millrace::console
