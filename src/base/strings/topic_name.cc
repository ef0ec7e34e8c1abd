#include "base/strings/topic_name.h"

#include <fmt/format.h>

#include <algorithm>

namespace millrace {

bool is_topic_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' ||
         c == '-';
}

std::string topic_name_fault(std::string_view name) {
  if (name.empty()) return "Topic name is invalid: the empty string is not allowed";
  if (name == "." || name == "..") return "Topic name is invalid: '.' or '..' is not allowed";
  if (name.size() > kTopicNameMax) {
    return fmt::format("Topic name is invalid: the length of '{}' is longer than the maximum of {}", name,
                       kTopicNameMax);
  }
  if (!std::ranges::all_of(name, is_topic_character)) {
    return fmt::format(
        "Topic name is invalid: '{}' contains a character other than ASCII alphanumerics, '.', '_' and '-'",
        name);
  }
  return "";
}

}  // namespace millrace
