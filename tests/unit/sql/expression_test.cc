// What the tables in tests/sql/expressions cannot say: several rows, limits, and extreme arguments.
#include <random>

#include "base/strings/text.h"
#include "unit/sql/expression_rig.h"

namespace millrace::sql {
namespace {

constexpr std::string_view kExtremeValues = R"sql(NULL; true; 0; 1; -1; 3; 2147483647; -2147483648;
  9223372036854775807; -9223372036854775808; 0.0; -9.99; 99999999999999999999.99999; 1e308; -5e-324; CAST('NaN' AS DOUBLE); CAST('-Infinity' AS DOUBLE);
  ''; 'a'; 'é😀 b'; '%'; '\'; '$1'; '(a)|'; 'hex'; 'base64'; 'UTC'; 'yyyy-MM-dd'; '$.a[0]'; '{"a":["\"",{}]}'; '[]'; '//[:';
  TO_BYTES('', 'hex'); TO_BYTES('ff00ff80', 'hex'); FROM_DAYS(-2147483648); FROM_UNIXTIME(9223372036854775807);
  FROM_UNIXTIME(-9223372036854775808); CAST('23:59' AS TIME); ARRAY[NULL]; ARRAY[2, NULL, 2]; ARRAY[1.5]; ARRAY['', NULL];
  SLICE(ARRAY[1], 1, 0); ARRAY[ARRAY[1e0], NULL]; MAP('a' := NULL); MAP(1 := STRUCT(a := 1)); STRUCT(a := 1.0, b := NULL))sql";

void add_extreme_columns(ExpressionRig& rig) {
  for (std::string_view rest = kExtremeValues; !rest.empty();)
    rig.let(fmt::format("C{}", rig.row.size()), take_until(rest, ';'));
  rig.set_column("NOT_UTF8", TypeId::string, Value::string("\x80z\xff\xf0\x9f"));
}

ast::Expression random_call(ExpressionRig& rig, const Function& function, std::mt19937& dice) {
  const Signature& signature = function.overloads[dice() % function.overloads.size()].signature;
  ast::Expression call{.kind = ast::ExpressionKind::call, .text = function.name};
  TypeVariables types;
  for (const Parameter& parameter : signature.parameters) {
    if (parameter.optional && dice() % 3 == 0) break;
    if (parameter.type.form == TypePattern::Form::lambda) {
      ast::Expression lambda{.kind = ast::ExpressionKind::lambda, .names = {"A", "B", "C"}};
      lambda.names.resize(parameter.type.parts.size() - 1);
      lambda.operands = {{.kind = ast::ExpressionKind::lambda_variable, .text = lambda.names.back()}};
      call.operands.push_back(lambda);
      continue;
    }
    auto column = rig.columns.begin();
    do column = std::next(rig.columns.begin(), static_cast<int>(dice() % rig.columns.size()));
    while (!types.match(parameter.type, column->second.type));
    call.operands.push_back({.kind = ast::ExpressionKind::column, .text = column->first});
  }
  return call;
}

/// Adds the numbers from `first` to before `end` as the column X, which is also their offset.
Value add_numbers(Aggregate& call, Value state, int64_t first, int64_t end, Arena& arena) {
  for (int64_t number = first; number < end; ++number) {
    const Value x = Value::integer(number);
    RowContext context({&x, 1}, arena);
    context.offset = number;
    state = *call.add(state, context);
  }
  return state;
}

}  // namespace

