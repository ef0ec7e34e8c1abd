#include "platform/sql/syntax/printer.h"

#include <fmt/core.h>

#include "base/strings/text.h"
#include "platform/sql/syntax/lexer.h"
#include "platform/sql/syntax/spellings.h"

namespace millrace::sql {
namespace {

// Not reserved, but read as a keyword in some place where a name can stand.
constexpr std::string_view kAmbiguousWords = "ALL ARRAY CONNECTOR EXTENDED FUNCTION QUERY STREAMS TABLES";

std::string_view when(bool condition, std::string_view text) {
  return condition ? text : "";
}

/// print(first), ..., print(end - 1), separated by commas.
template <class Print>
std::string print_each(size_t first, size_t end, Print print) {
  std::string out;
  for (size_t i = first; i < end; ++i) out.append(when(i > first, ", ")).append(print(i));
  return out;
}

std::string expression_list(const std::vector<ast::Expression>& items, size_t first = 0) {
  return print_each(first, items.size(), [&](size_t i) { return to_sql(items[i]); });
}

std::string qualifier_sql(const std::string& qualifier) {
  return qualifier.empty() ? "" : quote_name(qualifier) + '.';
}

// Expressions

const OperatorSpelling* binary_spelling(ast::ExpressionKind kind) {
  for (const OperatorSpelling& spelling : kBinaryOperators) {
    if (spelling.kind == kind) return &spelling;
  }
  return nullptr;
}

bool is_predicate(const ast::Expression& e) {
  return e.kind >= ast::ExpressionKind::is_null;
}

Precedence precedence_of(const ast::Expression& e) {
  if (const OperatorSpelling* spelling = binary_spelling(e.kind)) return spelling->precedence;
  if (e.kind == ast::ExpressionKind::logical_not) return Precedence::negation;
  if (e.kind == ast::ExpressionKind::negate) return Precedence::sign;
  return is_predicate(e) ? Precedence::comparison : Precedence::postfix;
}

/// In parentheses if it binds more loosely than `level`.
std::string operand_sql(const ast::Expression& e, Precedence level) {
  return precedence_of(e) < level ? fmt::format("({})", to_sql(e)) : to_sql(e);
}

std::string binary_sql(const ast::Expression& e, const OperatorSpelling& spelling) {
  const Precedence right = tighter(spelling.precedence);
  // Only arithmetic goes without parentheses on the left. The parser balances a chain of AND or OR, so
  // without them the text could be read as another tree.
  const Precedence left = spelling.precedence >= Precedence::sum ? spelling.precedence : right;
  return fmt::format("{} {} {}", operand_sql(e.operands[0], left), spelling.text,
                     operand_sql(e.operands[1], right));
}

std::string predicate_sql(const ast::Expression& e, std::string_view negation) {
  using enum ast::ExpressionKind;
  const auto operand = [&](size_t i) { return operand_sql(e.operands[i], tighter(Precedence::comparison)); };
  switch (e.kind) {
    case is_null:
      return fmt::format("{} IS {}NULL", operand(0), negation);
    case is_distinct:
      return fmt::format("{} IS {}DISTINCT FROM {}", operand(0), negation, operand(1));
    case between:
      return fmt::format("{} {}BETWEEN {} AND {}", operand(0), negation, operand(1), operand(2));
    case in_list:
      return fmt::format("{} {}IN ({})", operand(0), negation, expression_list(e.operands, 1));
    default:
      return fmt::format("{} {}LIKE {}{}", operand(0), negation, operand(1),
                         when(!e.text.empty(), fmt::format(" ESCAPE {}", quote_string(e.text))));
  }
}

std::string case_sql(const ast::Expression& e) {
  std::string out = "CASE";
  size_t i = 0;
  if (e.kind == ast::ExpressionKind::simple_case) out.append(" ").append(to_sql(e.operands[i++]));
  for (; i + 1 < e.operands.size(); i += 2)
    out += fmt::format(" WHEN {} THEN {}", to_sql(e.operands[i]), to_sql(e.operands[i + 1]));
  if (e.operands[i].kind != ast::ExpressionKind::null_literal)
    out.append(" ELSE ").append(to_sql(e.operands[i]));
  return out + " END";
}

// Queries

std::string alias_sql(const std::string& alias) {
  return alias.empty() ? "" : fmt::format(" AS {}", quote_name(alias));
}

std::string relation_sql(const ast::Relation& relation) {
  return quote_name(relation.name.text).append(alias_sql(relation.alias));
}

std::string optional_duration(std::string_view keyword, std::optional<int64_t> duration_ms) {
  return duration_ms ? fmt::format("{} {}", keyword, duration_to_sql(*duration_ms)) : "";
}

std::string optional_number(std::string_view keyword, std::optional<int64_t> number) {
  return number ? fmt::format("{} {}", keyword, *number) : "";
}

std::string item_sql(const ast::SelectItem& item) {
  if (item.kind == ast::SelectItem::Kind::all_columns) return qualifier_sql(item.qualifier) + '*';
  if (item.kind == ast::SelectItem::Kind::all_fields)
    return operand_sql(item.expression, Precedence::postfix) + "->*";
  return to_sql(item.expression).append(alias_sql(item.alias));
}

std::string join_sql(const ast::Join& join) {
  constexpr char kKinds[][12] = {"INNER", "LEFT OUTER", "RIGHT OUTER", "FULL OUTER"};
  std::string out =
      fmt::format("\n{} JOIN {}", kKinds[static_cast<size_t>(join.kind)], relation_sql(join.right));
  if (join.within) {
    const std::string before = duration_to_sql(join.within->before_ms);
    const std::string after = duration_to_sql(join.within->after_ms);
    out +=
        before == after ? fmt::format(" WITHIN {}", before) : fmt::format(" WITHIN ({}, {})", before, after);
    out += optional_duration(" GRACE PERIOD", join.within->grace_ms);
  }
  return out.append(" ON ").append(to_sql(join.on));
}

std::string window_sql(const ast::Window& window) {
  constexpr char kKinds[][16] = {"TUMBLING (SIZE ", "HOPPING (SIZE ", "SESSION ("};
  return fmt::format(
      "\nWINDOW {}{}{}{}{})", kKinds[static_cast<size_t>(window.kind)], duration_to_sql(window.size_ms),
      when(window.kind == ast::WindowKind::hopping, optional_duration(", ADVANCE BY", window.advance_ms)),
      optional_duration(", RETENTION", window.retention_ms),
      optional_duration(", GRACE PERIOD", window.grace_ms));
}

// Statements

std::string column_sql(const ast::Column& column) {
  constexpr char kRoles[][13] = {"", " KEY", " PRIMARY KEY", " HEADERS", " HEADER"};
  return fmt::format(
      "{} {}{}{}", quote_name(column.name.text), to_sql(column.type),
      kRoles[static_cast<size_t>(column.role)],
      when(column.role == ast::ColumnRole::header, fmt::format("({})", quote_string(column.header_key))));
}

/// The columns and the WITH clause, if there are any.
std::string definition_sql(const ast::Statement& s) {
  const auto column = [&](size_t i) { return column_sql(s.columns[i]); };
  const auto property = [&](size_t i) {
    const ast::Property& p = s.properties[i];
    return fmt::format("{}={}",
                       quote_name(p.name.text) == p.name.text ? p.name.text : quote_string(p.name.text),
                       p.is_string ? quote_string(p.value) : p.value);
  };
  std::string out;
  if (!s.columns.empty()) out += fmt::format(" ({})", print_each(0, s.columns.size(), column));
  if (!s.properties.empty()) out += fmt::format(" WITH ({})", print_each(0, s.properties.size(), property));
  return out;
}

std::string row_sql(std::string_view verb, const ast::Statement& s, std::string_view keyword) {
  const std::string names =
      print_each(0, s.column_names.size(), [&](size_t i) { return quote_name(s.column_names[i].text); });
  return fmt::format("{} {}{} {} ({})", verb, quote_name(s.name.text),
                     when(!names.empty(), fmt::format(" ({})", names)), keyword, expression_list(s.values));
}

std::string assert_exists_sql(const ast::Statement& s) {
  std::string out = s.assertion.exists ? "ASSERT " : "ASSERT NOT EXISTS ";
  if (s.kind == ast::StatementKind::assert_topic) {
    out += fmt::format("TOPIC {}{}", quote_string(s.name.text), definition_sql(s));
  } else {
    out += s.name.text.empty() ? "SCHEMA" : fmt::format("SCHEMA SUBJECT {}", quote_string(s.name.text));
  }
  return out.append(optional_number(" ID", s.assertion.schema_id))
      .append(optional_duration(" TIMEOUT", s.assertion.timeout_ms));
}

std::string statement_sql(const ast::Statement& s) {
  using enum ast::StatementKind;
  constexpr char kConnectorKinds[][8] = {"", "SOURCE ", "SINK "};
  const std::string_view connector = kConnectorKinds[static_cast<size_t>(s.connector)];
  const std::string_view source = s.table ? "TABLE" : "STREAM";
  const std::string_view if_exists = when(s.conditional, "IF EXISTS ");
  const std::string_view if_not_exists = when(s.conditional, "IF NOT EXISTS ");
  const std::string name = s.all ? "ALL" : quote_name(s.name.text);
  const std::string quoted = quote_string(s.name.text);
  const std::string value = quote_string(s.value);
  const auto added = [&](size_t i) { return fmt::format("ADD COLUMN {}", column_sql(s.columns[i])); };
  switch (s.kind) {
    case query:
      return to_sql(s.query);
    case create_source:
    case create_as:
      return fmt::format("CREATE {}{}{} {}{}{}{}", when(s.or_replace, "OR REPLACE "),
                         when(s.read_only, "SOURCE "), source, if_not_exists, name, definition_sql(s),
                         s.kind == create_as ? fmt::format(" AS {}", to_sql(s.query)) : "");
    case insert_select:
      return fmt::format("INSERT INTO {}{} {}", name, definition_sql(s), to_sql(s.query));
    case insert_values:
      return row_sql("INSERT INTO", s, "VALUES");
    case alter_source:
      return fmt::format("ALTER {} {} {}", source, name, print_each(0, s.columns.size(), added));
    case drop_source:
      return fmt::format("DROP {} {}{}{}", source, if_exists, name, when(s.delete_topic, " DELETE TOPIC"));
    case create_type:
      return fmt::format("CREATE TYPE {}{} AS {}", if_not_exists, name, to_sql(s.type));
    case drop_type:
      return fmt::format("DROP TYPE {}{}", if_exists, name);
    case print:
      return fmt::format("PRINT {}{}{}{}", quoted, when(s.print.from_beginning, " FROM BEGINNING"),
                         when(s.print.interval > 1, optional_number(" INTERVAL", s.print.interval)),
                         optional_number(" LIMIT", s.print.limit));
    case terminate:
      return fmt::format("TERMINATE {}", name);
    case pause:
      return fmt::format("PAUSE {}", name);
    case resume:
      if (!s.skipped) return fmt::format("RESUME {}", name);
      return fmt::format("RESUME {} SKIP {} PARTITION {} OFFSET {}", name, quote_string(s.skipped->topic),
                         s.skipped->partition, s.skipped->offset);
    case explain:
      return fmt::format("EXPLAIN {}", s.explained ? to_sql(*s.explained) : in_quotes(s.name.text, '`'));
    case show_streams:
      return "SHOW STREAMS";
    case show_tables:
      return "SHOW TABLES";
    case show_topics:
      return s.all ? "SHOW ALL TOPICS" : "SHOW TOPICS";
    case show_queries:
      return "SHOW QUERIES";
    case show_types:
      return "SHOW TYPES";
    case show_functions:
      return "SHOW FUNCTIONS";
    case show_properties:
      return "SHOW PROPERTIES";
    case show_variables:
      return "SHOW VARIABLES";
    case describe_source:
      return fmt::format("DESCRIBE {}", name);
    case describe_streams:
      return "DESCRIBE STREAMS";
    case describe_tables:
      return "DESCRIBE TABLES";
    case describe_function:
      return fmt::format("DESCRIBE FUNCTION {}", name);
    case create_connector:
      return fmt::format("CREATE {}CONNECTOR {}{}{}", connector, if_not_exists, name, definition_sql(s));
    case drop_connector:
      return fmt::format("DROP CONNECTOR {}{}", if_exists, name);
    case show_connectors:
      return fmt::format("SHOW {}CONNECTORS", connector);
    case show_connector_plugins:
      return "SHOW CONNECTOR PLUGINS";
    case describe_connector:
      return fmt::format("DESCRIBE CONNECTOR {}", name);
    case set:
      return fmt::format("SET {}={}", quoted, value);
    case unset:
      return fmt::format("UNSET {}", quoted);
    case alter_system:
      return fmt::format("ALTER SYSTEM {}={}", quoted, value);
    case define:
      return fmt::format("DEFINE {}={}", s.name.text, value);
    case undefine:
      return fmt::format("UNDEFINE {}", s.name.text);
    case run_script:
      return fmt::format("RUN SCRIPT {}", value);
    case assert_topic:
    case assert_schema:
      return assert_exists_sql(s);
    case assert_values:
      return row_sql("ASSERT VALUES", s, "VALUES");
    case assert_tombstone:
      return row_sql("ASSERT NULL VALUES", s, "KEY");
    case assert_source:
      return fmt::format("ASSERT {} {}{}", source, name, definition_sql(s));
  }
  return "";
}

}  // namespace

std::string to_sql(const ast::Statement& statement) {
  return statement_sql(statement)
      .append(when(statement.extended, " EXTENDED"))
      // The explained statement has brought its own semicolon.
      .append(when(!statement.explained, ";"));
}

std::string to_sql(const ast::Query& query) {
  const auto item = [&](size_t i) { return item_sql(query.items[i]); };
  std::string out =
      fmt::format("SELECT {}\nFROM {}", print_each(0, query.items.size(), item), relation_sql(query.from));
  for (const ast::Join& join : query.joins) out += join_sql(join);
  if (query.window) out += window_sql(*query.window);
  if (query.where) out.append("\nWHERE ").append(to_sql(*query.where));
  if (!query.group_by.empty()) out.append("\nGROUP BY ").append(expression_list(query.group_by));
  if (!query.partition_by.empty()) out.append("\nPARTITION BY ").append(expression_list(query.partition_by));
  if (query.having) out.append("\nHAVING ").append(to_sql(*query.having));
  if (query.emit != ast::Emit::none)
    out += query.emit == ast::Emit::final ? "\nEMIT FINAL" : "\nEMIT CHANGES";
  return out.append(optional_number("\nLIMIT", query.limit));
}

std::string to_sql(const ast::Expression& e) {
  using enum ast::ExpressionKind;
  const auto operand = [&](size_t i) { return to_sql(e.operands[i]); };
  const auto name = [&](size_t i) { return quote_name(e.names[i]); };
  const auto entry = [&](size_t i) { return fmt::format("{} := {}", operand(2 * i), operand(2 * i + 1)); };
  const auto member = [&](size_t i) { return fmt::format("{} := {}", name(i), operand(i)); };
  switch (e.kind) {
    case null_literal:
      return "NULL";
    case boolean_literal:
      return e.integer != 0 ? "TRUE" : "FALSE";
    case integer_literal:
      return std::to_string(e.integer);
    case decimal_literal:
      // The point and the exponent make the parser read the same type again: 5. is a DECIMAL, 5E0 a DOUBLE.
      return !e.text.contains('.') ? e.text + '.' : e.text;
    case double_literal: {
      const std::string digits = upper_case(fmt::format("{}", e.real));
      return !digits.contains('E') ? digits + "E0" : digits;
    }
    case string_literal:
      return quote_string(e.text);
    case time_unit:
      return e.text;
    case column:
    case lambda_variable:
      return qualifier_sql(e.qualifier).append(quote_name(e.text));
    case field:
      return fmt::format("{}->{}", operand_sql(e.operands[0], Precedence::postfix), quote_name(e.text));
    case subscript:
      return fmt::format("{}[{}]", operand_sql(e.operands[0], Precedence::postfix), operand(1));
    case call:
      return fmt::format("{}({})", e.text,
                         e.text == "COUNT" && e.operands.empty() ? "*" : expression_list(e.operands));
    case lambda:
      return fmt::format("({}) => {}", print_each(0, e.names.size(), name), operand(0));
    case cast:
      return fmt::format("CAST({} AS {})", operand(0), to_sql(*e.type));
    case array:
      return fmt::format("ARRAY[{}]", expression_list(e.operands));
    case map:
      return fmt::format("MAP({})", print_each(0, e.operands.size() / 2, entry));
    case structure:
      return fmt::format("STRUCT({})", print_each(0, e.operands.size(), member));
    case searched_case:
    case simple_case:
      return case_sql(e);
    case negate:  // directly before a number the sign would become part of it
      return e.operands[0].kind == column ? fmt::format("-{}", operand(0)) : fmt::format("-({})", operand(0));
    case logical_not:
      if (is_predicate(e.operands[0])) return predicate_sql(e.operands[0], "NOT ");
      return fmt::format("NOT {}", operand_sql(e.operands[0], Precedence::sign));
    default: {
      const OperatorSpelling* spelling = binary_spelling(e.kind);
      return spelling != nullptr ? binary_sql(e, *spelling) : predicate_sql(e, "");
    }
  }
}

std::string to_sql(const ast::Type& type) {
  const auto argument = [&](size_t i) {
    const std::string text = to_sql(type.arguments[i]);
    return type.field_names.empty() ? text : fmt::format("{} {}", quote_name(type.field_names[i]), text);
  };
  if (type.kind == ast::TypeKind::decimal) return fmt::format("DECIMAL({}, {})", type.precision, type.scale);
  for (const TypeSpelling& spelling : kTypeSpellings) {
    if (spelling.kind != type.kind) continue;
    if (type.kind < ast::TypeKind::array) return spelling.text;
    return fmt::format("{}<{}>", spelling.text, print_each(0, type.arguments.size(), argument));
  }
  return in_quotes(type.name, '`');
}

bool mentions_secret(std::string_view text) {
  const std::string lower = lower_case(text);
  for (std::string_view words = "password secret token credential jaas user.info keystore.key";
       !words.empty();) {
    if (lower.contains(take_until(words, ' '))) return true;
  }
  return false;
}

std::string text_without_secrets(const ast::Statement& statement) {
  if (statement.explained) return fmt::format("EXPLAIN {}", text_without_secrets(*statement.explained));
  // A connector can have a secret under any name, so all its properties but the class are hidden.
  if (statement.kind != ast::StatementKind::create_connector &&
      (statement.value.empty() || !mentions_secret(statement.name.text)))
    return statement.text;
  ast::Statement shown = statement;
  shown.value = "[hidden]";
  for (ast::Property& property : shown.properties) {
    if (property.name.text != "connector.class") property = {property.name, shown.value};
  }
  return to_sql(shown);
}

std::string quote_name(std::string_view name) {
  // The lexer decides, so that a name stays without quotes only if it would be read back unchanged.
  const Token token = Lexer(name).next();
  const bool plain = token.kind == TokenKind::word && token.value() == name && token.is_name() &&
                     !token.is_any(kAmbiguousWords);
  return plain ? std::string(name) : in_quotes(name, '`');
}

std::string quote_string(std::string_view text) {
  return in_quotes(text, '\'');
}

std::string duration_to_sql(int64_t duration_ms) {
  for (const UnitSpelling& unit : kUnitSpellings) {
    if (duration_ms == unit.length_ms) return fmt::format("1 {}", unit.singular);
    if (duration_ms != 0 && duration_ms % unit.length_ms == 0)
      return fmt::format("{} {}", duration_ms / unit.length_ms, unit.plural);
  }
  return "0 SECONDS";
}

}  // namespace millrace::sql
