// Which topic names brokers accept, by the rules of Kafka.
#pragma once

#include <string>
#include <string_view>

namespace millrace {

inline constexpr size_t kTopicNameMax = 249;

/// Whether `c` is one of [a-zA-Z0-9._-].
bool is_topic_character(char c);
/// Why `name` is not a valid topic name; empty if it is. Valid: 1 to 249 such characters, neither "." nor "..".
std::string topic_name_fault(std::string_view name);
inline bool is_topic_name(std::string_view name) {
  return topic_name_fault(name).empty();
}

}  // namespace millrace
