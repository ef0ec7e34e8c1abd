// Types, and expressions by precedence climbing.
#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <span>

#include "platform/sql/syntax/grammar.h"

namespace millrace::sql::grammar {
namespace {

using ast::Expression;
using Kind = ast::ExpressionKind;

constexpr size_t kLambdaParametersMax = 8;
// Parentheses recurse without adding a node. Each level of a printed tree can have one pair.
constexpr int kRecursionMax = 2 * ast::kDepthMax + 1;

void fail_too_deep(TokenReader& in, Position position) {
  in.fail(position, fmt::format("this is nested too deeply: the limit is {} levels", ast::kDepthMax));
}

int height(const Expression& expression) {
  int below = 0;
  for (const Expression& operand : expression.operands) below = std::max(below, height(operand));
  return below + 1;
}

Expression parent_of(Expression first_operand, Kind kind, Position position, std::string text = {}) {
  Expression parent{kind, position, std::move(text)};
  parent.operands.push_back(std::move(first_operand));
  return parent;
}

// Generated statements have thousands of terms. The order of evaluation stays the same.
Expression balanced(Kind kind, std::span<Expression> terms, std::span<const Position> operators) {
  if (terms.size() == 1) return std::move(terms[0]);
  const size_t half = (terms.size() + 1) / 2;
  Expression parent = parent_of(balanced(kind, terms.first(half), operators), kind, operators[half - 1]);
  parent.operands.push_back(balanced(kind, terms.subspan(half), operators.subspan(half)));
  return parent;
}

class ExpressionGrammar {
 public:
  explicit ExpressionGrammar(TokenReader& reader) : in_(reader) {}

  /// Reads operators that bind at least as tightly as `level`.
  Expression read(Precedence level = Precedence::disjunction) {
    if (++recursion_ > kRecursionMax) fail_too_deep(in_, in_.position());
    Expression left = prefixed();
    do {
      // A chain such as a + b + c deepens the tree without any recursion here, and later passes do recurse.
      if (height(left) > ast::kDepthMax) fail_too_deep(in_, left.position);
    } while (postfix(left) || binary(left, level) || (level <= Precedence::comparison && predicate(left)));
    --recursion_;
    return left;
  }

 private:
  Expression prefixed() {
    const Position start = in_.position();
    if (in_.accept("NOT")) return parent_of(read(Precedence::negation), Kind::logical_not, start);
    if (in_.accept("+")) return read(Precedence::sign);
    if (!in_.accept("-")) return primary();
    // The sign is part of the literal: without it the smallest BIGINT would be out of range.
    if (in_.peek().is_number()) return number(start, "-");
    return parent_of(read(Precedence::sign), Kind::negate, start);
  }

  // These three extend `left` by one operator, or return false.

  bool postfix(Expression& left) {
    const Position start = in_.position();
    if (in_.accept("[")) {
      left = parent_of(std::move(left), Kind::subscript, start);
      left.operands.push_back(read());
      in_.expect("]");
      // `->*` is left for the SELECT list.
    } else if (!in_.at("-> *") && in_.accept("->")) {
      left = parent_of(std::move(left), Kind::field, start, in_.member_name("a field name").text);
    } else if (in_.accept("AT TIME ZONE")) {
      left = parent_of(std::move(left), Kind::call, start, "CONVERT_TZ");
      left.operands.push_back({Kind::string_literal, start, "UTC"});
      left.operands.push_back({Kind::string_literal, in_.position(), in_.string("a time zone")});
    } else {
      return false;
    }
    return true;
  }

