#include "platform/sql/planner/from_clause.h"

#include <algorithm>

#include "base/strings/text.h"
#include "platform/sql/planner/dialect.h"
#include "platform/sql/planner/messages.h"
#include "platform/sql/planner/settings.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {

Result<Formula> compile_formula(const ast::Expression& expression, const Scope& scope,
                                const std::optional<SqlType>& type) {
  TRY_ASSIGN(Expression compiled, type ? compile_as(expression, *type, scope) : compile(expression, scope));
  return Formula{std::move(compiled), to_sql(expression)};
}

Status check_key_type(const SqlType& type, Position position) {
  if (type.contains(TypeId::map))
    return refusal(position, "A key cannot contain a MAP, because equal maps can have different bytes.");
  if (type.contains(TypeId::null)) return refusal(position, "A key cannot be NULL without a type.");
  return {};
}

Status FromClause::analyze(const ast::Query& query, const Catalog& catalog) {
  joined_ = !query.joins.empty();
  has_window_clause_ = query.window.has_value();
  has_emit_clause_ = query.emit != ast::Emit::none;
  TRY(add_input(query.from, catalog));
  plan_.key = plan_.inputs[0].key;
  plan_.table = members_[0].source->table;
  plan_.windows = members_[0].source->windows;
  exact_key_ = key_ = key_of(members_[0]);
  for (const ast::Join& join : query.joins) {
    TRY(add_input(join.right, catalog));
    TRY(add_join(join));
  }
  // Only now are all inputs known whose columns the name must avoid.
  if (!synthetic_key_.empty()) {
    for (int suffix = 1; has_column(synthetic_key_); ++suffix)
      synthetic_key_ = fmt::format("ROWKEY_{}", suffix);
    key_ = {{ast::Expression{.kind = ast::ExpressionKind::column, .text = synthetic_key_}}};
  }
  return {};
}

Status FromClause::add_input(const ast::Relation& relation, const Catalog& catalog) {
  TRY_ASSIGN(SourcePtr source, catalog.source(relation.name));
  if (constants_.ksql5) source = with_row_key(source);
  const std::string& alias = relation.alias.empty() ? source->name : relation.alias;
  for (const Member& other : members_) {
    if (other.alias == alias)
      return refusal(relation.name.position, "{} names two inputs of the join. Give each its own alias.",
                     quote_name(alias));
  }
  const Member& member = members_.emplace_back(Member{alias, source, row_layout(*source), plan_.row.size()});
  plan_.row.insert(plan_.row.end(), member.slots.begin(), member.slots.end());
  if (joined_ && !SqlType::structure(plan_.row).check_limits())
    return refusal(relation.name.position, "The inputs of the join have too many columns and fields.");
  plan_.inputs.push_back(
      {.source = source,
       .used = std::vector<bool>(member.slots.size()),
       .key = source->key.registry_format() ? internal_key(source->key.columns) : source->key,
       .keyed = source->table});
  return {};
}

// An alias wins. The name of a source counts only if one input has it, which is not so in a self-join.
Result<size_t> FromClause::find_member(const std::string& qualifier, Position position) const {
  std::vector<size_t> named;
  for (size_t i = 0; i < members_.size(); ++i) {
    if (members_[i].alias == qualifier) return i;
    if (members_[i].source->name == qualifier) named.push_back(i);
  }
  if (named.size() == 1) return named[0];
  if (has_column(qualifier))
    return refusal(position, "{0} is a column. For a field of a STRUCT write {0}->FIELD.",
                   quote_name(qualifier));
  const Member* example = &members_[0];
  for (const Member& member : members_) {
    if (member.source->name.starts_with(qualifier)) example = &member;
  }
  return refusal(position,
                 "'{}' is not a valid stream/table name or alias. Declare an alias after the name in FROM or "
                 "JOIN, as in {} {}.",
                 qualifier, quote_name(example->source->name), quote_name(qualifier));
}

ast::Expression FromClause::column_of(const Member& member, std::string name, Position position) const {
  return {.kind = ast::ExpressionKind::column,
          .position = position,
          .text = std::move(name),
          .qualifier = joined_ ? member.alias : ""};
}

std::vector<KeyAliases> FromClause::key_of(const Member& member) const {
  std::vector<KeyAliases> columns;
  for (const SqlField& column : member.source->key.columns)
    columns.push_back({column_of(member, column.name)});
  return columns;
}

