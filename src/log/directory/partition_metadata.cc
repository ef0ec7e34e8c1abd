#include "log/directory/partition_metadata.h"

#include <fmt/format.h>

#include <bit>

#include "log/directory/text_lines.h"
#include "log/segment/file_names.h"

namespace millrace::log {

namespace {

constexpr size_t kPartitionMetadataBytesMax = 4096;

}  // namespace

std::string encode_partition_metadata(const PartitionMetadata& metadata) {
  return fmt::format("version: {}\ntopic_id: {}\n", metadata.version, metadata.topic_id.to_string());
}

Result<PartitionMetadata> parse_partition_metadata(std::string_view text) {
  PartitionMetadata out;
  bool version_seen = false;
  bool id_seen = false;
  TextLines lines(text);
  while (const std::optional<std::string_view> line = lines.next()) {
    const size_t colon = line->find(": ");
    if (colon == std::string_view::npos) continue;
    const std::string_view key = line->substr(0, colon);
    const std::string_view value = line->substr(colon + 2);
    if (key == "version") {
      if (value != "0") return Error(ErrorCode::parse_error, "partition.metadata: unknown version");
      version_seen = true;
    } else if (key == "topic_id") {
      Result<Uuid> id = Uuid::parse(value);
      if (!id || id->is_zero()) return Error(ErrorCode::parse_error, "partition.metadata: not a topic id");
      out.topic_id = *id;
      id_seen = true;
    }
  }
  if (!version_seen || !id_seen) return Error(ErrorCode::parse_error, "partition.metadata: incomplete");
  return out;
}

bool is_flipped(const Uuid& read, const Uuid& topic_id) {
  if (read == topic_id) return false;  // nearly always
  const std::string a = read.to_string();
  const std::string b = topic_id.to_string();
  int bits = 0;
  for (size_t i = 0; i < a.size(); ++i) bits += std::popcount(static_cast<uint8_t>(a[i] ^ b[i]));
  return bits == 1;
}

Result<std::optional<PartitionMetadata>> read_partition_metadata(io::Disk& disk,
                                                                 const std::string& directory) {
  const std::string path = io::join_path(directory, kPartitionMetadataName);
  const Result<std::shared_ptr<io::File>> file = disk.open(path, io::OpenMode::read);
  if (file.code() == ErrorCode::not_found) return std::optional<PartitionMetadata>();
  if (!file) return file.error();
  Bytes content(kPartitionMetadataBytesMax);
  const Result<size_t> size = (*file)->read_at(0, content);
  if (!size) return Error(ErrorCode::corrupt, size.error().message);
  content.resize(*size);
  TRY_ASSIGN(const PartitionMetadata metadata, parse_partition_metadata(as_text(content)));
  return std::optional<PartitionMetadata>(metadata);
}

Status write_partition_metadata(io::Disk& disk, const std::string& directory, const Uuid& topic_id) {
  return disk.replace_file(io::join_path(directory, kPartitionMetadataName),
                           as_bytes(encode_partition_metadata({.topic_id = topic_id})));
}

}  // namespace millrace::log
