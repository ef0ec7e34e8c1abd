#include "platform/sql/planner/analyzer.h"

#include <algorithm>
#include <set>

#include "platform/sql/functions/registry.h"
#include "platform/sql/planner/clauses.h"
#include "platform/sql/planner/dialect.h"
#include "platform/sql/planner/from_clause.h"
#include "platform/sql/planner/messages.h"
#include "platform/sql/planner/settings.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {
namespace {

std::string expressions_text(const std::vector<ast::Expression>& expressions) {
  std::vector<std::string> texts;
  for (const ast::Expression& expression : expressions) texts.push_back(to_sql(expression));
  return comma_list(texts);
}

bool calls_aggregate(const ast::Expression& expression, const FunctionRegistry& functions) {
  const Function* function =
      expression.kind == ast::ExpressionKind::call ? functions.find(expression.text) : nullptr;
  return (function != nullptr && function->kind == FunctionKind::aggregate) ||
         std::ranges::any_of(expression.operands, [&](const ast::Expression& operand) {
           return calls_aggregate(operand, functions);
         });
}

class QueryAnalyzer {
 public:
  QueryAnalyzer(const ast::Query& query, const QueryTarget& target, const Scope& constants, bool places_keys)
      : query_(query),
        target_(target),
        from_(plan_, constants),
        input_scope_(from_.scope()),
        result_scope_(constants) {
    plan_.places_keys = places_keys;
    plan_.narrow_types = constants.narrow_types;
    result_scope_.resolve = [this](const ast::Expression& expression) {
      // A varying function gives another result when it is evaluated again, so the result rows must be
      // stored.
      if (target_.persistent && plan_.table && is_varying_call(expression)) plan_.keeps_rows = true;
      return plan_.grouping ? resolve_in_group(expression) : resolve_in_row(expression);
    };
  }

  Result<QueryPlan> run(const Catalog& catalog) {
    TRY(from_.analyze(query_, catalog));
    TRY(check_clauses(query_, plan_.table, target_.persistent));
    key_ = from_.key();
    if (query_.where) {
      TRY(check_where(*query_.where));
      TRY_ASSIGN(const ast::Expression where, from_.qualify(*query_.where));
      TRY_ASSIGN(plan_.where, compile_formula(where, input_scope_, TypeId::boolean));
      // A pull query applies WHERE again, unless the store holds groups.
      plan_.keeps_rows =
          target_.persistent && plan_.table && query_.group_by.empty() && has_varying_call(where);
    }
    if (!query_.partition_by.empty()) TRY(partition());
    if (!query_.group_by.empty()) TRY(group());
    for (const ast::SelectItem& item : query_.items) TRY(add_items(item));
    TRY(name_items());
    // A missing GROUP BY is reported before the key that is missing because of it.
    for (const ast::SelectItem& item : items_) {
      if (!plan_.grouping && calls_aggregate(item.expression, *input_scope_.functions)) TRY(project(item));
    }
    if (target_.persistent) TRY(gets_row_key() ? take_row_key() : take_key_items());
    for (const ast::SelectItem& item : items_) TRY(project(item));
    TRY(check_result_size());
    if (plan_.grouping) TRY(finish_grouping());
    // The store of a table keeps whole rows, so that CREATE OR REPLACE can select more columns.
    if (target_.persistent && plan_.table && plan_.joins.empty() && !plan_.grouping)
      plan_.inputs[0].used.assign(plan_.row.size(), true);
    return std::move(plan_);
  }

 private:
  using Resolved = Result<std::optional<Slot>>;

  Status check_where(const ast::Expression& part) const {
    if (is_call_of(FunctionKind::aggregate, part))
      return refusal(
          part.position,
          "WHERE cannot use the aggregate function {}. Write the condition in HAVING, after GROUP BY.",
          part.text);
    if (aliased(part) && !from_.has_column(part.text) && !pseudo_slot(part.text) &&
        !part.text.starts_with("ROWKEY"))
      return refusal(part.position, "WHERE cannot use the alias {} of SELECT. Repeat its expression{}.",
                     to_sql(part), query_.group_by.empty() ? "" : ", or use HAVING");
    for (const ast::Expression& operand : part.operands) TRY(check_where(operand));
    return {};
  }

  bool is_call_of(FunctionKind kind, const ast::Expression& expression) const {
    if (expression.kind != ast::ExpressionKind::call) return false;
    const Function* function = input_scope_.functions->find(expression.text);
    return function != nullptr && function->kind == kind;
  }

