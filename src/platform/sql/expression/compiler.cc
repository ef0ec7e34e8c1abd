#include "platform/sql/expression/compiler.h"

#include <fmt/format.h>

#include "platform/serde/decimal.h"
#include "platform/sql/expression/arithmetic.h"
#include "platform/sql/expression/cast.h"
#include "platform/sql/expression/decimals.h"
#include "platform/sql/expression/evaluators.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {

using ast::ExpressionKind;

namespace {

constexpr size_t kFoldingCostPerNode = 1024;

std::vector<size_t> operand_places(size_t first, size_t end, size_t step = 1) {
  std::vector<size_t> places;
  for (size_t i = first; i < end; i += step) places.push_back(i);
  return places;
}

bool constructs(const ast::Expression& syntax, const SqlType& type) {
  return (syntax.kind == ExpressionKind::array && type.id() == TypeId::array) ||
         (syntax.kind == ExpressionKind::map && type.id() == TypeId::map) ||
         (syntax.kind == ExpressionKind::structure && type.id() == TypeId::structure);
}

Error missing_field(Position position, const SqlType& type, std::string_view name) {
  return error_at(position, fmt::format("{} has no field {}", type.to_string(), quote_name(name)));
}

}  // namespace

Status Compiler::build(const ast::Expression& syntax, ExpressionNode& node) {
  ++node_count_;
  // The budget for folding constants grows with the statement, so that a short one cannot cause much work.
  folding_cost_left_ += kFoldingCostPerNode + 8 * syntax.text.size();
  if (syntax.kind <= ExpressionKind::time_unit) return build_literal(syntax, node);
  if (syntax.kind == ExpressionKind::lambda_variable) return build_variable(syntax, node);
  if (syntax.kind == ExpressionKind::lambda) return error_at(syntax.position, "a lambda is not allowed here");
  // Any expression can have a slot, not only a column: a key of GROUP BY, or an aggregate.
  if (scope_.resolve) {
    TRY_ASSIGN(const auto slot, scope_.resolve(syntax));
    if (slot) {
      node.index = slot->index;
      node.type = slot->type;
      return {};
    }
  }
  TRY(syntax.kind == ExpressionKind::call ? build_call(syntax, FunctionKind::scalar, node)
                                          : build_operator(syntax, node));
  if (const Status fits = node.type.check_limits(); !fits)
    return error_at(syntax.position, fits.error().message);
  fold(node);
  return {};
}

Status Compiler::build_as(const ast::Expression& syntax, const SqlType& type, ExpressionNode& node) {
  if (!constructs(syntax, type)) {
    TRY(build(syntax, node));
    return coerce(node, type, syntax.position);
  }
  // The type is passed down, so that the rules for constants apply inside ARRAY[], MAP() and STRUCT(), too.
  const bool by_name = type.id() == TypeId::structure;
  std::vector<SqlField> given;
  node.evaluator = evaluators::construct;
  node.operands.resize(syntax.operands.size());
  for (size_t i = 0; i < node.operands.size(); ++i) {
    const auto place = by_name ? type.find(syntax.names[i]) : i;
    if (!place) return missing_field(syntax.operands[i].position, type, syntax.names[i]);
    if (by_name) given.push_back(type.fields()[*place]);
    TRY(build_as(syntax.operands[i], type.type_of_item(*place), node.operands[i]));
  }
  // A STRUCT may name only some of the fields, in any order. convert() makes the wanted type of that.
  node.type = by_name ? SqlType::structure(std::move(given)) : type;
  convert(node, type);
  return {};
}

