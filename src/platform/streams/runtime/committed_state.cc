#include "platform/streams/runtime/committed_state.h"

#include <fmt/format.h>

#include <charconv>

#include "base/strings/text.h"

namespace millrace::streams {
namespace {

constexpr std::string_view kStatePrefix = ";state=";

bool take_number(std::string_view& text, char end, int64_t& out) {
  const std::string_view digits = take_until(text, end);
  return std::from_chars(digits.data(), digits.data() + digits.size(), out).ec == std::errc() && out >= -1;
}

}  // namespace

// One mark at a time, so the changelog has the records of up to twice the retention.
void ChangelogRetention::advance(int64_t committed_end, int64_t latest_time_ms, int64_t retention_ms,
                                 int64_t limit_ms) {
  if (retention_ms == INT64_MAX) return;
  if (mark_time_ms >= 0 && std::min(latest_time_ms, limit_ms) - retention_ms <= mark_time_ms) return;
  *this = {std::max(needed_from, mark_offset), committed_end, latest_time_ms, end};
}

int64_t committed_input_time(std::string_view metadata) {
  const size_t at = metadata.find(kInputTimeMark);
  if (at == metadata.npos) return -1;
  metadata.remove_prefix(at + kInputTimeMark.size());
  int64_t time_ms = -1;
  return take_number(metadata, ';', time_ms) ? time_ms : -1;
}

std::string CommittedState::encode() const {
  if (changelogs.empty() && topics == 0) return {};
  std::string text = fmt::format("{}{}", kStatePrefix, topics);
  for (const ChangelogRetention& c : changelogs)
    text += fmt::format("/{}:{}:{}:{}", c.needed_from, c.mark_offset, c.mark_time_ms, c.end);
  return text;
}

std::optional<CommittedState> CommittedState::decode(std::string_view metadata) {
  const size_t at = metadata.find(kStatePrefix);
  if (at == metadata.npos) return std::nullopt;
  metadata.remove_prefix(at + kStatePrefix.size());
  CommittedState out;
  if (!take_number(metadata, '/', out.topics)) return std::nullopt;
  while (!metadata.empty()) {
    ChangelogRetention& c = out.changelogs.emplace_back();
    if (!take_number(metadata, ':', c.needed_from) || !take_number(metadata, ':', c.mark_offset) ||
        !take_number(metadata, ':', c.mark_time_ms) || !take_number(metadata, '/', c.end))
      return std::nullopt;
  }
  return out;
}

}  // namespace millrace::streams