TEST_CASE("expressions with extreme arguments fail or give a value of their type") {
  ExpressionRig rig;
  add_extreme_columns(rig);
  std::mt19937 dice(Catch::rngSeed());
  size_t compiled = 0;
  for (const auto& entry : rig.functions.all()) {
    const Function& function = entry.second;
    INFO(function.name);
    for (size_t round = 0; round < 20 * function.overloads[0].signature.parameters.size(); ++round) {
      const ast::Expression call = random_call(rig, function, dice);
      if (function.kind != FunctionKind::aggregate) {
        const auto expression =
            (function.kind == FunctionKind::table ? compile_table_function : compile)(call, rig.scope);
        compiled += expression.ok();
        rig.outcome(expression, 10'000);
      } else if (auto aggregate = compile_aggregate(call, rig.scope)) {
        RowContext context(rig.row, rig.arena);
        if (aggregate->can_undo()) rig.outcome(aggregate->state_type(), aggregate->undo({}, context));
        Result<Value> state = aggregate->add({}, context);
        if (state) state = aggregate->merge(*state, *state, context);
        if (state) rig.outcome(aggregate->type(), aggregate->result(*state, context));
      }
    }
  }
  CHECK(compiled > 3000);
  for (int round = 0; round < 300; ++round) {
    const size_t a = dice() % (rig.row.size() - 1), b = dice() % (rig.row.size() - 1);
    const std::string type = rig.columns[fmt::format("C{}", b)].type.to_string();
    for (const char* form : {"-C{} + C{}", "C{} * C{}", "C{} / C{}", "C{} % C{}", "C{} = C{}", "C{}[C{}]",
                             "C{} LIKE C{}", "ARRAY[C{}, C{}, '1.5']", "CAST(C{0} AS {2})"}) {
      const std::string text = fmt::format(fmt::runtime(form), a, b, type);
      INFO(text);
      if (const auto syntax = parse_expression(text)) rig.outcome(compile(*syntax, rig.scope));
    }
  }
}

TEST_CASE("expressions of one row share a bounded cost") {
  ExpressionRig rig;
  rig.let("S", "LPAD('', 2000, 'a')");
  rig.let("A", "GENERATE_SERIES(1, 200)");
  const auto text =
      GENERATE("TRANSFORM(a, x => a)", "TRANSFORM(a, x => REDUCE(a, 0, (n, y) => n))",
               "REDUCE(a, 'a', (t, x) => t + t)", "REPLACE(s, 'a', s)", "ARRAY_JOIN(a, s)",
               "REGEXP_REPLACE(s, '.', s)", "REGEXP_EXTRACT_ALL('(?=(a+))', s)",
               "s LIKE '%' + LPAD('b', 1000, 'a')", "FILTER(a, x => s = s)",
               "TRANSFORM(a, x => TRANSFORM(a, y => TRY(x / 0)))", "INSTR(s, LPAD('', 1000, 'a'), 1, 1000)");
  INFO(text);
  CHECK(rig.outcome(compile(rig.parse(text), rig.scope), 100'000) ==
        "fails: the expressions need too much time or memory for this row");
}

TEST_CASE("expressions can be copied and used again after a failure") {
  ExpressionRig rig;
  rig.let("P", "'('");
  auto original = compile(rig.parse("REGEXP_EXTRACT(p, UCASE('ab'))"), rig.scope);
  Expression copy = *original;
  *original = Expression();
  RowContext context(rig.row, rig.arena);
  CHECK(copy.evaluate(context).code() == ErrorCode::invalid_record);
  for (const char* pattern : {"A", "A", "B"}) {
    rig.row[0] = Value::string(pattern);
    CHECK(*copy.evaluate(context) == Value::string(pattern));
  }
}

TEST_CASE("expressions that aggregate keep bounded states") {
  ExpressionRig rig;
  rig.let("X", "0");
  RowContext context({}, rig.arena);
  // The later session has the lower offsets.
  const auto merged = [&](std::string_view text, int64_t half) {
    Aggregate call = *compile_aggregate(rig.parse(text), rig.scope);
    const Value earlier = add_numbers(call, {}, half, 2 * half, rig.arena);
    return *call.result(*call.merge(earlier, add_numbers(call, {}, 0, half, rig.arena), context), context);
  };
  CHECK(merged("COLLECT_LIST(x)", 501).items().size() == 1002);
  rig.scope.collect_list_limit = 3;
  rig.scope.collect_set_limit = 2;
  CHECK(merged("COLLECT_LIST(x)", 2) == rig.let("Y", "ARRAY[2, 3, 0]"));
  CHECK(merged("COLLECT_SET(x)", 3) == rig.let("Y", "ARRAY[3, 4]"));
  CHECK(merged("LATEST_BY_OFFSET(x, 3)", 2) == rig.let("Y", "ARRAY[1, 2, 3]"));
  CHECK(merged("EARLIEST_BY_OFFSET(x)", 2).as_integer() == 0);
  CHECK(merged("HISTOGRAM(CAST(x AS STRING))", 501).items().size() == 2 * 1002);
  CHECK(merged("COUNT_DISTINCT(x)", 2047).as_integer() == 4094);
}

TEST_CASE("expressions estimate large distinct counts") {
  ExpressionRig rig;
  rig.let("X", "0");
  Aggregate call = *compile_aggregate(rig.parse("APPROX_COUNT_DISTINCT(x)"), rig.scope);
  Arena arenas[2];
  Value state;
  for (int64_t hundred = 0; hundred < 200; ++hundred) {
    Arena& arena = arenas[hundred % 2];
    arena.reset();
    state = add_numbers(call, arena.clone(state), 100 * hundred, 100 * hundred + 100, arena);
  }
  RowContext context({}, rig.arena);
  CHECK(state.as_bytes().size() == 32 << 10);
  CHECK(std::abs(call.result(state, context)->as_integer() - 20'000) < 1000);
}

}  // namespace millrace::sql
