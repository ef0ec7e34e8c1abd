#include "platform/connectors/jdbc/sink_verifier.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/connectors/jdbc/comparable.h"
#include "platform/connectors/jdbc/target_tables.h"

namespace millrace::connectors::jdbc {
namespace {

class JdbcSinkVerifier final : public connect::SinkVerifier {
 public:
  JdbcSinkVerifier(SinkSettings settings, std::unique_ptr<database::Connection> connection, bool rounds_times,
                   connect::SinkContext& context)
      : settings_(std::move(settings)),
        connection_(std::move(connection)),
        rounds_times_(rounds_times),
        context_(context),
        tables_(settings_, *connection_, context),
        encoder_(settings_.login.zone) {}

  Status describe(const connect::Record& record, const connect::VisitRow& visit) override {
    using Kind = connect::ComparableRow::Kind;
    if (settings_.key_mode == KeyMode::kafka && record.origin.history->was_restored())
      return Error(ErrorCode::invalid_config,
                   "a table with pk.mode=kafka cannot be verified after a restore of the cluster, because "
                   "its earlier rows have other keys than its later ones");
    TRY(change_.read(record, settings_));
    if (change_.kind == Change::Kind::none) {
      if (change_.skip == Change::Skip::by_setting && !std::exchange(has_skipped_, true))
        leave_out(
            "The sink skips deletes or truncates (see delete.enabled and truncate.enabled), so the table "
            "can have rows that the topic has removed.");
      return {};
    }
    TRY(find_layout());
    if (layout_ == nullptr) return {};
    row_.start(change_.kind == Change::Kind::write    ? Kind::row
               : change_.kind == Change::Kind::remove ? Kind::deletion
                                                      : Kind::truncation,
               table_->first);
    arena_.reset();
    for (size_t i = 0; i < change_.fields.size(); ++i) {
      const database::Column& column = layout_->columns[i];
      TRY_ASSIGN(const database::Parameter value,
                 encoder_.encode(change_.fields[i].datum, layout_->fields[i].type, column, arena_));
      add(table_->second, column, i < layout_->key_count,
          value.kind == database::Parameter::Kind::null ? database::Cell() : value.data,
          layout_->would_round(i, change_.fields[i].datum.value, value.data));
    }
    for (size_t i = layout_->fields.size(); i < layout_->columns.size() && row_.kind == Kind::row; ++i)
      row_.add(layout_->columns[i].name, std::nullopt);
    return visit(row_);
  }

  Status scan(const connect::VisitRow& visit) override {
    for (const auto& [name, table] : compared_) {
      if (table.columns.empty()) continue;
      std::vector<std::string> names;
      for (const database::Column& column : table.columns) {
        // MySQL prints only six digits of a FLOAT.
        const bool is_short =
            product() == database::Product::mysql && column.type == database::SqlType::float32;
        names.push_back(connection_->quoted(column.name) + (is_short ? " + 0e0" : ""));
      }
      TRY(connection_->start(
          fmt::format("SELECT {} FROM {}", fmt::join(names, ", "), connection_->quoted(table.name))));
      while (true) {
        TRY_ASSIGN(const bool has_row, connection_->next());
        if (!has_row) break;
        const std::span<const database::Cell> cells = connection_->row();
        row_.start(connect::ComparableRow::Kind::row, name);
        for (size_t i = 0; i < std::min(cells.size(), table.columns.size()); ++i)
          add(table, table.columns[i], i < table.key_count, cells[i]);
        TRY(visit(row_));
      }
    }
    return {};
  }

  Status repair(std::span<const connect::Record> records) override {
    SinkSettings settings = settings_;
    settings.operation = database::Operation::upsert;
    TRY_ASSIGN(const auto task, make_sink_task(std::move(settings), context_));
    return task->put(records);
  }

 private:
  struct ComparedTable {
    database::TableName name;
    size_t key_count = 0;
    database::TableConstraints constraints{};
    std::vector<database::Column> columns{};  // all that records have written, the key first
  };

  database::Product product() const { return settings_.login.address.product; }

  Status find_layout() {
    constexpr size_t kLayoutsMax = 64;
    if (layout_ != nullptr && layout_->fits(change_)) return {};
    layout_ = nullptr;
    auto known = std::ranges::find_if(layouts_, [&](const auto& layout) { return layout->fits(change_); });
    if (known == layouts_.end()) {
      TRY_ASSIGN(std::unique_ptr<Layout> layout, tables_.lay_out(change_));
      if (layout == nullptr) return {};
      TRY(note_columns(*layout));
      if (layouts_.size() == kLayoutsMax) layouts_.clear();
      known = layouts_.insert(layouts_.end(), std::move(layout));
    }
    layout_ = known->get();
    table_ = &*compared_.find(layout_->table.text());
    return {};
  }

