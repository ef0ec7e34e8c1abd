#include "record/record.h"

#include "record/record_cursor.h"

namespace millrace::record {

OptionalBytes HeaderRange::last(std::string_view key) const {
  OptionalBytes value;
  for (const Header& header : *this) {
    if (as_text(header.key) == key) value = header.value;
  }
  return value;
}

void HeaderRange::Iterator::decode() {
  if (left_ == 0) return;
  RecordCursor in(bytes_);
  const bool ok = in.header(now_);
  ASSERT(ok);
  bytes_ = in.rest();
}

[[gnu::flatten]] std::optional<size_t> read_record(ByteView bytes, Record& out) {
  RecordCursor in(bytes);
  int32_t length = 0;
  if (!in.varint(length)) {
    if (bytes.size() < kMaxVarint32) return 0;
    return std::nullopt;
  }
  if (length >= 0 && static_cast<size_t>(length) > in.left()) return 0;
  ByteView body;
  if (!in.take(length, body) || !read_record_body(body, out)) return std::nullopt;
  out.encoded = bytes.first(bytes.size() - in.left());
  return out.encoded.size();
}

Result<bool> RecordReader::next(Record& out) {
  if (read_ == count_) {
    if (!rest_.empty()) return Error(ErrorCode::corrupt, "bytes after the last record");
    return false;
  }
  // Also catches a negative count.
  if (read_ == 0 && static_cast<uint32_t>(count_) > rest_.size() / kRecordSizeMin) {
    return Error(ErrorCode::corrupt, "the record count is too large for the size of the batch");
  }
  const size_t size = read_record(rest_, out).value_or(0);
  if (size == 0) return Error(ErrorCode::corrupt, "malformed record");
  rest_ = rest_.subspan(size);
  consecutive_ = consecutive_ && out.offset_delta == read_;
  ++read_;
  return true;
}

}  // namespace millrace::record
