// Compiled expressions and aggregate calls. docs/reference/sql-functions.md has the rules for types, NULL and errors.
//
// Compile once and give each task a COPY: evaluation uses buffers inside the object. The results refer to
// neither the syntax tree, the Scope nor the registry. Errors of compilation are those of error_at().
#pragma once

#include "platform/sql/expression/node.h"

namespace millrace::sql {

namespace ast {
struct Expression;
}
class Collector;
class FunctionRegistry;

/// A place in RowContext::row.
struct Slot {
  size_t index = 0;
  SqlType type{};
};

/// The meaning of the names in an expression.
struct Scope {
  const FunctionRegistry* functions = nullptr;
  /// Is asked first for every subexpression except literals, lambdas and their variables. A Slot replaces
  /// the subexpression. Columns, aggregates and table functions without a Slot are errors. Can be empty.
  std::function<Result<std::optional<Slot>>(const ast::Expression&)> resolve{};
  CustomTypes custom_types{};
  size_t collect_list_limit = SIZE_MAX;  ///< ksql.functions.collect_list.limit
  size_t collect_set_limit = SIZE_MAX;   ///< ksql.functions.collect_set.limit
  bool narrow_types = false;             ///< see QueryPlan::narrow_types
  bool undoes_rows = false;              ///< the aggregate is over a table
  bool ksql5 = false;                    ///< ksql.dialect=5: the indexes of arrays count from 0
};

class Expression {
 public:
  /// NULL.
  Expression();
  Expression(ExpressionNode root, std::shared_ptr<const Arena> constants, size_t variable_count);

  const SqlType& type() const { return root_.type; }

  /// The value can refer to the row, the arena and this object. After an error (INVALID_RECORD), `context`
  /// stays usable.
  Result<Value> evaluate(RowContext& context) { return context.finish(evaluate_unchecked(context)); }
  /// The caller must test RowContext::failed(), and then call RowContext::finish().
  Value evaluate_unchecked(RowContext& context) {
    context.variables = variables_;
    return root_.evaluate(context);
  }

 private:
  friend class Aggregate;

  ExpressionNode root_;
  std::shared_ptr<const Arena> constants_;
  std::vector<Value> variables_;
};

/// A call of an aggregate function. The state of an empty group is NULL. A new state can refer to the old
/// one, the row and the arena. An error leaves the old state as it is.
class Aggregate {
 public:
  explicit Aggregate(Expression call) : call_(std::move(call)) {}

  const SqlType& type() const { return call_.type(); }
  const SqlType& state_type() const;
  /// Only such functions can aggregate a table.
  bool can_undo() const;
  /// Only such functions can be used with session windows. True for all built-in functions.
  bool can_merge() const;

  // These two evaluate the arguments on RowContext::row.
  Result<Value> add(Value state, RowContext& context);
  Result<Value> undo(Value state, RowContext& context);

  Result<Value> merge(Value earlier, Value later, RowContext& context);
  Result<Value> result(Value state, RowContext& context);

  /// Whether the state grows with the rows, so that a Collector is faster than add().
  bool collects() const;
  /// Copies the state. Needs collects().
  std::unique_ptr<Collector> open(Value state) const;
  /// Evaluates the arguments for a Collector. Empty if the row does not count, or if `context` has failed.
  std::span<const Value> arguments(RowContext& context);

 private:
  Result<Value> update(Value state, RowContext& context, bool adding);

  Expression call_;
};

Result<Expression> compile(const ast::Expression& expression, const Scope& scope);
/// For an item of SELECT. If it is a call of GREATEST or LEAST, a DECIMAL keeps the scale of the chosen argument,
/// which can be below that of the type. Such a value must only be written, not grouped or compared as bytes.
Result<Expression> compile_result(const ast::Expression& expression, const Scope& scope);
/// Also converts the result to `type`, as for INSERT VALUES or a condition: numbers widen, and a constant
/// takes any type that holds it exactly, such as DATE for '2026-01-31'.
Result<Expression> compile_as(const ast::Expression& expression, const SqlType& type, const Scope& scope);

// For these two the Scope is asked only for the arguments of `call`.
Result<Aggregate> compile_aggregate(const ast::Expression& call, const Scope& scope);
/// The result is an ARRAY with one item for each row; NULL means no rows.
Result<Expression> compile_table_function(const ast::Expression& call, const Scope& scope);

}  // namespace millrace::sql
