#include "log/compaction/cleaned_segment.h"

#include <fmt/format.h>

#include "log/segment/file_names.h"

namespace millrace::log {

namespace {

constexpr size_t kCleanedWriteBytes = 1u << 20;

}  // namespace

std::string cleaned_name(Offset base_offset, FileKind kind) {
  return file_name(base_offset, kind) + std::string(kCleanedSuffix);
}

Status remove_segment_files(io::Disk& disk, const std::string& directory, Offset base_offset,
                            std::string_view suffix) {
  for (const FileKind kind : kSegmentFileKinds) {
    TRY(disk.remove_if_exists(io::join_path(directory, file_name(base_offset, kind)).append(suffix)));
  }
  return {};
}

Result<std::unique_ptr<CleanedSegment>> CleanedSegment::create(io::Disk& disk, const std::string& directory,
                                                               Offset base_offset, const LogConfig& config) {
  TRY(remove_segment_files(disk, directory, base_offset, kCleanedSuffix));
  const std::string path = io::join_path(directory, cleaned_name(base_offset, FileKind::log));
  TRY_ASSIGN(std::shared_ptr<io::File> file, disk.open(path, io::OpenMode::create_new));
  return std::unique_ptr<CleanedSegment>(
      new CleanedSegment(disk, directory, base_offset, config, std::move(file)));
}

Status CleanedSegment::append(ByteView batch, const BatchHeader& header) {
  ASSERT(batch.size() == header.size);
  if (size_bytes() + batch.size() > static_cast<uint64_t>(INT32_MAX)) {
    return Error(ErrorCode::limit_exceeded,
                 fmt::format("{}: the remaining records do not fit in a segment", file_->path()));
  }
  buffer_.insert(buffer_.end(), batch.begin(), batch.end());
  segment_.note_appended(header, index_interval_bytes_);
  if (buffer_.size() >= kCleanedWriteBytes) return flush();
  return {};
}

Status CleanedSegment::flush() {
  if (buffer_.empty()) return {};
  TRY(file_->write_at(size_bytes() - buffer_.size(), buffer_));
  buffer_.clear();
  return {};
}

Status CleanedSegment::write_index(FileKind kind, const Bytes& content) {
  TRY_ASSIGN(
      const std::shared_ptr<io::File> file,
      disk_.open(io::join_path(directory_, cleaned_name(base_offset(), kind)), io::OpenMode::create_new));
  if (!content.empty()) TRY(file->write_at(0, content));
  return file->sync();
}

Status CleanedSegment::finish(const std::vector<AbortedTxn>& aborted) {
  TRY(flush());
  TRY(file_->sync());
  segment_.finish_time_index();
  TRY(write_index(FileKind::offset_index, segment_.offset_index().encode()));
  TRY(write_index(FileKind::time_index, segment_.time_index().encode()));
  if (!aborted.empty()) {
    TxnIndex index;
    for (const AbortedTxn& txn : aborted) index.append(txn);
    TRY(write_index(FileKind::txn_index, index.encode()));
  }
  return disk_.sync_directory(directory_);
}

void CleanedSegment::remove() {
  (void)remove_segment_files(disk_, directory_, base_offset(), kCleanedSuffix);
}

}  // namespace millrace::log