bool FromClause::has_column(std::string_view name) const {
  return std::ranges::any_of(members_,
                             [&](const Member& member) { return member.source->find(name).has_value(); });
}

bool FromClause::has_key(const std::vector<ast::Expression>& values) const {
  return std::equal(exact_key_.begin(), exact_key_.end(), values.begin(), values.end(),
                    std::ranges::contains);
}

Result<ast::Expression> FromClause::qualify(ast::Expression expression) {
  TRY(qualify_in_place(expression));
  return expression;
}

Status FromClause::qualify_in_place(ast::Expression& expression) {
  // Aliases in HAVING and `->*` repeat expressions, so the size of the statement does not bound this.
  constexpr size_t kQualifiedBytesMax = 16 << 20;
  if (expression.kind == ast::ExpressionKind::column) TRY(qualify_column(expression));
  qualified_bytes_ += sizeof(expression) + expression.text.size() + expression.qualifier.size();
  for (const std::string& name : expression.names) qualified_bytes_ += name.size();
  if (qualified_bytes_ > kQualifiedBytesMax) return refusal(expression.position, "The query is too large.");
  for (ast::Expression& operand : expression.operands) TRY(qualify_in_place(operand));
  return convert_time_strings(expression);
}

Status FromClause::qualify_column(ast::Expression& column) const {
  std::span<const Member> candidates = members_;
  if (!column.qualifier.empty()) {
    TRY_ASSIGN(const size_t index, find_member(column.qualifier, column.position));
    candidates = candidates.subspan(index, 1);
  } else if (column.text == synthetic_key_) {
    return {};
  }
  // With a WINDOW clause on an input without windows, the bounds are those of the result and belong to no
  // input.
  if (has_window_clause_ && pseudo_slot(column.text) >= kWindowStartSlot &&
      !candidates[0].source->windowed()) {
    column.qualifier.clear();
    return {};
  }
  std::vector<ast::Expression> found;
  for (const Member& member : candidates) {
    const std::optional<size_t> slot = find_slot(*member.source, column.text);
    if (!slot) continue;
    const std::string& name = member.slots[*slot].name;
    // find_slot() also finds a key column as ROWKEY. With several inputs that name needs a qualifier.
    if (name == column.text || candidates.size() == 1)
      found.push_back(column_of(member, name, column.position));
  }
  if (found.empty()) return unknown_column(column, candidates);
  if (found.size() > 1)
    return refusal(column.position, "Column '{}' is ambiguous. Could be {} or {}.", column.text,
                   to_sql(found[0]), to_sql(found[1]));
  column = found[0];
  return {};
}

Error FromClause::unknown_column(const ast::Expression& column, std::span<const Member> candidates) const {
  constexpr size_t kListedMax = 20;
  if (pseudo_slot(column.text))
    return refusal(column.position, "{} needs a WINDOW clause, or a windowed stream or table.", column.text);
  std::vector<std::string> names;
  for (const Member& member : candidates) {
    for (const Column& known : member.source->columns) names.push_back(known.name);
  }
  std::string advice = suggest_name(column.text, names);
  if (advice.empty() && column.qualifier.empty() && column.text != upper_case(column.text))
    advice = " Double quotes and backquotes make a name; a string needs 'single quotes'.";
  if (advice.empty())
    advice = names.size() > kListedMax ? " DESCRIBE lists the columns."
                                       : fmt::format(" The columns are {}.", comma_list(names));
  return refusal(column.position, "Column '{}' cannot be resolved.{}", to_sql(column), advice);
}

// ROWTIME and the window bounds are BIGINT, but can be compared with a time in a string, as in ksqlDB.
Status FromClause::convert_time_strings(ast::Expression& comparison) const {
  using enum ast::ExpressionKind;
  const auto is_time = [](const ast::Expression& operand) {
    return operand.kind == column &&
           (operand.text == "ROWTIME" || pseudo_slot(operand.text) >= kWindowStartSlot);
  };
  const ast::ExpressionKind kind = comparison.kind;
  const bool compares = (kind >= equal && kind <= greater_equal) || kind == between || kind == in_list;
  if (!compares || std::ranges::none_of(comparison.operands, is_time)) return {};
  Arena arena;
  RowContext context({}, arena);
  for (ast::Expression& operand : comparison.operands) {
    if (operand.kind != string_literal) continue;
    TRY_ASSIGN(const Value time, evaluate_constant(operand, TypeId::timestamp, constants_, context));
    operand = {.kind = integer_literal, .position = operand.position, .integer = time.as_integer()};
  }
  return {};
}

