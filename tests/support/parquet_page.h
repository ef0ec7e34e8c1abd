// A Parquet file around one page of given bytes, for what our writer never writes. The numbers are those of parquet.thrift.
#pragma once

#include "platform/connectors/parquet/reader.h"
#include "platform/connectors/parquet/thrift.h"

namespace millrace::connectors::parquet {

struct HandMadePage {
  std::string_view bytes;
  int32_t count = 1;
  int32_t physical = 1;  // INT32
  int32_t encoding = 0;  // PLAIN
  int32_t codec = 0;
  bool optional = false;
  bool version_2 = false;  // its levels are the first two bytes
  std::optional<uint32_t> checksum{};

  /// Its column has the field id 1.
  std::string file() const {
    std::string page, footer;
    append_header(ThriftStruct(page));
    page += bytes;
    append_footer(ThriftStruct(footer), std::ssize(page));
    return "PAR1" + page + footer + static_cast<char>(footer.size()) + std::string(3, '\0') + "PAR1";
  }

  void append_header(ThriftStruct header) const {
    header.i32(1, version_2 ? 3 : 0);
    for (const int id : {2, 3}) header.i32(id, static_cast<int32_t>(bytes.size()));
    if (checksum) header.i32(4, static_cast<int32_t>(*checksum));
    ThriftStruct details = header.child(version_2 ? 8 : 5);
    details.i32(1, count);
    details.i32(version_2 ? 4 : 2, encoding);
    version_2 ? details.i32(5, 2) : details.i32(3, 3);
  }

  void append_footer(ThriftStruct footer, int64_t page_bytes) const {
    std::string& schema = footer.list(2, ThriftStruct::kStruct, 2);
    ThriftStruct(schema).i32(5, 1);
    {
      ThriftStruct leaf(schema);
      for (const auto& [id, number] : {std::pair{1, physical}, {2, 16}, {3, optional}, {9, 1}})
        leaf.i32(id, number);
    }
    ThriftStruct group(footer.list(4, ThriftStruct::kStruct, 1));
    {
      ThriftStruct chunk(group.list(1, ThriftStruct::kStruct, 1));
      ThriftStruct metadata = chunk.child(3);
      metadata.i32(4, codec);
      metadata.i64(7, page_bytes);
      metadata.i64(9, 4);
    }
    group.i64(3, count);
  }
};

/// Reads the column with the field id 1, and touches all its bytes.
inline Result<int64_t> count_rows(const std::string& file) {
  const WantedColumn columns[] = {{1, "n"}};
  int64_t rows = 0;
  std::string last;
  TRY(read_columns([&](uint64_t at, uint64_t size) { return file.substr(at, size); }, file.size(), columns,
                   [&](std::span<const serde::Value> row) {
                     if (row[0].kind() == serde::Kind::bytes) last = as_text(row[0].as_bytes());
                     ++rows;
                   }));
  return rows;
}

}  // namespace millrace::connectors::parquet