  bool is_varying_call(const ast::Expression& expression) const {
    if (!is_call_of(FunctionKind::scalar, expression)) return false;
    return std::ranges::any_of(input_scope_.functions->find(expression.text)->overloads,
                               [&](const Overload& overload) {
                                 return overload.implementation.varies &&
                                        overload.signature.patterns_for(expression.operands.size());
                               });
  }

  bool has_varying_call(const ast::Expression& expression) const {
    for (const ast::Expression& operand : expression.operands) {
      if (has_varying_call(operand)) return true;
    }
    return is_varying_call(expression);
  }

  /// The selected expression that has this name as its alias, or nullptr.
  const ast::Expression* aliased(const ast::Expression& name) const {
    if (name.kind != ast::ExpressionKind::column || !name.qualifier.empty()) return nullptr;
    const auto found = std::ranges::find(query_.items, name.text, &ast::SelectItem::alias);
    return found == query_.items.end() ? nullptr : &found->expression;
  }

  /// Reads the expressions of GROUP BY or PARTITION BY.
  Status read_new_key(const std::vector<ast::Expression>& clause) {
    if (clause.size() > kColumnsMax) return too_many_columns(clause[0].position);
    key_.clear();
    for (const ast::Expression& written : clause) {
      // Here a column hides an alias of SELECT; in HAVING it is the other way round.
      const ast::Expression* selected = from_.has_column(written.text) ? nullptr : aliased(written);
      TRY_ASSIGN(const ast::Expression value, from_.qualify(selected != nullptr ? *selected : written));
      if (std::ranges::contains(new_key_, value))
        return refusal(written.position, "The key contains {} twice.", to_sql(value));
      new_key_.push_back(value);
      key_.push_back({value});
    }
    return {};
  }

  Result<std::vector<Formula>> compile_new_key(const Scope& scope) {
    std::vector<Formula> formulas;
    std::vector<SqlField> columns;
    for (const ast::Expression& value : new_key_) {
      TRY_ASSIGN(formulas.emplace_back(), compile_formula(value, scope));
      columns.push_back({.type = formulas.back().expression.type()});
      TRY(check_key_type(columns.back().type, value.position));
    }
    plan_.key = internal_key(std::move(columns));
    plan_.windows = {};
    return formulas;
  }

  Status partition() {
    const std::vector<ast::Expression>& clause = query_.partition_by;
    // PARTITION BY NULL gives a result without key columns.
    const bool drops_key = clause.size() == 1 && clause[0].kind == ast::ExpressionKind::null_literal;
    TRY(read_new_key(drops_key ? std::vector<ast::Expression>() : clause));
    TRY_ASSIGN(plan_.partition_by, compile_new_key(result_scope_));
    for (const ast::Expression& value : new_key_) plan_.partition_from_key.push_back(reads_only_key(value));
    return {};
  }

  bool reads_only_key(const ast::Expression& part) const {
    if (part.kind == ast::ExpressionKind::column)
      return std::ranges::any_of(from_.key(),
                                 [&](const KeyAliases& key) { return std::ranges::contains(key, part); });
    return std::ranges::all_of(part.operands,
                               [&](const ast::Expression& operand) { return reads_only_key(operand); });
  }

  Status group() {
    TRY(read_new_key(query_.group_by));
    PlanGrouping grouping{.emit_final = query_.emit == ast::Emit::final};
    // Only a stream without windows that already has this key is aggregated in place. All else is
    // repartitioned.
    if (!target_.persistent || plan_.table || plan_.windows.kind != streams::WindowKind::none ||
        !from_.has_key(new_key_)) {
      TRY_ASSIGN(grouping.keys, compile_new_key(input_scope_));
    } else if (plan_.joins.empty()) {
      plan_.inputs[0].keyed = true;
    }

    if (!target_.persistent) {
      plan_.key.format = DataFormat::internal;
      plan_.key.wrapped = true;
    }
    // After a join, the records without a key are not in one task.
    const bool meets_nulls = !grouping.keys.empty() || plan_.joins.empty();
    plan_.key.holds_null = plan_.places_keys && meets_nulls && plan_.key.can_hold_null();
    if (grouping.keys.empty()) plan_.inputs[0].key.holds_null = plan_.key.holds_null;
    if (query_.window) {
      TRY_ASSIGN(grouping.windows, windows_of_clause(*query_.window, grouping.emit_final));
      grouping.rejects_late =
          !grouping.emit_final && !query_.window->grace_ms && !query_.window->retention_ms;
    }
    plan_.windows = grouping.windows;
    plan_.table = true;
    plan_.grouping = std::move(grouping);
    return {};
  }

