// Regex: a regular expression in the syntax of java.util.regex, run by PCRE2.
#pragma once

#include "platform/serde/backtracking_regex.h"
#include "platform/sql/expression/context.h"

namespace millrace::sql {

/// For one thread. It is used like Java's Matcher: compile(), start(), then find() for each match.
class Regex {
 public:
  /// Cheap if the pattern is the previous one. The other functions need a compiled pattern.
  Status compile(std::string_view pattern, RowContext& context);
  size_t group_count() const { return matcher_->group_count(); }
  std::optional<size_t> group_named(std::string_view name) const { return regex_.group_named(name); }

  /// Each step of matching is charged to `context`.
  void start(std::string_view text, RowContext& context);
  /// False at the end of the text, or if the context has failed.
  bool find();
  /// A STRING, or NULL if the group was not part of the match. Group 0 is the whole match.
  Value group(size_t number) const;
  /// The text between the previous match and this one; after the last find(), the rest.
  std::string_view skipped() const { return skipped_; }

 private:
  std::string pattern_;
  serde::BacktrackingRegex regex_;
  std::optional<serde::RegexMatcher> matcher_;
  RowContext* context_ = nullptr;
  std::string_view text_;
  std::string_view skipped_;
  size_t match_end_ = 0;
  size_t position_ = 0;  // where the next search starts
};

}  // namespace millrace::sql
