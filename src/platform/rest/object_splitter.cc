#include "platform/rest/object_splitter.h"

#include <utility>

#include "platform/rest/errors.h"

namespace millrace::rest {

Result<std::string_view> ObjectSplitter::next() {
  while (scanned_ < buffer_.size()) {
    const char c = buffer_[scanned_++];
    if (scanned_ - start_ > object_bytes_max_)
      return problem(Problem::too_large,
                     "a record has more than " + std::to_string(object_bytes_max_) + " bytes");
    if (in_string_) {
      if (c == '\\') ++scanned_;
      in_string_ = c != '"';
    } else if (c == '{') {
      ++depth_;
    } else if (depth_ == 0) {
      // The last three are the byte order mark, which each of several concatenated files can have.
      if (!std::string_view(" \n\r\t\xef\xbb\xbf").contains(c))
        return problem(Problem::bad_request, "the body must be a sequence of JSON objects in UTF-8");
      start_ = scanned_;
    } else if (c == '"') {
      in_string_ = true;
    } else if (c == '}' && --depth_ == 0) {
      const size_t first = std::exchange(start_, scanned_);
      return std::string_view(buffer_).substr(first, scanned_ - first);
    }
  }
  if (start_ > 0) {
    buffer_.erase(0, start_).shrink_to_fit();
    scanned_ -= std::exchange(start_, 0);
  }
  return std::string_view();
}

}  // namespace millrace::rest
