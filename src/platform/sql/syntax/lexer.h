// The tokens of SQL. The lexer never fails: what it cannot read becomes a token, too, so that a script with
// mistakes can still be cut into statements.
#pragma once

#include <string>
#include <string_view>

#include "platform/sql/syntax/position.h"

namespace millrace::sql {

enum class TokenKind : uint8_t {
  end,
  word,          ///< a keyword or an unquoted name
  quoted_name,   ///< `name` or "name"
  string,        ///< 'text'
  integer,       ///< 12
  decimal,       ///< 1.2, 1. or .2
  real,          ///< 1.2E3
  symbol,        ///< an operator or punctuation
  variable,      ///< ${name}
  digit_word,    ///< 1st
  unterminated,  ///< a quote or a comment that reaches the end of the text
  unknown,       ///< any other character
};

struct Token {
  TokenKind kind = TokenKind::end;
  std::string_view text{};  ///< as written, with quotes
  Position position{};

  /// Whether this is the symbol, or the keyword (given in upper case) in any case.
  bool is(std::string_view spelling) const;
  /// The same for a list of spellings that are separated by spaces.
  bool is_any(std::string_view spellings) const;
  bool is_number() const { return kind >= TokenKind::integer && kind <= TokenKind::real; }
  bool is_quoted() const { return kind == TokenKind::string || kind == TokenKind::quoted_name; }
  /// Whether this is a quoted name, or a word that is not reserved.
  bool is_name() const;
  /// The content of quotes, or else the text in upper case.
  std::string value() const;
};

/// Skips white space, comments, and a backslash at the end of a line (the line continuation of KSQL 5).
class Lexer {
 public:
  explicit Lexer(std::string_view text, Position start = {1, 1}) : rest_(text), position_(start) {}

  Token next();
  size_t token_count() const { return token_count_; }

 private:
  char at(size_t index) const { return index < rest_.size() ? rest_[index] : '\0'; }
  size_t skip_while(size_t index, bool (*matches)(char)) const;
  size_t blank_size() const;
  Token take(TokenKind kind, size_t size);
  Token take_quoted();
  Token take_number();

  std::string_view rest_;
  Position position_;
  size_t token_count_ = 0;
};

Position position_after(Position start, std::string_view text);
/// The reverse of Token::value(): `text` between two `quote` characters, which are doubled inside it.
std::string in_quotes(std::string_view text, char quote);

}  // namespace millrace::sql
