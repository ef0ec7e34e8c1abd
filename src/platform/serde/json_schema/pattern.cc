#include "platform/serde/json_schema/pattern.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include "base/strings/text.h"
#include "base/strings/utf8.h"

namespace millrace::serde::json_schema {
namespace {

constexpr size_t kPatternBytesMax = 16 << 10;
constexpr int64_t kUnicodeClassBytes = 32 << 10;    // in RE2's parser, which max_mem does not limit
constexpr int64_t kPcreBytesPerPattern = 64 << 10;  // its limit for a compiled pattern
constexpr int64_t kPcreCostPerUnit = 2;             // in steps of RE2
constexpr size_t kPcreStartCost = 50;
constexpr size_t kRe2CountMax = 1000;
constexpr std::string_view kEcmaSpaces = R"(\t-\r\pZ\x{feff})";

// `rest` starts after the backslash and is not empty.
std::string translate_escape(std::string_view& rest, bool in_class) {
  const char letter = rest.front();
  rest.remove_prefix(1);
  if (letter == 'u' && rest.starts_with('{')) return "\\x";
  if (letter == 'c' && !rest.empty())
    return fmt::format("\\x{:02x}", std::exchange(rest, rest.substr(1))[0] & 31);
  if (letter == 's') return in_class ? fmt::format("{}\\s", kEcmaSpaces) : fmt::format("[{}]", kEcmaSpaces);
  if (letter == 'S' && !in_class) return fmt::format("[^{}]", kEcmaSpaces);
  if (letter == 'b' && in_class) return "\\x08";
  if (letter == 'p' && take_prefix(rest, "{Letter}")) return "\\pL";
  if ((letter == 'p' || letter == 'P') && rest.starts_with('{') && rest.contains('}'))
    return fmt::format("\\{}{}}}", letter, take_until(rest, '}'));
  // PCRE2 has other meanings for these two.
  if (letter == 'v') return "\\x0b";
  if (letter == 'Z' && !in_class) return "\\z";
  return {'\\', letter};
}

/// RE2 has another syntax for the names of groups than PCRE2, and does not need them.
std::string translate(std::string_view rest, bool keeps_names, int64_t& bytes_left) {
  std::string result;
  bool in_class = false;
  while (!rest.empty()) {
    if (const std::optional<char32_t> code = take_unicode_escape(rest)) {
      result += fmt::format("\\x{{{:x}}}", uint32_t{*code});
    } else if (rest.size() > 1 && take_prefix(rest, "\\")) {
      if (rest[0] == 'p' || rest[0] == 'P') bytes_left -= kUnicodeClassBytes;
      const bool is_set = rest.substr(0, 1).find_first_of("dDsSwWpP") == 0;
      result += translate_escape(rest, in_class);
      if (in_class && is_set && rest.starts_with('-')) result += '\\';  // [\w-.] has no range
    } else if (!in_class && take_prefix(rest, "[^]")) {
      result += "(?s:.)";
    } else if (!in_class && !keeps_names && rest.starts_with("(?<") && !rest.starts_with("(?<=") &&
               !rest.starts_with("(?<!")) {
      take_until(rest, '>');  // the name of the group
      result += '(';
    } else {
      const bool opens_class = !in_class && rest[0] == '[';
      if (rest[0] == '[' || rest[0] == ']') in_class = rest[0] == '[';
      result += rest[0];
      rest.remove_prefix(1);
      if (opens_class && rest.substr(0, 1).find_first_of(".:=") == 0)
        result += '\\';  // [.a.] is not POSIX syntax
    }
  }
  return result;
}

/// Removes the upper bounds of counts that are too large for RE2, and returns the least of them; SIZE_MAX if it has none.
size_t remove_large_bounds(std::string& pattern) {
  size_t least = SIZE_MAX;
  bool in_class = false;
  for (size_t at = 0; at < pattern.size(); at += pattern[at] == '\\' ? 2U : 1U) {
    if (pattern[at] == '[' || pattern[at] == ']') in_class = pattern[at] == '[';
    if (in_class || pattern[at] != '{') continue;
    std::string_view rest = std::string_view(pattern).substr(at + 1);
    const size_t end = rest.find_first_not_of("0123456789,");
    if (end == rest.npos || rest[end] != '}') continue;
    rest = rest.substr(0, end);
    const std::optional<size_t> lower = parse_integer<size_t>(take_until(rest, ','));
    const std::optional<size_t> upper = parse_integer<size_t>(rest);
    if (!lower || !upper || *upper <= kRe2CountMax || *upper < *lower) continue;
    least = std::min(least, *upper);
    pattern.erase(at + 1 + end - rest.size(), rest.size());
  }
  return least;
}

bool is_missing_feature(const RE2& failed) {
  const RE2::ErrorCode code = failed.error_code();
  return code == RE2::ErrorBadPerlOp || code == RE2::ErrorBadEscape || code == RE2::ErrorRepeatSize ||
         code == RE2::ErrorRepeatOp ||
         (code == RE2::ErrorBadCharRange && failed.error_arg().starts_with('\\')) ||
         (code == RE2::ErrorBadNamedCapture && failed.error_arg().starts_with("(?<"));
}

std::optional<bool> is_found_by_backtracking(const BacktrackingRegex& regex, std::string_view subject,
                                             int64_t& cost_left) {
  const auto charge = [&](size_t cost) {
    cost_left -= kPcreCostPerUnit * static_cast<int64_t>(std::min<size_t>(cost, INT32_MAX));
    return cost_left >= 0;
  };
  if (!charge(kPcreStartCost + subject.size()) || !is_utf8(as_bytes(subject))) return std::nullopt;
  RegexMatcher matcher(regex, charge);
  matcher.start(subject);
  const Result<bool> is_found = matcher.find(0);
  if (is_found.ok()) return *is_found;
  cost_left = -1;  // also if the memory has run out
  return std::nullopt;
}

}  // namespace

Result<Pattern> Pattern::compile(std::string_view text, int64_t& bytes_left) {
  const Error too_large(ErrorCode::limit_exceeded, "the regular expressions of the schema are too large");
  if (text.size() > kPatternBytesMax) return too_large;
  const std::string translated = translate(text, /*keeps_names=*/false, bytes_left);
  RE2::Options options(RE2::Quiet);
  options.set_never_capture(true);
  // RE2 fills unused memory with a cache while it matches, so each pattern gets little more than it needs.
  for (const int64_t bytes : {32 << 10, 256 << 10, 4 << 20}) {
    bytes_left -= bytes + 64 * std::ssize(translated);
    if (bytes_left < 0) break;
    options.set_max_mem(bytes);
    auto compiled = std::make_shared<const RE2>(translated, options);
    if (compiled->error_code() == RE2::ErrorPatternTooLarge) continue;
    if (!compiled->ok() && !is_missing_feature(*compiled)) {
      return Error(ErrorCode::parse_error,
                   fmt::format("invalid regular expression: {}", bounded_text(compiled->error())));
    }
    Pattern pattern;
    pattern.text_ = text;
    if (compiled->ok()) {
      pattern.compiled_ = std::move(compiled);
      return pattern;
    }
    bytes_left -= kPcreBytesPerPattern;
    auto regex = BacktrackingRegex::compile(translate(text, /*keeps_names=*/true, bytes_left),
                                            BacktrackingRegex::Dialect::ecma);
    if (regex.ok()) pattern.backtracking_ = std::move(*regex);
    std::string unbounded(text);
    pattern.least_large_bound_ = remove_large_bounds(unbounded);
    if (unbounded == text) return pattern;
    if (Result<Pattern> simpler = compile(unbounded, bytes_left); simpler.ok()) {
      simpler->text_ = text;
      pattern.without_large_bounds_ = std::make_shared<const Pattern>(std::move(*simpler));
    }
    return pattern;
  }
  return too_large;
}

std::optional<bool> Pattern::is_found_in(std::string_view subject, int64_t& cost_left) const {
  if (without_large_bounds_ != nullptr) {
    const auto characters = std::ranges::count_if(subject, [](char c) { return (c & 0xc0) != 0x80; });
    if (std::cmp_less_equal(characters, least_large_bound_))
      return without_large_bounds_->is_found_in(subject, cost_left);
  }
  if (backtracking_) return is_found_by_backtracking(*backtracking_, subject, cost_left);
  if (compiled_ == nullptr) return std::nullopt;
  cost_left -= (std::ssize(subject) + 1) * compiled_->ProgramSize();  // the worst case
  if (cost_left < 0) return std::nullopt;
  return RE2::PartialMatch(re2::StringPiece(subject.data(), subject.size()), *compiled_);
}

}  // namespace millrace::serde::json_schema
