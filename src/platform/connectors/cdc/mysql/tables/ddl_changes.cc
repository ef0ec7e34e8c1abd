// What the clauses of CREATE TABLE and ALTER TABLE make of a table. They do not apply from left to right: each names
// a column by its old name, so `CHANGE a b INT, CHANGE b a INT` swaps two names, while AFTER uses the new names.
#include <fmt/format.h>

#include <algorithm>

#include "base/binary/short_bytes.h"
#include "base/strings/text.h"
#include "platform/connectors/cdc/mysql/tables/charset.h"
#include "platform/connectors/cdc/mysql/tables/ddl.h"

namespace millrace::connectors::cdc::mysql {
namespace {

Error misfit(std::string_view problem, std::string_view name) {
  return Error(ErrorCode::parse_error, fmt::format("{} {}", problem, quoted_name(name)));
}

/// The smallest TEXT or BLOB that holds so many bytes.
const ColumnType* large_type(bool is_text, int64_t bytes) {
  const char* size = bytes < 1 << 8 ? "tiny" : bytes < 1 << 16 ? "" : bytes < 1 << 24 ? "medium" : "long";
  return ColumnType::find(std::string(size) + (is_text ? "text" : "blob"));
}

/// Chooses the type of a string by its character set and length.
void settle_string(ColumnDefinition& column, bool is_mariadb) {
  const int64_t varchar_bytes_max = is_mariadb ? 65532 : 65535;
  if (column.charset == "binary") column.make_binary();
  const bool is_text = column.type->kind == ColumnKind::text;
  if (!is_text) column.charset.clear();
  const int64_t bytes = int64_t{column.length.value_or(0)} * character_bytes_max(column.charset);
  if (column.length && (column.type->is_blob() || bytes > varchar_bytes_max)) {
    column.type = large_type(is_text, bytes);
    column.length.reset();
  }
}

class Alteration {
 public:
  Alteration(const TableDefinition& old, const TableChanges& changes, const DdlEnvironment& environment)
      : old_(old), changes_(changes), environment_(environment) {}

  Result<TableDefinition> apply() && {
    new_.is_versioned = changes_.is_versioned.value_or(old_.is_versioned);
    new_.is_sequence = changes_.is_sequence.value_or(old_.is_sequence);
    TRY(choose_charset());
    TRY(keep_columns());
    TRY(place_columns());
    keep_generated_key_first();
    for (const ColumnEdit& edit : changes_.edits) {
      if (std::ranges::contains(done_edits_, &edit)) continue;
      // Of a column that this statement adds or changes.
      const std::optional<size_t> at = new_.find(edit.column);
      if (edit.is_conditional && !old_.find(edit.column)) continue;
      if (!at) return misfit("there is no column", edit.column);
      TRY(apply_edit(edit, new_.columns[*at]));
    }
    if (new_.columns.empty()) return Error(ErrorCode::parse_error, "the table has no columns");
    for (size_t i = 0; i < new_.columns.size(); ++i) {
      if (new_.find(new_.columns[i].name) != i)
        return misfit("two columns have the name", new_.columns[i].name);
    }
    TRY(keep_indexes());
    for (const IndexClause& clause : changes_.indexes) TRY(add_index(clause));
    finish_indexes();
    change_foreign_keys();
    return std::move(new_);
  }

 private:
  bool is_mariadb() const { return environment_.dialect.server.is_mariadb; }

  Status choose_charset() {
    converted_to_ = changes_.converted_to;
    if (converted_to_ == "default") {
      TRY_ASSIGN(converted_to_, environment_.database_charset());
    }
    new_.charset = !changes_.charset.empty() ? changes_.charset
                   : !converted_to_.empty()  ? converted_to_
                                             : old_.charset;
    if (new_.charset.empty() || new_.charset == "default") {
      TRY_ASSIGN(new_.charset,
                 new_.is_sequence ? Result<std::string>("binary") : environment_.database_charset());
    }
    return {};
  }

