// Regex: a regular expression in the syntax of java.util.regex, run by PCRE2, which is loaded on demand.
#pragma once

#include "platform/sql/expression/context.h"

namespace millrace::sql {

/// For one thread. It is used like Java's Matcher: compile(), start(), then find() for each match.
class Regex {
 public:
  Regex();
  ~Regex();

  /// Cheap if the pattern is the previous one. The other functions need a compiled pattern.
  Status compile(std::string_view pattern, RowContext& context);
  size_t group_count() const;
  std::optional<size_t> group_named(std::string_view name) const;

  /// Each step of matching is charged to `context`.
  void start(std::string_view text, RowContext& context);
  /// False at the end of the text, or if the context has failed.
  bool find();
  /// A STRING, or NULL if the group was not part of the match. Group 0 is the whole match.
  Value group(size_t number) const;
  /// The text between the previous match and this one; after the last find(), the rest.
  std::string_view skipped() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace millrace::sql
