#include "log/segment/file_names.h"

#include <fmt/format.h>

#include <array>

#include "base/binary/crc32c.h"
#include "base/strings/text.h"

namespace millrace::log {

namespace {

constexpr size_t kOffsetDigits = 20;
constexpr size_t kNameBytesMax = 255;  // limit of most file systems
constexpr std::string_view kDeletedDirectoryEnd = "-delete";
constexpr std::string_view kFutureDirectoryEnd = "-future";
constexpr size_t kIdDigits = 32;

template <class T>
std::optional<T> parse_digits(std::string_view text) {
  return text.starts_with('-') ? std::nullopt : parse_integer<T>(text);
}

std::optional<FileKind> kind_of(std::string_view suffix) {
  for (const FileKind kind : {FileKind::log, FileKind::offset_index, FileKind::time_index,
                              FileKind::txn_index, FileKind::snapshot}) {
    if (suffix == suffix_of(kind)) return kind;
  }
  return std::nullopt;
}

std::string hex_of(const Uuid& id) {
  std::string hex;
  for (const uint8_t b : id.bytes) hex += fmt::format("{:02x}", b);
  return hex;
}

}  // namespace

std::string_view suffix_of(FileKind kind) {
  switch (kind) {
    case FileKind::log:
      return kLogSuffix;
    case FileKind::offset_index:
      return kOffsetIndexSuffix;
    case FileKind::time_index:
      return kTimeIndexSuffix;
    case FileKind::txn_index:
      return kTxnIndexSuffix;
    case FileKind::snapshot:
      return kSnapshotSuffix;
  }
  return {};
}

std::string file_name(Offset offset, FileKind kind) {
  return fmt::format("{:020}{}", offset.v, suffix_of(kind));
}

std::optional<FileName> parse_file_name(std::string_view name) {
  if (name.size() <= kOffsetDigits) return std::nullopt;
  const std::optional<int64_t> offset = parse_digits<int64_t>(name.substr(0, kOffsetDigits));
  if (!offset) return std::nullopt;
  FileName out{.offset = Offset(*offset)};
  std::string_view rest = name.substr(kOffsetDigits);
  constexpr std::array<std::pair<std::string_view, FileStage>, 3> kStages{
      {{kDeletedSuffix, FileStage::deleted},
       {kCleanedSuffix, FileStage::cleaned},
       {kSwapSuffix, FileStage::swap}}};
  for (const auto& [suffix, stage] : kStages) {
    if (rest.ends_with(suffix)) {
      out.stage = stage;
      rest.remove_suffix(suffix.size());
      break;
    }
  }
  const std::optional<FileKind> kind = kind_of(rest);
  if (!kind) return std::nullopt;
  out.kind = *kind;
  return out;
}

std::string partition_directory_name(std::string_view topic, PartitionId partition) {
  return fmt::format("{}-{}", topic, partition.v);
}

std::string stray_path(const std::string& path, std::string_view label) {
  const size_t size_max = path.rfind('/') + 1 + kNameBytesMax;
  const std::string suffix = fmt::format(".{}{}", label, kStraySuffix);
  if (path.size() + suffix.size() <= size_max) return path + suffix;
  const size_t dash = path.rfind('-');
  const std::string_view topic = std::string_view(path).substr(0, dash);
  const std::string tail = fmt::format("-{:08x}{}{}", crc32c(as_bytes(topic)), path.substr(dash), suffix);
  return path.substr(0, size_max - tail.size()) + tail;
}

std::string deleted_directory_name(std::string_view topic, PartitionId partition, const Uuid& id) {
  const std::string tail = fmt::format("-{}.{}{}", partition.v, hex_of(id), kDeletedDirectoryEnd);
  return std::string(topic.substr(0, kNameBytesMax - tail.size())) + tail;
}

std::string future_directory_name(std::string_view topic, PartitionId partition, const Uuid& id) {
  return fmt::format("{}-{}.{}{}", topic, partition.v, hex_of(id), kFutureDirectoryEnd);
}

std::optional<PartitionName> parse_partition_directory(std::string_view name) {
  PartitionName out;
  // The suffix counts only after ".<32 hex>", because a topic name may itself end in "-delete".
  const auto take = [&name](std::string_view end) {
    if (!name.ends_with(end)) return false;
    const std::string_view rest = name.substr(0, name.size() - end.size());
    if (rest.size() <= kIdDigits || rest[rest.size() - kIdDigits - 1] != '.' ||
        rest.substr(rest.size() - kIdDigits).find_first_not_of("0123456789abcdef") != std::string_view::npos)
      return false;
    name = rest.substr(0, rest.size() - kIdDigits - 1);
    return true;
  };
  out.being_deleted = take(kDeletedDirectoryEnd);
  out.future = !out.being_deleted && take(kFutureDirectoryEnd);
  const size_t dash = name.rfind('-');
  if (dash == std::string_view::npos || dash == 0) return std::nullopt;
  const std::string_view digits = name.substr(dash + 1);
  if (digits.size() > 1 && digits[0] == '0') return std::nullopt;  // a partition has only one name
  const std::optional<int32_t> partition = parse_digits<int32_t>(digits);
  if (!partition) return std::nullopt;
  out.topic = std::string(name.substr(0, dash));
  out.partition = PartitionId(*partition);
  return out;
}

}  // namespace millrace::log
