// The names of objects: TOPICS_DIR/TOPIC/FOLDER/TOPIC+PARTITION+OFFSET.EXTENSION. The partitioner chooses FOLDER.
#pragma once

#include <cctz/time_zone.h>

#include "platform/connect/api/date_pattern.h"
#include "platform/connect/api/plugin.h"

namespace millrace::connectors::s3 {

class Partitioner {
 public:
  /// Error: wrong_setting().
  static Result<Partitioner> of(const service::Options& options);

  /// The time of a record by timestamp.extractor, in Unix milliseconds. Error: invalid_record.
  Result<int64_t> time_of(const connect::Record& record, int64_t wall_ms) const;
  /// Sets `out` to the name of the record's object, up to the partition. It depends on nothing but the arguments.
  /// Error: invalid_record, also for a name that stores refuse.
  Status prefix_of(const connect::Record& record, int64_t wall_ms, std::string& out);
  /// A prefix and this make a name without its extension.
  std::string suffix_of(const client::TopicPartition& where, int64_t offset) const;
  const std::string& file_delimiter() const { return file_delimiter_; }
  /// An offset in a name, with the delimiter before it.
  std::string offset_text(int64_t offset) const;

  /// Whether one record can have different folders at these two times of the clock.
  bool folder_changes(int64_t wall_ms, int64_t later_ms) const;
  /// The next multiple of `interval_ms` after the local midnight, or the next midnight.
  int64_t next_on_schedule(int64_t wall_ms, int64_t interval_ms) const;
  /// Whether the folders have a part "NAME=" whose value is not that of the field NAME.
  bool hides_field(std::string_view name) const;

 private:
  enum class By : uint8_t { partition, fields, time };
  enum class Clock : uint8_t { wall, record, field };

  Status read_pattern(const service::Options& options, const std::string& kind);
  int64_t round_down(int64_t unix_ms, int64_t duration_ms) const;
  Status append_fields(connect::Datum value, std::string& out) const;

  By by_ = By::partition;
  Clock clock_ = Clock::wall;
  std::string root_;
  std::string directory_delimiter_;
  std::string file_delimiter_;
  std::string tombstone_folder_;
  int64_t offset_digits_ = 0;
  std::vector<std::string> fields_;
  std::string time_field_;
  cctz::time_zone zone_;
  int64_t duration_ms_ = 0;
  std::optional<connect::DatePattern> pattern_;
  // The latest result of the pattern.
  std::optional<int64_t> formatted_ms_;
  std::string formatted_;
  // The latest prefix that depends only on the record's topic and origin.
  std::string known_topic_;
  client::TopicPartition known_origin_;
  std::string known_prefix_;
};

}  // namespace millrace::connectors::s3