  bool binary(Expression& left, Precedence level) {
    const Position start = in_.position();
    if (level <= Precedence::concatenation && in_.accept("||")) {
      left = parent_of(std::move(left), Kind::call, start, "TEXTCAT");
      left.operands.push_back(read(tighter(Precedence::concatenation)));
      return true;
    }
    for (const OperatorSpelling& spelling : kBinaryOperators) {
      if (spelling.precedence < level || !in_.peek().is(spelling.text)) continue;
      std::vector<Expression> terms;
      std::vector<Position> operators;
      terms.push_back(std::move(left));
      do {
        operators.push_back(in_.take().position);
        terms.push_back(read(tighter(spelling.precedence)));
        // Only AND and OR are collected into a balanced tree. Arithmetic is not associative: it overflows and
        // rounds.
      } while (spelling.precedence <= Precedence::conjunction && in_.at(spelling.text));
      left = balanced(spelling.kind, terms, operators);
      return true;
    }
    return false;
  }

  bool predicate(Expression& left) {
    if (!in_.peek().is_any("IS NOT BETWEEN IN LIKE")) return false;
    const Position start = in_.position();
    const bool is = in_.accept("IS");
    const bool negated = in_.accept("NOT");
    left = parent_of(std::move(left), Kind::is_null, start);
    const auto add_operand = [&] { left.operands.push_back(read(tighter(Precedence::comparison))); };
    if (is && in_.accept("DISTINCT FROM")) {
      left.kind = Kind::is_distinct;
      add_operand();
    } else if (is) {
      if (!in_.accept("NULL")) in_.fail_expecting("NULL or DISTINCT FROM");
    } else if (in_.accept("BETWEEN")) {
      left.kind = Kind::between;
      add_operand();
      in_.expect("AND");
      add_operand();
    } else if (in_.accept("IN")) {
      left.kind = Kind::in_list;
      in_.expect("(");
      if (in_.at(")")) in_.fail_expecting("at least one value");
      list(")", [&] { left.operands.push_back(read()); });
    } else if (in_.accept("LIKE")) {
      left.kind = Kind::like;
      add_operand();
      if (in_.accept("ESCAPE")) left.text = escape_character();
    } else {
      in_.fail_expecting("BETWEEN, IN or LIKE");
    }
    if (negated) left = parent_of(std::move(left), Kind::logical_not, start);
    return true;
  }

  std::string escape_character() {
    const Position start = in_.position();
    std::string text = in_.string("a character");
    if (std::ranges::count_if(text, [](char c) { return (c & 0xC0) != 0x80; }) != 1)
      in_.fail(start, "ESCAPE takes exactly one character");
    return text;
  }

  Expression primary() {
    const Token& token = in_.peek();
    Expression result{.position = token.position};
    if (token.is_number()) return number(token.position, "");
    if (token.kind == TokenKind::string) return {Kind::string_literal, token.position, in_.take().value()};
    if (in_.accept("NULL")) return result;
    if (token.is_any("TRUE FALSE")) {
      result.kind = Kind::boolean_literal;
      result.integer = in_.take().is("TRUE");
    } else if (in_.accept("(")) {
      result = read();
      in_.expect(")");
    } else if (in_.accept("CASE")) {
      case_branches(result);
    } else if (!token.is_name()) {
      in_.fail_expecting("an expression");
    } else if (cast(result) || constructor(result)) {
      return result;
    } else if (token.kind == TokenKind::word && in_.peek(1).is("(")) {
      call(result);
    } else {
      column(result);
    }
    return result;
  }

  Expression number(Position start, std::string_view sign) {
    const Token& token = in_.take();
    std::string_view digits = token.text;
    while (digits.size() > 1 && digits[0] == '0' && digits[1] >= '0' && digits[1] <= '9')
      digits.remove_prefix(1);
    if (digits.ends_with('.')) digits.remove_suffix(1);
    const std::string text = fmt::format("{}{}{}", sign, digits[0] == '.' ? "0" : "", digits);
    const auto fits = [&](auto& out) {
      return std::from_chars(text.data(), text.data() + text.size(), out).ec == std::errc();
    };

    Expression result{Kind::integer_literal, start};
    if (token.kind == TokenKind::integer && fits(result.integer)) return result;
    // An integer that is too large for BIGINT is a DECIMAL.
    if (token.kind != TokenKind::real) return {Kind::decimal_literal, start, text};
    result.kind = Kind::double_literal;
    if (!fits(result.real)) in_.fail(start, "the number is outside the range of DOUBLE");
    return result;
  }

