// The one way from the bytes of a file or a request to text, by iconv(3). A byte order mark names the encoding; without one,
// the given encoding applies. Nothing is guessed, and no byte is replaced.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace millrace {

class TextDecoder {
 public:
  /// Error: invalid_argument, if iconv does not know `encoding`.
  static Result<TextDecoder> of(std::string_view encoding = "UTF-8");

  /// Appends the next piece of the input to `out`, as UTF-8. A character may be split between two pieces. Error:
  /// parse_error, after the text before the fault has been appended.
  Status decode(std::string_view bytes, bool at_end, std::string& out);
  /// Whether the text so far is the input itself, without a byte order mark.
  bool is_verbatim() const { return is_utf8_ && !has_mark_; }

 private:
  Status open(std::string_view encoding);
  Status read_mark(std::string_view& bytes);
  Status convert(std::string_view& bytes, bool at_end, std::string& out);

  std::string encoding_;
  std::shared_ptr<void> converter_;
  std::string pending_;  // the start of a character or of a mark
  bool is_utf8_ = false;
  bool has_begun_ = false;
  bool has_mark_ = false;
};

/// Cuts a stream into lines, which end with LF, CR LF or CR.
class LineReader {
 public:
  /// Without a decoder, the input is binary: only LF ends a line, and no byte is changed.
  explicit LineReader(std::optional<TextDecoder> decoder) : decoder_(std::move(decoder)) {}

  /// Calls `take` for each line that `bytes` complete. Errors: those of `take`; parse_error and limit_exceeded, which
  /// name the line.
  Status read(std::string_view bytes, bool at_end, const std::function<Status(std::string_view)>& take);
  /// That of the last line, from 1.
  int64_t number() const { return number_; }

 private:
  std::optional<TextDecoder> decoder_;
  std::string text_;  // begins with the unfinished line
  int64_t number_ = 0;
  bool follows_cr_ = false;
};

/// A whole file or body as UTF-8, with LF as every line end. Errors: those of TextDecoder, with `name` and the line.
Result<std::string> decode_text(std::string_view bytes, std::string_view name,
                                std::string_view encoding = "UTF-8");

}  // namespace millrace
