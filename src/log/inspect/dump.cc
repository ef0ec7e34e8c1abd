#include "log/inspect/dump.h"

#include <fmt/format.h>

#include <algorithm>

#include "log/segment/file_names.h"

namespace millrace::log {

namespace {

constexpr size_t kDumpWindow = 256 * 1024;

void add_problem(std::vector<std::string>& problems, std::string text) {
  if (problems.size() < kMaxProblems) problems.push_back(std::move(text));
}

std::optional<FileName> name_of(const std::string& path) {
  const size_t slash = path.rfind('/');
  return parse_file_name(slash == std::string::npos ? std::string_view(path)
                                                    : std::string_view(path).substr(slash + 1));
}

}  // namespace

Result<SegmentDump> dump_segment(io::Disk& disk, const std::string& path,
                                 const std::function<void(const DumpedBatch&)>& each) {
  TRY_ASSIGN(const std::shared_ptr<io::File> file, disk.open(path, io::OpenMode::read));
  SegmentDump dump;
  TRY_ASSIGN(dump.file_bytes, file->size());
  const std::optional<FileName> name = name_of(path);
  Offset expected = name ? name->offset : Offset(0);
  Bytes scratch;
  BatchScanner scanner(*file, 0, dump.file_bytes, scratch, kDumpWindow);
  bool sound = true;
  while (true) {
    const Result<bool> more = scanner.next();
    if (!more) {
      if (more.code() == ErrorCode::io_error) return more.error();
      TRY_ASSIGN(const bool zeros, has_only_zeros(*file, scanner.next_position(), dump.file_bytes));
      if (zeros) {
        dump.zero_bytes = dump.file_bytes - scanner.next_position();
      } else {
        add_problem(dump.problems, more.error().message);
      }
      break;
    }
    if (!*more) break;
    DumpedBatch batch;
    batch.header = scanner.header();
    batch.position = scanner.position();
    TRY_ASSIGN(batch.crc_matches, scanner.crc_matches());
    if (each && batch.header.size <= kBatchBytesMax) {
      TRY_ASSIGN(batch.bytes, scanner.bytes());
    }
    if (!batch.crc_matches) {
      sound = false;
      add_problem(dump.problems, fmt::format("{}: checksum does not match at position {} (offset {})", path,
                                             batch.position, batch.header.base_offset.v));
    }
    if (batch.header.base_offset < expected) {
      sound = false;
      add_problem(dump.problems, fmt::format("{}: offset {} at position {} is not beyond {}", path,
                                             batch.header.base_offset.v, batch.position, expected.v - 1));
    }
    if (dump.batches == 0) dump.first_offset = batch.header.base_offset;
    ++dump.batches;
    dump.records += static_cast<uint64_t>(batch.header.record_count);
    dump.max_timestamp = std::max(dump.max_timestamp, batch.header.indexed_timestamp());
    dump.next_offset = expected = batch.header.next_offset();
    if (sound) dump.valid_bytes = scanner.next_position();
    if (each) each(batch);
  }
  return dump;
}

}  // namespace millrace::log
