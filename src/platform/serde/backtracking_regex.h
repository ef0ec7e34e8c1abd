// Regular expressions that need backtracking, matched by PCRE2. Backtracking can take exponential time, so each step of
// a search is charged to a budget. The library is loaded on demand.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "base/result.h"

struct pcre2_real_code_8;

namespace millrace::serde {

/// A compiled pattern in PCRE2's syntax. Threads can share it.
class BacktrackingRegex {
 public:
  /// In `ecma`, `$` does not match before a final line break, and a reference to an unset group matches the empty text.
  enum class Dialect : uint8_t { perl, ecma };

  /// Errors: invalid_argument; not_found if the library is not installed.
  static Result<BacktrackingRegex> compile(std::string_view pattern, Dialect dialect);

  std::optional<size_t> group_named(std::string_view name) const;

 private:
  friend class RegexMatcher;
  std::shared_ptr<pcre2_real_code_8> code_;
  uint32_t heap_kib_max_ = 0;
};

/// For one thread.
class RegexMatcher {
 public:
  /// Gets the cost of a step, which is about one for each byte that it has read. False ends the search. After two
  /// seconds of CPU time the cost is more than any budget.
  using Charge = std::function<bool(size_t cost)>;

  RegexMatcher(BacktrackingRegex regex, Charge charge);
  ~RegexMatcher();

  size_t group_count() const;
  /// `text` must be valid UTF-8, and stay in place while it is searched.
  void start(std::string_view text);
  /// Whether there is a match from this byte on. Errors: limit_exceeded, if the budget or the memory has run out.
  Result<bool> find(size_t from);

  struct Span {
    size_t begin, end;
  };
  /// Of the last match, which is group 0. No value if the group was not part of it. With \K, `begin` can be anywhere.
  std::optional<Span> group(size_t number) const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace millrace::serde