  Status finish_grouping() {
    PlanGrouping& grouping = *plan_.grouping;
    if (query_.having) {
      ast::Expression having = *query_.having;
      TRY(replace_aliases(having));
      TRY_ASSIGN(having, from_.qualify(having));
      TRY_ASSIGN(grouping.having, compile_formula(having, result_scope_, TypeId::boolean));
    }
    if (calls_.empty()) {
      return refusal(query_.group_by[0].position,
                     "GROUP BY requires aggregate functions in either the SELECT or HAVING clause.");
    }
    if (plan_.inputs[0].source->table) TRY(count_rows_and_values());
    grouping.calls = calls_;
    // A canonical text of what the state holds. The grace period and the retention are not part of it.
    grouping.sql = expressions_text(calls_);
    if (const std::optional<ast::Window>& window = query_.window) {
      grouping.sql += fmt::format(" WINDOW {} {}", window_type_name(grouping.windows.kind),
                                  duration_to_sql(window->size_ms));
      if (window->kind == ast::WindowKind::hopping)
        grouping.sql.append(" ADVANCE BY ").append(duration_to_sql(window->advance_ms));
    }
    grouping.sql +=
        fmt::format(" GROUP BY {}{}", expressions_text(new_key_), grouping.emit_final ? " EMIT FINAL" : "");
    return {};
  }

  /// The state of kFirstPlanVersion has only the counts that the statement names.
  Status count_rows_and_values() {
    const auto count_of = [&](std::vector<ast::Expression> operands) -> Result<std::optional<size_t>> {
      const ast::Expression call{
          .kind = ast::ExpressionKind::call, .text = "COUNT", .operands = std::move(operands)};
      if (!plan_.places_keys && !std::ranges::contains(calls_, call)) return std::optional<size_t>();
      TRY(resolve_aggregate(call));
      TRY_ASSIGN(const size_t index, call_index(call));
      return std::optional(index);
    };
    for (size_t i = 0; i < calls_.size(); ++i) {
      if (calls_[i].text != "SUM") continue;
      TRY_ASSIGN(const std::optional<size_t> count, count_of(calls_[i].operands));
      if (count) plan_.grouping->value_counts[i] = *count;
    }
    TRY_ASSIGN(plan_.grouping->row_count, count_of({}));
    return {};
  }

  bool is_grouped_by(const ast::Expression& written) {
    if (!std::ranges::count(new_key_, written.kind, &ast::Expression::kind)) return false;
    const Result<ast::Expression> qualified = from_.qualify(written);
    return qualified && std::ranges::contains(new_key_, *qualified);
  }

  /// In HAVING, an alias hides a column, except in aggregates and in the expressions of GROUP BY.
  Status replace_aliases(ast::Expression& expression) {
    if (is_call_of(FunctionKind::aggregate, expression) || is_grouped_by(expression)) return {};
    for (ast::Expression& operand : expression.operands) TRY(replace_aliases(operand));
    if (const ast::Expression* selected = aliased(expression)) {
      TRY_ASSIGN(expression, from_.qualify(*selected));
    }
    return {};
  }

  /// Equal calls of aggregates or table functions are computed once.
  Result<size_t> call_index(const ast::Expression& call) {
    const auto index = static_cast<size_t>(std::ranges::find(calls_, call) - calls_.begin());
    if (index >= kColumnsMax) return too_many_columns(call.position);
    if (index == calls_.size()) calls_.push_back(call);
    return index;
  }

  Resolved resolve_in_row(const ast::Expression& expression) {
    if (is_call_of(FunctionKind::aggregate, expression)) {
      return refusal(
          expression.position,
          "Use of aggregate function {} requires a GROUP BY clause. For one total over all rows, {}.",
          expression.text,
          target_.persistent ? "group by a constant: GROUP BY 1" : "use a push query: EMIT CHANGES");
    }
    if (!is_call_of(FunctionKind::table, expression)) return input_scope_.resolve(expression);
    if (plan_.table)
      return refusal(expression.position, "Table functions are only for streams, not for tables.");
    TRY_ASSIGN(const size_t index, call_index(expression));
    if (index == plan_.table_functions.size()) {
      TRY_ASSIGN(Expression call, compile_table_function(expression, input_scope_));
      plan_.table_functions.push_back({std::move(call), to_sql(expression)});
    }
    // The results of the table functions follow the input's slots in the row.
    return std::optional(
        Slot{plan_.row.size() + index, plan_.table_functions[index].expression.type().element()});
  }

