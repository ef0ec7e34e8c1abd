// Finds the JSON objects in a stream that arrives in arbitrary pieces. Only white space may stand between
// them. The splitter follows braces and strings; it does not validate the objects.
#pragma once

#include <string>

#include "base/result.h"

namespace millrace::rest {

class ObjectSplitter {
 public:
  explicit ObjectSplitter(size_t object_bytes_max) : object_bytes_max_(object_bytes_max) {}

  void append(std::string_view piece) { buffer_ += piece; }
  /// The next object, valid until the next call; empty if it is not complete yet. After an error the stream
  /// cannot be continued.
  Result<std::string_view> next();
  /// The bytes that were appended but not returned or skipped yet.
  size_t held_bytes() const { return buffer_.size() - start_; }

 private:
  const size_t object_bytes_max_;
  std::string buffer_;
  size_t start_ = 0;    // of the current object
  size_t scanned_ = 0;  // can be one past the end, after a backslash
  size_t depth_ = 0;
  bool in_string_ = false;
};

}  // namespace millrace::rest
