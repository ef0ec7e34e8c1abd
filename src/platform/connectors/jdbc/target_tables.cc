#include "platform/connectors/jdbc/target_tables.h"

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::connectors::jdbc {
namespace {

/// The first field without a column.
const Layout::Field* missing_field(const Layout& layout, std::span<const database::Column> columns) {
  const auto found = std::ranges::find_if(layout.fields, [&](const Layout::Field& field) {
    return find_column(columns, field.type.column.name) == nullptr;
  });
  return found == layout.fields.end() ? nullptr : &*found;
}

}  // namespace

WriteRules WriteRules::of(const database::TableConstraints& constraints, database::Operation operation,
                          std::span<const database::Column> written, size_t key_count,
                          std::span<const database::Column> all) {
  const std::span<const database::Column> key = written.first(key_count);
  const auto key_is_in = [&](const std::vector<std::string>& names) {
    return std::ranges::all_of(
        key, [&](const database::Column& c) { return std::ranges::contains(names, c.name); });
  };
  const auto is_generated = [&](const std::string& name) {
    const database::Column* column = find_column(all, name);
    return column != nullptr && column->auto_increment && find_column(written, name) == nullptr;
  };
  WriteRules rules;
  bool key_is_unique = false;
  for (const std::vector<std::string>& unique : constraints.unique_keys) {
    if (key_count > 0 && key_is_in(unique)) {
      key_is_unique |= unique.size() == key_count;
    } else {
      rules.has_second_key |= std::ranges::none_of(unique, is_generated);
    }
  }
  rules.keeps_written_rows = key_is_unique && !constraints.has_triggers && !constraints.has_foreign_keys;
  const bool are_independent = key_is_unique && !rules.has_second_key;
  if (constraints.has_triggers || (!are_independent && operation != database::Operation::insert))
    return rules;
  // A delete can cascade back into this table only through a foreign key of its own.
  const bool may_reorder =
      are_independent && !constraints.has_foreign_keys && key_is_in(constraints.exact_columns);
  rules.batching = may_reorder ? Batching::by_key : Batching::in_order;
  return rules;
}

bool Layout::fits(const Change& change) const {
  if (change.key_count != key_count || change.table != table_text) return false;
  if (change.kind != Change::Kind::remove &&
      (change.fields.size() != fields.size() || change.is_partial != is_partial))
    return false;
  for (size_t i = 0; i < change.fields.size(); ++i) {
    if (change.fields[i].datum.schema != fields[i].schema ||
        change.fields[i].name != fields[i].type.column.name)
      return false;
  }
  return true;
}

Result<std::unique_ptr<Layout>> TargetTables::lay_out(const Change& change) {
  auto layout = std::make_unique<Layout>();
  layout->table_text = change.table;
  layout->table = table_name(change.table);
  // PostgreSQL cuts a name, so topics that differ only in their ends would share a table.
  if (settings_.login.address.product == database::Product::postgresql && layout->table.name.size() > 63)
    return Error(ErrorCode::invalid_config,
                 fmt::format("the name of the table {} has more than 63 bytes: shorten it with RegexRouter",
                             layout->table.text()));
  layout->key_count = change.key_count;
  layout->is_partial = change.is_partial;
  for (const auto& [name, datum] : change.fields)
    layout->fields.push_back({FieldType::of(name, datum.schema, settings_), datum.schema});
  // The source can rename or drop a column, or allow NULL in it, and the sink never alters one.
  for (Layout::Field& field : layout->fields) field.type.column.nullable |= change.is_event;
  if (settings_.key_mode == KeyMode::kafka && change.key_count == 3) {
    constexpr database::SqlType kTypes[] = {database::SqlType::text, database::SqlType::int32,
                                            database::SqlType::int64};
    for (size_t i = 0; i < 3; ++i) layout->fields[i].type.column.type = kTypes[i];
  }

  if (tables_.size() >= kTablesMax) tables_.clear();
  if (!tables_.contains(change.table)) TRY(check_has_one_name(change.table, layout->table));
  Table& table = tables_[change.table];
  const auto is_lacking = [&] {
    return table.columns.empty() || missing_field(*layout, table.columns) != nullptr;
  };
  // A column that was made narrower would round values without an error.
  const bool is_old = std::abs(wall_ms_ - table.described_ms) >= kConstraintsAgeMaxMs;
  if (table.generation != generation_ && (is_old || is_lacking())) TRY(describe(layout->table, table));
  if (table.columns.empty() && change.is_table_guessed) {
    trace_.warn("a tombstone without a change event is skipped, because there is no table {}",
                layout->table.text());
    return std::unique_ptr<Layout>();
  }
  if (table.columns.empty() && !settings_.creates)
    return Error(ErrorCode::invalid_config,
                 fmt::format("the table {} does not exist: create it, or set {}", layout->table.text(),
                             settings_.is_debezium ? "schema.evolution=basic" : "auto.create=true"));
  if (table.columns.empty() && change.kind != Change::Kind::write) return std::unique_ptr<Layout>();
  if (table.columns.empty()) TRY(extend(*layout, table));
  while (const Layout::Field* field = missing_field(*layout, table.columns)) {
    if (!settings_.evolves)
      return Error(ErrorCode::invalid_record,
                   fmt::format("the table {} has no column {}: add it, leave the field out, or set {}",
                               layout->table.text(), bounded_text(field->type.column.name),
                               settings_.is_debezium ? "schema.evolution=basic" : "auto.evolve=true"));
    TRY(extend(*layout, table));
  }

  for (Layout::Field& field : layout->fields) {
    const database::Column& column = *find_column(table.columns, field.type.column.name);
    if (std::ranges::count(layout->columns, column.name, &database::Column::name) > 0)
      return Error(ErrorCode::invalid_record, fmt::format("two fields belong to the column {}", column.name));
    const size_t position = layout->columns.size();
    const bool is_key = position < layout->key_count;
    // A column that is not for times may already have such keys, as the numbers that they are in the records.
    if (position < change.key_count && change.type_sources[position] >= connect::KeyTypes::Source::row &&
        !holds_times(column))
      field.type = FieldType::of(field.type.column.name, nullptr, settings_);
    const bool may_round = std::ranges::contains(settings_.rounded_columns, "*") ||
                           std::ranges::contains(settings_.rounded_columns, column.name);
    field.checks_digits = (is_key || !may_round) && can_lose_precision(field.type.column.type, column);
    layout->columns.push_back(column);
  }
  layout->generation = table.generation;
  const auto lacking = std::ranges::find_if(table.columns, [&](const database::Column& column) {
    return !column.nullable && !column.has_default && find_column(layout->columns, column.name) == nullptr;
  });
  if (lacking != table.columns.end()) layout->lacking_column = lacking->name;
  layout->must_update = change.is_partial && settings_.operation == database::Operation::upsert &&
                        !layout->lacking_column.empty();
  TRY(add_retired_columns(change, table, *layout));
  TRY(read_constraints(*layout, table));
  layout->rules = WriteRules::of(table.constraints, settings_.operation, layout->columns, layout->key_count,
                                 table.columns);
  return layout;
}

Status TargetTables::add_retired_columns(const Change& change, const Table& table, Layout& layout) {
  if (change.captured_row == nullptr || settings_.operation == database::Operation::insert) return {};
  // The row can have fields that the change leaves out, such as an unchanged large value.
  std::set<const database::Column*> in_row;
  for (const serde::Field& field : change.captured_row->non_null().fields)
    in_row.insert(find_column(table.columns, field.name));
  std::vector<database::Column> absent;
  for (const database::Column& column : table.columns) {
    if (column.nullable && !in_row.contains(&column) && find_column(layout.columns, column.name) == nullptr)
      absent.push_back(column);
  }
  TRY_ASSIGN(const std::vector<database::Column> retired,
             source_columns_.find_retired(change.topic, layout.table, layout.columns, absent));
  layout.columns.insert(layout.columns.end(), retired.begin(), retired.end());
  return {};
}

/// PostgreSQL's tables have no third part, so the topics `test.public.t` and `shop.public.t` would share one.
Status TargetTables::check_has_one_name(const std::string& text, const database::TableName& table) const {
  if (settings_.login.address.product != database::Product::postgresql || std::ranges::count(text, '.') < 2)
    return {};
  for (const auto& [other, known] : tables_) {
    if (table_name(other).text() == table.text())
      return Error(
          ErrorCode::invalid_config,
          fmt::format("{} and {} would both be the table {}: give them other names, or the same one, with "
                      "RegexRouter",
                      other, text, table.text()));
  }
  return {};
}

Status TargetTables::check_one_source(const Change& change) {
  if (!change.is_event || (change.topic == claimed_topic_ && change.table == claimed_table_)) return {};
  // A name that is fixed, or that a transform has chosen, merges tables on purpose.
  const std::string& format = settings_.table_format;
  if (format.contains("${source.table}") && !format.contains("${topic}") &&
      !settings_.tables_of_topics.contains(change.topic))
    TRY(source_columns_.claim_table(change.topic, table_name(change.table), format));
  claimed_topic_ = change.topic;
  claimed_table_ = change.table;
  return {};
}

Result<bool> TargetTables::refresh(const Layout& layout) {
  Table& table = tables_[layout.table_text];
  if (table.generation != generation_) TRY(describe(layout.table, table));
  return layout.generation != generation_;
}

Status TargetTables::read_constraints(const Layout& layout, Table& table) {
  const auto key = std::span(layout.columns).first(layout.key_count);
  std::vector<std::string> names;
  for (const database::Column& column : key) names.push_back(column.name);
  const bool is_recent =
      table.constraints_read_ms && std::abs(wall_ms_ - *table.constraints_read_ms) < kConstraintsAgeMaxMs;
  if (is_recent && table.key == names) return {};
  Result<database::TableConstraints> found = connection_.constraints(layout.table, key);
  if (!found.ok() && connect::is_transient(found.error())) return found.error();
  // Other servers speak these protocols, too, and have other catalogs.
  if (!found.ok() && !table.constraints_read_ms)
    trace_.warn("the rows of {} are written one by one, because its constraints cannot be read: {}",
                layout.table.text(), found.error().message);
  table.constraints = found.ok() ? std::move(*found) : database::TableConstraints();
  table.key = std::move(names);
  table.constraints_read_ms = wall_ms_;
  return {};
}

std::string TargetTables::stored_name(std::string_view name) const {
  return settings_.keeps_case ? std::string(name) : connection_.folded(name);
}

database::TableName TargetTables::table_name(std::string_view text) const {
  const database::Product product = settings_.login.address.product;
  const auto take_last = [&] {
    const size_t dot = product == database::Product::sqlite ? text.npos : text.rfind('.');
    const std::string_view part = text.substr(dot + 1);
    text = text.substr(0, dot == text.npos ? 0 : dot);
    return stored_name(part);
  };
  database::TableName name{.name = take_last()};
  if (product != database::Product::mysql) name.schema = take_last();
  if (product != database::Product::postgresql) name.catalog = take_last();  // a session has only one
  return name;
}

database::TableName TargetTables::offsets_table() const {
  if (settings_.offsets_table == kNoOffsetsTable) return {};
  database::TableName name = table_name(settings_.offsets_table);
  name.name = connection_.folded(name.name);
  return name;
}

Status TargetTables::describe(const database::TableName& name, Table& table) {
  TRY_ASSIGN(table.columns, connection_.describe(name));
  table.generation = generation_;
  table.described_ms = wall_ms_;
  return {};
}

/// Creates the table, or adds the first missing column.
Status TargetTables::extend(const Layout& layout, Table& table) {
  const Layout::Field* missing = missing_field(layout, table.columns);
  const bool is_new = table.columns.empty();
  std::string sql =
      fmt::format("{} TABLE {} ", is_new ? "CREATE" : "ALTER", connection_.quoted(layout.table));
  if (is_new) {
    std::string key;
    for (size_t i = 0; i < layout.fields.size(); ++i) {
      TRY_ASSIGN(const std::string column, definition(layout, i, true));
      sql += (i == 0 ? "(" : ", ") + column;
      if (i < layout.key_count)
        key += (i == 0 ? "" : ", ") + connection_.quoted(stored_name(layout.fields[i].type.column.name));
    }
    sql += key.empty() ? ")" : ", PRIMARY KEY (" + key + "))";
  } else {
    TRY_ASSIGN(const std::string column,
               definition(layout, static_cast<size_t>(missing - layout.fields.data()), false));
    sql += "ADD " + column;
  }
  const Status changed = connection_.execute(sql);
  if (changed.ok()) trace_.info("{}", sql);
  if (!changed.ok() && connect::is_transient(changed.error())) return changed;
  TRY(describe(layout.table, table));
  if (find_column(table.columns, missing->type.column.name) != nullptr) return {};  // perhaps by another task
  return Error(
      ErrorCode::invalid_config,
      fmt::format("{}: {}", sql,
                  changed.ok() ? "the database has shortened or changed a name" : changed.error().message));
}

Result<std::string> TargetTables::definition(const Layout& layout, size_t index, bool is_new_table) const {
  const database::Column& column = layout.fields[index].type.column;
  if (column.type == database::SqlType::other)
    return Error(
        is_new_table ? ErrorCode::invalid_config : ErrorCode::invalid_record,
        fmt::format("the field {} has no schema, so its column cannot be created: create it in the table {}",
                    bounded_text(column.name), layout.table.text()));
  const bool is_key = index < layout.key_count;
  return fmt::format("{} {}{}", connection_.quoted(stored_name(column.name)),
                     connection_.type_name(column, is_key),
                     is_new_table && (is_key || !column.nullable) ? " NOT NULL" : "");
}

}  // namespace millrace::connectors::jdbc
