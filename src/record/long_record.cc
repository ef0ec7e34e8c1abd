#include "record/long_record.h"

#include <algorithm>

#include "base/binary/varint.h"
#include "base/strings/utf8.h"
#include "record/delivery_time.h"

namespace millrace::record {
namespace {

void keep_beginning(ByteView piece, std::string& text) {
  text += as_text(piece).substr(0, kDeliverAtBytesMax + 1 - text.size());
}

}  // namespace

bool LongRecord::take(ByteView& bytes) {
  while (true) {
    skip_content(bytes);
    if (content_left_ > 0 || next_ == Field::end || bytes.empty()) return true;
    // NOLINTNEXTLINE(bugprone-signed-char-misuse): a signed byte, not a character
    int64_t number = static_cast<int8_t>(bytes[0]);
    size_t used = 1;
    if (next_ != Field::attributes) {
      const size_t size_max = next_ == Field::timestamp ? kMaxVarint64 : kMaxVarint32;
      uint64_t raw = 0;
      used = decode_varint(bytes, size_max, raw);
      if (used == 0) return bytes.size() < size_max;
      number = unzigzag(raw);
    }
    bytes = bytes.subspan(used);
    record_left_ -= static_cast<int64_t>(used);
    if (!accept(number) || record_left_ < 0 || (next_ == Field::end && record_left_ > 0)) return false;
  }
}

bool LongRecord::accept(int64_t number) {
  const Field field = next_;
  next_ = static_cast<Field>(static_cast<uint8_t>(field) + 1);
  switch (field) {
    case Field::length:
      record_left_ = number;
      return true;
    case Field::attributes:
      outline_.attributes = static_cast<int8_t>(number);
      return true;
    case Field::timestamp:
      outline_.timestamp_delta = number;
      return true;
    case Field::offset:
      outline_.offset_delta = static_cast<int32_t>(number);
      return true;
    case Field::headers:
      headers_left_ = number;
      if (number == 0) next_ = Field::end;
      return number >= 0;
    default:  // the length of a key, name or value
      if (field == Field::key && number >= 0) outline_.key.emplace();
      if (field == Field::header_name) name_.clear();
      if (field == Field::header_value && name_ == kDeliverAt) deliver_at_.emplace();
      if (field == Field::header_value && --headers_left_ > 0) next_ = Field::header_name;
      content_left_ = std::max<int64_t>(number, 0);
      record_left_ -= content_left_;
      return number >= (field == Field::header_name ? 0 : -1);
  }
}

void LongRecord::skip_content(ByteView& bytes) {
  size_t count = std::min(static_cast<size_t>(content_left_), bytes.size());
  if (next_ == Field::header_value) {  // the content is a name
    // If the name goes on, its last character (four bytes at most) may be cut off and is left for later.
    const bool cut = count < static_cast<size_t>(content_left_);
    for (int i = 0; cut && i < 4 && count > 0; ++i) {
      if ((bytes[--count] & 0xc0) != 0x80) break;
    }
    text_names_ = text_names_ && is_utf8(bytes.first(count));
    keep_beginning(bytes.first(count), name_);
  } else if (name_ == kDeliverAt) {
    keep_beginning(bytes.first(count), *deliver_at_);
  }
  bytes = bytes.subspan(count);
  content_left_ -= static_cast<int64_t>(count);
}

}  // namespace millrace::record
