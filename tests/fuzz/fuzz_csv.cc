// Two bytes choose a dialect and where a read ends, and the others are a row of CSV. Its cells must not depend on the read,
// and must be the same when they are written with quotes and read again.
#include "platform/connectors/spooldir/csv.h"

using namespace millrace;
using namespace millrace::connectors::spooldir;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 3) return 0;
  CsvStyle style{.separator = std::string(1, ",;\t "[data[0] & 3]), .space_before_quote = (data[0] & 4) != 0};
  if ((data[0] & 8) != 0) style.escape = '\\';
  if ((data[0] & 16) != 0) style.quote.reset();
  const std::string_view text = as_text({data + 2, size - 2});
  serde::Arena arena;
  std::vector<serde::Value> cells, again;
  const Result<size_t> whole = split_row(text, true, style, arena, cells);
  const Result<size_t> part = split_row(text.substr(0, data[1]), false, style, arena, again);
  ASSERT(part.ok() ? *part == 0 || (*part == *whole && cells == again) : !whole.ok());
  if (!whole.ok()) return 0;
  ASSERT(*whole > 0 && *whole <= text.size());

  std::string written;
  for (const serde::Value cell : cells) {
    written += written.empty() ? "\"" : ",\"";
    for (const char c : cell.as_string()) written.append(c == '"' ? 2 : 1, c);
    written += '"';
  }
  const Result<size_t> read = split_row(written, true, {}, arena, again);
  ASSERT(*read == written.size() && cells == again);
  return 0;
}
