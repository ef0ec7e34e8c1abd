// SELECT and its clauses.
#include <fmt/core.h>

#include "platform/sql/syntax/grammar.h"

namespace millrace::sql::grammar {
namespace {

std::string read_alias(TokenReader& in) {
  if (in.accept("AS")) return in.name("an alias").text;
  // These words are not reserved, but as an alias they would hide a clause.
  if (!in.peek().is_name() || in.peek().is_any("EMIT UNION CROSS NATURAL") || in.peek(1).is("BY")) return "";
  return in.name("an alias").text;
}

ast::SelectItem read_select_item(TokenReader& in) {
  ast::SelectItem item{ast::SelectItem::Kind::all_columns, in.position()};
  if (in.peek(1).is(".") && in.peek(2).is("*")) {
    item.qualifier = in.name("a stream or table").text;
    in.expect(".");
  }
  if (in.accept("*")) return item;
  item.expression = read_expression(in);
  item.kind = in.accept("-> *") ? ast::SelectItem::Kind::all_fields : ast::SelectItem::Kind::expression;
  if (item.kind == ast::SelectItem::Kind::expression) item.alias = read_alias(in);
  return item;
}

ast::Relation read_relation(TokenReader& in) {
  return {in.name("a stream or table"), read_alias(in)};
}

ast::Within read_within(TokenReader& in) {
  ast::Within within;
  const bool pair = in.accept("(");
  within.before_ms = within.after_ms = in.duration(0);
  if (pair) {
    in.expect(",");
    within.after_ms = in.duration(0);
    in.expect(")");
  }
  if (in.accept("GRACE PERIOD")) within.grace_ms = in.duration(0);
  return within;
}

ast::Join read_join(TokenReader& in) {
  ast::Join join{.position = in.position()};
  if (in.accept("LEFT")) {
    join.kind = ast::JoinKind::left;
  } else if (in.accept("RIGHT")) {
    join.kind = ast::JoinKind::right;
  } else if (in.accept("FULL")) {
    join.kind = ast::JoinKind::full;
  }
  in.accept(join.kind == ast::JoinKind::inner ? "INNER" : "OUTER");
  in.expect("JOIN");
  join.right = read_relation(in);
  if (in.accept("WITHIN")) join.within = read_within(in);
  in.expect("ON");
  join.on = read_expression(in);
  if (in.at("WITHIN")) in.fail(in.position(), "write WITHIN before ON");
  return join;
}

ast::Window read_window(TokenReader& in) {
  ast::Window window{.position = in.take().position};
  if (in.peek(1).is_any("TUMBLING HOPPING SESSION"))
    in.name("a window name");  // allowed, but without meaning
  if (in.accept("HOPPING")) {
    window.kind = ast::WindowKind::hopping;
  } else if (in.accept("SESSION")) {
    window.kind = ast::WindowKind::session;
  } else if (!in.accept("TUMBLING")) {
    in.fail_expecting("TUMBLING, HOPPING or SESSION");
  }
  in.expect(window.kind == ast::WindowKind::session ? "(" : "( SIZE");
  window.size_ms = window.advance_ms = in.duration(1);
  if (window.kind == ast::WindowKind::hopping) {
    if (!in.accept(", ADVANCE BY")) in.fail_expecting("', ADVANCE BY'");
    const Position advance = in.position();
    window.advance_ms = in.duration(1);
    if (window.advance_ms > window.size_ms) in.fail(advance, "ADVANCE BY must not be greater than SIZE");
  }
  while (in.accept_comma()) {
    if (!window.retention_ms && in.accept("RETENTION")) {
      window.retention_ms = in.duration(1);
    } else if (!window.grace_ms && in.accept("GRACE PERIOD")) {
      window.grace_ms = in.duration(0);
    } else {
      in.fail_expecting("RETENTION or GRACE PERIOD, each at most once");
    }
  }
  in.expect(")");
  return window;
}

// Distinguishes "(a, b)" from "(a + b) * 2, c".
bool at_list_in_parentheses(const TokenReader& in) {
  int depth = in.at("(") ? 1 : 0;
  for (size_t ahead = 1; depth > 0 && in.peek(ahead).kind != TokenKind::end; ++ahead) {
    const Token& token = in.peek(ahead);
    if (depth == 1 && token.is(",")) return true;
    depth += int{token.is_any("( [")} - int{token.is_any(") ]")};
  }
  return false;
}

std::vector<ast::Expression> read_keys(TokenReader& in) {
  in.expect("BY");
  const bool parentheses = at_list_in_parentheses(in) && in.accept("(");
  std::vector<ast::Expression> keys = read_expressions(in);
  if (parentheses) in.expect(")");
  return keys;
}

}  // namespace

ast::Query read_query(TokenReader& in) {
  ast::Query query{.position = in.position()};
  in.expect("SELECT");
  do {
    query.items.push_back(read_select_item(in));
    if (in.at(", FROM")) in.fail(in.position(), "remove the comma before FROM");
  } while (in.accept_comma());
  if (!in.accept("FROM")) in.fail_expecting("',' or FROM");
  query.from = read_relation(in);
  while (in.peek().is_any("JOIN INNER LEFT RIGHT FULL")) {
    if (query.joins.size() == ast::kJoinsMax)
      in.fail(in.position(), fmt::format("a query has at most {} joins", ast::kJoinsMax));
    query.joins.push_back(read_join(in));
  }
  if (in.peek().is_any(", CROSS NATURAL OUTER"))
    in.fail(in.position(), "write a join as: [INNER | LEFT | RIGHT | FULL] JOIN source ON a = b");

  if (in.at("WINDOW")) query.window = read_window(in);
  if (in.accept("WHERE")) query.where = read_expression(in);
  if (in.accept("GROUP")) query.group_by = read_keys(in);
  if (in.accept("PARTITION")) query.partition_by = read_keys(in);
  if (in.accept("HAVING")) query.having = read_expression(in);
  if (in.accept("EMIT")) {
    if (!in.peek().is_any("CHANGES FINAL")) in.fail_expecting("CHANGES or FINAL");
    query.emit = in.take().is("FINAL") ? ast::Emit::final : ast::Emit::changes;
  }
  if (in.accept("LIMIT")) query.limit = in.integer("the limit", 0, INT64_MAX);
  if (in.peek().is_any("JOIN INNER LEFT RIGHT FULL WINDOW WHERE GROUP PARTITION HAVING EMIT")) {
    in.fail(in.position(),
            fmt::format("{} is out of place. The order is: SELECT, FROM, JOIN, WINDOW, WHERE, GROUP BY, "
                        "PARTITION BY, HAVING, EMIT, LIMIT",
                        in.peek().value()));
  }
  return query;
}

}  // namespace millrace::sql::grammar