  void case_branches(Expression& result) {
    result.kind = in_.at("WHEN") ? Kind::searched_case : Kind::simple_case;
    if (result.kind == Kind::simple_case) result.operands.push_back(read());
    do {
      in_.expect("WHEN");
      result.operands.push_back(read());
      in_.expect("THEN");
      result.operands.push_back(read());
    } while (in_.at("WHEN"));
    result.operands.push_back(in_.accept("ELSE") ? read() : Expression{.position = in_.position()});
    in_.expect("END");
  }

  bool cast(Expression& result) {
    if (in_.accept("CAST (")) {
      result.operands.push_back(read());
      in_.expect("AS");
      result.type = std::make_shared<ast::Type>(read_type(in_));
      in_.expect(")");
    } else if (in_.peek(1).kind == TokenKind::string && in_.peek().is_any("DATE TIME TIMESTAMP")) {
      result.type = std::make_shared<ast::Type>(read_type(in_));
      result.operands.push_back(primary());
    } else {
      return false;
    }
    result.kind = Kind::cast;
    return true;
  }

  bool constructor(Expression& result) {
    if (in_.accept("ARRAY [")) {
      result.kind = Kind::array;
      list("]", [&] { result.operands.push_back(read()); });
    } else if (in_.accept("MAP (")) {
      result.kind = Kind::map;
      list(")", [&] {
        result.operands.push_back(read());
        in_.expect(":=");
        result.operands.push_back(read());
      });
    } else if (in_.accept("STRUCT (")) {
      result.kind = Kind::structure;
      std::set<std::string> seen;
      list(")", [&] {
        add_name(result, seen, "a field name");
        in_.expect(":=");
        result.operands.push_back(read());
      });
    } else {
      return false;
    }
    return true;
  }

  void call(Expression& result) {
    const Token& name = in_.peek();
    result.kind = Kind::call;
    result.text = in_.name("a function").text;
    in_.expect("(");
    if (name.is_any("WINDOWSTART WINDOWEND")) {  // functions in KSQL 5
      result.kind = Kind::column;
      return in_.expect(")");
    }
    if (name.is("COUNT") && in_.accept("* )")) return;
    if (name.is("COUNT") && in_.accept("DISTINCT")) result.text = "COUNT_DISTINCT";
    const bool takes_unit = name.is_any("DATEADD DATESUB TIMEADD TIMESUB TIMESTAMPADD TIMESTAMPSUB");
    list(")", [&] {
      result.operands.push_back(takes_unit && result.operands.empty() ? time_unit() : argument());
    });
  }

  Expression time_unit() {
    const Position start = in_.position();
    const UnitSpelling& unit = in_.unit();
    return {.kind = Kind::time_unit, .position = start, .text = unit.plural, .integer = unit.length_ms};
  }

  // Looks ahead for `x =>` or `(x, y) =>`, because a lambda begins like a column or a parenthesis.
  bool at_lambda() const {
    if (!in_.at("(")) return in_.peek(1).is("=>");
    size_t ahead = 2;
    while (ahead < 2 * kLambdaParametersMax && in_.peek(ahead).is(",")) ahead += 2;
    return in_.peek(ahead).is(")") && in_.peek(ahead + 1).is("=>");
  }

  Expression argument() {
    if (!at_lambda()) return read();
    Expression lambda{Kind::lambda, in_.position()};
    std::set<std::string> seen;
    const auto parameter = [&] { add_name(lambda, seen, "a parameter name"); };
    if (in_.accept("(")) {
      list(")", parameter);
    } else {
      parameter();
    }
    in_.expect("=>");
    const size_t outer = lambda_variables_.size();
    for (const std::string& name : lambda.names) lambda_variables_.push_back(name);
    lambda.operands.push_back(read());
    lambda_variables_.resize(outer);
    return lambda;
  }

