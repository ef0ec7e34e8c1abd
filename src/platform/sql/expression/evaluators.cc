#include "platform/sql/expression/evaluators.h"

#include <cmath>

#include <algorithm>

#include "platform/sql/expression/arithmetic.h"
#include "platform/sql/expression/cast.h"
#include "platform/sql/expression/unicode.h"
#include "platform/sql/expression/values.h"
#include "platform/sql/functions/call.h"

namespace millrace::sql::evaluators {
namespace {

[[gnu::always_inline]] inline Value operand(ExpressionNode& node, size_t i, RowContext& context) {
  return node.operands[i].evaluate(context);
}

/// For an operand whose size determines the work or the size of the result.
Value charged_operand(ExpressionNode& node, size_t i, RowContext& context) {
  const Value value = operand(node, i, context);
  return context.charge_for(value) ? value : Value();
}

template <class T>
size_t outcome_of_numbers(T a, T b) {
  return a < b ? kLess : a > b ? kGreater : kEqual;
}

/// 0 if a value is NULL.
[[gnu::always_inline]] inline size_t outcome(Value a, Value b, RowContext& context) {
  if (a.is_null() || b.is_null()) return 0;
  if (a.kind() == serde::Kind::integer) return outcome_of_numbers(a.as_integer(), b.as_integer());
  if (a.kind() == serde::Kind::real && !std::isunordered(a.as_real(), b.as_real()))
    return outcome_of_numbers(a.as_real(), b.as_real());
  return context.charge_for(b) ? outcome_of_numbers(compare_values(a, b), 0) : 0;
}

bool is_boolean(Value value, bool truth) {
  return !value.is_null() && value.as_boolean() == truth;
}

/// After a mismatch only the last % takes one more character, so the time is at most quadratic.
bool matches_like(std::string_view text, std::string_view pattern, std::string_view escape,
                  RowContext& context) {
  std::string_view retry_text, retry_pattern;
  while (context.charge(2)) {
    if (!pattern.empty()) {
      std::string_view wanted = take_character(pattern);
      const bool escaped = wanted == escape && !pattern.empty();
      if (escaped) wanted = take_character(pattern);
      if (!escaped && wanted == "%") {
        if (pattern.empty()) return true;
        retry_text = text;
        retry_pattern = pattern;
        continue;
      }
      if (text.empty()) return false;
      if (take_character(text) == wanted || (!escaped && wanted == "_")) continue;
    } else if (text.empty()) {
      return true;
    }
    if (retry_text.empty()) return false;
    take_character(retry_text);
    text = retry_text;
    pattern = retry_pattern;
  }
  return false;
}

/// The items of IN, sorted for a binary search. Empty unless they are all scalar constants.
struct SortedConstants {
  static constexpr size_t kOperandsMin = 8;  // fewer are compared one by one

  bool is_built = false;
  std::vector<Value> items;

  void build(std::span<const ExpressionNode> list) {
    is_built = true;
    if (!std::ranges::all_of(list,
                             [](const auto& item) { return item.is_constant && !item.type.is_nested(); }))
      return;
    for (const ExpressionNode& item : list) items.push_back(item.constant);
    sort_values(items);
  }

