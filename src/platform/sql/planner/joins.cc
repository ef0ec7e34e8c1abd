// The rules of joins: which are possible, which side gets a new key, and what the key of the result is.

#include "platform/sql/planner/dialect.h"
#include "platform/sql/planner/from_clause.h"
#include "platform/sql/planner/messages.h"
#include "platform/sql/syntax/parser.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {
namespace {

constexpr unsigned kReadsLeftSide = 1, kReadsRightSide = 2;

unsigned join_sides_read(const ast::Expression& expression, const std::string& right_alias) {
  if (expression.kind == ast::ExpressionKind::column)
    return expression.qualifier == right_alias ? kReadsRightSide : kReadsLeftSide;
  unsigned sides = 0;
  for (const ast::Expression& operand : expression.operands) sides |= join_sides_read(operand, right_alias);
  return sides;
}

Status check_join_windows(const streams::Windows& left, const streams::Windows& right, bool keys_match,
                          Position position) {
  using enum streams::WindowKind;
  if (left.kind == none && right.kind == none) return {};
  if (left.kind == none || right.kind == none)
    return refusal(position, "Cannot join a windowed source to a non-windowed source.");
  if ((left.kind == session) != (right.kind == session))
    return refusal(position, "Session windows can only be joined to session windows.");
  if (keys_match) return {};
  return refusal(position,
                 "Windowed sources can only be joined on their keys, which must have the same format.");
}

}  // namespace

Status FromClause::add_join(const ast::Join& join) {
  TRY_ASSIGN(JoinSides sides, split_condition(join));
  TRY(compare_as_row_keys(sides));
  const Member& right = members_.back();
  const bool left_keyed = has_key({sides.left});
  const bool right_keyed = key_of(right) == std::vector<KeyAliases>(1, {sides.right});
  PlanJoin step{.kind = join.kind, .within = join.within.value_or(ast::Within()), .sql = to_sql(join.on)};
  TRY_ASSIGN(step.method, choose_method(join, sides, left_keyed, right_keyed));

  TRY_ASSIGN(const SqlType left_type, type_of(sides.left));
  TRY_ASSIGN(const SqlType type, type_of(sides.right));
  if (left_type != type) {
    return refusal(join.on.position,
                   "Invalid join condition: types don't match. {0} is {1}, and {2} is {3}. Write CAST({0} AS "
                   "{3}) = {2}.",
                   to_sql(sides.left), left_type.to_string(), to_sql(sides.right), type.to_string());
  }
  TRY(check_key_type(type, join.on.position));

  // A side that has the key stays in its partitions, so the other side adopts its encoding.
  if (right_keyed || left_keyed) {
    step.key = right_keyed ? plan_.inputs.back().key : plan_.key;
  } else {
    step.key = internal_key({{.type = type}});
  }
  // NULL equals nothing, so no key of a join is Encoding::null_key(). Between tables such a row could be a result,
  // twice even, and is therefore an error.
  step.key.holds_null = false;
  if (step.method == PlanJoin::Method::tables)
    plan_.inputs.front().key.holds_null = plan_.inputs.back().key.holds_null = false;
  const bool left_stays = left_keyed && plan_.key.same_bytes(step.key);
  TRY(check_join_windows(plan_.windows, right.source->windows, left_stays && right_keyed, join.position));
  if (left_stays && plan_.joins.empty()) plan_.inputs[0].keyed = true;
  plan_.inputs.back().keyed = right_keyed;
  if (!left_keyed) {
    TRY_ASSIGN(step.left_key, compile_formula(sides.left, scope()));
  }
  if (!right_keyed) {
    TRY_ASSIGN(step.right_key, compile_formula(sides.right, scope_from(right.first_slot, true)));
  }
  // The result of a foreign-key join keeps the key of its left table.
  if (step.method != PlanJoin::Method::foreign_key) {
    plan_.key = step.key;
    adopt_join_key(join, sides, left_keyed);
  }
  plan_.row.push_back({.type = type});
  plan_.joins.push_back(std::move(step));
  return {};
}

Result<FromClause::JoinSides> FromClause::split_condition(const ast::Join& join) {
  TRY_ASSIGN(const ast::Expression on, qualify(join.on));
  if (on.kind != ast::ExpressionKind::equal) {
    return refusal(on.position,
                   "Invalid join condition: it must be one equality. Move other conditions to WHERE, or "
                   "compare two STRUCTs.");
  }
  const std::string& alias = members_.back().alias;
  const unsigned first = join_sides_read(on.operands[0], alias);
  const unsigned second = join_sides_read(on.operands[1], alias);
  if (first == kReadsLeftSide && second == kReadsRightSide) return JoinSides{on.operands[0], on.operands[1]};
  if (first == kReadsRightSide && second == kReadsLeftSide) return JoinSides{on.operands[1], on.operands[0]};
  return refusal(on.position,
                 "Invalid join condition: one side must use columns of {}, and the other side columns of the "
                 "inputs before it.",
                 quote_name(alias));
}