Status Compiler::build_literal(const ast::Expression& syntax, ExpressionNode& node) {
  const auto set = [&](Value value, const SqlType& type) {
    node.is_constant = true;
    node.constant = value;
    node.type = type;
    return Status();
  };
  switch (syntax.kind) {
    case ExpressionKind::boolean_literal:
      return set(Value::boolean(syntax.integer != 0), TypeId::boolean);
    case ExpressionKind::integer_literal:
      return set(Value::integer(syntax.integer),
                 std::in_range<int32_t>(syntax.integer) ? TypeId::integer : TypeId::bigint);
    case ExpressionKind::time_unit:
      return set(Value::integer(syntax.integer), TypeId::bigint);
    case ExpressionKind::double_literal:
      return set(Value::real(syntax.real), TypeId::real);
    case ExpressionKind::string_literal:
      return set(constants_->string(syntax.text), TypeId::string);
    case ExpressionKind::decimal_literal: {
      const auto number = serde::decimal_from_text(syntax.text, *constants_);
      if (!number) return error_at(syntax.position, number.error().message);
      return set(*number, type_of_decimal(*number));
    }
    default:
      return set({}, TypeId::null);
  }
}

Status Compiler::build_variable(const ast::Expression& syntax, ExpressionNode& node) {
  // From the innermost lambda outwards, so that its variable hides an outer one of the same name.
  for (node.index = variables_.size(); node.index-- > 0;) {
    if (variables_[node.index].name != syntax.text) continue;
    node.evaluator = evaluators::variable;
    node.type = variables_[node.index].type;
    return {};
  }
  return error_at(syntax.position, fmt::format("the lambda variable {} cannot be used here", syntax.text));
}

Status Compiler::build_operator(const ast::Expression& syntax, ExpressionNode& node) {
  using evaluators::comparison, evaluators::kEqual, evaluators::kGreater, evaluators::kLess;
  node.operands.resize(syntax.operands.size());
  for (size_t i = 0; i < node.operands.size(); ++i) TRY(build(syntax.operands[i], node.operands[i]));
  switch (syntax.kind) {
    case ExpressionKind::field:
      return build_field(syntax, node);
    case ExpressionKind::subscript:
      return build_subscript(syntax, node);
    case ExpressionKind::cast:
      return build_cast(syntax, node);
    case ExpressionKind::array:
    case ExpressionKind::map:
    case ExpressionKind::structure:
      return build_constructor(syntax, node);
    case ExpressionKind::searched_case:
    case ExpressionKind::simple_case:
      return build_case(syntax, node);
    case ExpressionKind::negate:
    case ExpressionKind::add:
    case ExpressionKind::subtract:
    case ExpressionKind::multiply:
    case ExpressionKind::divide:
    case ExpressionKind::modulo:
      return build_arithmetic(syntax, node);
    case ExpressionKind::equal:
      return build_comparison(syntax, node, comparison, kEqual);
    case ExpressionKind::not_equal:
      return build_comparison(syntax, node, comparison, kLess | kGreater);
    case ExpressionKind::less:
      return build_comparison(syntax, node, comparison, kLess);
    case ExpressionKind::less_equal:
      return build_comparison(syntax, node, comparison, kLess | kEqual);
    case ExpressionKind::greater:
      return build_comparison(syntax, node, comparison, kGreater);
    case ExpressionKind::greater_equal:
      return build_comparison(syntax, node, comparison, kGreater | kEqual);
    case ExpressionKind::between:
      return build_comparison(syntax, node, evaluators::between, kGreater | kEqual);
    case ExpressionKind::is_distinct:
      return build_comparison(syntax, node, evaluators::is_distinct, kLess | kGreater);
    case ExpressionKind::in_list:
      return build_comparison(syntax, node, evaluators::in_list, kEqual);
    case ExpressionKind::logical_and:
    case ExpressionKind::logical_or:
      node.index = syntax.kind == ExpressionKind::logical_or ? 1 : 0;
      return build_predicate(syntax, node, evaluators::connective, TypeId::boolean);
    case ExpressionKind::logical_not:
      return build_predicate(syntax, node, evaluators::logical_not, TypeId::boolean);
    case ExpressionKind::like:
      node.constant = constants_->string(syntax.text);
      return build_predicate(syntax, node, evaluators::like, TypeId::string);
    case ExpressionKind::is_null:
      node.evaluator = evaluators::is_null;
      node.type = TypeId::boolean;
      return {};
    default:
      ASSERT(syntax.kind == ExpressionKind::column);
      return error_at(
          syntax.position,
          fmt::format("there is no column {} here; a string needs 'single quotes'", to_sql(syntax)));
  }
}

