// Checks one record piece by piece and keeps none of its bytes, so that a compressed record of any size is
// validated in constant memory. It accepts the same records as read_record(), which is faster.
#pragma once

#include <string>

#include "record/record.h"

namespace millrace::record {

class LongRecord {
 public:
  /// Consumes bytes from the front of `bytes`, at most up to the end of the record. A few may be left before
  /// that: pass them again, followed by more. False: the record is malformed.
  bool take(ByteView& bytes);
  bool complete() const { return next_ == Field::end && content_left_ == 0; }

  /// The attributes and the deltas. The key is empty or null; the value and the headers are not set.
  const Record& outline() const { return outline_; }
  /// Whether the names of all headers are UTF-8.
  bool has_text_names() const { return text_names_; }
  /// The value of the last header deliver-at, cut off behind kDeliverAtBytesMax. Empty for null; nullopt: no such header.
  const std::optional<std::string>& deliver_at() const { return deliver_at_; }

 private:
  enum class Field : uint8_t {
    length,
    attributes,
    timestamp,
    offset,
    key,
    value,
    headers,
    header_name,
    header_value,
    end
  };

  bool accept(int64_t number);
  void skip_content(ByteView& bytes);

  Field next_ = Field::length;
  int64_t record_left_ = 0;   // bytes of the record from the next field on
  int64_t content_left_ = 0;  // bytes of a key, name or value before the next field
  int64_t headers_left_ = 0;
  bool text_names_ = true;
  std::string name_;  // the beginning of the last header's name
  std::optional<std::string> deliver_at_;
  Record outline_;
};

}  // namespace millrace::record