  Result<ColumnDefinition> column_of(const ColumnClause& clause) {
    ColumnDefinition column = clause.column;
    if (column.type->kind == ColumnKind::text || !column.labels.empty()) {
      if (column.charset.empty()) column.charset = new_.charset;
      if (!converted_to_.empty() && clause.column.charset != "binary") column.charset = converted_to_;
    } else {
      column.charset.clear();
    }
    if (column.is_string()) settle_string(column, is_mariadb());
    for (const size_t at : clause.encoded_labels) {
      TRY_ASSIGN(column.labels[at], environment_.to_utf8(column.charset, column.labels[at]));
    }
    if (column.charset != "binary") {
      for (std::string& label : column.labels) {
        label.erase(label.find_last_not_of(' ') + 1);
        if (environment_.storable && !is_ascii(label) && column.charset != "utf8mb4") {
          TRY_ASSIGN(label, environment_.storable(column.charset, label));
        }
      }
    }
    for (size_t i = 0; environment_.has_true_labels && i < column.labels.size(); ++i) {
      if (column.labels[i].contains('?')) column.true_labels.push_back(i);
    }
    if (column.type->kind == ColumnKind::timestamp && !environment_.dialect.explicit_defaults_for_timestamp &&
        !column.is_generated) {
      if (!clause.says_null) column.is_nullable = false;
      if (!column.is_nullable && column.default_value.kind == ColumnDefault::Kind::none) {
        // The first one gets the present time, and the others the zero date. Both are 1970 in a schema.
        column.default_value.kind = ColumnDefault::Kind::now;
      }
    }
    if (clause.is_compressed && !column.is_nullable && column.default_value.kind == ColumnDefault::Kind::none)
      column.default_value.kind = ColumnDefault::Kind::text;
    TRY_ASSIGN(column.default_value, stored_default(column, column.default_value, environment_));
    return column;
  }

  Status apply_edit(const ColumnEdit& edit, ColumnDefinition& column) {
    done_edits_.push_back(&edit);
    column.name = edit.name.value_or(column.name);
    column.is_invisible = edit.is_invisible.value_or(column.is_invisible);
    if (edit.default_value && !column.is_auto_increment) {
      TRY_ASSIGN(column.default_value, stored_default(column, *edit.default_value, environment_));
    }
    return {};
  }

  /// CONVERT TO keeps the number of characters that fit.
  Status convert(ColumnDefinition& column) {
    if (converted_to_.empty() || column.charset.empty() || column.charset == "binary") return {};
    if (column.type->is_blob()) {
      const int64_t characters = column.bytes_max() / character_bytes_max(column.charset);
      column.type = large_type(true, characters * character_bytes_max(converted_to_));
    }
    // The servers keep the bytes of labels (tests/findings/mysql-convert-to-garbles-enum-labels.sh).
    const bool stays_utf8 = column.charset.starts_with("utf8") && converted_to_.starts_with("utf8");
    if (column.charset != converted_to_ && !stays_utf8 && !std::ranges::all_of(column.labels, is_ascii))
      return misfit("CONVERT TO changes the labels of", column.name);
    column.charset = converted_to_;
    if (column.is_string()) settle_string(column, is_mariadb());
    TRY_ASSIGN(column.default_value, stored_default(column, column.default_value, environment_));
    return {};
  }

  Status keep_columns() {
    for (const DropClause& drop : changes_.dropped_columns) {
      if (!drop.is_conditional && !old_.find(drop.name)) return misfit("there is no column", drop.name);
    }
    for (const ColumnDefinition& old : old_.columns) {
      const auto is_named = [&](const std::string& name) { return same_name(name, old.name); };
      new_names_.emplace_back();
      if (std::ranges::any_of(changes_.dropped_columns, is_named, &DropClause::name)) continue;
      ColumnDefinition column = old;
      if (const auto clause = std::ranges::find_if(changes_.columns, is_named, &ColumnClause::replaces);
          clause != changes_.columns.end()) {
        TRY_ASSIGN(column, column_of(*clause));
        done_clauses_.push_back(&*clause);
      } else {
        TRY(convert(column));
        for (const ColumnEdit& edit : changes_.edits) {
          if (is_named(edit.column)) TRY(apply_edit(edit, column));
        }
      }
      new_names_.back() = column.name;
      new_.columns.push_back(std::move(column));
    }
    return {};
  }