Status Compiler::build_field(const ast::Expression& syntax, ExpressionNode& node) {
  const SqlType& base = node.operands[0].type;
  const auto place = base.find(syntax.text);
  if (!place) return missing_field(syntax.position, base, syntax.text);
  node.evaluator = evaluators::field;
  node.index = *place;
  node.type = base.type_of_item(*place);
  return {};
}

Status Compiler::build_subscript(const ast::Expression& syntax, ExpressionNode& node) {
  const SqlType& base = node.operands[0].type;
  if (base.id() != TypeId::array && base.id() != TypeId::map) {
    return error_at(syntax.position, fmt::format("[] needs an ARRAY or a MAP, not {}{}", base.to_string(),
                                                 base.is_nested() ? "; use -> for a field" : ""));
  }
  node.evaluator = evaluators::subscript;
  node.index = scope_.ksql5 ? 0 : 1;
  node.type = base.element();
  return coerce(node.operands[1], base.id() == TypeId::map ? base.key() : TypeId::bigint,
                syntax.operands[1].position);
}

Status Compiler::build_cast(const ast::Expression& syntax, ExpressionNode& node) {
  TRY_ASSIGN(node.type, resolve_type(*syntax.type, scope_.custom_types));
  node.evaluator = evaluators::cast;
  const SqlType& from = node.operands[0].type;
  if (can_cast(from, node.type)) return {};
  std::string_view hint;
  if (from.id() == TypeId::bytes || node.type.id() == TypeId::bytes) hint = "; see FROM_BYTES and TO_BYTES";
  if (from.is_numeric() && node.type.is_temporal()) hint = "; see FROM_UNIXTIME and FROM_DAYS";
  if (from.is_temporal() && node.type.is_numeric()) hint = "; see UNIX_TIMESTAMP and UNIX_DATE";
  return error_at(syntax.position,
                  fmt::format("cannot cast {} to {}{}", from.to_string(), node.type.to_string(), hint));
}

Status Compiler::build_constructor(const ast::Expression& syntax, ExpressionNode& node) {
  const size_t count = node.operands.size();
  node.evaluator = evaluators::construct;
  if (syntax.kind == ExpressionKind::array) {
    TRY_ASSIGN(const SqlType items, unify(syntax, node, operand_places(0, count)));
    node.type = SqlType::array(items);
  } else if (syntax.kind == ExpressionKind::map) {
    TRY_ASSIGN(const SqlType keys, unify(syntax, node, operand_places(0, count, 2)));
    TRY_ASSIGN(const SqlType values, unify(syntax, node, operand_places(1, count, 2)));
    node.type = SqlType::map(keys, values);
  } else {
    std::vector<SqlField> fields;
    for (size_t i = 0; i < count; ++i) fields.push_back({syntax.names[i], node.operands[i].type});
    node.type = SqlType::structure(std::move(fields));
  }
  return {};
}

// The operands: the value of a simple CASE, then pairs of WHEN and THEN, then ELSE, which the parser always
// adds.
Status Compiler::build_case(const ast::Expression& syntax, ExpressionNode& node) {
  const bool simple = syntax.kind == ExpressionKind::simple_case;
  const size_t first = simple ? 1 : 0, last = node.operands.size() - 1;
  std::vector<size_t> conditions = operand_places(first, last, 2),
                      results = operand_places(first + 1, last, 2);
  results.push_back(last);
  if (simple) {
    conditions.push_back(0);
    TRY(unify(syntax, node, conditions));
  } else {
    for (const size_t i : conditions)
      TRY(coerce(node.operands[i], TypeId::boolean, syntax.operands[i].position));
  }
  node.evaluator = simple ? evaluators::simple_case : evaluators::searched_case;
  TRY_ASSIGN(node.type, unify(syntax, node, results));
  return {};
}

