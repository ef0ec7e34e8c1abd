// User functions for Millrace's SQL: all that a shared library needs, in C11 or C++. It links with nothing.
// See docs/guides/sql-user-functions.md.
//
// Functions are called from many threads at once. They must not throw, and must not keep a pointer that they
// were given after they return.
#pragma once

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/// Within one version, members are only added to the end of millrace_sql_call.
#define MILLRACE_SQL_ABI_VERSION 1

/// millrace_sql_value.kind: how a value is stored. Its SQL type is the declared one.
enum {
  MILLRACE_SQL_NULL = 0,
  /// INTEGER, BIGINT, BOOLEAN (0 or 1), DATE (days since 1970), TIME and TIMESTAMP (milliseconds).
  MILLRACE_SQL_INTEGER = 1,
  /// DOUBLE.
  MILLRACE_SQL_REAL = 2,
  /// STRING (UTF-8), BYTES, DECIMAL ("-12.50"): `size` bytes, without a terminating zero.
  MILLRACE_SQL_TEXT = 3,
  /// ARRAY, STRUCT (its fields in order), MAP (key, value, key, value, ...): `size` values.
  MILLRACE_SQL_ITEMS = 4
};

typedef struct millrace_sql_value {
  uint32_t kind;
  size_t size;
  union {
    int64_t integer;
    double real;
    const char* text;
    const struct millrace_sql_value* items;
  } as;
} millrace_sql_value;

/// A returned value can point to arguments, states, constants and memory from `allocate`, but not to the stack.
typedef struct millrace_sql_call {
  size_t argument_count;  ///< 0 in `merge` and `result`
  const millrace_sql_value* arguments;
  void* data;  ///< millrace_sql_function.data
  /// Memory with an alignment of 8 that Millrace frees. NULL if the row needs too much: the call has then
  /// failed, and should return.
  void* (*allocate)(struct millrace_sql_call* call, size_t size);
  /// Fails the call and returns SQL's NULL. The message is copied to the processing log.
  millrace_sql_value (*fail)(struct millrace_sql_call* call, const char* message);
} millrace_sql_call;

/// millrace_sql_function.kind. A table function declares the type of one row, and returns an ARRAY of them.
enum { MILLRACE_SQL_SCALAR = 0, MILLRACE_SQL_AGGREGATE = 1, MILLRACE_SQL_TABLE = 2 };

/// millrace_sql_function.flags.
enum {
  /// Without this flag, a NULL argument gives NULL or leaves the state unchanged, and there is no call.
  MILLRACE_SQL_TAKES_NULL = 1,
  /// Equal arguments give equal results, so a call with constants can be evaluated once.
  MILLRACE_SQL_DETERMINISTIC = 2
};

/// One overload of a function. Members that it does not need are zero.
typedef struct millrace_sql_function {
  uint32_t kind;
  uint32_t flags;
  const char* declaration;  ///< "REPEAT(text STRING, count INTEGER) STRING"
  const char* description;  ///< for DESCRIBE FUNCTION
  void* data;
  /// Of a scalar or table function.
  millrace_sql_value (*evaluate)(millrace_sql_call* call);

  // An aggregate returns a new state in each step. Millrace stores it and moves it between instances. The
  // state of an empty group is NULL.
  const char* state_type;  ///< "STRUCT<total DOUBLE, count BIGINT>"; by default the type of the result
  millrace_sql_value (*add)(millrace_sql_call* call, millrace_sql_value state);
  /// The reverse of `add`. Needed to aggregate a table.
  millrace_sql_value (*undo)(millrace_sql_call* call, millrace_sql_value state);
  /// Needed for session windows. Neither state is NULL.
  millrace_sql_value (*merge)(millrace_sql_call* call, millrace_sql_value earlier, millrace_sql_value later);
  /// Needed with `state_type`. By default the state is the result.
  millrace_sql_value (*result)(millrace_sql_call* call, millrace_sql_value state);
} millrace_sql_function;

typedef struct millrace_sql_library {
  uint32_t abi_version;  ///< MILLRACE_SQL_ABI_VERSION
  size_t count;
  const millrace_sql_function* functions;
} millrace_sql_library;

/// The library defines this. It is called when a service starts. The result must stay valid; NULL fails the start.
__attribute__((visibility("default"))) const millrace_sql_library* millrace_sql_functions(void);

static inline millrace_sql_value millrace_sql_null(void) {
  const millrace_sql_value value = {MILLRACE_SQL_NULL, 0, {0}};
  return value;
}

static inline millrace_sql_value millrace_sql_integer(int64_t number) {
  const millrace_sql_value value = {MILLRACE_SQL_INTEGER, 0, {number}};
  return value;
}

static inline millrace_sql_value millrace_sql_real(double number) {
  millrace_sql_value value = {MILLRACE_SQL_REAL, 0, {0}};
  value.as.real = number;
  return value;
}

static inline millrace_sql_value millrace_sql_text(const char* text, size_t size) {
  millrace_sql_value value = {MILLRACE_SQL_TEXT, size, {0}};
  value.as.text = text;
  return value;
}

static inline millrace_sql_value millrace_sql_items(const millrace_sql_value* items, size_t size) {
  millrace_sql_value value = {MILLRACE_SQL_ITEMS, size, {0}};
  value.as.items = items;
  return value;
}

#ifdef __cplusplus
}
#endif
