// A regular expression from a client, in the syntax of RE2, which Kafka uses too. Matching takes linear time.
#pragma once

#include <memory>
#include <string_view>

#include "base/result.h"

namespace re2 {
class RE2;
}

namespace millrace::group {

/// Copies are cheap, and any thread may use them.
class Regex {
 public:
  /// Error: invalid_regular_expression, also if the expression is too large.
  static Result<Regex> compile(std::string_view pattern);
  /// Whether the whole text matches.
  bool matches(std::string_view text) const;

 private:
  explicit Regex(std::shared_ptr<const re2::RE2> compiled) : compiled_(std::move(compiled)) {}

  std::shared_ptr<const re2::RE2> compiled_;
};

}  // namespace millrace::group
