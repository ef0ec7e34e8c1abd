// Compiler: checks the types of one expression and builds its Nodes. Other folders use expression.h.
#pragma once

#include "platform/sql/expression/expression.h"
#include "platform/sql/functions/registry.h"
#include "platform/sql/syntax/ast.h"

namespace millrace::sql {

/// Each step gets the syntax and the node that it completes.
class Compiler {
 public:
  /// `result` is the expression of compile_result().
  explicit Compiler(const Scope& scope, const ast::Expression* result = nullptr)
      : scope_(scope), result_(result) {}

  Status build(const ast::Expression& syntax, ExpressionNode& node);
  Status build_as(const ast::Expression& syntax, const SqlType& type, ExpressionNode& node);
  Status build_call(const ast::Expression& syntax, FunctionKind kind, ExpressionNode& node);
  Expression finish(ExpressionNode root) { return {std::move(root), constants_, variable_count_}; }

 private:
  // compiler.cc. Except in the first three, the operands are already built.
  Status build_literal(const ast::Expression& syntax, ExpressionNode& node);
  Status build_variable(const ast::Expression& syntax, ExpressionNode& node);
  Status build_operator(const ast::Expression& syntax, ExpressionNode& node);
  Status build_field(const ast::Expression& syntax, ExpressionNode& node);
  Status build_subscript(const ast::Expression& syntax, ExpressionNode& node);
  Status build_cast(const ast::Expression& syntax, ExpressionNode& node);
  Status build_constructor(const ast::Expression& syntax, ExpressionNode& node);
  Status build_case(const ast::Expression& syntax, ExpressionNode& node);
  Status build_arithmetic(const ast::Expression& syntax, ExpressionNode& node);
  Status build_comparison(const ast::Expression& syntax, ExpressionNode& node,
                          ExpressionNode::Evaluator evaluator, size_t outcomes);
  Status build_predicate(const ast::Expression& syntax, ExpressionNode& node,
                         ExpressionNode::Evaluator evaluator, TypeId operand_type);

  // compiler_calls.cc
  struct Candidate;
  bool match(const ast::Expression& syntax, const ExpressionNode& node, Candidate& candidate);
  Status build_lambda(const ast::Expression& syntax, const TypePattern& pattern, TypeVariables& types,
                      ExpressionNode& node);
  Status bind(const ast::Expression& syntax, const Candidate& chosen, ExpressionNode& node);

  // compiler_conversions.cc
  /// Replaces a node whose operands are constants by its value, unless that fails or is large.
  void fold(ExpressionNode& node);
  /// Needs can_cast().
  void convert(ExpressionNode& node, const SqlType& type);
  /// The implicit conversion.
  Status coerce(ExpressionNode& node, const SqlType& type, Position position);
  /// The value of a constant in another type, if no information is lost.
  std::optional<Value> constant_as(const ExpressionNode& node, const SqlType& type);
  std::optional<Value> nested_constant_as(const ExpressionNode& node, const SqlType& type);
  /// The type that a constant can have beside values of `other`.
  SqlType adapted_type(const ExpressionNode& node, const SqlType& other);
  SqlType adapted_nested_type(const ExpressionNode& node, const SqlType& other);
  /// Converts the operands at `places` to their common type.
  Result<SqlType> unify(const ast::Expression& syntax, ExpressionNode& node,
                        const std::vector<size_t>& places);

  const Scope& scope_;
  const ast::Expression* result_;
  std::shared_ptr<Arena> constants_ = std::make_shared<Arena>();
  std::vector<SqlField> variables_;  // of the enclosing lambdas
  size_t variable_count_ = 0;        // the most at any time
  size_t node_count_ = 0;
  size_t folding_cost_left_ = 0;  // grows with the text, so that constants stay in proportion to it
};

}  // namespace millrace::sql