  Status note_columns(const Layout& layout) {
    ComparedTable& table =
        compared_.try_emplace(layout.table.text(), ComparedTable{layout.table}).first->second;
    if (layout.key_count == 0) return {};  // a truncation
    if (table.columns.empty()) table.key_count = layout.key_count;
    table.constraints = tables_.constraints(layout);
    for (size_t i = 0; const database::Column& column : layout.columns) {
      if (find_column(table.columns, column.name) == nullptr) table.columns.push_back(column);
      if (table.key_count != layout.key_count ||
          (i < table.key_count && table.columns[i].name != column.name))
        return Error(ErrorCode::invalid_config,
                     fmt::format("the records for {} have different key fields; name them in pk.fields",
                                 layout.table.text()));
      if (i++ >= layout.key_count && !is_comparable(column))
        respelt_columns[layout.table.text()].insert(column.name);
    }
    return {};
  }

  /// `is_too_precise`: the value keeps all its digits, so it differs from a rounded one in the table.
  void add(const ComparedTable& table, const database::Column& column, bool is_key, database::Cell value,
           bool is_too_precise = false) {
    std::string text;
    const bool has_all_digits =
        product() == database::Product::postgresql || product() == database::Product::mysql;
    if (value)
      text = is_too_precise ? std::string(*value)
                            : comparable_text(*value, column, rounds_times_, has_all_digits);
    if (!is_key) return row_.add(column.name, value ? database::Cell(text) : std::nullopt);
    if (std::ranges::contains(table.constraints.caseless_columns, column.name)) text = lower_case(text);
    if (std::ranges::contains(table.constraints.padded_columns, column.name))
      text.erase(text.find_last_not_of(' ') + 1);
    row_.key.append(row_.key.empty() ? "" : ", ").append(column.name) += '=';
    if (column.type == database::SqlType::binary) {
      row_.key += fmt::format("0x{:02x}", fmt::join(as_bytes(text), ""));
    } else if (!value) {
      row_.key += "NULL";
    } else {
      row_.key += column.type == database::SqlType::text ? json_quoted(text) : text;
    }
  }

  const SinkSettings settings_;
  std::unique_ptr<database::Connection> connection_;
  const bool rounds_times_;
  connect::SinkContext& context_;
  TargetTables tables_;
  FieldEncoder encoder_;
  Change change_;
  std::vector<std::unique_ptr<Layout>> layouts_;
  const Layout* layout_ = nullptr;                                      // of the last record
  const std::pair<const std::string, ComparedTable>* table_ = nullptr;  // likewise
  std::map<std::string, ComparedTable> compared_;
  connect::ComparableRow row_;
  bool has_skipped_ = false;
  serde::Arena arena_;
};

}  // namespace

Result<std::unique_ptr<connect::SinkVerifier>> make_sink_verifier(SinkSettings settings,
                                                                  connect::SinkContext& context) {
  if (settings.key_mode == KeyMode::none)
    return Error(ErrorCode::invalid_config, "the sink writes rows without a key, so they cannot be compared");
  if (settings.operation == database::Operation::update)
    return Error(ErrorCode::invalid_config,
                 "with insert.mode=update the table need not have the rows of the topic");
  settings.creates = settings.evolves = false;
  settings.is_verifying = true;
  TRY_ASSIGN(auto connection, database::Connection::open(settings.login.address, context));
  bool rounds_times = true;
  if (settings.login.address.product == database::Product::mysql) {
    TRY_ASSIGN(const database::Rows modes, connection->query("SELECT VERSION(), @@sql_mode", 2));
    for (const auto& row : modes) {
      const auto has = [&](size_t i, const char* word) { return row[i].contains(word); };
      rounds_times =
          has(0, "MariaDB") ? has(1, "TIME_ROUND_FRACTIONAL") : !has(1, "TIME_TRUNCATE_FRACTIONAL");
    }
  }
  return {
      std::make_unique<JdbcSinkVerifier>(std::move(settings), std::move(connection), rounds_times, context)};
}

}  // namespace millrace::connectors::jdbc