  void column(Expression& result) {
    result.kind = Kind::column;
    result.text = in_.name("a column").text;
    if (!in_.accept(".")) {
      if (std::ranges::count(lambda_variables_, result.text) > 0) result.kind = Kind::lambda_variable;
      return;
    }
    result.qualifier = result.text;
    if (in_.peek().is_any(", FROM")) {
      in_.fail(in_.position(), fmt::format("expected a column after '{0}.'. For all its columns write {0}.*",
                                           result.qualifier));
    }
    result.text = in_.member_name("a column").text;
    if (in_.at(".")) in_.fail(in_.position(), "write -> instead of '.' to read a field of a STRUCT");
  }

  void add_name(Expression& result, std::set<std::string>& seen, std::string_view what) {
    const ast::Name name = in_.name(what);
    in_.require_new(seen, name);
    result.names.push_back(name.text);
  }

  template <class ReadItem>
  void list(std::string_view close, ReadItem read_item) {
    if (in_.accept(close)) return;
    do {
      read_item();
    } while (in_.accept_comma());
    in_.expect(close);
  }

  TokenReader& in_;
  std::vector<std::string> lambda_variables_;
  int recursion_ = 0;
};

void read_fields(TokenReader& in, ast::Type& type, int depth) {
  // The lexer reads the brackets of an empty STRUCT<> as one operator.
  if (in.accept("<>") || in.accept("< >")) return;
  in.expect("<");
  std::set<std::string> seen;
  do {
    const ast::Name name = in.member_name("a field name");
    in.require_new(seen, name);
    type.field_names.push_back(name.text);
    type.arguments.push_back(read_type(in, depth + 1));
  } while (in.accept_comma());
  in.expect(">");
}

}  // namespace

ast::Type read_type(TokenReader& in, int depth) {
  ast::Type type{ast::TypeKind::custom, in.position()};
  if (depth > ast::kDepthMax) fail_too_deep(in, type.position);
  for (const TypeSpelling& spelling : kTypeSpellings) {
    if (type.kind == ast::TypeKind::custom && in.accept(spelling.text)) type.kind = spelling.kind;
  }
  switch (type.kind) {
    case ast::TypeKind::custom:
      type.name = in.name("a type").text;
      break;
    case ast::TypeKind::structure:
      read_fields(in, type, depth);
      break;
    case ast::TypeKind::string:
      // DESCRIBE in ksqlDB prints VARCHAR(STRING).
      if (!in.accept("( STRING )") && in.at("("))
        in.fail(in.position(), "strings have no length: write VARCHAR or STRING alone");
      break;
    case ast::TypeKind::decimal:
      if (!in.accept("(")) in.fail_expecting("precision and scale, as in DECIMAL(10, 2)");
      type.precision = static_cast<int32_t>(in.integer("the precision", 1, INT16_MAX));
      if (in.accept(",")) type.scale = static_cast<int32_t>(in.integer("the scale", 0, type.precision));
      in.expect(")");
      break;
    case ast::TypeKind::array:
    case ast::TypeKind::map:
      in.expect("<");
      type.arguments.push_back(read_type(in, depth + 1));
      if (type.kind == ast::TypeKind::map) {
        in.expect(",");
        type.arguments.push_back(read_type(in, depth + 1));
      }
      in.expect(">");
      break;
    default:
      break;
  }
  if (!in.accept("ARRAY")) return type;
  ast::Type array{ast::TypeKind::array, type.position};
  array.arguments.push_back(std::move(type));
  return array;
}

Expression read_expression(TokenReader& in) {
  return ExpressionGrammar(in).read();
}

std::vector<Expression> read_expressions(TokenReader& in) {
  std::vector<Expression> expressions;
  do {
    expressions.push_back(read_expression(in));
  } while (in.accept_comma());
  return expressions;
}

}  // namespace millrace::sql::grammar
