// The syntax tree of SQL statements: plain values that can be copied and rewritten.
//
// Unquoted names are in upper case here; `quoted` and "quoted" names keep their case. Names are then compared
// exactly. Durations are in milliseconds, from 0 to kDurationMsMax.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "platform/sql/syntax/position.h"

namespace millrace::sql::ast {

/// No parsed expression or type is deeper, so recursion over them is safe.
inline constexpr int kDepthMax = 100;
inline constexpr size_t kJoinsMax = 32;
/// Sums of a few durations and a timestamp of our era do not overflow.
inline constexpr int64_t kDurationMsMax = int64_t{1} << 56;

enum class TypeKind : uint8_t {
  boolean,
  integer,
  bigint,
  real,     ///< DOUBLE
  decimal,  ///< 1 <= precision, 0 <= scale <= precision
  string,
  bytes,
  date,
  time,
  timestamp,
  array,      ///< arguments: the element
  map,        ///< arguments: key, value
  structure,  ///< one argument for each of field_names, which are distinct
  custom,     ///< `name`, from CREATE TYPE
};

struct Type {
  TypeKind kind = TypeKind::string;
  Position position{};
  std::string name{};
  int32_t precision = 0;
  int32_t scale = 0;
  std::vector<Type> arguments{};
  std::vector<std::string> field_names{};
};

/// In the comments a, b, c are Expression::operands.
enum class ExpressionKind : uint8_t {
  // The minus sign before a number is part of the literal.
  null_literal,
  boolean_literal,  ///< `integer` is 0 or 1
  integer_literal,  ///< `integer`
  decimal_literal,  ///< `text`, such as "-0.50": digits, then optionally a point and digits; no leading zeros
  double_literal,   ///< `real`, finite; written with an exponent
  string_literal,   ///< `text`, valid UTF-8
  /// The first argument of DATEADD and its five relatives: `text` is "DAYS" to "MILLISECONDS", and `integer`
  /// the length of the unit in milliseconds.
  time_unit,

  column,           ///< [qualifier.]text
  lambda_variable,  ///< `text` is one of the `names` of an enclosing lambda
  field,            ///< a->text
  subscript,        ///< a[b]
  call,           ///< text(operands), `text` in upper case. COUNT(*) has no operands. a || b is CONCAT(a, b).
  lambda,         ///< (names) => a; only as an operand of a call
  cast,           ///< CAST(a AS type)
  array,          ///< ARRAY[operands]
  map,            ///< MAP(a := b, ...)
  structure,      ///< STRUCT(names[0] := a, ...); the names are distinct
  searched_case,  ///< CASE WHEN a THEN b ... ELSE last END; without ELSE the last operand is a null_literal
  simple_case,    ///< CASE a WHEN b THEN c ... ELSE last END; likewise

  negate,  ///< -a
  add,
  subtract,
  multiply,
  divide,
  modulo,
  equal,
  not_equal,
  less,
  less_equal,
  greater,
  greater_equal,
  logical_and,  ///< two operands; long chains are balanced trees
  logical_or,
  logical_not,  ///< also around the next five, for IS NOT NULL, NOT IN and so on
  is_null,
  is_distinct,  ///< a IS DISTINCT FROM b
  between,      ///< a BETWEEN b AND c
  in_list,      ///< a IN (b, ...)
  like,         ///< a LIKE b [ESCAPE 'text']; `text` is empty or one character
};

struct Expression {
  ExpressionKind kind = ExpressionKind::null_literal;
  Position position{};  ///< of the operator if there is one, otherwise of the start
  std::string text{};
  std::string qualifier{};
  int64_t integer = 0;
  double real = 0;
  std::vector<Expression> operands{};
  std::vector<std::string> names{};
  std::shared_ptr<const Type> type{};

