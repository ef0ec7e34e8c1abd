// FromClause: the inputs and joins of a query. It resolves column names and knows which columns are the key.
#pragma once

#include "platform/sql/planner/query_plan.h"

namespace millrace::sql {

/// The expressions whose value is in one column of the key. A join makes two of them equal.
using KeyAliases = std::vector<ast::Expression>;

/// Except for qualify(), the functions take only qualified expressions.
class FromClause {
 public:
  /// Fills `plan` up to QueryPlan::row, and describes the result so far in it.
  FromClause(QueryPlan& plan, Scope constants) : plan_(plan), constants_(std::move(constants)) {}
  Status analyze(const ast::Query& query, const Catalog& catalog);

  /// Checks the columns and gives each a single spelling, so that equal expressions compare equal. Also
  /// converts the string in `ROWTIME > '2026-01-31'`.
  Result<ast::Expression> qualify(ast::Expression expression);
  /// For the row after the joins. The columns that it resolves are marked as used.
  Scope scope() { return scope_from(0, true); }
  Result<SqlType> type_of(const ast::Expression& expression);

  /// The columns of `*` or `qualifier.*`, each with its name as the alias.
  Result<std::vector<ast::SelectItem>> expand(const ast::SelectItem& star, bool persistent) const;
  /// The name of a selected column: ALIAS_NAME if several inputs have it.
  std::string result_name(const ast::Expression& column) const;
  /// Whether an input has a column of this name.
  bool has_column(std::string_view name) const;

  /// What can be selected as each column of the key.
  const std::vector<KeyAliases>& key() const { return key_; }
  /// Whether the records already have these values as their key.
  bool has_key(const std::vector<ast::Expression>& values) const;

 private:
  struct Member {
    std::string alias;
    SourcePtr source;
    std::vector<SqlField> slots;
    size_t first_slot;
  };
  struct JoinSides {
    ast::Expression left;
    ast::Expression right;
  };

  Status add_input(const ast::Relation& relation, const Catalog& catalog);
  Result<size_t> find_member(const std::string& qualifier, Position position) const;
  ast::Expression column_of(const Member& member, std::string name, Position position = {}) const;
  std::vector<KeyAliases> key_of(const Member& member) const;
  Status qualify_in_place(ast::Expression& expression);
  Status qualify_column(ast::Expression& column) const;
  Error unknown_column(const ast::Expression& column, std::span<const Member> candidates) const;
  Status convert_time_strings(ast::Expression& comparison) const;
  Scope scope_from(size_t first_slot, bool marks);

  // In joins.cc.
  Status add_join(const ast::Join& join);
  Result<JoinSides> split_condition(const ast::Join& join);
  Status compare_as_row_keys(JoinSides& sides);
  Result<PlanJoin::Method> choose_method(const ast::Join& join, const JoinSides& sides, bool left_keyed,
                                         bool right_keyed) const;
  void adopt_join_key(const ast::Join& join, const JoinSides& sides, bool left_keyed);

  QueryPlan& plan_;
  const Scope constants_;
  bool joined_ = false;
  bool has_window_clause_ = false;
  bool has_emit_clause_ = false;
  std::vector<Member> members_;
  std::vector<KeyAliases> key_;
  std::vector<KeyAliases> exact_key_;  // without the sides that an outer join can set to NULL
  std::string synthetic_key_;          // the name of a join's key that is no column of an input
  size_t synthetic_join_ = 0;          // index into QueryPlan::joins
  size_t qualified_bytes_ = 0;
};

Result<Formula> compile_formula(const ast::Expression& expression, const Scope& scope,
                                const std::optional<SqlType>& type = std::nullopt);
/// Refuses types that have no reliable equality of bytes.
Status check_key_type(const SqlType& type, Position position);

}  // namespace millrace::sql
