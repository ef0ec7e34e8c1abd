// The text of one file of the spool directory, read piece by piece.
#pragma once

#include "base/strings/text_decoder.h"
#include "io/descriptor.h"

namespace millrace::connectors::spooldir {

class FileText {
 public:
  /// Owns `descriptor`. `size` is that of the file when it was listed.
  FileText(int descriptor, std::string name, int64_t size, TextDecoder decoder)
      : file_(descriptor), name_(std::move(name)), size_(size), decoder_(std::move(decoder)) {}

  std::string_view unread() const { return std::string_view(text_).substr(taken_); }
  /// Whether unread() is all that is left.
  bool has_end() const { return read_ == size_ && fault_.ok(); }
  bool is_over() const { return has_end() && unread().empty(); }
  void take(size_t bytes) { taken_ += bytes; }
  /// Extends unread(). Errors: invalid_record, connect::unavailable().
  Status read_more();

  /// Where unread() begins in the file. 0 if its encoding does not show that.
  int64_t position() const;
  /// Continues at an earlier result of position(). False, without a change, if that is not possible.
  bool seek(int64_t position);

 private:
  io::Descriptor file_;
  const std::string name_;
  const int64_t size_;
  TextDecoder decoder_;
  std::string bytes_;
  std::string text_;
  size_t taken_ = 0;     // of `text_`
  int64_t dropped_ = 0;  // the size of the text before `text_`
  int64_t read_ = 0;     // of the file
  Status fault_;         // right after `text_`
};

}  // namespace millrace::connectors::spooldir