  // After the aggregation a row has the pseudo columns, then the key, then one slot for each aggregate. No
  // other column of the input exists there.
  Resolved resolve_in_group(const ast::Expression& expression) {
    if (const std::optional<size_t> slot = key_slot(expression)) {
      if (*slot < kFirstColumnSlot) return std::optional(Slot{*slot, TypeId::bigint});
      plan_.grouping->fills_key_slots = true;
      return std::optional(Slot{*slot, plan_.key.columns[*slot - kFirstColumnSlot].type});
    }
    if (is_call_of(FunctionKind::aggregate, expression)) return resolve_aggregate(expression);
    if (is_call_of(FunctionKind::table, expression))
      return refusal(expression.position,
                     "Table functions cannot be used with GROUP BY. Create a stream with {} first.",
                     expression.text);
    // No slot: the compiler descends into the operands.
    if (expression.kind != ast::ExpressionKind::column) return std::optional<Slot>();
    return refusal(expression.position,
                   "Non-aggregate expression {0} is not part of GROUP BY. Add it there, or use an aggregate "
                   "such as LATEST_BY_OFFSET({0}).",
                   to_sql(expression));
  }

  Resolved resolve_aggregate(const ast::Expression& call) {
    std::vector<Aggregate>& aggregates = plan_.grouping->aggregates;
    TRY_ASSIGN(const size_t index, call_index(call));
    if (index == aggregates.size()) {
      Scope scope = input_scope_;
      scope.undoes_rows = plan_.inputs[0].source->table;
      TRY_ASSIGN(Aggregate aggregate, compile_aggregate(call, scope));
      if (plan_.inputs[0].source->table && !aggregate.can_undo()) {
        return refusal(
            call.position,
            "The aggregate function {} cannot be applied to a table, because it cannot undo an old row.",
            call.text);
      }
      if (plan_.windows.kind == streams::WindowKind::session && !aggregate.can_merge())
        return refusal(call.position, "The aggregate function {} cannot merge session windows.", call.text);
      aggregates.push_back(std::move(aggregate));
    }
    return std::optional(Slot{kFirstColumnSlot + key_.size() + index, aggregates[index].type()});
  }

  /// See QueryPlan::key_slots.
  std::optional<size_t> key_slot(const ast::Expression& expression) const {
    for (size_t i = 0; i < key_.size(); ++i) {
      if (std::ranges::contains(key_[i], expression)) return kFirstColumnSlot + i;
    }
    if (expression.kind != ast::ExpressionKind::column || plan_.windows.kind == streams::WindowKind::none)
      return std::nullopt;
    const std::optional<size_t> slot = pseudo_slot(expression.text);
    // Of the pseudo columns only WINDOWSTART and WINDOWEND belong to the key. An empty optional compares as
    // less.
    return slot >= kWindowStartSlot ? slot : std::nullopt;
  }

  Status add_items(const ast::SelectItem& item) {
    if (item.kind == ast::SelectItem::Kind::expression) return add_item(item);
    if (item.kind == ast::SelectItem::Kind::all_fields) return add_fields(item);
    TRY_ASSIGN(const std::vector<ast::SelectItem> columns, from_.expand(item, target_.persistent));
    for (const ast::SelectItem& column : columns) TRY(add_item(column));
    selects_all_ = true;
    return {};
  }

  Status add_fields(const ast::SelectItem& item) {
    TRY_ASSIGN(const ast::Expression whole, from_.qualify(item.expression));
    TRY_ASSIGN(const Expression compiled, compile(whole, result_scope_));
    if (compiled.type().id() != TypeId::structure)
      return refusal(item.position, "->* needs a STRUCT, but {} is {}.", to_sql(whole),
                     compiled.type().to_string());
    for (const SqlField& field : compiled.type().fields()) {
      TRY(add_item({.position = item.position,
                    .expression = {.kind = ast::ExpressionKind::field,
                                   .position = item.position,
                                   .text = field.name,
                                   .operands = {whole}}}));
    }
    return {};
  }