Status Compiler::build_arithmetic(const ast::Expression& syntax, ExpressionNode& node) {
  // For a negation both are the one operand.
  ExpressionNode& a = node.operands.front();
  ExpressionNode& b = node.operands.back();
  if (a.type.id() == TypeId::null || b.type.id() == TypeId::null)
    return error_at(syntax.position,
                    "arithmetic with NULL has no result; write CAST(NULL AS type) if that is meant");
  node.type = a.type;
  if (syntax.kind == ExpressionKind::add && a.type.id() == TypeId::string && b.type == a.type) {
    node.evaluator = evaluators::add_strings;
    return {};
  }
  for (const ExpressionNode& operand : node.operands) {
    if (operand.type.is_numeric()) continue;
    return error_at(syntax.position,
                    fmt::format("arithmetic needs numbers, not {}; see {}", operand.type.to_string(),
                                operand.type.is_temporal() ? "TIMESTAMPADD and UNIX_TIMESTAMP" : "CAST"));
  }
  if (syntax.kind == ExpressionKind::negate) {
    node.evaluator = evaluators::negate;
    return {};
  }
  node.evaluator = evaluators::arithmetic;
  node.index = static_cast<size_t>(syntax.kind) - static_cast<size_t>(ExpressionKind::add);  // the same order
  node.type = arithmetic_type(static_cast<Arithmetic>(node.index), a.type, b.type);
  // Decimals keep their own scales, from which that of the result follows.
  for (ExpressionNode& operand : node.operands)
    convert(operand, node.type.id() == TypeId::decimal ? as_decimal_type(operand.type) : node.type);
  return {};
}

Status Compiler::build_comparison(const ast::Expression& syntax, ExpressionNode& node,
                                  ExpressionNode::Evaluator evaluator, size_t outcomes) {
  for (const ast::Expression& operand : syntax.operands) {
    if (evaluator == evaluators::comparison && operand.kind == ExpressionKind::null_literal)
      return error_at(syntax.position, "a comparison with NULL is never true; use IS NULL or IS NOT NULL");
  }
  bool has_string = false, has_number = false, has_boolean = false;
  SqlType temporal;
  for (const ExpressionNode& operand : node.operands) {
    has_string |= operand.type.id() == TypeId::string;
    has_number |= operand.type.is_numeric();
    has_boolean |= operand.type.id() == TypeId::boolean;
    if (operand.type.is_temporal() && operand.type.id() > temporal.id()) temporal = operand.type;
  }
  // `code = 007` would not find '007'. Only IN converts such constants.
  if (!scope_.ksql5 && evaluator != evaluators::in_list && has_string && (has_number || has_boolean)) {
    return error_at(syntax.position,
                    fmt::format("cannot compare a STRING with a {}; check the quotes, or use CAST",
                                has_number ? "number" : "BOOLEAN"));
  }
  for (ExpressionNode& operand : node.operands) {
    if (temporal.is_temporal() && operand.type.id() == TypeId::string && !operand.is_constant)
      convert(operand, temporal);
  }
  TRY_ASSIGN(const SqlType type, unify(syntax, node, operand_places(0, node.operands.size())));
  const bool orders =
      outcomes != evaluators::kEqual && outcomes != (evaluators::kLess | evaluators::kGreater);
  if (orders && has_number && !type.is_numeric())  // as strings, 10 would be less than 9
    return error_at(syntax.position, "cannot compare a STRING with a number; use CAST");
  if (orders && (type.is_nested() || (!scope_.ksql5 && has_boolean)))
    return error_at(syntax.position, fmt::format("values of {} cannot be ordered", type.to_string()));
  node.evaluator = evaluator;
  node.index = outcomes;
  node.type = TypeId::boolean;
  return {};
}

Status Compiler::build_predicate(const ast::Expression& syntax, ExpressionNode& node,
                                 ExpressionNode::Evaluator evaluator, TypeId operand_type) {
  for (size_t i = 0; i < node.operands.size(); ++i)
    TRY(coerce(node.operands[i], operand_type, syntax.operands[i].position));
  node.evaluator = evaluator;
  node.type = TypeId::boolean;
  return {};
}

}  // namespace millrace::sql
