// A scalar and an aggregate function for Millrace's SQL. docs/guides/sql-user-functions.md shows how to build them.
#include <millrace/sql_function.h>
#include <string.h>

static millrace_sql_value repeat(millrace_sql_call* call) {
  const millrace_sql_value text = call->arguments[0];
  const int64_t count = call->arguments[1].as.integer;
  if (count < 0) return call->fail(call, "the count is negative");

  const size_t size = text.size * (size_t)count;
  char* out = call->allocate(call, size);
  if (out == NULL) return millrace_sql_null();
  for (size_t at = 0; at < size; at += text.size) memcpy(out + at, text.as.text, text.size);
  return millrace_sql_text(out, size);
}

// The state of WEIGHTED_AVG is a STRUCT with these fields.
enum { TOTAL, WEIGHT, FIELD_COUNT };

static double field(millrace_sql_value state, int index) {
  if (state.kind == MILLRACE_SQL_NULL || state.as.items[index].kind == MILLRACE_SQL_NULL) return 0;
  return state.as.items[index].as.real;
}

static millrace_sql_value plus(millrace_sql_call* call, millrace_sql_value state, double total,
                               double weight) {
  millrace_sql_value* fields = call->allocate(call, FIELD_COUNT * sizeof(millrace_sql_value));
  if (fields == NULL) return millrace_sql_null();
  fields[TOTAL] = millrace_sql_real(field(state, TOTAL) + total);
  fields[WEIGHT] = millrace_sql_real(field(state, WEIGHT) + weight);
  return millrace_sql_items(fields, FIELD_COUNT);
}

static millrace_sql_value add(millrace_sql_call* call, millrace_sql_value state) {
  const double weight = call->arguments[1].as.real;
  return plus(call, state, call->arguments[0].as.real * weight, weight);
}

static millrace_sql_value undo(millrace_sql_call* call, millrace_sql_value state) {
  const double weight = -call->arguments[1].as.real;
  return plus(call, state, call->arguments[0].as.real * weight, weight);
}

static millrace_sql_value merge(millrace_sql_call* call, millrace_sql_value earlier,
                                millrace_sql_value later) {
  return plus(call, earlier, field(later, TOTAL), field(later, WEIGHT));
}

static millrace_sql_value average(millrace_sql_call* call, millrace_sql_value state) {
  (void)call;
  const double weight = field(state, WEIGHT);
  return weight == 0 ? millrace_sql_null() : millrace_sql_real(field(state, TOTAL) / weight);
}

static const millrace_sql_function functions[] = {
    {.kind = MILLRACE_SQL_SCALAR,
     .flags = MILLRACE_SQL_DETERMINISTIC,
     .declaration = "REPEAT(text STRING, count INTEGER) STRING",
     .description = "The text, repeated.",
     .evaluate = repeat},
    {.kind = MILLRACE_SQL_AGGREGATE,
     .declaration = "WEIGHTED_AVG(value DOUBLE, weight DOUBLE) DOUBLE",
     .description = "The weighted average of the values.",
     .state_type = "STRUCT<total DOUBLE, weight DOUBLE>",
     .add = add,
     .undo = undo,
     .merge = merge,
     .result = average},
};

const millrace_sql_library* millrace_sql_functions(void) {
  static const millrace_sql_library library = {MILLRACE_SQL_ABI_VERSION,
                                               sizeof(functions) / sizeof(functions[0]), functions};
  return &library;
}
