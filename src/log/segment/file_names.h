// Names inside a partition directory, and of partition directories:
//
//   00000000000000000042.log       a segment; the 20 digits are its base offset
//   00000000000000000042.index      its offset index; also .timeindex and .txnindex
//   00000000000000000042.snapshot   producer state before the record at offset 42
//   <any of these>.deleted          will be removed after a delay
//   <any of these>.cleaned          unfinished output of compaction
//   <any of these>.swap             finished output of compaction, to be swapped in
//   leader-epoch-checkpoint         start offsets of the leader epochs
//   partition.metadata              topic id
//
//   topic-7                         a partition (the topic may contain '-')
//   topic-7.<32 hex>-delete         a partition that is being deleted
//   topic-7.<32 hex>-future         an unfinished copy of a partition from another data directory
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/uuid.h"

namespace millrace::log {

inline constexpr std::string_view kLogSuffix = ".log";
inline constexpr std::string_view kOffsetIndexSuffix = ".index";
inline constexpr std::string_view kTimeIndexSuffix = ".timeindex";
inline constexpr std::string_view kTxnIndexSuffix = ".txnindex";
inline constexpr std::string_view kSnapshotSuffix = ".snapshot";
inline constexpr std::string_view kDeletedSuffix = ".deleted";
inline constexpr std::string_view kCleanedSuffix = ".cleaned";
inline constexpr std::string_view kSwapSuffix = ".swap";
inline constexpr std::string_view kEpochCheckpointName = "leader-epoch-checkpoint";
inline constexpr std::string_view kPartitionMetadataName = "partition.metadata";
/// Marks a copy from another data directory until the original is gone. If both directories of a partition
/// exist, the one without this file is used. A marked copy never took appends, but the original may have.
inline constexpr std::string_view kUnconfirmedCopyName = "unconfirmed-copy";

enum class FileKind : uint8_t { log, offset_index, time_index, txn_index, snapshot };
/// The files of a segment, in the order of their removal: a segment without its indexes can be repaired.
inline constexpr FileKind kSegmentFileKinds[] = {FileKind::offset_index, FileKind::time_index,
                                                 FileKind::txn_index, FileKind::log};
enum class FileStage : uint8_t { live, deleted, cleaned, swap };

struct FileName {
  Offset offset;
  FileKind kind = FileKind::log;
  FileStage stage = FileStage::live;
};

std::string_view suffix_of(FileKind kind);
std::string file_name(Offset offset, FileKind kind);
/// nullopt if the name has none of the forms listed at the top of this file.
std::optional<FileName> parse_file_name(std::string_view name);

struct PartitionName {
  std::string topic;
  PartitionId partition;
  bool being_deleted = false;
  bool future = false;

  /// Whether the directory has the log that is served under this name.
  bool is_current() const { return !being_deleted && !future; }
};

std::string partition_directory_name(std::string_view topic, PartitionId partition);
inline constexpr std::string_view kStraySuffix = ".stray";
/// PATH.LABEL.stray: the path of a partition's directory, or of a copy of it, that is no longer used but kept for the operator. If the name
/// would be longer than 255 bytes, a checksum replaces the end of the topic's name. `label` has at most 200 bytes.
std::string stray_path(const std::string& path, std::string_view label);
/// The name that a partition directory gets before it is removed; never longer than 255 bytes.
std::string deleted_directory_name(std::string_view topic, PartitionId partition, const Uuid& id);
/// For the longest topic names the result is longer than 255 bytes: such a directory cannot be created.
std::string future_directory_name(std::string_view topic, PartitionId partition, const Uuid& id);
std::optional<PartitionName> parse_partition_directory(std::string_view name);

}  // namespace millrace::log
