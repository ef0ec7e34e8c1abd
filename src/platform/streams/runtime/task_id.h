// The name of a task.
#pragma once

#include <compare>
#include <cstdint>
#include <string>

namespace millrace::streams {

struct TaskId {
  size_t sub_topology = 0;
  int32_t partition = 0;
  auto operator<=>(const TaskId&) const = default;

  /// As in Kafka Streams: "0_3".
  std::string name() const {
    return std::to_string(sub_topology).append("_").append(std::to_string(partition));
  }
};

}  // namespace millrace::streams
