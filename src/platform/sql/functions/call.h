// FunctionCall: what the implementation of a function gets.
#pragma once

#include "platform/sql/expression/node.h"

namespace millrace::sql {

class FunctionCall;
struct Scope;

/// A state of an aggregate function that changes in place, in a time that does not depend on its size.
class Collector {
 public:
  virtual ~Collector() = default;
  virtual void add(Value value) = 0;
  /// Only if the function has AggregateSteps::undo.
  virtual void undo(Value /*value*/) {}
  /// It refers to this object and to the arena.
  virtual Value state(Arena& arena) const = 0;
};

/// The steps of an aggregate function. The state of an empty group is NULL. A state has the declared type,
/// but comes from a topic: any part of it can be NULL or have any size.
struct AggregateSteps {
  Value (*add)(FunctionCall&, Value state) = nullptr;
  Value (*undo)(FunctionCall&, Value state) = nullptr;  ///< optional
  /// Optional. Neither state is NULL. Here and in `result` only constant arguments can be read.
  Value (*merge)(FunctionCall&, Value earlier, Value later) = nullptr;
  Value (*result)(FunctionCall&, Value state) = nullptr;  ///< if absent, the state is the result
  /// Optional, for a function of one argument whose state grows with the rows.
  std::unique_ptr<Collector> (*open)(const Binding&, Value state) = nullptr;
};

struct Implementation {
  /// Of a scalar function, or of a table function, which returns an array of its rows.
  Value (*body)(FunctionCall&) = nullptr;
  /// Optional; runs at compilation. It can refuse constant arguments and set the result and state types.
  Status (*bind)(Binding&, const Scope&) = nullptr;
  /// If false, a NULL argument gives NULL without a call, or leaves the state unchanged.
  bool takes_null = false;
  bool varies = false;        ///< equal arguments can give different results
  bool lazy = false;          ///< the body uses FunctionCall::evaluate() for its arguments
  bool keeps_scales = false;  ///< the result is one of the arguments; see compile_result()
  AggregateSteps steps{};
};

/// An overload with the types at one place in a statement.
struct Binding {
  std::string name{};
  Implementation implementation{};
  std::shared_ptr<const void> data{};             ///< from FunctionRegistry::add(); `bind` can replace it
  std::vector<SqlType> types{};                   ///< of the arguments; of a lambda, its result
  std::vector<std::optional<Value>> constants{};  ///< one for each argument; a constant can be NULL
  SqlType result{};
  SqlType state{};   ///< of an aggregate; the type of the result unless `bind` sets it
  size_t limit = 0;  ///< the number of values that an aggregate keeps
};

class FunctionCall {
 public:
  FunctionCall(ExpressionNode& node, RowContext& context) : node_(node), context_(context) {}

  size_t size() const { return node_.arguments.size(); }
  std::span<const Value> arguments() const { return node_.arguments; }
  Value operator[](size_t i) const { return node_.arguments[i]; }
  int64_t integer(size_t i) const { return (*this)[i].as_integer(); }
  double real(size_t i) const { return (*this)[i].as_real(); }
  /// Of a STRING, which need not be valid UTF-8, or of BYTES.
  std::string_view text(size_t i) const { return (*this)[i].as_string(); }
  std::span<const Value> items(size_t i) const { return (*this)[i].items(); }
  /// Runs the lambda that is argument `i`.
  Value invoke(size_t i, std::initializer_list<Value> values);
  /// For Implementation::lazy.
  Value evaluate(size_t i) { return node_.operands[i].evaluate(context_); }

  const Binding& binding() const { return *node_.binding; }
  /// The size of the arguments is already charged. A function charges for work or memory beyond a small
  /// multiple of that.
  RowContext& context() { return context_; }
  Arena& arena() { return context_.arena; }
  /// An object that is kept for the next call at this place in this task, such as a compiled pattern.
  template <class T>
  T& cache() {
    return node_.cache.get<T>();
  }
  /// A STRING or BYTES, as the type of the result says. It refers to `content`.
  Value text_result(std::string_view content) const;
  /// An empty string for building a result; it is the cache(). copy_result() then ends its use.
  std::string& buffer();
  /// text_result() with a copy in the arena, for which it charges.
  Value copy_result(std::string& content);
  /// RowContext::fail() with the name of the function before the message.
  Value fail(std::string_view message);

 private:
  ExpressionNode& node_;
  RowContext& context_;
};

}  // namespace millrace::sql
