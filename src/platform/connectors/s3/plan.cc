#include "platform/connectors/s3/plan.h"

#include <fmt/core.h>

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::connectors::s3 {

std::string Plan::to_text() const {
  constexpr size_t kBytesMax = 4000;
  std::string text = fmt::format("s3-plan-1 {} {} {}", first, end, wall_ms);
  for (const Start& start : starts) {
    const std::string entry = fmt::format(" {:x}:{}", start.checksum, end - start.offset);
    if (text.size() + entry.size() > kBytesMax) break;
    text += entry;
  }
  return text;
}

std::optional<Plan> Plan::parse(std::string_view text) {
  if (!take_prefix(text, "s3-plan-1 ")) return std::nullopt;
  const auto first = parse_integer(take_until(text, ' '), 0);
  const auto end = parse_integer(take_until(text, ' '), 0);
  const auto wall_ms = parse_integer(take_until(text, ' '), 0, INT64_MAX / 2);
  if (!first || !end || !wall_ms) return std::nullopt;
  Plan plan{*first, *end, *wall_ms};
  while (!text.empty()) {
    const auto checksum = parse_integer<uint32_t>(take_until(text, ':'), 0, UINT32_MAX, 16);
    const auto distance = parse_integer(take_until(text, ' '), 0, *end);
    if (!checksum || !distance) return std::nullopt;
    plan.starts.push_back({*checksum, *end - *distance});
  }
  return plan;
}

std::optional<int64_t> Plan::take_start(uint32_t checksum) {
  const auto found = std::ranges::find(starts, checksum, &Start::checksum);
  if (found == starts.end()) return std::nullopt;
  const int64_t offset = found->offset;
  starts.erase(found);
  return offset;
}

}  // namespace millrace::connectors::s3
