// Small files that people write: settings, schemas, SQL.
#pragma once

#include "base/strings/text_decoder.h"
#include "io/local_file.h"

namespace millrace::io {

/// Blocks. Errors: those of read_local_file() and decode_text().
inline Result<std::string> read_text_file(const std::string& path, size_t mib_max = 1) {
  TRY_ASSIGN(const std::string bytes, read_local_file_up_to(path, mib_max));
  return decode_text(bytes, path);
}

}  // namespace millrace::io