  Value has(Value value) const {
    if (value.is_null()) return value;
    const bool found =
        std::ranges::binary_search(items, value, [](Value a, Value b) { return compare_values(a, b) < 0; });
    return !found && items.front().is_null() ? Value() : Value::boolean(found);
  }
};

}  // namespace

Value variable(ExpressionNode& node, RowContext& context) {
  return context.variables[node.index];
}

Value lambda(ExpressionNode& node, RowContext& context) {
  if (context.failed() || !context.charge(static_cast<size_t>(node.constant.as_integer()))) return {};
  return charged_operand(node, 0, context);
}

Value call(ExpressionNode& node, RowContext& context) {
  const Implementation& implementation = node.binding->implementation;
  if (!implementation.lazy && !load_arguments(node, context)) return {};
  FunctionCall running(node, context);
  return implementation.body(running);
}

bool load_arguments(ExpressionNode& node, RowContext& context) {
  for (size_t i = 0; i < node.operands.size(); ++i) {
    // The function runs a lambda itself, once for each item.
    if (node.operands[i].evaluator == lambda) continue;
    node.arguments[i] = charged_operand(node, i, context);
    if (node.arguments[i].is_null() && !node.binding->implementation.takes_null) return false;
  }
  return !context.failed();
}

Value field(ExpressionNode& node, RowContext& context) {
  const Value record = operand(node, 0, context);
  return record.is_null() ? record : record[node.index];
}

Value subscript(ExpressionNode& node, RowContext& context) {
  const Value base = operand(node, 0, context), key = operand(node, 1, context);
  if (base.is_null() || key.is_null()) return {};
  if (base.kind() == serde::Kind::map) {
    const Value* found = context.charge_for(base) ? find_in_map(base.items(), key) : nullptr;
    return found != nullptr ? *found : Value();
  }
  // Indexes count from node.index, and from -1 at the end.
  const int64_t size = std::ssize(base.items());
  const int64_t index =
      key.as_integer() < 0 ? size + key.as_integer() : key.as_integer() - static_cast<int64_t>(node.index);
  return index >= 0 && index < size ? base[static_cast<size_t>(index)] : Value();
}

Value construct(ExpressionNode& node, RowContext& context) {
  const auto items = context.arena.values(node.operands.size());
  for (size_t i = 0; i < items.size(); ++i) items[i] = charged_operand(node, i, context);
  if (node.type.id() == TypeId::map) return make_map(name_null_keys(items, node.type), context.arena);
  return node.type.id() == TypeId::array ? Value::array(items) : Value::record(items);
}

Value cast(ExpressionNode& node, RowContext& context) {
  return cast_value(charged_operand(node, 0, context), node.operands[0].type, node.type, context);
}

Value searched_case(ExpressionNode& node, RowContext& context) {
  const size_t last = node.operands.size() - 1;
  for (size_t i = 0; i < last; i += 2) {
    if (is_boolean(operand(node, i, context), true)) return operand(node, i + 1, context);
  }
  return operand(node, last, context);
}

Value simple_case(ExpressionNode& node, RowContext& context) {
  const size_t last = node.operands.size() - 1;
  const Value value = operand(node, 0, context);
  for (size_t i = 1; i < last; i += 2) {
    if (outcome(value, operand(node, i, context), context) == kEqual) return operand(node, i + 1, context);
  }
  return operand(node, last, context);
}

Value negate(ExpressionNode& node, RowContext& context) {
  const Value number = operand(node, 0, context);
  return number.is_null() ? number : negate_number(number, node.type, context);
}

Value arithmetic(ExpressionNode& node, RowContext& context) {
  const Value a = operand(node, 0, context), b = operand(node, 1, context);
  if (a.is_null() || b.is_null()) return {};
  return calculate(static_cast<Arithmetic>(node.index), a, b, node.type, context);
}

Value add_strings(ExpressionNode& node, RowContext& context) {
  const Value a = charged_operand(node, 0, context), b = charged_operand(node, 1, context);
  if (a.is_null() || b.is_null()) return {};
  const ByteView x = a.as_bytes(), y = b.as_bytes();
  const auto sum = context.arena.allocate(x.size() + y.size());
  std::copy(y.begin(), y.end(), std::copy(x.begin(), x.end(), sum.begin()));
  return Value::string(as_text(sum));
}

Value comparison(ExpressionNode& node, RowContext& context) {
  const Value a = operand(node, 0, context), b = operand(node, 1, context);
  const size_t found = outcome(a, b, context);
  return found == 0 ? Value() : Value::boolean((found & node.index) != 0);
}

Value is_distinct(ExpressionNode& node, RowContext& context) {
  const Value a = operand(node, 0, context), b = charged_operand(node, 1, context);
  return Value::boolean(!equal_values(a, b));
}

Value between(ExpressionNode& node, RowContext& context) {
  const Value value = operand(node, 0, context);
  const size_t low = outcome(value, operand(node, 1, context), context);
  if (low == kLess) return Value::boolean(false);
  const size_t high = outcome(value, operand(node, 2, context), context);
  if (high == kGreater) return Value::boolean(false);
  return low == 0 || high == 0 ? Value() : Value::boolean(true);
}

Value in_list(ExpressionNode& node, RowContext& context) {
  const Value value = operand(node, 0, context);
  if (node.operands.size() >= SortedConstants::kOperandsMin) {
    auto& sorted = node.cache.get<SortedConstants>();
    if (!sorted.is_built) sorted.build(std::span(node.operands).subspan(1));
    if (!sorted.items.empty()) return context.charge_for(value) ? sorted.has(value) : Value();
  }
  bool unknown = false;
  for (size_t i = 1; i < node.operands.size(); ++i) {
    const size_t found = outcome(value, operand(node, i, context), context);
    if (found == kEqual) return Value::boolean(true);
    unknown = unknown || found == 0;
  }
  return unknown ? Value() : Value::boolean(false);
}

Value is_null(ExpressionNode& node, RowContext& context) {
  return Value::boolean(operand(node, 0, context).is_null());
}

Value like(ExpressionNode& node, RowContext& context) {
  const Value text = operand(node, 0, context), pattern = operand(node, 1, context);
  if (text.is_null() || pattern.is_null()) return {};
  return Value::boolean(
      matches_like(text.as_string(), pattern.as_string(), node.constant.as_string(), context));
}

// AND and OR with three values. The decisive one (FALSE for AND, TRUE for OR) wins even against NULL.
Value connective(ExpressionNode& node, RowContext& context) {
  const bool decisive = node.index != 0;
  const Value a = operand(node, 0, context);
  if (is_boolean(a, decisive)) return a;
  const Value b = operand(node, 1, context);
  return is_boolean(b, !decisive) ? a : b;
}

Value logical_not(ExpressionNode& node, RowContext& context) {
  const Value truth = operand(node, 0, context);
  return truth.is_null() ? truth : Value::boolean(!truth.as_boolean());
}

}  // namespace millrace::sql::evaluators
