// tests/e2e/sql/test_sql_cli.py builds and loads a real library.
#include "platform/sql/functions/user_functions.h"

#include "millrace/sql_function.h"
#include "platform/sql/expression/expression.h"
#include "platform/sql/expression/values.h"
#include "platform/sql/functions/registry.h"
#include "platform/sql/syntax/parser.h"
#include "support/catch.h"

namespace millrace::sql {
namespace {

struct UserCase {
  const char* declaration;
  const char* expression;
  const char* expected;  // a part of the value's text or of the error
  millrace_sql_value (*evaluate)(millrace_sql_call*) = [](millrace_sql_call* call) {
    return call->arguments[0];
  };
  uint32_t flags = 0;
  uint32_t kind = MILLRACE_SQL_SCALAR;
};

Result<std::string> run_user_case(const UserCase& given, FunctionRegistry registry) {
  millrace_sql_function function{};
  function.declaration = given.declaration;
  function.evaluate = given.evaluate;
  function.flags = given.flags;
  function.kind = given.kind;
  TRY(add_user_functions({MILLRACE_SQL_ABI_VERSION, 1, &function}, registry));
  const auto compile_call = given.kind == MILLRACE_SQL_TABLE ? compile_table_function : compile;
  TRY_ASSIGN(Expression expression, compile_call(*parse_expression(given.expression), {&registry}));
  Arena arena;
  RowContext context({}, arena);
  TRY_ASSIGN(const Value value, expression.evaluate(context));
  std::string text;
  append_value_text(expression.type(), value, text);
  return text;
}

}  // namespace

TEST_CASE("user functions: values cross the C interface and are checked") {
  const auto count = [](millrace_sql_call* call) {
    return millrace_sql_integer(static_cast<int64_t>(call->argument_count));
  };
  const auto all = [](millrace_sql_call* call) {
    return millrace_sql_items(call->arguments, call->argument_count);
  };
  const auto greedy = [](millrace_sql_call* call) {
    return millrace_sql_integer(call->allocate(call, SIZE_MAX) != nullptr);
  };
  const UserCase cases[] = {
      {"F(x T) T",
       "F(STRUCT(a := MAP('k' := ARRAY[-1.50, NULL]), b := TRUE, c := 1E0, d := FROM_DAYS(1), e := ''))",
       "Struct{A={k=[-1.50, null]},B=true,C=1.0,D=1970-01-02,E=}"},
      {"F(p STRUCT<x DOUBLE, y DOUBLE>) ARRAY<DOUBLE>", "F(STRUCT(x := 1, y := 2))", "[1.0, 2.0]"},
      {"f(x STRING) DECIMAL(9, 2)", "F('1.5')", "1.50"},
      {"F(x INTEGER...) INTEGER", "F(1, NULL)", "null", count},
      {"F(x INTEGER...) INTEGER", "F(1, NULL)", "2", count, MILLRACE_SQL_TAKES_NULL},
      {"F(x INTEGER...) INTEGER", "F(4, 5)", "[4, 5]", all, 0, MILLRACE_SQL_TABLE},
      {"F() INTEGER", "F()", "F: no luck",
       [](millrace_sql_call* call) { return call->fail(call, "no luck"); }},
      {"F() INTEGER", "F()", "row", greedy},

      {"F(x INTEGER) STRING", "F(1)", "not a valid STRING"},
      {"F(x BYTES) STRING", "F(TO_BYTES('ff', 'hex'))", "not a valid STRING"},
      {"F(x BIGINT) INTEGER", "F(2147483648)", "not a valid INTEGER"},
      {"F(x BIGINT) TIME", "F(86400000)", "not a valid TIME"},
      {"F(x STRING) MAP<STRING, STRING>", "F('a')", "not a valid MAP", all},
      {"F(x INTEGER) STRUCT<a INT, b INT>", "F(1)", "not a valid STRUCT", all},

      {"abs(x STRING) STRING", "1", "a built-in function has this name"},
      {"F(f (T) => T) T", "1", "cannot take a lambda"},
      {"F(x T) T", "1", "needs `evaluate`", nullptr},
  };
  FunctionRegistry registry;
  for (const UserCase& given : cases) {
    const Result<std::string> result = run_user_case(given, registry);
    const std::string found = result.ok() ? *result : result.error().message;
    INFO(given.declaration << " gave " << found);
    CHECK(found.contains(given.expected));
  }
  CHECK(add_user_functions({MILLRACE_SQL_ABI_VERSION + 1, 0, nullptr}, registry).code() ==
        ErrorCode::invalid_config);
}

}  // namespace millrace::sql
