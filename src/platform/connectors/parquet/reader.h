// Reads some columns of a Parquet file of any writer, a page at a time. It is for finding and comparing rows, and takes
// only columns at the top level.
//
//   pages      versions 1 and 2; a checksum is verified
//   encodings  PLAIN, RLE, dictionaries, and the three DELTA encodings
//   codecs     Snappy, gzip, zstd and LZ4_RAW
#pragma once

#include <functional>

#include "base/result.h"
#include "platform/serde/value.h"

namespace millrace::connectors::parquet {

struct WantedColumn {
  int32_t field_id;
  std::string_view name;        ///< for a file without field ids
  bool may_be_missing = false;  ///< it is then null in each row
};

/// Returns at most `size` bytes, which is not 0.
using ReadRange = std::function<Result<std::string>(uint64_t position, uint64_t size)>;

/// Calls `visit` for each row, in order. A value is null, an integer (also for a boolean), a real or bytes, and is valid during
/// the call. Errors: those of `read`; corrupt, also for a missing column, for times that are not microseconds, and for
/// what is not supported.
Status read_columns(const ReadRange& read, uint64_t file_bytes, std::span<const WantedColumn> columns,
                    const std::function<void(std::span<const serde::Value>)>& visit);

}  // namespace millrace::connectors::parquet
