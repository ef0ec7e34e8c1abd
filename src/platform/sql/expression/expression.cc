#include "platform/sql/expression/expression.h"

#include "platform/sql/expression/compiler.h"
#include "platform/sql/expression/evaluators.h"

namespace millrace::sql {
namespace {

const AggregateSteps& steps_of(const ExpressionNode& call) {
  return call.binding->implementation.steps;
}

Result<Expression> compile_call(const ast::Expression& call, FunctionKind kind, const Scope& scope) {
  ASSERT(call.kind == ast::ExpressionKind::call);
  Compiler compiler(scope);
  ExpressionNode root;
  TRY(compiler.build_call(call, kind, root));
  if (kind == FunctionKind::table) root.type = SqlType::array(root.type);
  return compiler.finish(std::move(root));
}

}  // namespace

Expression::Expression() {
  root_.is_constant = true;
}

Expression::Expression(ExpressionNode root, std::shared_ptr<const Arena> constants, size_t variable_count)
    : root_(std::move(root)), constants_(std::move(constants)), variables_(variable_count) {}

const SqlType& Aggregate::state_type() const {
  return call_.root_.binding->state;
}

bool Aggregate::can_undo() const {
  return steps_of(call_.root_).undo != nullptr;
}

bool Aggregate::can_merge() const {
  return steps_of(call_.root_).merge != nullptr;
}

[[gnu::flatten]] Result<Value> Aggregate::add(Value state, RowContext& context) {
  return update(state, context, true);
}

Result<Value> Aggregate::undo(Value state, RowContext& context) {
  ASSERT(can_undo());
  return update(state, context, false);
}

Result<Value> Aggregate::update(Value state, RowContext& context, bool adding) {
  context.variables = call_.variables_;
  if (!evaluators::load_arguments(call_.root_, context)) return context.finish(state);
  const AggregateSteps& steps = steps_of(call_.root_);
  FunctionCall call(call_.root_, context);
  const Value updated = adding ? steps.add(call, state) : steps.undo(call, state);
  if (adding) context.charge_for(updated);  // bounds the size of a state
  return context.finish(updated);
}

Result<Value> Aggregate::merge(Value earlier, Value later, RowContext& context) {
  ASSERT(can_merge());
  if (earlier.is_null() || later.is_null()) return earlier.is_null() ? later : earlier;
  FunctionCall call(call_.root_, context);
  return context.finish(steps_of(call_.root_).merge(call, earlier, later));
}

Result<Value> Aggregate::result(Value state, RowContext& context) {
  const auto step = steps_of(call_.root_).result;
  FunctionCall call(call_.root_, context);
  return context.finish(step != nullptr ? step(call, state) : state);
}

bool Aggregate::collects() const {
  return steps_of(call_.root_).open != nullptr;
}

std::unique_ptr<Collector> Aggregate::open(Value state) const {
  return steps_of(call_.root_).open(*call_.root_.binding, state);
}

std::span<const Value> Aggregate::arguments(RowContext& context) {
  context.variables = call_.variables_;
  if (!evaluators::load_arguments(call_.root_, context)) return {};
  return call_.root_.arguments;
}

Result<Expression> compile(const ast::Expression& expression, const Scope& scope) {
  Compiler compiler(scope);
  ExpressionNode root;
  TRY(compiler.build(expression, root));
  return compiler.finish(std::move(root));
}

Result<Expression> compile_result(const ast::Expression& expression, const Scope& scope) {
  Compiler compiler(scope, &expression);
  ExpressionNode root;
  TRY(compiler.build(expression, root));
  return compiler.finish(std::move(root));
}

Result<Expression> compile_as(const ast::Expression& expression, const SqlType& type, const Scope& scope) {
  Compiler compiler(scope);
  ExpressionNode root;
  TRY(compiler.build_as(expression, type, root));
  return compiler.finish(std::move(root));
}

Result<Aggregate> compile_aggregate(const ast::Expression& call, const Scope& scope) {
  TRY_ASSIGN(Expression compiled, compile_call(call, FunctionKind::aggregate, scope));
  return Aggregate(std::move(compiled));
}

Result<Expression> compile_table_function(const ast::Expression& call, const Scope& scope) {
  return compile_call(call, FunctionKind::table, scope);
}

}  // namespace millrace::sql
