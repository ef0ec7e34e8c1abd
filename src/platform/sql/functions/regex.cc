#include "platform/sql/functions/regex.h"

#include <fmt/format.h>

#include "base/strings/text.h"
#include "platform/sql/expression/unicode.h"

namespace millrace::sql {
namespace {

constexpr size_t kRegexBytesMax = 8 << 10;
constexpr size_t kRegexCompileCost = 8 << 10;
constexpr std::string_view kNotInsideCrLf = R"((?<!\r(?=\n)))";

bool is_script(std::string_view name) {
  using serde::BacktrackingRegex;
  return BacktrackingRegex::compile(fmt::format("\\p{{sc={}}}", name), BacktrackingRegex::Dialect::perl).ok();
}

/// `rest` starts after the backslash and is not empty.
std::string escape_in_pcre_syntax(std::string_view& rest, bool in_class) {
  constexpr std::string_view kPosixClasses =
      " Lower Upper ASCII Alpha Digit Alnum Punct Graph Print Blank Cntrl XDigit Space ";
  const auto take = [&](size_t size) {
    return std::exchange(rest, rest.substr(std::min(size, rest.size()))).substr(0, size);
  };
  const char letter = take(1)[0];
  if (letter == '0') {  // Java's octal escapes go up to \0377
    const size_t digits_max = rest < "4" ? 3 : 2;
    return fmt::format("\\o{{{}}}", take(std::min(rest.find_first_not_of("01234567"), digits_max)));
  }
  if (letter == 'Z') return fmt::format("(?:\\Z{})", kNotInsideCrLf);
  if (letter == 'Q') return fmt::format("\\Q{}", take(rest.find("\\E")));
  if ((letter != 'p' && letter != 'P') || !take_prefix(rest, "{")) return {'\\', letter};
  std::string_view name = take_until(rest, '}');
  // Without "sc=", a script would include the punctuation that it shares with others.
  if (take_prefix(name, "Is")) return fmt::format("\\{}{{{}{}}}", letter, is_script(name) ? "sc=" : "", name);
  if (!kPosixClasses.contains(fmt::format(" {} ", name))) return fmt::format("\\{}{{{}}}", letter, name);
  // PCRE2 knows Java's \p{Alpha} and its like only as POSIX classes.
  const std::string posix = fmt::format("[:{}{}:]", letter == 'P' ? "^" : "", lower_case(name));
  return in_class ? posix : fmt::format("[{}]", posix);
}

/// `rest` starts after "(?". Takes the flags, if this group has any.
Result<std::string> flags_in_pcre_syntax(std::string_view& rest) {
  std::string out = "(?";
  for (; rest.substr(0, 1).find_first_of("imsuxU-") == 0; rest.remove_prefix(1)) {
    // It would make repetitions lazy.
    if (rest[0] == 'U') return Error(ErrorCode::invalid_argument, "the flag U is not supported");
    if (rest[0] != 'u') out += rest[0];  // (?i) always applies to all letters
    if (rest[0] == 'x') out += 'x';      // Java also ignores the spaces in a class
  }
  return out;
}

// Patterns are written for Java, as in ksqlDB. This translates the parts that PCRE2 spells differently.
Result<std::string> in_pcre_syntax(std::string_view rest) {
  // Unless a pattern mentions CR or LF, PCRE2 starts no match between the two. No quantifier may follow "(?)".
  std::string out = R"((*ANYCRLF)\r{0}(?))";
  for (bool in_class = false; !rest.empty();) {
    if (const std::optional<char32_t> code = take_unicode_escape(rest)) {
      out += fmt::format("\\x{{{:x}}}", uint32_t{*code});
    } else if (rest.size() > 1 && take_prefix(rest, "\\")) {
      const bool is_set = rest.substr(0, 1).find_first_of("dDsSwWpP") == 0;
      out += escape_in_pcre_syntax(rest, in_class);
      if (in_class && is_set && rest.starts_with('-')) out += '\\';  // [\w-.] has no range
    } else if (in_class) {
      // PCRE2 would accept these with another meaning.
      if (rest[0] == '[' || rest.starts_with("&&"))
        return Error(ErrorCode::invalid_argument, "[ and && inside a character class are not supported");
      in_class = rest[0] != ']';
      out += take_character(rest);
    } else if (take_prefix(rest, "[")) {
      in_class = true;
      out += take_prefix(rest, "^") ? "[^" : "[";
      if (take_prefix(rest, "]")) out += "\\]";
    } else if (take_prefix(rest, "(?")) {
      TRY_ASSIGN(const std::string flags, flags_in_pcre_syntax(rest));
      out += flags;
    } else if (rest[0] == '^' || rest[0] == '$') {
      out += fmt::format("(?:{}{})", take_character(rest), kNotInsideCrLf);
    } else {
      out += take_character(rest);
    }
  }
  return out;
}

}  // namespace

Status Regex::compile(std::string_view pattern, RowContext& context) {
  if (matcher_ && pattern_ == pattern) return {};
  if (pattern.size() > kRegexBytesMax || !context.charge(kRegexCompileCost + 64 * pattern.size()))
    return Error(ErrorCode::invalid_argument, "the regular expression is too long");
  TRY_ASSIGN(const std::string source, in_pcre_syntax(pattern));
  TRY_ASSIGN(regex_, serde::BacktrackingRegex::compile(source, serde::BacktrackingRegex::Dialect::perl));
  matcher_.emplace(regex_, [this](size_t cost) { return context_->charge(cost); });
  pattern_ = pattern;
  return {};
}

void Regex::start(std::string_view text, RowContext& context) {
  context_ = &context;
  text_ = valid_utf8(text, context.arena);
  match_end_ = position_ = 0;
  matcher_->start(text_);
}

bool Regex::find() {
  skipped_ = text_.substr(match_end_);
  if (position_ > text_.size() || context_->failed()) return false;
  const Result<bool> is_found = matcher_->find(position_);
  if (!is_found.ok()) context_->fail(is_found.error().message);
  if (!is_found.ok() || !*is_found) return false;
  const auto [begin, end] = *matcher_->group(0);
  // With \K a match can start before the previous one has ended, or after its own end.
  if (begin < match_end_ || end < begin) return false;
  skipped_ = skipped_.substr(0, begin - match_end_);
  position_ = match_end_ = end;
  // After an empty match the next search starts one character later, or it would find the same match forever.
  if (std::string_view rest = text_.substr(end); begin == end)
    position_ += rest.empty() ? 1 : take_character(rest).size();
  return true;
}

Value Regex::group(size_t number) const {
  const auto span = matcher_->group(number);
  return span ? Value::string(text_.substr(span->begin, span->end - span->begin)) : Value();
}

}  // namespace millrace::sql
