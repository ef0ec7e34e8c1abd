#include <algorithm>

#include "base/strings/text.h"
#include "io/local_file.h"
#include "platform/sql/syntax/parser.h"
#include "platform/sql/syntax/printer.h"
#include "support/catch.h"

namespace millrace::sql {
namespace {

/// The printed statements on one line, or the error.
std::string reprinted(std::string script) {
  for (size_t at = 0; (at = script.find("\\n", at)) != std::string::npos;) script.replace(at, 2, "\n");
  const Variables none;
  const auto statements = parse_script(script, &none);
  if (!statements.ok()) return statements.error().message;
  std::string out;
  for (const ast::Statement& statement : *statements)
    out.append(out.empty() ? "" : " ").append(to_sql(statement));
  std::ranges::replace(out, '\n', ' ');
  return out;
}

std::string copies(std::string_view text, int count) {
  std::string out;
  while (count-- > 0) out += text;
  return out;
}

bool script_fails_with(const std::string& script, std::string_view part) {
  return reprinted(script).contains(part);
}

}  // namespace

TEST_CASE("syntax: the cases of syntax.txt") {
  const std::string cases = *io::read_local_file(MILLRACE_SOURCE_DIR "/tests/sql/syntax.txt");
  for (std::string_view rest = cases; !rest.empty();) {
    const std::string line(take_until(rest, '\n'));
    if (line.empty() || line[0] == '#') continue;
    const size_t arrow = line.find(" ==> ");
    const std::string expected = arrow == std::string::npos ? line : line.substr(arrow + 5);
    const std::string found = reprinted(line.substr(0, arrow));
    CHECK((expected.starts_with("line") ? found.substr(0, expected.size()) : found) == expected);
  }
}

TEST_CASE("syntax: depth and size are limited") {
  for (const char* step : {"(", "NOT ", "- ", "+", "a+", "a||", "f(x => ", "CASE ", "a->", "ARRAY["}) {
    INFO(step);
    CHECK(script_fails_with("SELECT " + copies(step, 1000), "nested too deeply"));
  }
  CHECK(script_fails_with("CREATE TYPE t AS " + copies("ARRAY<", 1000), "nested too deeply"));
  CHECK(script_fails_with(copies("EXPLAIN ", 1000), "line 1:9: expected a query id"));
  CHECK(script_fails_with("SELECT * FROM a" + copies(" JOIN b ON c", 33), "at most 32 joins"));
  CHECK(script_fails_with("SELECT " + copies("a ", kStatementTokensMax), "statement is too long"));
  CHECK(script_fails_with(copies(";", 250'000) + "SHOW TYPES", "script is too long"));
  CHECK(script_fails_with("DEFINE v='x';" + copies("DEFINE v='" + copies("${v}", 64) + "';", 9),
                          "statement is too long"));
  CHECK(script_fails_with("SELECT '\xff' FROM s", "not valid UTF-8"));

  for (const std::string& text :
       {copies("a = 1 OR ", 1000) + "b", copies("NOT ", ast::kDepthMax - 1) + "a"}) {
    const ast::Expression expression = *parse_expression(text);
    CHECK(*parse_expression(to_sql(expression)) == expression);
  }
}

TEST_CASE("syntax: a lambda's parameter hides a column only inside the lambda") {
  const ast::Expression call = *parse_expression("f(x => x + s.x, x)");
  const ast::Expression& sum = call.operands[0].operands[0];
  CHECK(sum.operands[0].kind == ast::ExpressionKind::lambda_variable);
  CHECK(sum.operands[1].kind == ast::ExpressionKind::column);
  CHECK(call.operands[1].kind == ast::ExpressionKind::column);
}

TEST_CASE("syntax: secrets are hidden") {
  const auto shown = [](std::string_view text) { return text_without_secrets(*parse_statement(text)); };
  CHECK(shown("explain create sink connector c with ('connector.class'='J', pin=1234)") ==
        "EXPLAIN CREATE SINK CONNECTOR C WITH ('connector.class'='J', 'pin'='[hidden]');");
  CHECK(shown("set 'sasl.jaas.config'='x'") == "SET 'sasl.jaas.config'='[hidden]';");
  CHECK(shown("-- first\nset 'a' = 'b' -- last") == "set 'a' = 'b';");
}

}  // namespace millrace::sql
