// EXPLAIN. The execution plan is a tree with the last step at the top, as in ksqlDB.

#include "base/strings/text.h"
#include "platform/sql/planner/messages.h"
#include "platform/sql/planner/queries.h"
#include "platform/sql/planner/query_plan.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {
namespace {

std::string explained_step(std::string_view name, std::string_view detail, std::string_view inputs = "") {
  std::string text = fmt::format(" > [ {} ] | {}\n", name, detail);
  while (!inputs.empty()) text += fmt::format("  {}\n", take_until(inputs, '\n'));
  return text;
}

std::string formulas_text(const std::vector<Formula>& formulas) {
  std::vector<std::string> texts;
  for (const Formula& formula : formulas) texts.push_back(formula.sql);
  return texts.empty() ? "NULL" : comma_list(texts);
}

std::string explained_input(const PlanInput& input) {
  const Source& source = *input.source;
  std::vector<std::string> read;
  for (size_t i = 0; i < source.columns.size(); ++i) {
    if (input.used[kFirstColumnSlot + i]) read.push_back(quote_name(source.columns[i].name));
  }
  return explained_step("SOURCE", fmt::format("{} {} | Reads: {}", source.noun(), quote_name(source.name),
                                              read.empty() ? "no columns" : comma_list(read)));
}

std::string explained_join(const PlanJoin& join, std::string left, std::string right) {
  constexpr char kKinds[][6] = {"INNER", "LEFT", "RIGHT", "FULL"};
  constexpr char kMethods[][14] = {"stream-stream", "stream-table", "table-table", "foreign-key"};
  if (join.left_key && join.method != PlanJoin::Method::foreign_key)
    left = explained_step("REKEY", join.left_key->sql, left);
  if (join.right_key) right = explained_step("REKEY", join.right_key->sql, right);
  return explained_step("JOIN",
                        fmt::format("{} {} ON {}", kKinds[static_cast<size_t>(join.kind)],
                                    kMethods[static_cast<size_t>(join.method)], join.sql),
                        left + right);
}

/// The steps after the first input, which is described by `tree`.
std::string explained_steps(const QueryPlan& plan, std::string tree) {
  for (size_t i = 0; i < plan.joins.size(); ++i)
    tree = explained_join(plan.joins[i], tree, explained_input(plan.inputs[i + 1]));
  if (plan.where) tree = explained_step("FILTER", plan.where->sql, tree);
  if (!plan.table_functions.empty())
    tree = explained_step("FLAT_MAP", formulas_text(plan.table_functions), tree);
  if (plan.partition_by) tree = explained_step("REKEY", formulas_text(*plan.partition_by), tree);
  if (const std::optional<PlanGrouping>& grouping = plan.grouping) {
    if (!grouping->keys.empty()) tree = explained_step("REKEY", formulas_text(grouping->keys), tree);
    tree = explained_step("AGGREGATE", grouping->sql, tree);
    if (grouping->having) tree = explained_step("FILTER", grouping->having->sql, tree);
  }
  tree = explained_step("PROJECT", fmt::format("Schema: {}", columns_text(plan.columns)), tree);
  return plan.sink ? explained_step("SINK", fmt::format("topic {}", plan.sink->topic), tree) : tree;
}

Explanation explain_lookup(const Selection& selection) {
  const TableLookup& lookup = selection.lookup;
  const std::string store = fmt::format("store {} of {}", lookup.store, lookup.query_id);
  const std::string read =
      !lookup.reads.empty() && !lookup.reads[0].key
          ? explained_step(
                lookup.reads[0].to_key || !lookup.reads[0].from_key.empty() ? "RANGE_SCAN" : "TABLE_SCAN",
                store)
          : explained_step("KEY_LOOKUP", fmt::format("Keys: {} | {}", lookup.reads.size(), store));
  return {.columns = selection.columns,
          .sources = selection.sources,
          .execution_plan = explained_steps(*selection.plan, read)};
}

}  // namespace

Explanation explain(const std::shared_ptr<const QueryPlan>& plan, const std::string& application_id) {
  Explanation explanation{.columns = plan->columns,
                          .sink = plan->sink,
                          .execution_plan = explained_steps(*plan, explained_input(plan->inputs[0]))};
  for (const PlanInput& input : plan->inputs) explanation.sources.push_back(input.source);
  const Result<streams::TopologyPtr> topology = build_topology(plan, application_id, nullptr);
  explanation.topology = topology ? (*topology)->describe() : topology.error().message;
  return explanation;
}

Result<Explanation> explain(const ast::Statement& statement, const Environment& environment) {
  if (statement.kind == ast::StatementKind::query) {
    TRY_ASSIGN(const Selection selection, plan_select(statement.query, environment));
    return selection.kind == Selection::Kind::table_pull ? explain_lookup(selection)
                                                         : explain(selection.plan, "transient");
  }
  if (statement.kind != ast::StatementKind::create_as && statement.kind != ast::StatementKind::insert_select)
    return refusal(statement.position, "EXPLAIN needs a query id or a statement with a SELECT.");
  TRY_ASSIGN(const Prepared prepared, prepare(statement, environment));
  if (prepared.change.skipped) return error_at(statement.position, prepared.change.message);
  return explain(prepared.change.query->plan, prepared.change.query->id);
}

}  // namespace millrace::sql