  Status add_item(ast::SelectItem item) {
    if (items_.size() == kColumnsMax) return too_many_columns(item.position);
    // ROWKEY keeps its name, so that it can be selected beside the column that it stands for.
    if (item.alias.empty() && !target_.persistent && plan_.joins.empty() &&
        item.expression.kind == ast::ExpressionKind::column)
      item.alias = item.expression.text;
    TRY_ASSIGN(item.expression, from_.qualify(std::move(item.expression)));
    if (item.alias.empty() && item.expression.kind == ast::ExpressionKind::column)
      item.alias = from_.result_name(item.expression);
    items_.push_back(std::move(item));
    return {};
  }

  static Error too_many_columns(Position position) {
    return refusal(position, "A query can have at most {} columns.", kColumnsMax);
  }

  std::vector<ast::SelectItem>::iterator find_item(const ast::Expression& expression) {
    return std::ranges::find(items_, expression, &ast::SelectItem::expression);
  }

  /// Whether this is ROWTIME, ROWPARTITION or ROWOFFSET, and PARTITION BY makes a key column of it.
  bool is_pseudo_key(const ast::Expression& value) const {
    return target_.persistent && !input_scope_.ksql5 && plan_.partition_by &&
           value.kind == ast::ExpressionKind::column &&
           pseudo_slot(value.text).value_or(kWindowStartSlot) < kWindowStartSlot &&
           std::ranges::contains(new_key_, value);
  }

  /// A field keeps its name; other expressions are KSQL_COL_0, KSQL_COL_1, ... Names of the inputs are avoided.
  Status name_items() {
    // `*` has only the input's columns, so a computed key of PARTITION BY is added as a column of its own.
    for (const ast::Expression& value : new_key_) {
      const bool is_in_star = value.kind == ast::ExpressionKind::column && !is_pseudo_key(value);
      if (selects_all_ && plan_.partition_by && !is_in_star && find_item(value) == items_.end())
        TRY(add_item({.position = value.position, .expression = value}));
    }
    std::set<std::string> taken;
    for (const ast::SelectItem& item : items_) {
      if (target_.persistent && pseudo_slot(item.alias) &&
          !(is_pseudo_key(item.expression) && item.expression.text == item.alias))
        return refusal(item.position,
                       "Reserved column name in select: `{}`. Remove it, or rename it with AS.", item.alias);
      if (!item.alias.empty() && !taken.insert(item.alias).second)
        return refusal(item.position, "Duplicate column name `{}`. Rename one with AS.", item.alias);
    }
    for (const SqlField& slot : plan_.row) taken.insert(slot.name);
    std::map<std::string, int> next_numbers;
    for (ast::SelectItem& item : items_) {
      if (!item.alias.empty()) continue;
      const bool is_field = item.expression.kind == ast::ExpressionKind::field;
      const std::string stem = is_field ? item.expression.text : "KSQL_COL";
      if (input_scope_.ksql5 && !is_field) next_numbers[stem] = static_cast<int>(&item - items_.data());
      do {
        const int number = next_numbers[stem]++;
        item.alias = is_field && number == 0 ? stem : fmt::format("{}_{}", stem, number);
      } while (!taken.insert(item.alias).second);
    }
    return {};
  }

  /// In KSQL 5, unless the query passes on a key that has columns of its own, or inserts into such.
  bool gets_row_key() const {
    if (!input_scope_.ksql5 || key_.empty()) return false;
    if (target_.insert_into) return has_row_key(*target_.insert_into);
    return !new_key_.empty() || !plan_.joins.empty() || has_row_key(*plan_.inputs[0].source);
  }

  /// The key of the result is ROWKEY, and the items stay in the value.
  Status take_row_key() {
    plan_.columns.push_back(
        {kRowKey, TypeId::string, plan_.table ? ast::ColumnRole::primary_key : ast::ColumnRole::key});
    plan_.key_as_text = key_.size() > 1 || plan_.key.columns[0].type.id() != TypeId::string;
    KeyAliases aliases = key_.size() == 1 ? key_[0] : KeyAliases();
    if (new_key_.empty() && plan_.joins.empty())
      aliases.push_back({.kind = ast::ExpressionKind::column, .text = plan_.inputs[0].source->key_field});
    std::erase_if(items_, [](const ast::SelectItem& item) {
      return item.alias == kRowKey && item.expression.kind == ast::ExpressionKind::column &&
             item.expression.text == kRowKey;
    });
    for (const ast::SelectItem& item : items_) {
      if (item.alias == kRowKey)
        return refusal(item.position, "ROWKEY is the key. Change it with PARTITION BY.");
      if (plan_.key_field.empty() && std::ranges::contains(aliases, item.expression))
        plan_.key_field = item.alias;
    }
    return items_.empty() ? refusal(query_.position, "The projection contains no value columns.") : Status();
  }