  Status place_columns() {
    for (const ColumnClause& clause : changes_.columns) {
      const std::string& name = clause.column.name;
      const bool is_done = std::ranges::contains(done_clauses_, &clause), is_added = clause.replaces.empty();
      if (clause.is_conditional &&
          (is_added ? old_.find(name) || new_.find(name) : !old_.find(clause.replaces)))
        continue;
      if (is_done && !clause.after) continue;
      TRY_ASSIGN(ColumnDefinition column, column_of(clause));
      if (!is_added) {
        // MariaDB can also change a column that the statement adds.
        const std::optional<size_t> at = new_.find(is_done ? name : clause.replaces);
        if (!at) return misfit("there is no column", clause.replaces);
        new_.columns.erase(new_.columns.begin() + static_cast<ptrdiff_t>(*at));
      }
      size_t place = clause.after ? 0 : new_.columns.size();
      if (clause.after && !clause.after->empty()) {
        const std::optional<size_t> before = new_.find(*clause.after);
        if (!before) return misfit("there is no column", *clause.after);
        place = *before + 1;
      }
      new_.columns.insert(new_.columns.begin() + static_cast<ptrdiff_t>(place), std::move(column));
    }
    return {};
  }

  /// MySQL recognizes the key of sql_generate_invisible_primary_key by its form, also if a user has written it.
  void keep_generated_key_first() {
    if (is_mariadb() || old_.columns.empty()) return;
    const ColumnDefinition& first = old_.columns[0];
    const std::optional<size_t> at = new_.find("my_row_id");
    if (!at || !same_name(first.name, "my_row_id") || !first.is("bigint") || !first.is_invisible ||
        !first.is_auto_increment || !has_index(old_, "PRIMARY") ||
        old_.key_columns() != std::vector{first.name})
      return;
    const auto moved = new_.columns.begin() + static_cast<ptrdiff_t>(*at);
    std::rotate(new_.columns.begin(), moved, moved + 1);
  }

  void change_foreign_keys() {
    const std::string stem = environment_.table + "_ibfk_";
    uint32_t last_number = 0;
    for (const ForeignKey& key : old_.foreign_keys) {
      if (std::string_view name = key.name; take_prefix(name, stem))
        last_number = std::max(last_number, parse_integer<uint32_t>(name).value_or(0));
      const auto is_named = [&](const std::string& name) { return same_name(name, key.name); };
      if (std::ranges::none_of(changes_.dropped_foreign_keys, is_named)) new_.foreign_keys.push_back(key);
    }
    for (ForeignKey key : changes_.foreign_keys) {
      if (key.name.empty()) key.name = stem + std::to_string(++last_number);
      new_.foreign_keys.push_back(std::move(key));
    }
  }

  static bool has_index(const TableDefinition& table, std::string_view name) {
    return std::ranges::any_of(table.indexes,
                               [&](const IndexDefinition& i) { return same_name(i.name, name); });
  }

  Status keep_indexes() {
    // With a primary key, no other index matters.
    for (const DropClause& drop : changes_.dropped_indexes) {
      if (!drop.is_conditional && !has_index(old_, drop.name) && !has_index(old_, "PRIMARY"))
        return misfit("there is no index", drop.name);
    }
    for (IndexDefinition index : old_.indexes) {
      const auto is_named = [&](const std::string& name) { return same_name(name, index.name); };
      if (std::ranges::any_of(changes_.dropped_indexes, is_named, &DropClause::name)) continue;
      for (const auto& [from, to] : changes_.renamed_indexes) {
        if (!is_named(from)) continue;
        index.name = to;
        index.is_implied = false;
        break;
      }
      std::vector<IndexDefinition::Part> parts;
      for (IndexDefinition::Part part : index.parts) {
        const std::optional<size_t> at = old_.find(part.column);
        if (at) part.column = new_names_[*at];
        if (!at || !part.column.empty()) parts.push_back(std::move(part));
      }
      index.parts = std::move(parts);
      if (!index.parts.empty()) new_.indexes.push_back(std::move(index));
    }
    return {};
  }

