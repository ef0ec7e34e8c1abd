// Why reads from the object store have failed lately. A client gets only an error code, so the operator learns the object from here.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "meta/image.h"

namespace millrace::broker {

/// Keeps the latest failure in each partition's folder for 30 seconds, for at most 1,000 partitions. Times are monotonic.
class ReadProblems {
 public:
  /// Ignores a `key` that is not in the folder of a partition.
  void add(std::string_view key, std::string message, int64_t now_ms);
  void expire(int64_t now_ms);

  /// Empty if there is none.
  std::string latest() const;
  /// The failures that concern this topic, each after the name of its partition. A branch also reads the folders of its sources.
  std::vector<std::string> of_topic(const meta::Image& image, const std::string& name) const;

 private:
  struct Problem {
    std::string message;
    int64_t at_ms = 0;
  };

  std::map<meta::TierKey, Problem> problems_;
};

}  // namespace millrace::broker