  /// Moves the items that select the key from the projection to the key columns of the result.
  Status take_key_items() {
    for (size_t i = 0; i < key_.size(); ++i) {
      const ast::Expression& first = key_[i][0];
      if (input_scope_.ksql5 && !target_.insert_into && find_item(first) == items_.end() &&
          !std::ranges::count(items_, first.text, &ast::SelectItem::alias))
        items_.push_back({.expression = first, .alias = first.text});
      const auto chosen = std::ranges::find_if(
          key_[i], [&](const ast::Expression& alias) { return find_item(alias) != items_.end(); });
      if (chosen == key_[i].end()) {
        return refusal(query_.position, "Key missing from projection. Add {}{} to the SELECT list.",
                       key_[i].size() > 1 ? "one of " : "", expressions_text(key_[i]));
      }
      const auto item = find_item(*chosen);
      plan_.columns.push_back({item->alias, plan_.key.columns[i].type,
                               plan_.table ? ast::ColumnRole::primary_key : ast::ColumnRole::key});
      items_.erase(item);
      if (const auto again = find_item(*chosen); again != items_.end()) {
        return refusal(again->position,
                       "The projection contains the key column {0} more than once. To copy it into the "
                       "value, write AS_VALUE({0}).",
                       to_sql(*chosen));
      }
    }
    if (!items_.empty()) return {};
    return refusal(
        query_.position,
        "The projection contains no value columns. AS_VALUE() copies a key column into the value.");
  }

  Status project(const ast::SelectItem& item) {
    // INSERT INTO converts each item to the type of the sink's column.
    std::optional<SqlType> wanted;
    if (const SourcePtr& sink = target_.insert_into) {
      if (const auto index = sink->find(item.alias)) wanted = sink->columns[*index].type;
    }
    Formula formula{.sql = to_sql(item.expression)};
    TRY_ASSIGN(formula.expression, wanted ? compile_as(item.expression, *wanted, result_scope_)
                                          : compile_result(item.expression, result_scope_));
    const SqlType& type = formula.expression.type();
    if (type.contains(TypeId::null))
      return refusal(item.position, "The type of NULL is unknown here. Write CAST(NULL AS type).");
    plan_.columns.push_back({item.alias, type});
    plan_.projection.push_back(std::move(formula));
    if (!target_.persistent) plan_.key_slots.push_back(key_slot(item.expression));
    return {};
  }

  Status check_result_size() const {
    std::vector<SqlField> fields;
    for (const Column& column : plan_.columns) fields.push_back({column.name, column.type});
    if (SqlType::structure(std::move(fields)).check_limits()) return {};
    return refusal(query_.position, "The result has too many columns and fields.");
  }

  const ast::Query& query_;
  const QueryTarget& target_;
  QueryPlan plan_;
  FromClause from_;
  const Scope input_scope_;      // of WHERE, GROUP BY and the arguments of aggregates and table functions
  Scope result_scope_;           // of SELECT, HAVING and PARTITION BY
  std::vector<KeyAliases> key_;  // of the result
  std::vector<ast::Expression> new_key_;  // of GROUP BY or PARTITION BY
  std::vector<ast::Expression> calls_;    // the aggregates or the table functions
  std::vector<ast::SelectItem> items_;    // qualified and without stars
  bool selects_all_ = false;
};

}  // namespace

Result<QueryPlan> analyze_query(const ast::Query& query, const QueryTarget& target,
                                const Environment& environment) {
  TRY_ASSIGN(const Scope constants, constant_scope(environment));
  // A push query with aggregates and without GROUP BY has one group.
  const bool pushes = !target.persistent && (query.emit != ast::Emit::none || constants.ksql5);
  if (pushes && query.group_by.empty() && std::ranges::any_of(query.items, [&](const ast::SelectItem& item) {
        return calls_aggregate(item.expression, environment.functions);
      })) {
    ast::Query total = query;
    total.group_by = {
        {.kind = ast::ExpressionKind::integer_literal, .position = query.position, .integer = 1}};
    return analyze_query(total, target, environment);
  }
  return QueryAnalyzer(query, target, constants, !has_first_plan_version(environment))
      .run(environment.catalog);
}

}  // namespace millrace::sql
