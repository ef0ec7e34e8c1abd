// Avro's object container files (specification 1.12), with the codecs null, deflate, snappy and zstandard.
//
//   "Obj" 1 | map of metadata | sync marker | { count | size | records | sync marker }*
#pragma once

#include <array>
#include <functional>

#include "platform/serde/schema.h"
#include "record/codec.h"

namespace millrace::connectors {

void append_avro_long(int64_t number, std::string& out);
void append_avro_bytes(std::string_view bytes, std::string& out);

/// Errors: those of the compressors.
class AvroFileWriter {
 public:
  using Metadata = std::vector<std::pair<std::string_view, std::string>>;

  /// `level` is that of deflate. `codecs` must outlive the writer.
  AvroFileWriter(std::string codec, int level, record::Codecs& codecs);

  /// The start of the file. `metadata` must have avro.schema.
  std::string header(Metadata metadata) const;
  /// Adds an encoded record, and appends the block to `out` if it is full.
  Status add(std::string_view record, std::string& out);
  /// A file can end after any block.
  Status end_block(std::string& out);
  size_t buffered_bytes() const { return block_.capacity(); }

 private:
  const std::string codec_;
  const int level_;
  record::Codecs& codecs_;
  std::array<uint8_t, 16> marker_{};
  std::string block_;
  int64_t count_ = 0;
};

/// Calls `visit` for each record, with the file's schema. Errors: corrupt, and those of `visit`.
Status read_avro_file(std::string_view file,
                      const std::function<Status(const serde::Schema&, serde::Value)>& visit);

}  // namespace millrace::connectors