// KSQL 5 compares the texts of both sides, and the KEY column of a table stands for its key.
Status FromClause::compare_as_row_keys(JoinSides& sides) {
  bool as_text = constants_.ksql5;
  for (const Member& member : members_) {
    if (!member.source->table || member.source->key_field.empty()) continue;
    for (ast::Expression* side : {&sides.left, &sides.right}) {
      if (*side != column_of(member, member.source->key_field) || (side == &sides.left && !plan_.table))
        continue;
      *side = column_of(member, kRowKey, side->position);
      as_text = true;
    }
  }
  if (!as_text) return {};
  TRY_ASSIGN(const SqlType left, type_of(sides.left));
  TRY_ASSIGN(const SqlType right, type_of(sides.right));
  if (left == right || (members_.back().source->table && right.id() != TypeId::string)) return {};
  TRY_ASSIGN(const ast::Type text, parse_type("STRING"));
  for (const auto& [side, type] : {std::pair{&sides.left, left.id()}, {&sides.right, right.id()}}) {
    if (type == TypeId::string) continue;
    *side = {.kind = ast::ExpressionKind::cast,
             .position = side->position,
             .operands = {*side},
             .type = std::make_shared<const ast::Type>(text)};
  }
  return {};
}

Result<PlanJoin::Method> FromClause::choose_method(const ast::Join& join, const JoinSides& sides,
                                                   bool left_keyed, bool right_keyed) const {
  const Member& right = members_.back();
  if (!right.source->table) {
    if (plan_.table)
      return refusal(join.position,
                     "Invalid join order: table-stream joins are not supported. Name the stream first.");
    if (!join.within)
      return refusal(join.position,
                     "Stream-stream joins must have a WITHIN clause, such as WITHIN 10 MINUTES before ON.");
    return PlanJoin::Method::streams;
  }
  if (join.within) return refusal(join.position, "WITHIN is only for joins of two streams.");
  if (right.source->key.columns.size() > 1) {
    return refusal(
        join.position,
        "Cannot join to {}, whose primary key has several columns. Use one STRUCT column as its key.",
        quote_name(right.source->name));
  }
  if (!right_keyed) {
    return refusal(sides.right.position,
                   "Invalid join condition: a table is joined on its primary key. Write {} instead of {}.",
                   to_sql(key_of(right)[0][0]), to_sql(sides.right));
  }
  if (plan_.table && left_keyed) return PlanJoin::Method::tables;
  if (join.kind == ast::JoinKind::right || join.kind == ast::JoinKind::full) {
    return refusal(join.position, "Invalid join type: a {} join must be INNER or LEFT.",
                   plan_.table ? "foreign-key" : "stream-table");
  }
  return plan_.table ? PlanJoin::Method::foreign_key : PlanJoin::Method::stream_table;
}

// `exact_key_` has the expressions that equal the key in every result row; it decides whether a later step
// needs a repartition. The side of an outer join that can be missing is NULL then, and does not qualify.
// `key_` has the columns by which SELECT can name the key. If there is none, the key gets a synthetic column.
void FromClause::adopt_join_key(const ast::Join& join, const JoinSides& sides, bool left_keyed) {
  if (!left_keyed) exact_key_ = key_ = {{sides.left}};
  // A table cannot get another key, so the columns of both sides stand for its key, as in ksqlDB.
  const bool always_left =
      plan_.table || join.kind == ast::JoinKind::inner || join.kind == ast::JoinKind::left;
  const bool always_right =
      plan_.table || join.kind == ast::JoinKind::inner || join.kind == ast::JoinKind::right;
  if (!always_left) exact_key_[0].clear();
  if (always_right) exact_key_[0].push_back(sides.right);

  key_[0].push_back(sides.right);
  std::erase_if(key_[0], [&](const ast::Expression& alias) {
    return alias.kind != ast::ExpressionKind::column || join.kind == ast::JoinKind::full;
  });
  synthetic_key_ = key_[0].empty() ? "ROWKEY" : "";
  synthetic_join_ = plan_.joins.size();
}

}  // namespace millrace::sql