  /// Deep; positions do not count.
  bool operator==(const Expression& other) const;
};

struct Name {
  std::string text{};
  Position position{};
};

struct SelectItem {
  enum class Kind : uint8_t {
    expression,   ///< expression [AS alias]
    all_columns,  ///< * or qualifier.*
    all_fields,   ///< expression->*
  };
  Kind kind = Kind::expression;
  Position position{};
  Expression expression{};
  std::string alias{};
  std::string qualifier{};
};

struct Relation {
  Name name{};
  std::string alias{};  ///< empty if there is none
};

/// WITHIN size or WITHIN (before, after).
struct Within {
  int64_t before_ms = 0;
  int64_t after_ms = 0;
  std::optional<int64_t> grace_ms{};
};

enum class JoinKind : uint8_t { inner, left, right, full };

struct Join {
  JoinKind kind = JoinKind::inner;
  Position position{};
  Relation right{};
  std::optional<Within> within{};
  Expression on{};
};

enum class WindowKind : uint8_t { tumbling, hopping, session };

struct Window {
  WindowKind kind = WindowKind::tumbling;
  Position position{};
  int64_t size_ms = 0;     ///< positive; the gap of a session
  int64_t advance_ms = 0;  ///< from 1 to size_ms; equal to it unless hopping
  std::optional<int64_t> retention_ms{};
  std::optional<int64_t> grace_ms{};
};

enum class Emit : uint8_t { none, changes, final };

struct Query {
  Position position{};
  std::vector<SelectItem> items{};
  Relation from{};
  std::vector<Join> joins{};
  std::optional<Window> window{};
  std::optional<Expression> where{};
  std::vector<Expression> group_by{};
  std::vector<Expression> partition_by{};
  std::optional<Expression> having{};
  Emit emit = Emit::none;
  std::optional<int64_t> limit{};
};

enum class ColumnRole : uint8_t { value, key, primary_key, headers, header };

struct Column {
  Name name{};
  Type type{};
  ColumnRole role = ColumnRole::value;
  std::string header_key{};  ///< of HEADER('key')
};

/// An entry of WITH (...). Names are distinct and in upper case, except that those of a connector keep their case.
struct Property {
  Name name{};
  std::string value{};  ///< the content of a string, the text of a number, "true" or "false"
  bool is_string = true;
};

/// The comments name the members of Statement that each kind uses.
enum class StatementKind : uint8_t {
  query,          ///< query
  create_source,  ///< name, table, read_only, or_replace, conditional, columns, properties
  create_as,      ///< name, table, or_replace, conditional, properties, query
  insert_select,  ///< name, properties, query
  insert_values,  ///< name, column_names (can be empty), values
  alter_source,   ///< name, table, columns (to add)
  drop_source,    ///< name, table, conditional, delete_topic
  create_type,    ///< name, conditional, type
  drop_type,      ///< name, conditional
  print,          ///< name (the topic, in its own case), print

  terminate,  ///< name (the query id) or all
  pause,      ///< likewise
  resume,     ///< likewise; skipped
  explain,    ///< explained, or else name (the query id)

  show_streams,  ///< extended
  show_tables,   ///< extended
  show_topics,   ///< all, extended
  show_queries,  ///< extended
  show_types,
  show_functions,
  show_properties,
  show_variables,
  describe_source,    ///< name, extended
  describe_streams,   ///< extended
  describe_tables,    ///< extended
  describe_function,  ///< name

  create_connector,  ///< name, connector, conditional, properties
  drop_connector,    ///< name, conditional
  show_connectors,   ///< connector
  show_connector_plugins,
  describe_connector,  ///< name

  set,           ///< name (the property), value
  unset,         ///< name
  alter_system,  ///< name, value
  define,        ///< name (in its own case), value
  undefine,      ///< name
  run_script,    ///< value (the path)

  assert_topic,      ///< name (in its own case), properties, assertion
  assert_schema,     ///< name (the subject; can be empty), assertion
  assert_values,     ///< as insert_values
  assert_tombstone,  ///< ASSERT NULL VALUES name [(column_names)] KEY (values)
  assert_source,     ///< ASSERT STREAM or TABLE: name, table, columns, properties
};

enum class ConnectorKind : uint8_t { any, source, sink };

struct Print {
  bool from_beginning = false;
  int64_t interval = 1;  ///< every n-th record; positive
  std::optional<int64_t> limit{};
};

struct RecordAddress {
  std::string topic{};
  int32_t partition = 0;
  int64_t offset = 0;

  bool operator==(const RecordAddress&) const = default;
};

struct Assertion {
  bool exists = true;
  std::optional<int32_t> schema_id{};
  std::optional<int64_t> timeout_ms{};
};

struct Statement {
  StatementKind kind = StatementKind::query;
  Position position{};
  std::string text{};  ///< as written, with the semicolon, and with variables replaced

  Name name{};
  bool table = false;      ///< TABLE, not STREAM
  bool read_only = false;  ///< CREATE SOURCE STREAM or TABLE
  bool or_replace = false;
  bool conditional = false;  ///< IF EXISTS or IF NOT EXISTS
  bool delete_topic = false;
  bool extended = false;
  bool all = false;
  ConnectorKind connector = ConnectorKind::any;
  std::string value{};
  std::vector<Column> columns{};
  std::vector<Property> properties{};
  std::vector<Name> column_names{};
  std::vector<Expression> values{};
  Type type{};
  Query query{};
  Print print{};
  Assertion assertion{};
  std::optional<RecordAddress> skipped{};        ///< RESUME id SKIP 'topic' PARTITION n OFFSET n
  std::shared_ptr<const Statement> explained{};  ///< never an EXPLAIN

  /// The entry of `properties` with this name, or nullptr.
  const Property* property(std::string_view property_name) const;
};

}  // namespace millrace::sql::ast
