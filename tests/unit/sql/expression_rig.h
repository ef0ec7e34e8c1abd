// Compiles and evaluates expressions on one row, and checks that each result is a value of its type.
#pragma once

#include <fmt/format.h>

#include "platform/sql/expression/decimals.h"
#include "platform/sql/expression/expression.h"
#include "platform/sql/expression/values.h"
#include "platform/sql/functions/registry.h"
#include "platform/sql/syntax/parser.h"
#include "support/catch.h"

namespace millrace::sql {

class ExpressionRig {
 public:
  ExpressionRig() {
    scope.functions = &functions;
    scope.resolve = [this](const ast::Expression& syntax) -> Result<std::optional<Slot>> {
      const auto found = columns.find(syntax.text);
      const bool known = syntax.kind == ast::ExpressionKind::column && found != columns.end();
      return known ? std::optional(found->second) : std::nullopt;
    };
  }

  static ast::Expression parse(std::string_view text) {
    auto syntax = parse_expression(text);
    if (!syntax) FAIL(text << ": " << syntax.error().message);
    return std::move(*syntax);
  }

  void set_column(const std::string& name, const SqlType& type, Value value) {
    columns[name] = {row.size(), type};
    row.push_back(value);
  }

  /// Adds a column with the value of an expression.
  Value let(const std::string& name, std::string_view text) {
    auto expression = compile(parse(text), scope);
    if (!expression) FAIL(text << ": " << expression.error().message);
    RowContext context(row, arena);
    set_column(name, expression->type(), arena.clone(*expression->evaluate(context)));
    return row.back();
  }

  /// "TYPE: value", "fails: message" or "refused: message".
  std::string outcome(const Result<Expression>& compiled, size_t cost_max = kRowCostMax) {
    if (!compiled) return "refused: " + compiled.error().message;
    Expression copy = *compiled;
    Arena scratch;
    RowContext context(row, scratch, cost_max);
    return outcome(copy.type(), copy.evaluate(context));
  }

  std::string outcome(const SqlType& type, const Result<Value>& value) {
    if (!value) return "fails: " + value.error().message;
    if (!has_type(*value, type)) FAIL("the result is no " << type.to_string());
    std::string text = fmt::format("{}: ", type.to_string());
    append_value_text(type, *value, text);
    return text;
  }

  bool has_type(Value value, const SqlType& type) {
    if (value.is_null()) return true;
    serde::SchemaPool pool;
    const serde::Schema& schema = type.to_schema(pool)->non_null();
    if (value.kind() != schema.kind()) return false;
    if (value.kind() == serde::Kind::integer) return serde::in_range(schema.type, value.as_integer());
    if (type.id() == TypeId::decimal)
      return value.scale() == type.scale() && fits_precision(value, type.precision());
    if (type.id() == TypeId::structure && value.items().size() != type.fields().size()) return false;
    for (size_t i = 0; type.is_nested() && i < value.items().size(); ++i) {
      if (!has_type(value[i], type.type_of_item(i))) return false;
    }
    return true;
  }

  FunctionRegistry functions;
  Scope scope;
  Arena arena;
  std::map<std::string, Slot> columns;
  std::vector<Value> row;
};

}  // namespace millrace::sql
