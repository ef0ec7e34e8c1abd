// A regular expression of "pattern" or "patternProperties" (ECMA-262). RE2 matches it in linear time, or else
// PCRE2 does, within a budget.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "base/result.h"
#include "platform/serde/backtracking_regex.h"

namespace re2 {
class RE2;
}

namespace millrace::serde::json_schema {

/// A bound for the cost of all searches in one validation or comparison: a fraction of a second.
inline constexpr int64_t kMatchCostMax = 50'000'000;

class Pattern {
 public:
  /// Subtracts the memory that the pattern may use from `bytes_left`. `text` must outlive the result.
  static Result<Pattern> compile(std::string_view text, int64_t& bytes_left);

  std::string_view text() const { return text_; }
  /// Takes the steps of the search from `cost_left`. No value if that does not suffice, or if neither matcher has
  /// the pattern's features. Other registries accept such patterns, so they can be registered and compared.
  std::optional<bool> is_found_in(std::string_view subject, int64_t& cost_left) const;

 private:
  std::string_view text_;
  std::shared_ptr<const re2::RE2> compiled_;
  std::optional<BacktrackingRegex> backtracking_;
  // Both libraries limit counts such as {1,100000}. For a subject of up to so many characters, {1,} means the same.
  std::shared_ptr<const Pattern> without_large_bounds_;
  size_t least_large_bound_ = 0;
};

}  // namespace millrace::serde::json_schema