  static bool serves(const IndexDefinition& index, const IndexDefinition& implied) {
    return index.parts.size() >= implied.parts.size() &&
           std::equal(implied.parts.begin(), implied.parts.end(), index.parts.begin(),
                      [](const auto& a, const auto& b) { return a.column == b.column && b.prefix == 0; });
  }

  Status add_index(const IndexClause& clause) {
    IndexDefinition index = clause.index;
    for (IndexDefinition::Part& part : index.parts) {
      if (part.column.empty()) continue;

      const std::optional<size_t> at = new_.find(part.column);
      if (!at) return misfit("there is no column", part.column);
      part.column = new_.columns[*at].name;
    }
    const std::string base = index.parts[0].column.empty() ? "functional_index" : index.parts[0].column;
    if (clause.is_conditional && has_index(old_, index.name.empty() ? base : index.name) &&
        has_index(new_, index.name.empty() ? base : index.name))
      return {};
    if (index.is_implied &&
        std::ranges::any_of(new_.indexes, [&](const auto& other) { return serves(other, index); }))
      return {};
    std::erase_if(new_.indexes,
                  [&](const IndexDefinition& other) { return other.is_implied && serves(index, other); });
    if (index.name.empty()) {
      index.name = base;
      for (int n = 2; has_index(new_, index.name) || same_name(index.name, "PRIMARY"); ++n)
        index.name = fmt::format("{}_{}", base, n);
    }
    if (new_.indexes.size() >= kIndexesMax) return misfit("there are too many indexes at", index.name);
    new_.indexes.push_back(std::move(index));
    return {};
  }

  void finish_indexes() {
    for (const std::string& name : changes_.period_columns) {
      if (const std::optional<size_t> at = new_.find(name)) new_.columns[*at].is_nullable = false;
    }
    for (IndexDefinition& index : new_.indexes) {
      // The server adds the end of a row's life to each unique index. The rows of the present all have the same.
      if (const auto at = new_.find(index.parts.back().column);
          at && new_.columns[*at].is_row_end && index.parts.size() > 1)
        index.parts.pop_back();
      for (IndexDefinition::Part& part : index.parts) {
        const std::optional<size_t> at = new_.find(part.column);
        if (!at) continue;
        ColumnDefinition& column = new_.columns[*at];
        if (!column.is_string() || (column.length && part.prefix >= *column.length)) part.prefix = 0;
        if (index.name == "PRIMARY") column.is_nullable = false;
      }
    }
    // The server's order, which decides the key of a table without a primary one.
    std::ranges::stable_sort(new_.indexes, {}, [&](const IndexDefinition& index) {
      bool has_null = false, has_prefix = false;
      for (const IndexDefinition::Part& part : index.parts) {
        const std::optional<size_t> at = new_.find(part.column);
        has_null |= !at || new_.columns[*at].is_nullable;
        has_prefix |= part.prefix > 0;
      }
      if (index.name == "PRIMARY") return 0;
      if (!index.is_unique) return 6;
      if (is_mariadb() && index.is_hash) return 5;
      return 1 + (has_null ? 2 : 0) + (has_prefix ? 1 : 0);
    });
  }

  static constexpr size_t kIndexesMax = 256;

  const TableDefinition& old_;
  const TableChanges& changes_;
  const DdlEnvironment& environment_;
  TableDefinition new_;
  std::string converted_to_;
  std::vector<std::string> new_names_;  // for each old column; empty if it is dropped

  std::vector<const ColumnClause*> done_clauses_;
  std::vector<const ColumnEdit*> done_edits_;
};

}  // namespace

Result<TableDefinition> apply_changes(const TableDefinition& table, const TableChanges& changes,
                                      const DdlEnvironment& environment) {
  return Alteration(table, changes, environment).apply();
}

Result<TableDefinition> parse_definition(std::string_view create_table, const DdlEnvironment& environment) {
  DdlStatement statement = parse_ddl(create_table, "", environment.dialect);
  TRY(statement.understood);
  if (statement.kind != DdlStatement::Kind::create_table)
    return Error(ErrorCode::parse_error, "it is not a table");
  if (statement.changes.charset.empty()) statement.changes.charset = "binary";
  return apply_changes({}, statement.changes, environment);
}

}  // namespace millrace::connectors::cdc::mysql
