// Finds a text in bytes, in any letter case. A text that JSON writes with escapes is found in that form, too, because
// many producers write "é" as \u00e9 and some write "/" as \/.
#pragma once

#include <memory>
#include <string>

#include "base/result.h"

namespace re2 {
class RE2;
}

namespace millrace::search {

/// For one thread; copies are independent.
class TextSearch {
 public:
  /// Every input has the empty text. Error: invalid_argument (more than 4 KiB, or not UTF-8).
  static Result<TextSearch> of(std::string_view text);

  bool is_in(std::string_view bytes) {
    return is_literally_in(bytes) || (may_be_escaped_ && is_escaped_in(bytes));
  }
  /// For bytes that join many inputs. If this is true, none of them has the text.
  bool is_absent_from(std::string_view joined) const {
    return !is_literally_in(joined) && !(may_be_escaped_ && joined.contains('\\'));
  }

 private:
  bool is_literally_in(std::string_view bytes) const;
  bool is_escaped_in(std::string_view bytes);
  bool is_at(const char* bytes) const;

  std::string lower_;
  std::shared_ptr<const re2::RE2> unicode_;  // null if the text is ASCII
  bool may_be_escaped_ = false;
  std::string unescaped_;
};

}  // namespace millrace::search
