// Files that a repair leaves in a partition directory. Each file is an exact copy of damaged bytes that the
// repair removed from a segment. The file name has the offsets that were lost with them, so that a later
// check recognises the hole:
//
//   <first>-<end>-<position>.lost   20 digits each: offsets [first, end), and the position that the bytes had
//                                   in their segment
//
// Offsets at or beyond the end of the log are written again, and a gap there is a new loss. Such a file is renamed to
// <first>-<end>-<position>.cut.lost, which excuses no gap.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "io/disk.h"

namespace millrace::log {

inline constexpr std::string_view kLostSuffix = ".lost";

struct LostRange {
  Offset from;
  Offset to;
  uint64_t position = 0;
};

std::string lost_name(const LostRange& range);
/// The name of the same file when it excuses no gap.
std::string withdrawn_name(const LostRange& range);
/// True if a repair removed all offsets in [from, to).
inline bool given_up(const std::vector<LostRange>& lost, Offset from, Offset to) {
  return std::any_of(lost.begin(), lost.end(),
                     [&](const LostRange& range) { return range.from <= from && to <= range.to; });
}
/// nullopt if the name has another form.
std::optional<LostRange> parse_lost_name(std::string_view name);
/// Renames the files of the ranges that reach beyond `log_end`, durably, and removes them from `lost`.
/// Errors: io_error.
Status withdraw_lost_ranges(io::Disk& disk, const std::string& directory, Offset log_end,
                            std::vector<LostRange>& lost);

}  // namespace millrace::log
