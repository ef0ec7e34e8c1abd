#include "log/compaction/compaction_horizon.h"

#include <fmt/format.h>

#include "base/strings/text.h"
#include "io/disk.h"

namespace millrace::log {

namespace {

constexpr std::string_view kHorizonPrefix = "compacted-";

}  // namespace

std::optional<CompactionHorizon> parse_horizon_name(std::string_view name) {
  if (!name.starts_with(kHorizonPrefix)) return std::nullopt;
  name.remove_prefix(kHorizonPrefix.size());
  const size_t dash = name.find('-');
  if (dash == std::string_view::npos) return std::nullopt;
  const std::optional<int64_t> compacted = parse_integer(name.substr(0, dash));
  const std::optional<int64_t> removed = parse_integer(name.substr(dash + 1));
  if (!compacted || !removed || *removed < 0 || *removed > *compacted) return std::nullopt;
  return CompactionHorizon{Offset(*compacted), Offset(*removed)};
}

Status write_horizon(io::Disk& disk, const std::string& directory, const CompactionHorizon& horizon) {
  const std::string name =
      fmt::format("{}{}-{}", kHorizonPrefix, horizon.compacted_end.v, horizon.removed_end.v);
  TRY(disk.open(io::join_path(directory, name), io::OpenMode::create));
  TRY(disk.sync_directory(directory));
  TRY_ASSIGN(const std::vector<io::DirectoryEntry> entries, disk.list(directory));
  for (const io::DirectoryEntry& entry : entries) {
    const std::optional<CompactionHorizon> old = parse_horizon_name(entry.name);
    if (!old || entry.name == name) continue;
    TRY(disk.remove_if_exists(io::join_path(directory, entry.name)));
    // A lower horizon that a crash brings back does no harm.
    if (horizon.raised_to(*old) != horizon) TRY(disk.sync_directory(directory));
  }
  return {};
}

}  // namespace millrace::log
