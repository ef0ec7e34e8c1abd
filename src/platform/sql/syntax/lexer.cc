#include "platform/sql/syntax/lexer.h"

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::sql {
namespace {

constexpr std::string_view kReservedWords =
    "AND AS BETWEEN BY CASE CREATE DISTINCT DROP ELSE END FALSE FROM FULL GROUP HAVING IN INNER INSERT INTO "
    "IS "
    "JOIN LEFT LIKE LIMIT NOT NULL ON OR OUTER RIGHT SELECT THEN TRUE WHEN WHERE WINDOW WITH WITHIN";
constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
constexpr std::string_view kNoBreakSpace = "\xC2\xA0";

bool is_digit(char c) {
  return c >= '0' && c <= '9';
}
bool starts_word(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
}
bool continues_word(char c) {
  return starts_word(c) || is_digit(c) || c == '@';
}
bool is_space(char c) {
  return c == ' ' || c == '\t' || c == '\r' || c == '\f';
}
bool continues_code_point(char c) {
  return (c & 0xC0) == 0x80;
}

}  // namespace

bool Token::is(std::string_view spelling) const {
  if ((kind != TokenKind::word && kind != TokenKind::symbol) || text.size() != spelling.size()) return false;
  return std::equal(text.begin(), text.end(), spelling.begin(), [](char c, char expected) {
    return (c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c) == expected;
  });
}

bool Token::is_any(std::string_view spellings) const {
  while (!spellings.empty()) {
    if (is(take_until(spellings, ' '))) return true;
  }
  return false;
}

bool Token::is_name() const {
  return kind == TokenKind::quoted_name || kind == TokenKind::digit_word ||
         (kind == TokenKind::word && !is_any(kReservedWords));
}

std::string Token::value() const {
  if (!is_quoted()) return upper_case(text);
  std::string content;
  for (size_t i = 1; i + 1 < text.size(); ++i) {
    content += text[i];
    if (text[i] == text[0]) ++i;
  }
  return content;
}

std::string in_quotes(std::string_view text, char quote) {
  std::string quoted(1, quote);
  for (const char c : text) quoted.append(c == quote ? 2 : 1, c);
  return quoted + quote;
}

Position position_after(Position start, std::string_view text) {
  for (const char c : text) {
    if (c == '\n') start = {start.line + 1, 0};
    if (!continues_code_point(c)) ++start.column;
  }
  return start;
}

Token Lexer::next() {
  // The end is placed after the last token, so that an error about it does not point past blank lines.
  const Position after_previous = position_;
  while (const size_t size = blank_size()) take(TokenKind::unknown, size);
  if (rest_.empty()) return {TokenKind::end, rest_, after_previous};

  ++token_count_;
  const char first = rest_[0];
  if (starts_word(first)) return take(TokenKind::word, skip_while(1, continues_word));
  if (is_digit(first) || (first == '.' && is_digit(at(1)))) return take_number();
  if (first == '\'' || first == '`' || first == '"') return take_quoted();
  // blank_size() has taken the comments that are closed.
  if (rest_.starts_with("/*")) return take(TokenKind::unterminated, rest_.size());
  if (rest_.starts_with("${")) {
    const size_t brace = skip_while(2, continues_word);
    if (brace > 2 && at(brace) == '}') return take(TokenKind::variable, brace + 1);
  }
  if (Token{TokenKind::symbol, rest_.substr(0, 2)}.is_any("-> => := <= >= <> != || == && ::"))
    return take(TokenKind::symbol, 2);
  if (std::string_view("()[],.;+-*/%<>=").contains(first)) return take(TokenKind::symbol, 1);
  return take(TokenKind::unknown, skip_while(1, continues_code_point));
}

size_t Lexer::skip_while(size_t index, bool (*matches)(char)) const {
  while (matches(at(index))) ++index;
  return index;
}

size_t Lexer::blank_size() const {
  if (is_space(at(0)) || at(0) == '\n') return skip_while(1, is_space);
  // A backslash at the end of a line is ignored.
  if (at(0) == '\\') return at(skip_while(1, is_space)) == '\n' ? 1 : 0;
  if (rest_.starts_with("--")) return std::min(rest_.find('\n'), rest_.size());
  if (rest_.starts_with("/*")) {
    const size_t close = rest_.find("*/", 2);
    return close == std::string_view::npos ? 0 : close + 2;
  }
  // Editors and web pages add these invisible characters.
  if (rest_.starts_with(kByteOrderMark)) return kByteOrderMark.size();
  return rest_.starts_with(kNoBreakSpace) ? kNoBreakSpace.size() : 0;
}

Token Lexer::take(TokenKind kind, size_t size) {
  const Token token{kind, rest_.substr(0, size), position_};
  rest_.remove_prefix(size);
  position_ = position_after(position_, token.text);
  return token;
}

Token Lexer::take_quoted() {
  const char quote = rest_[0];
  size_t close = rest_.find(quote, 1);
  while (close != std::string_view::npos && at(close + 1) == quote) close = rest_.find(quote, close + 2);
  if (close == std::string_view::npos) return take(TokenKind::unterminated, rest_.size());
  return take(quote == '\'' ? TokenKind::string : TokenKind::quoted_name, close + 1);
}

Token Lexer::take_number() {
  TokenKind kind = TokenKind::integer;
  size_t size = skip_while(0, is_digit);
  if (at(size) == '.') {
    kind = TokenKind::decimal;
    size = skip_while(size + 1, is_digit);
  }
  const size_t exponent = size + (at(size + 1) == '+' || at(size + 1) == '-' ? 2 : 1);
  if ((at(size) == 'e' || at(size) == 'E') && is_digit(at(exponent))) {
    kind = TokenKind::real;
    size = skip_while(exponent, is_digit);
  }
  if (starts_word(at(size))) return take(TokenKind::digit_word, skip_while(size, continues_word));
  return take(kind, size);
}

}  // namespace millrace::sql
