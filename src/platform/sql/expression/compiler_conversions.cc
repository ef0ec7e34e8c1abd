// Compiler: implicit conversions and constants.
#include <fmt/format.h>

#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "platform/sql/expression/cast.h"
#include "platform/sql/expression/compiler.h"
#include "platform/sql/expression/decimals.h"
#include "platform/sql/expression/evaluators.h"
#include "platform/sql/expression/temporal.h"
#include "platform/sql/expression/values.h"

namespace millrace::sql {
namespace {

/// NULL if `value` is not a number.
Value exact_number(Value value, RowContext& context) {
  if (value.kind() == serde::Kind::integer) return Value::decimal(value.as_integer(), 0);
  if (value.kind() == serde::Kind::real) return real_to_decimal(value.as_real(), context);
  if (value.kind() != serde::Kind::string) return value;
  const auto number = serde::decimal_from_text(trim(value.as_string()), context.arena);
  return number ? *number : Value();
}

/// Item `index` of a nested constant.
ExpressionNode constant_item(const ExpressionNode& node, size_t index) {
  ExpressionNode item;
  item.is_constant = true;
  item.constant = node.constant[index];
  item.type = node.type.type_of_item(index);
  return item;
}

/// The index for `to.type_of_item()` that matches item `index` of `from`.
std::optional<size_t> matching_item(const SqlType& from, size_t index, const SqlType& to) {
  return from.id() == TypeId::structure ? to.find(from.fields()[index].name) : index;
}

Error type_conflict(Position position, const SqlType& expected, const ExpressionNode& found) {
  std::string value;
  if (found.is_constant) append_value_text(found.type, found.constant, value.append(" "));
  return error_at(position,
                  fmt::format("expected {}, found {}{}{}", expected.to_string(), found.type.to_string(),
                              bounded_text(value),
                              !found.is_constant && can_cast(found.type, expected) ? "; use CAST" : ""));
}

}  // namespace

void Compiler::fold(ExpressionNode& node) {
  if (node.binding && node.binding->implementation.varies) return;
  for (const ExpressionNode& operand : node.operands) {
    if (!operand.is_constant) return;
  }
  RowContext context({}, *constants_, std::min(folding_cost_left_, kRowCostMax));
  ExpressionNode folded;
  folded.is_constant = true;
  folded.type = node.type;
  folded.constant = node.evaluate(context);
  // The value can refer to the cache of the node.
  if (context.charge_for(folded.constant) && !context.failed()) {
    folded.constant = constants_->clone(folded.constant);
    node = std::move(folded);
  }
  folding_cost_left_ = context.cost_left();
}

void Compiler::convert(ExpressionNode& node, const SqlType& type) {
  if (node.type == type) return;
  // Evaluators read the type of their node, so only leaves can simply be given another one.
  if (node.evaluator == nullptr && node.type.id() == TypeId::integer && type.id() == TypeId::bigint) {
    node.type = type;
    return;
  }
  ExpressionNode cast;
  cast.evaluator = evaluators::cast;
  cast.type = type;
  cast.operands.push_back(std::move(node));
  node = std::move(cast);
  fold(node);
}

Status Compiler::coerce(ExpressionNode& node, const SqlType& type, Position position) {
  if (common_type(type, node.type) == type) {
    convert(node, type);
    return {};
  }
  const auto value = constant_as(node, type);
  if (!value) return type_conflict(position, type, node);
  node.constant = *value;
  node.type = type;
  return {};
}

std::optional<Value> Compiler::constant_as(const ExpressionNode& node, const SqlType& type) {
  if (!node.is_constant) return std::nullopt;
  if (node.type.is_nested()) return nested_constant_as(node, type);
  Value value = node.constant;
  if (value.kind() == serde::Kind::string) {
    if (type.id() == TypeId::boolean && !parse_boolean(value.as_string())) return std::nullopt;
    if (type.id() == TypeId::date && adapted_type(node, type) != type) return std::nullopt;
  }
  if (!can_cast(node.type, type) || node.type.is_temporal()) return std::nullopt;
  RowContext context({}, *constants_);
  if (!value.is_null() && type.is_numeric() && type.id() != TypeId::real) {
    const Value exact = exact_number(value, context);
    if (exact.is_null()) return std::nullopt;
    value = cast_value(exact, type_of_decimal(exact), type, context);
    if (!equal_values(exact_number(value, context), exact)) return std::nullopt;
  } else {
    value = cast_value(value, node.type, type, context);
  }
  if (context.failed()) return std::nullopt;
  return value;
}

std::optional<Value> Compiler::nested_constant_as(const ExpressionNode& node, const SqlType& type) {
  if (type.id() != node.type.id() || node.constant.is_null()) return std::nullopt;
  const size_t count = node.constant.items().size();
  const auto items = constants_->values(type.id() == TypeId::structure ? type.fields().size() : count);
  for (size_t i = 0; i < count; ++i) {
    if (node.constant[i].is_null()) continue;
    ExpressionNode item = constant_item(node, i);
    const auto place = matching_item(node.type, i, type);
    if (!place || !coerce(item, type.type_of_item(*place), {}) || !item.is_constant) return std::nullopt;
    items[*place] = item.constant;
  }
  if (type.id() == TypeId::map) return make_map(items, *constants_);
  return type.id() == TypeId::array ? Value::array(items) : Value::record(items);
}

SqlType Compiler::adapted_nested_type(const ExpressionNode& node, const SqlType& other) {
  if (other.id() != node.type.id() || node.constant.is_null()) return other;
  std::vector<SqlField> fields(other.fields().begin(), other.fields().end());
  for (size_t i = 0; i < node.constant.items().size(); ++i) {
    const ExpressionNode item = constant_item(node, i);
    if (const auto place = matching_item(node.type, i, other)) {
      SqlType& type = fields[*place % fields.size()].type;
      const auto common = common_type(type, item.type);
      type = common ? *common : common_type(type, adapted_type(item, type)).value_or(type);
    } else {
      fields.push_back(node.type.fields()[i]);
    }
  }
  return other.with_fields(std::move(fields));
}

SqlType Compiler::adapted_type(const ExpressionNode& node, const SqlType& other) {
  if (node.type.is_nested()) return adapted_nested_type(node, other);
  if (node.constant.kind() != serde::Kind::string) return other;
  if (other.id() == TypeId::date) {
    const auto unix_ms = parse_temporal(TypeId::timestamp, trim(node.constant.as_string()));
    if (unix_ms && convert_temporal(*unix_ms, TypeId::timestamp, TypeId::time) != 0) return TypeId::timestamp;
  } else if (other.is_numeric() && !constant_as(node, other)) {
    if (constant_as(node, TypeId::bigint)) return TypeId::bigint;
    RowContext context({}, *constants_);
    if (const Value exact = exact_number(node.constant, context); !exact.is_null())
      return type_of_decimal(exact);
  }
  return other;
}

Result<SqlType> Compiler::unify(const ast::Expression& syntax, ExpressionNode& node,
                                const std::vector<size_t>& places) {
  SqlType type;
  // Constants adapt to the other operands, so they come last. Dates and times do not become strings.
  for (const bool adaptable : {false, true}) {
    for (const size_t i : places) {
      const ExpressionNode& operand = node.operands[i];
      if ((operand.is_constant && operand.type.id() <= TypeId::string) != adaptable) continue;
      auto common = common_type(type, operand.type);
      if (!common && operand.is_constant) common = common_type(type, adapted_type(operand, type));
      if (!common) return type_conflict(syntax.operands[i].position, type, operand);
      type = *common;
    }
  }
  for (const size_t i : places) TRY(coerce(node.operands[i], type, syntax.operands[i].position));
  return type;
}

}  // namespace millrace::sql
