// The parser's view of the tokens of one statement.
//
// The first error is kept, and after it the reader is at the end for good. So the rules of the grammar do not
// check for errors: their loops end by themselves, and the caller of finish() discards what they returned.
#pragma once

#include <set>

#include "base/result.h"
#include "platform/sql/syntax/lexer.h"
#include "platform/sql/syntax/spellings.h"

namespace millrace::sql {

/// A `phrase` is a sequence of keywords and symbols, separated by spaces. A `what` completes "expected ...".
class TokenReader {
 public:
  TokenReader(std::string_view text, Position start);

  const Token& peek(size_t ahead = 0) const;
  Position position() const { return peek().position; }
  const Token& take();
  /// The text from the start of `first` to the end of the last token that was taken.
  std::string_view text_since(const Token& first) const;
  bool at(std::string_view phrase) const { return match(phrase) > 0; }
  bool accept(std::string_view phrase);
  void expect(std::string_view phrase);
  /// Accepts a comma, and fails if the list ends after it.
  bool accept_comma();

  ast::Name name(std::string_view what);
  /// After "." and "->" a reserved word is a name, too.
  ast::Name member_name(std::string_view what);
  /// A name in any quotes, or unquoted with dots and hyphens, as topics have them. Keeps its case.
  ast::Name external_name(std::string_view what);
  std::string string(std::string_view what);
  int64_t integer(std::string_view what, int64_t least, int64_t most);
  const UnitSpelling& unit();
  /// "5 SECONDS" in milliseconds.
  int64_t duration(int64_t least_count);
  /// Adds the name to `seen`, and fails if it is there already.
  void require_new(std::set<std::string>& seen, const ast::Name& added);

  void fail(Position where, std::string_view message);
  /// Fails at the next token, with advice if that token is a well-known mistake.
  void fail_expecting(std::string_view what);
  /// The first error; it is also one if tokens are left.
  Status finish(std::string_view what);

 private:
  size_t match(std::string_view phrase) const;
  std::string advice() const;

  std::vector<Token> tokens_;  // the last is TokenKind::end
  size_t next_ = 0;
  Status status_;
};

}  // namespace millrace::sql
