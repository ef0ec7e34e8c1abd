// Compiler: the choice of an overload, and lambdas.
#include <fmt/format.h>

#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "platform/sql/expression/compiler.h"
#include "platform/sql/expression/evaluators.h"
#include "platform/sql/planner/messages.h"

namespace millrace::sql {
namespace {

/// Of all enclosing lambdas. It bounds their nesting, in which each REDUCE can double the work of compiling.
constexpr size_t kLambdaVariablesMax = 10;
constexpr int kParsedStringDistance = 100;  // more than any widening
constexpr int32_t kStateExtraDigits = 10;   // for a DECIMAL that REDUCE adds to, as in SUM

bool is_lambda(const ast::Expression& syntax) {
  return syntax.kind == ast::ExpressionKind::lambda;
}

int widening_distance(const SqlType& from, const SqlType& to) {
  if (from.id() == TypeId::null) return 0;
  if (from.id() == TypeId::array || from.id() == TypeId::map)
    return widening_distance(from.element(), to.element());
  return static_cast<int>(to.id()) - static_cast<int>(from.id());
}

/// Each DECIMAL in the type gets more digits before the point.
SqlType with_more_digits(const SqlType& type, int32_t digits) {
  if (type.id() == TypeId::decimal)
    return SqlType::decimal(std::min(type.precision() + digits, serde::kDecimalDigitsMax), type.scale());
  if (!type.is_nested()) return type;
  std::vector<SqlField> fields(type.fields().begin(), type.fields().end());
  for (SqlField& field : fields) field.type = with_more_digits(field.type, digits);
  return type.with_fields(std::move(fields));
}

Error unknown_function(const ast::Expression& syntax, const FunctionRegistry& functions) {
  // The name in other dialects of SQL, and the name here.
  static constexpr char kCounterparts[][2][17] = {{"UPPER", "UCASE"},
                                                  {"LOWER", "LCASE"},
                                                  {"LENGTH", "LEN"},
                                                  {"NOW", "UNIX_TIMESTAMP"},
                                                  {"NVL", "IFNULL"},
                                                  {"TRY_CAST", "TRY"},
                                                  {"ARRAY_AGG", "COLLECT_LIST"},
                                                  {"UNNEST", "EXPLODE"},
                                                  {"JSON_VALUE", "EXTRACTJSONFIELD"},
                                                  {"TO_TIMESTAMP", "PARSE_TIMESTAMP"},
                                                  {"DATE_FORMAT", "FORMAT_TIMESTAMP"},
                                                  {"LAST_VALUE", "LATEST_BY_OFFSET"}};
  std::string_view wanted = syntax.text;
  for (const auto& pair : kCounterparts) {
    if (syntax.text == pair[0]) wanted = pair[1];
  }
  std::vector<std::string> names;
  for (const auto& entry : functions.all()) names.push_back(entry.first);
  return refusal(syntax.position, "unknown function {}; SHOW FUNCTIONS lists the functions.{}", syntax.text,
                 suggest_name(wanted, names));
}

Error no_overload(const ast::Expression& syntax, const ExpressionNode& node, const Function& function) {
  std::string given, accepted;
  for (size_t i = 0; i < node.operands.size() && given.size() < 1000; ++i) {
    if (i > 0) given += ", ";
    given += is_lambda(syntax.operands[i]) ? "a lambda" : bounded_text(node.operands[i].type.to_string());
  }
  for (const Overload& overload : function.overloads)
    accepted += fmt::format("\n  {}{}", function.name, overload.signature.to_string());
  return error_at(syntax.position,
                  fmt::format("{} does not accept ({}). Its forms are:{}", function.name, given, accepted));
}

}  // namespace

struct Compiler::Candidate {
  const Overload* overload = nullptr;
  std::vector<const TypePattern*> patterns{};
  TypeVariables types{};
  int distance = 0;
};

Status Compiler::build_call(const ast::Expression& syntax, FunctionKind kind, ExpressionNode& node) {
  const Function* function = scope_.functions->find(syntax.text);
  if (function == nullptr) return unknown_function(syntax, *scope_.functions);
  if (function->kind != kind) {
    return error_at(syntax.position, fmt::format("the {} function {} is not allowed here",
                                                 lower_case(kind_name(function->kind)), syntax.text));
  }
  node.operands.resize(syntax.operands.size());
  for (size_t i = 0; i < node.operands.size(); ++i) {
    if (!is_lambda(syntax.operands[i])) TRY(build(syntax.operands[i], node.operands[i]));
  }
  Candidate best;
  for (const Overload& overload : function->overloads) {
    Candidate candidate{.overload = &overload};
    if (match(syntax, node, candidate) && (best.overload == nullptr || candidate.distance < best.distance))
      best = std::move(candidate);
  }
  if (best.overload == nullptr) return no_overload(syntax, node, *function);
  for (size_t i = 0; i < node.operands.size(); ++i) {
    if (is_lambda(syntax.operands[i]))
      TRY(build_lambda(syntax.operands[i], *best.patterns[i], best.types, node.operands[i]));
  }
  return bind(syntax, best, node);
}

bool Compiler::match(const ast::Expression& syntax, const ExpressionNode& node, Candidate& candidate) {
  auto patterns = candidate.overload->signature.patterns_for(node.operands.size());
  if (!patterns) return false;
  candidate.patterns = std::move(*patterns);
  // A constant string can stand for a date or time, so the other arguments set the variables first.
  for (const bool strings : {false, true}) {
    for (size_t i = 0; i < node.operands.size(); ++i) {
      const ExpressionNode& operand = node.operands[i];
      const TypePattern& pattern = *candidate.patterns[i];
      if ((operand.is_constant && operand.type.id() == TypeId::string) != strings) continue;
      if (is_lambda(syntax.operands[i]) != (pattern.form == TypePattern::Form::lambda)) return false;
      if (is_lambda(syntax.operands[i])) {
        if (syntax.operands[i].names.size() + 1 != pattern.parts.size()) return false;
        continue;
      }
      const bool fits = candidate.types.match(pattern, operand.type);
      const SqlType type = candidate.types.substitute(pattern, operand.type);
      if (!fits && !(type.is_temporal() && constant_as(operand, type))) return false;
      candidate.distance += fits ? widening_distance(operand.type, type) : kParsedStringDistance;
    }
  }
  return true;
}

Status Compiler::build_lambda(const ast::Expression& syntax, const TypePattern& pattern, TypeVariables& types,
                              ExpressionNode& node) {
  const TypePattern& result = pattern.parts.back();
  const ast::Expression& body_syntax = syntax.operands[0];
  const size_t nodes_before = node_count_;
  node.evaluator = evaluators::lambda;
  node.index = variables_.size();
  for (size_t i = 0; i < syntax.names.size(); ++i)
    variables_.push_back({syntax.names[i], types.substitute(pattern.parts[i])});
  if (variables_.size() > kLambdaVariablesMax)
    return error_at(syntax.position, "lambdas are nested too deeply");
  variable_count_ = std::max(variable_count_, variables_.size());

  ExpressionNode& body = node.operands.emplace_back();
  TRY(build(body_syntax, body));
  node.constant = Value::integer(static_cast<int64_t>((node_count_ - nodes_before) * sizeof(Value)));
  types.match(result, body.type);  // coerce() reports a conflict
  node.type = types.substitute(result, body.type);

  // The result can widen a parameter: the state in REDUCE(doubles, 0, (sum, x) => sum + x).
  bool widened = false;
  for (size_t i = 0; i < syntax.names.size(); ++i)
    widened |= variables_[node.index + i].type != types.substitute(pattern.parts[i]);
  if (widened) {
    types.match(result, with_more_digits(node.type, kStateExtraDigits));
    node.type = types.substitute(result);
    for (size_t i = 0; i < syntax.names.size(); ++i)
      variables_[node.index + i].type = types.substitute(pattern.parts[i]);
    body = ExpressionNode();
    TRY(build(body_syntax, body));
    // A DECIMAL would grow with every further round. Digits after the point are not dropped without a CAST.
    const SqlType widest = with_more_digits(node.type, serde::kDecimalDigitsMax);
    if (common_type(widest, body.type) == widest) convert(body, node.type);
  }
  variables_.resize(node.index);
  return coerce(body, node.type, body_syntax.position);
}

Status Compiler::bind(const ast::Expression& syntax, const Candidate& chosen, ExpressionNode& node) {
  auto binding = std::make_shared<Binding>();
  binding->name = syntax.text;
  binding->implementation = chosen.overload->implementation;
  binding->data = chosen.overload->data;
  const bool keeps_scales = binding->implementation.keeps_scales && &syntax == result_;
  for (size_t i = 0; i < node.operands.size(); ++i) {
    ExpressionNode& operand = node.operands[i];
    if (!is_lambda(syntax.operands[i])) {
      SqlType wanted = chosen.types.substitute(*chosen.patterns[i], operand.type);
      if (keeps_scales && wanted.id() == TypeId::decimal) wanted = as_decimal_type(operand.type);
      TRY(coerce(operand, wanted, syntax.operands[i].position));
    }
    binding->types.push_back(operand.type);
    binding->constants.push_back(operand.is_constant ? std::optional(operand.constant) : std::nullopt);
    node.arguments.push_back(operand.is_constant ? operand.constant : Value());
  }
  binding->result = chosen.types.substitute(chosen.overload->signature.result);
  Status bound =
      binding->implementation.bind != nullptr ? binding->implementation.bind(*binding, scope_) : Status();
  if (bound) bound = binding->result.check_limits();
  if (!bound) return error_at(syntax.position, fmt::format("{}: {}", syntax.text, bound.error().message));
  if (binding->state.id() == TypeId::null) binding->state = binding->result;
  node.evaluator = evaluators::call;
  node.type = binding->result;
  node.binding = std::move(binding);
  return {};
}

}  // namespace millrace::sql
