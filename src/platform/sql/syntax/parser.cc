#include "platform/sql/syntax/parser.h"

#include <fmt/core.h>

#include <algorithm>

#include "base/strings/text.h"
#include "platform/sql/syntax/grammar.h"

namespace millrace::sql {
namespace {

constexpr size_t kScriptStatementsMax = 10'000;
constexpr size_t kScriptTokensMax = 250'000;  // the trees take up to 250 bytes for a token
constexpr size_t kScriptBytesMax = 8 << 20;

// Outside of quotes a variable may stand for one token only, so that its value cannot change the structure of
// the statement.
bool is_name_or_literal(std::string_view value) {
  const bool negative = take_prefix(value, "-");
  const Token token = Lexer(value).next();
  if (token.text.size() != value.size()) return false;
  return token.is_number() ||
         (!negative && (token.is_quoted() || token.is_name() || token.is_any("TRUE FALSE NULL")));
}

Variables::const_iterator find_variable(const Variables& variables, const Token& reference) {
  if (reference.kind != TokenKind::variable) return variables.end();
  return variables.find(reference.text.substr(2, reference.text.size() - 3));
}

// Unknown variables stay, because connectors have placeholders of their own, such as ${topic}.
std::string replace_in_quotes(const Token& token, const Variables& variables) {
  const std::string content = token.value();
  std::string replaced;
  for (std::string_view rest = content; !rest.empty() && replaced.size() <= kStatementBytesMax;) {
    // $${ is the escape for a literal ${.
    if (take_prefix(rest, "$${")) {
      replaced += "${";
      continue;
    }
    const Token reference = rest.starts_with("${") ? Lexer(rest).next() : Token{};
    const auto found = find_variable(variables, reference);
    replaced += found == variables.end() ? rest.substr(0, 1) : std::string_view(found->second);
    rest.remove_prefix(found == variables.end() ? 1 : reference.text.size());
  }
  return in_quotes(replaced, token.text[0]);
}

Result<std::string> replace_token(const Token& token, const Variables& variables) {
  if (token.is_quoted()) return replace_in_quotes(token, variables);
  if (token.kind != TokenKind::variable) return std::string(token.text);
  const std::string shown = bounded_text(token.text);
  const auto found = find_variable(variables, token);
  if (found == variables.end())
    return error_at(token.position,
                    fmt::format("{} is not defined. Write DEFINE name = 'value'; first", shown));
  if (!is_name_or_literal(found->second))
    return error_at(
        token.position,
        fmt::format("the value of {0} is not one name or literal. For a string write '{0}'", shown));
  // Without the space, 1-${negative} would start a comment.
  return fmt::format("{}{}", found->second[0] == '-' ? " " : "", found->second);
}

// Stops when the result is too long for a statement, which TokenReader then reports.
Result<std::string> replace_variables(const StatementText& source, const Variables& variables) {
  std::string replaced;
  Lexer lexer(source.text, source.start);
  const char* copied = source.text.data();
  for (Token token = lexer.next(); token.kind != TokenKind::end && replaced.size() <= kStatementBytesMax;
       token = lexer.next()) {
    TRY_ASSIGN(const std::string text, replace_token(token, variables));
    replaced.append(copied, token.text.data()).append(text);
    copied = token.text.data() + token.text.size();
  }
  return replaced;
}

std::optional<StatementText> next_statement(Lexer& lexer) {
  Token first = lexer.next();
  while (first.is(";")) first = lexer.next();
  if (first.kind == TokenKind::end) return std::nullopt;
  Token last = first;
  while (!last.is(";")) {
    const Token token = lexer.next();
    if (token.kind == TokenKind::end) break;
    last = token;
  }
  return StatementText{
      {first.text.data(), last.text.data() + last.text.size()}, first.position, last.is(";")};
}

template <class T, class Rule>
Result<T> parse_whole(std::string_view text, Rule rule) {
  TokenReader in(text, {1, 1});
  T result = rule(in);
  TRY(in.finish("nothing more"));
  return result;
}

}  // namespace

bool LessIgnoringCase::operator()(std::string_view a, std::string_view b) const {
  const auto upper = [](char c) { return c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c; };
  return std::ranges::lexicographical_compare(a, b, {}, upper, upper);
}

std::vector<StatementText> split_statements(std::string_view script) {
  std::vector<StatementText> statements;
  Lexer lexer(script);
  while (const auto statement = next_statement(lexer)) statements.push_back(*statement);
  return statements;
}

Result<ast::Statement> parse_statement(const StatementText& source, const Variables* variables) {
  if (variables != nullptr && source.text.contains("${")) {
    TRY_ASSIGN(const std::string replaced, replace_variables(source, *variables));
    return parse_statement(StatementText{replaced, source.start});
  }
  TokenReader in(source.text, source.start);
  ast::Statement statement = grammar::read_statement(in);
  if (in.at("; EMIT")) in.fail(in.position(), "remove the ';' before EMIT");
  TRY(in.finish(in.accept(";") ? "only one statement" : "';'"));
  return statement;
}

Result<ast::Statement> parse_statement(std::string_view text, const Variables* variables) {
  return parse_statement(StatementText{text}, variables);
}

Result<std::vector<ast::Statement>> parse_script(std::string_view script, const Variables* variables) {
  Variables defined = variables != nullptr ? *variables : Variables();
  std::vector<ast::Statement> statements;
  size_t bytes = 0;
  Lexer lexer(script);
  while (const auto source = next_statement(lexer)) {
    TRY_ASSIGN(ast::Statement statement, parse_statement(*source, variables != nullptr ? &defined : nullptr));
    bytes += statement.text.size();
    if (statements.size() == kScriptStatementsMax || lexer.token_count() > kScriptTokensMax ||
        bytes > kScriptBytesMax) {
      return error_at(
          source->start,
          fmt::format("the script is too long: the limits are {} statements, {} tokens and {} bytes",
                      kScriptStatementsMax, kScriptTokensMax, kScriptBytesMax));
    }
    if (statement.kind == ast::StatementKind::define) defined[statement.name.text] = statement.value;
    if (statement.kind == ast::StatementKind::undefine) defined.erase(statement.name.text);
    statements.push_back(std::move(statement));
  }
  return statements;
}

Result<ast::Expression> parse_expression(std::string_view text) {
  return parse_whole<ast::Expression>(text, grammar::read_expression);
}

Result<ast::Type> parse_type(std::string_view text) {
  return parse_whole<ast::Type>(text, [](TokenReader& in) { return grammar::read_type(in); });
}

Result<int64_t> parse_duration(std::string_view text) {
  return parse_whole<int64_t>(text, [](TokenReader& in) { return in.duration(0); });
}

}  // namespace millrace::sql
