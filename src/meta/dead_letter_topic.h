// Where a share group keeps the records that it gives up, unless errors.deadletterqueue.topic.name names a topic.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>

#include "base/binary/crc32c.h"
#include "base/strings/topic_name.h"

namespace millrace::meta {

inline std::string default_dead_letter_topic(std::string_view group) {
  constexpr size_t kGroupCharactersMax = 200;
  std::string name(group.substr(0, kGroupCharactersMax));
  // Two topics may not differ only in '.' and '_'.
  std::ranges::replace_if(name, [](char c) { return c == '.' || !is_topic_character(c); }, '-');
  return name == group ? "dlq.share." + name
                       : fmt::format("dlq.share.{}.{:08x}", name, crc32c(as_bytes(group)));
}

}  // namespace millrace::meta
