// A regular expression of "pattern" or "patternProperties" (ECMA-262), matched by RE2 in linear time.
#pragma once

#include <memory>
#include <string_view>

#include "base/result.h"

namespace re2 {
class RE2;
}

namespace millrace::serde::json_schema {

/// A bound for the sum of Pattern::cost() in one validation or comparison: a fraction of a second.
inline constexpr int64_t kMatchCostMax = 50'000'000;

class Pattern {
 public:
  /// Subtracts the memory that the pattern may use from `bytes_left`. `text` must outlive the result.
  static Result<Pattern> compile(std::string_view text, int64_t& bytes_left);

  std::string_view text() const { return text_; }
  /// False for what RE2 lacks: lookaround, backreferences, and counts above 1000. Other registries accept such
  /// patterns, so they can be registered and compared.
  bool can_match() const { return compiled_ != nullptr; }

  // These need can_match().
  bool is_found_in(std::string_view subject) const;
  /// The steps of is_found_in() in the worst case.
  int64_t cost(std::string_view subject) const;

 private:
  std::string_view text_;
  std::shared_ptr<const re2::RE2> compiled_;
};

}  // namespace millrace::serde::json_schema
