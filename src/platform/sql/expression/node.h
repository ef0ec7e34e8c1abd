// ExpressionNode: one step of a compiled expression. Names, types and overloads are resolved, so evaluating a node is
// one indirect call. Only the compiler and the evaluators look inside.
#pragma once

#include "platform/sql/expression/context.h"

namespace millrace::sql {

struct Binding;

/// An object that a function keeps between its calls at one node. A copy starts empty.
class NodeCache {
 public:
  NodeCache() = default;
  NodeCache(const NodeCache&) {}
  // NOLINTNEXTLINE(bugprone-unhandled-self-assignment): an empty cache is always valid
  NodeCache& operator=(const NodeCache&) {
    object_.reset();
    return *this;
  }

  /// Always with the same T.
  template <class T>
  T& get() {
    if (!object_) object_ = {new T(), [](void* object) { delete static_cast<T*>(object); }};
    return *static_cast<T*>(object_.get());
  }

 private:
  std::unique_ptr<void, void (*)(void*)> object_{nullptr, nullptr};
};

struct ExpressionNode {
  using Evaluator = Value (*)(ExpressionNode&, RowContext&);

  // Not inline: they are large, and the compiler moves nodes everywhere.
  ExpressionNode();
  ExpressionNode(const ExpressionNode& other);
  ExpressionNode(ExpressionNode&& other) noexcept;
  ExpressionNode& operator=(const ExpressionNode& other);
  ExpressionNode& operator=(ExpressionNode&& other) noexcept;
  ~ExpressionNode();

  [[gnu::always_inline]] Value evaluate(RowContext& context) {
    if (evaluator != nullptr) return evaluator(*this, context);
    if (is_constant) return constant;
    ASSERT(index < context.row.size());
    return context.row[index];
  }

  Evaluator evaluator = nullptr;  ///< nullptr for a constant or a column
  bool is_constant = false;
  size_t index = 0;  ///< of a column, a field or a lambda variable; the variant of an operator
  Value constant;
  std::vector<ExpressionNode> operands;
  SqlType type;
  std::shared_ptr<const Binding> binding;  ///< of a function call
  std::vector<Value> arguments;            ///< of the running call
  NodeCache cache;
};

}  // namespace millrace::sql
