// Line editing, history and completion by libedit, which is loaded on demand.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"

namespace millrace::cli {

class LineEditor {
 public:
  /// Returns the words that Tab can complete, given the text before the word.
  using Vocabulary = std::function<std::vector<std::string>(std::string_view before)>;

  /// `history_file` can be empty. Error: not_found (libedit is not installed).
  static Result<std::unique_ptr<LineEditor>> open(std::string history_file, Vocabulary vocabulary);
  virtual ~LineEditor() = default;

  /// Without the line end. Errors: cancelled (Ctrl-C), closed (Ctrl-D).
  virtual Result<std::string> read(std::string_view prompt) = 0;
  /// Adds to the history; with `save` also to its file.
  virtual void remember(const std::string& entry, bool save) = 0;
  /// The oldest entry is first.
  virtual std::vector<std::string> entries() const = 0;
};

}  // namespace millrace::cli
