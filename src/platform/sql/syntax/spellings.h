// The spellings that the parser and the printer share.
#pragma once

#include "platform/sql/syntax/ast.h"

namespace millrace::sql {

/// How tightly an operator binds; the loosest is first.
enum class Precedence : uint8_t {
  disjunction,
  conjunction,
  negation,
  comparison,
  concatenation,
  sum,
  product,
  sign,
  postfix
};

constexpr Precedence tighter(Precedence level) {
  return static_cast<Precedence>(static_cast<int>(level) + 1);
}

struct OperatorSpelling {
  char text[4];
  ast::ExpressionKind kind;
  Precedence precedence;
};

/// In all tables the printer uses the first entry of a kind.
inline constexpr OperatorSpelling kBinaryOperators[] = {
    {"OR", ast::ExpressionKind::logical_or, Precedence::disjunction},
    {"AND", ast::ExpressionKind::logical_and, Precedence::conjunction},
    {"=", ast::ExpressionKind::equal, Precedence::comparison},
    {"<>", ast::ExpressionKind::not_equal, Precedence::comparison},
    {"!=", ast::ExpressionKind::not_equal, Precedence::comparison},
    {"<", ast::ExpressionKind::less, Precedence::comparison},
    {"<=", ast::ExpressionKind::less_equal, Precedence::comparison},
    {">", ast::ExpressionKind::greater, Precedence::comparison},
    {">=", ast::ExpressionKind::greater_equal, Precedence::comparison},
    {"+", ast::ExpressionKind::add, Precedence::sum},
    {"-", ast::ExpressionKind::subtract, Precedence::sum},
    {"*", ast::ExpressionKind::multiply, Precedence::product},
    {"/", ast::ExpressionKind::divide, Precedence::product},
    {"%", ast::ExpressionKind::modulo, Precedence::product},
};

struct TypeSpelling {
  char text[10];
  ast::TypeKind kind;
};

inline constexpr TypeSpelling kTypeSpellings[] = {
    {"BOOLEAN", ast::TypeKind::boolean},  {"INTEGER", ast::TypeKind::integer},
    {"INT", ast::TypeKind::integer},      {"BIGINT", ast::TypeKind::bigint},
    {"DOUBLE", ast::TypeKind::real},      {"DECIMAL", ast::TypeKind::decimal},
    {"STRING", ast::TypeKind::string},    {"VARCHAR", ast::TypeKind::string},
    {"BYTES", ast::TypeKind::bytes},      {"DATE", ast::TypeKind::date},
    {"TIME", ast::TypeKind::time},        {"TIMESTAMP", ast::TypeKind::timestamp},
    {"ARRAY", ast::TypeKind::array},      {"MAP", ast::TypeKind::map},
    {"STRUCT", ast::TypeKind::structure},
};

struct UnitSpelling {
  char singular[12];
  char plural[13];
  int64_t length_ms;
};

inline constexpr UnitSpelling kUnitSpellings[] = {
    {"DAY", "DAYS", 86'400'000}, {"HOUR", "HOURS", 3'600'000},       {"MINUTE", "MINUTES", 60'000},
    {"SECOND", "SECONDS", 1000}, {"MILLISECOND", "MILLISECONDS", 1},
};

/// The first words of all statements.
inline constexpr std::string_view kStatementWords =
    "ALTER ASSERT CREATE DEFINE DESCRIBE DROP EXPLAIN INSERT LIST PAUSE PRINT RESUME RUN SELECT SET SHOW "
    "TERMINATE UNDEFINE UNSET";

}  // namespace millrace::sql