// The slots are numbered from `first_slot`: the right side of a join computes its key before the rows are
// combined. With `marks`, each slot that is read is recorded in the plan as used.
Scope FromClause::scope_from(size_t first_slot, bool marks) {
  Scope columns = constants_;
  columns.resolve = [this, first_slot, marks](const ast::Expression& column) -> Result<std::optional<Slot>> {
    if (column.kind != ast::ExpressionKind::column) return std::optional<Slot>();
    if (column.qualifier.empty() && column.text == synthetic_key_) {
      // Each join appends a slot for its key after the slots of its right input (add_join()).
      const Member& right = members_[synthetic_join_ + 1];
      const size_t slot = right.first_slot + right.slots.size();
      if (marks) plan_.joins[synthetic_join_].fills_key_slot = true;
      return std::optional(Slot{slot, plan_.row[slot].type});
    }
    const size_t index = column.qualifier.empty() ? 0 : *find_member(column.qualifier, {});
    const Member& member = members_[index];
    const std::optional<size_t> slot = find_slot(*member.source, column.text);
    if (!slot) {
      return refusal(column.position,
                     "{} is known only after the aggregation. Use it in SELECT or HAVING, outside of "
                     "aggregate functions.",
                     column.text);
    }
    if (marks) plan_.inputs[index].used[*slot] = true;
    return std::optional(Slot{member.first_slot + *slot - first_slot, member.slots[*slot].type});
  };
  return columns;
}

Result<SqlType> FromClause::type_of(const ast::Expression& expression) {
  TRY_ASSIGN(const Expression compiled, compile(expression, scope_from(0, false)));
  return compiled.type();
}

Result<std::vector<ast::SelectItem>> FromClause::expand(const ast::SelectItem& star, bool persistent) const {
  std::vector<ast::SelectItem> items;
  const bool pulls_table = !persistent && !has_emit_clause_ && plan_.table;
  std::span<const Member> selected = members_;
  if (!star.qualifier.empty()) {
    TRY_ASSIGN(const size_t index, find_member(star.qualifier, star.position));
    selected = selected.subspan(index, 1);
  } else if (!synthetic_key_.empty()) {
    items.push_back({.position = star.position, .expression = key_[0][0], .alias = synthetic_key_});
  }
  for (const Member& member : selected) {
    std::vector<std::string> names;
    for (const SqlField& column : member.source->key.columns) names.push_back(column.name);
    const auto key_count = static_cast<ptrdiff_t>(names.size());
    // A stream or table gets the bounds from its key, and their names are reserved.
    if (member.source->windowed() && (joined_ || !persistent))
      names.insert(names.end(), {"WINDOWSTART", "WINDOWEND"});
    // Header columns follow the values, but precede them in a pull query on a table.
    for (const bool headers : {pulls_table, !pulls_table}) {
      for (const Column& column : member.source->columns) {
        if (!column.is_key() && column.is_header() == headers) names.push_back(column.name);
      }
    }
    if (constants_.ksql5 && !persistent) names.insert(names.begin(), "ROWTIME");
    // PARTITION BY moves the old key behind the values.
    if (persistent && !joined_) std::rotate(names.begin(), names.begin() + key_count, names.end());
    for (const std::string& name : names) {
      items.push_back({.position = star.position,
                       .expression = column_of(member, name, star.position),
                       .alias = joined_ ? fmt::format("{}_{}", member.alias, name) : name});
    }
  }
  return items;
}

// In a join, a name that several inputs have gets its input's alias as a prefix. All have the pseudo columns.
std::string FromClause::result_name(const ast::Expression& column) const {
  const auto has_it = [&](const Member& member) {
    return pseudo_slot(column.text) || member.source->find(column.text);
  };
  if (column.qualifier.empty() || std::ranges::count_if(members_, has_it) < 2) return column.text;
  return fmt::format("{}_{}", column.qualifier, column.text);
}

}  // namespace millrace::sql
