#include "platform/sql/syntax/token_reader.h"

#include <fmt/core.h>

#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/sql/syntax/parser.h"

namespace millrace::sql {
namespace {

constexpr size_t kNameBytesMax = 1024;

// The content of quotes is not shown, because it can be a password.
std::string describe_token(const Token& token) {
  switch (token.kind) {
    case TokenKind::end:
      return "the end of the statement";
    case TokenKind::string:
      return "a string";
    case TokenKind::quoted_name:
      return "a quoted name";
    case TokenKind::unterminated:
      return token.text[0] == '/' ? "a comment that is not closed" : "a quote that is not closed";
    default:
      if (static_cast<uint8_t>(token.text[0]) < ' ') return "a control character";
      return fmt::format("'{}'", bounded_text(token.text));
  }
}

}  // namespace

TokenReader::TokenReader(std::string_view text, Position start) {
  Lexer lexer(text, start);
  do {
    tokens_.push_back(lexer.next());
  } while (tokens_.back().kind != TokenKind::end && tokens_.size() <= kStatementTokensMax);
  // The last token becomes the end in any case, because peek() relies on that.
  if (std::exchange(tokens_.back().kind, TokenKind::end) != TokenKind::end ||
      text.size() > kStatementBytesMax) {
    fail(start, fmt::format("the statement is too long: the limits are {} bytes and {} tokens",
                            kStatementBytesMax, kStatementTokensMax));
  }
  if (!is_utf8(as_bytes(text))) fail(start, "the statement is not valid UTF-8");
}

const Token& TokenReader::peek(size_t ahead) const {
  return tokens_[std::min(next_ + ahead, tokens_.size() - 1)];
}

const Token& TokenReader::take() {
  const Token& token = peek();
  if (token.kind != TokenKind::end) ++next_;
  return token;
}

std::string_view TokenReader::text_since(const Token& first) const {
  if (&first == &peek()) return {};
  const std::string_view last = tokens_[next_ - 1].text;
  return {first.text.data(), last.data() + last.size()};
}

size_t TokenReader::match(std::string_view phrase) const {
  size_t count = 0;
  for (; !phrase.empty(); ++count) {
    if (!peek(count).is(take_until(phrase, ' '))) return 0;
  }
  return count;
}

bool TokenReader::accept(std::string_view phrase) {
  const size_t count = match(phrase);
  next_ += count;
  return count > 0;
}

void TokenReader::expect(std::string_view phrase) {
  while (!phrase.empty()) {
    const std::string_view part = take_until(phrase, ' ');
    if (!accept(part))
      fail_expecting(part[0] >= 'A' && part[0] <= 'Z' ? std::string(part) : in_quotes(part, '\''));
  }
}

bool TokenReader::accept_comma() {
  // In "(a INT, from STRING)" the mistake is the reserved word, so SELECT has its own check for FROM.
  if (at(",") && peek(1).is_any(") ] > ;"))
    fail(position(), fmt::format("remove the comma before '{}'", peek(1).text));
  return accept(",");
}

ast::Name TokenReader::name(std::string_view what) {
  if (peek().kind == TokenKind::word && !peek().is_name()) {
    fail(position(),
         fmt::format("expected {0}, but found the reserved word {1}. To use it as a name, write `{1}`", what,
                     peek().value()));
  }
  return member_name(what);
}

ast::Name TokenReader::member_name(std::string_view what) {
  if (peek().kind != TokenKind::word && !peek().is_name()) fail_expecting(what);
  const Token& token = take();
  ast::Name result{token.value(), token.position};
  if (result.text.empty() || result.text.size() > kNameBytesMax || result.text.contains('\0'))
    fail(token.position, fmt::format("a name has 1 to {} bytes, none of which is zero", kNameBytesMax));
  return result;
}

ast::Name TokenReader::external_name(std::string_view what) {
  ast::Name result{.position = position()};
  if (peek().is_quoted() && peek().text.size() > 2) {
    result.text = take().value();
    return result;
  }
  // Without quotes a name such as my-topic.v2 is several tokens. They belong to it while no blank separates
  // them.
  const char* const start = peek().text.data();
  while (peek().text.data() == start + result.text.size() &&
         (peek().kind == TokenKind::word || peek().kind == TokenKind::digit_word || peek().is_number() ||
          peek().is_any(". -")))
    result.text += take().text;
  if (result.text.empty()) fail_expecting(what);
  return result;
}

std::string TokenReader::string(std::string_view what) {
  if (peek().kind != TokenKind::string) fail_expecting(fmt::format("{} in single quotes", what));
  return take().value();
}

int64_t TokenReader::integer(std::string_view what, int64_t least, int64_t most) {
  if (peek().kind != TokenKind::integer) fail_expecting(fmt::format("{} as a whole number", what));
  const Token& token = take();
  if (const auto number = parse_integer(token.text, least, most)) return *number;
  fail(token.position, fmt::format("{} must be from {} to {}", what, least, most));
  return least;
}

const UnitSpelling& TokenReader::unit() {
  for (const UnitSpelling& spelling : kUnitSpellings) {
    if (accept(spelling.singular) || accept(spelling.plural)) return spelling;
  }
  fail_expecting("DAYS, HOURS, MINUTES, SECONDS or MILLISECONDS");
  return kUnitSpellings[0];
}

int64_t TokenReader::duration(int64_t least_count) {
  const Position start = position();
  const int64_t count = integer("the duration", 0, INT64_MAX);
  const int64_t length_ms = unit().length_ms;
  if (count >= least_count && count <= ast::kDurationMsMax / length_ms) return count * length_ms;
  fail(start, count < least_count ? "the duration must be greater than 0" : "the duration is too long");
  return 0;
}

void TokenReader::require_new(std::set<std::string>& seen, const ast::Name& added) {
  if (!seen.insert(added.text).second)
    fail(added.position, fmt::format("{} appears twice", bounded_text(added.text)));
}

// Keeps the first error and skips to the end, where every loop of the grammar stops. So no rule has to check
// for errors.
void TokenReader::fail(Position where, std::string_view message) {
  if (status_.ok()) status_ = error_at(where, message);
  next_ = tokens_.size() - 1;
}

void TokenReader::fail_expecting(std::string_view what) {
  if (!status_.ok()) return;
  const std::string hint = advice();
  fail(position(), fmt::format("expected {}, but found {}{}{}", what, describe_token(peek()),
                               hint.empty() ? "" : ". ", hint));
}

std::string TokenReader::advice() const {
  const Token& token = peek();
  if (token.kind == TokenKind::variable) return "Variables are not replaced here";
  if (token.text == "‘" || token.text == "’" || token.text == "“" || token.text == "”")
    return "Replace typographic quotes by '";
  if (token.kind == TokenKind::unknown && token.text.size() > 1)
    return "A name with this character needs backquotes";
  if (token.is("==")) return "Write = to compare";
  if (token.is("&&")) return "Write AND";
  if (token.is("::")) return "Write CAST(value AS type)";
  if (at(". . .")) return "Replace the dots with the text that they stand for";
  if (at("ORDER BY")) return "A stream has no end, so it cannot be sorted; see the function TOPK";
  if (token.is("UNION")) return "To merge streams, write INSERT INTO target SELECT ... for each of them";
  if (token.is("DISTINCT")) return "For distinct values use GROUP BY, COUNT_DISTINCT or COLLECT_SET";
  if (at("( SELECT") || (token.is("SELECT") && next_ > 0 && tokens_[next_ - 1].is("(")))
    return "There are no subqueries: name the inner query with CREATE STREAM or CREATE TABLE ... AS SELECT";
  if (next_ == 0 && token.is("UPDATE"))
    return "Rows are not changed in place: INSERT a row with the same key";
  if (next_ == 0 && token.is("DELETE"))
    return "A tombstone, a record with the key and no value, deletes a row of a table: millrace produce "
           "TOPIC --key KEY --tombstone";
  if (next_ > 0 && token.is_any(kStatementWords) && token.position.line > tokens_[next_ - 1].position.line)
    return "If a new statement starts here, end the previous one with ';'";
  return "";
}

Status TokenReader::finish(std::string_view what) {
  if (peek().kind != TokenKind::end) fail_expecting(what);
  return status_;
}

}  // namespace millrace::sql
