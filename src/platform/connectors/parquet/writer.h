// Writes one Parquet file from front to back, so that its first bytes can be sent while rows are added.
//
//   "PAR1" | row group* | FileMetaData | its length, 4 bytes | "PAR1"
//   row group: the pages of each column      page: PageHeader | repetition levels | definition levels | values
//
// Pages are of version 1. A column of a row group begins with a dictionary, and goes on with PLAIN values if that grows
// too large or saves nothing. It has its minimum, its maximum and its count of nulls. Debian 12 has no library for
// this format.
#pragma once

#include "platform/connectors/parquet/encoding.h"
#include "record/codec.h"

namespace millrace::connectors::parquet {

class Writer {
 public:
  /// `layout` and `codecs` must outlive the writer. Codec::lz4 is written as LZ4_RAW.
  Writer(const Layout& layout, record::Codec codec, record::Codecs& codecs);
  ~Writer();

  /// Copies a row that Layout::split() has made. Errors, here and below: those of Codecs::compress().
  Status add(std::span<const Cell> row);
  /// The memory of the open row group, and that of the footer.
  size_t row_group_bytes() const { return held_bytes_; }
  size_t footer_bytes() const { return row_groups_.capacity(); }
  /// Appends the open row group to `out`, if it has rows.
  Status end_row_group(std::string& out);
  /// Appends the rest of the file.
  Status finish(std::string& out);
  /// For each column, of all row groups that have ended.
  const std::vector<Statistics>& statistics() const { return statistics_; }

 private:
  struct Chunk;

  [[gnu::noinline]] Status make_room(const Column& column, Chunk& chunk, const Cell& cell, size_t bytes);
  Status end_page(const Column& column, Chunk& chunk, bool last);
  Status add_page(std::string_view page, int32_t type, size_t count, int32_t encoding, Chunk& chunk);
  void describe(const Column& column, const Chunk& chunk, size_t dictionary_bytes);
  void emit(std::string_view bytes, std::string& out);

  const Layout& layout_;
  record::Codec codec_;
  record::Codecs& codecs_;
  std::vector<Chunk> chunks_;  // of the open row group; empty if it has no rows
  std::string row_groups_;     // the elements of FileMetaData.row_groups
  std::vector<Statistics> statistics_;
  size_t row_group_count_ = 0;
  size_t held_bytes_ = 0;
  int64_t position_ = 0;
  int64_t group_rows_ = 0;
  int64_t file_rows_ = 0;
};

}  // namespace millrace::connectors::parquet
