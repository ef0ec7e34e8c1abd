#include "platform/connectors/iceberg/verifier.h"

#include <fmt/ranges.h>

#include "base/binary/byte_reader.h"
#include "base/binary/endian.h"
#include "base/strings/json_string.h"
#include "platform/connectors/iceberg/router.h"
#include "platform/connectors/iceberg/row_shaper.h"

namespace millrace::connectors::iceberg {
namespace {

/// `key` is from append_key_part().
std::string key_text(std::span<const Field> id_columns, std::string_view key) {
  std::string text;
  ByteReader parts{key};
  for (const Field& column : id_columns) {
    const std::string_view part = parts.text(static_cast<uint64_t>(parts.signed_varint()));
    const bool is_number = part.size() == 8 && (column.type < Type::string || column.type == Type::decimal);
    text.append(text.empty() ? "" : ", ").append(column.name) += '=';
    text += is_number ? std::to_string(load_be<int64_t>(as_bytes(part).data()) ^ INT64_MIN)
            : column.type == Type::string ? json_quoted(part)
                                          : fmt::format("0x{:02x}", fmt::join(as_bytes(part), ""));
  }
  return text;
}

class TableVerifier final : public connect::SinkVerifier {
 public:
  TableVerifier(Settings settings, connect::SinkContext& context)
      : settings_(std::move(settings)), context_(context), environment_{settings_, context} {}

  Status start() { return environment_.catalog.connect(); }

  Status describe(const connect::Record& record, const connect::VisitRow& visit) override {
    TRY_ASSIGN(const std::optional<Change> asked, change_of(record, settings_));
    if (!asked) return {};
    const Change& change = *asked;
    for (const std::string_view name : router_.tables_of(record, change)) {
      TRY_ASSIGN(Compared* const compared, table_named(name, change));
      TRY(describe(*compared, change, visit));
    }
    return {};
  }

  Status scan(const connect::VisitRow& visit) override {
    for (auto& [name, compared] : tables_) {
      if (compared.shaper.shape()) TRY(scan(compared, visit));
    }
    return {};
  }

  /// The table keeps the offsets of these records under a topic of their own, or the task would skip them.
  Status repair(std::span<const connect::Record> records) override {
    const client::TopicPartition where{"millrace-repair", 0};
    std::vector<client::FetchedRecord> fetched(records.size());
    std::vector<connect::Record> copies(records.begin(), records.end());
    repair_offset_ = std::max(repair_offset_, context_.wall_ms() * 1000);
    for (size_t i = 0; i < copies.size(); ++i) {
      fetched[i].offset = repair_offset_++;
      copies[i].origin = {&where, &fetched[i]};
    }
    TRY_ASSIGN(const auto task, make_task(settings_, context_));
    TRY(task->put(copies));
    return task->flush();
  }

 private:
  struct Compared {
    Compared(const std::string& name, Environment& environment) : table(name, environment) {}

    Table table;
    RowShaper shaper{table};
  };

  Result<Compared*> table_named(std::string_view name, const Change& change) {
    constexpr size_t kComparedTablesMax = 10'000;
    auto found = tables_.find(name);
    if (found == tables_.end()) {
      if (!is_table_name(std::string(name)))
        return Error(ErrorCode::invalid_record, "a record names no valid table");
      if (tables_.size() == kComparedTablesMax)
        return Error(ErrorCode::limit_exceeded, "there are too many tables");
      found = tables_.try_emplace(std::string(name), std::string(name), environment_).first;
      TRY(found->second.table.refresh());
    }
    Compared& compared = found->second;
    if (!compared.table.exists())
      return Error(ErrorCode::not_found, fmt::format("the table {} does not exist", name));
    if (!compared.shaper.shape()) TRY(compared.shaper.follow_table(change));
    return &compared;
  }

  Status describe(Compared& compared, const Change& change, const connect::VisitRow& visit) {
    RowShaper& shaper = compared.shaper;
    const auto remove = [&](const std::string& key) {
      row_.start(connect::ComparableRow::Kind::deletion, compared.table.name());
      row_.key = key_text(shaper.id_columns(), key);
      return visit(row_);
    };
    if (change.row.value.is_null()) {
      TRY_ASSIGN(const std::string key, shaper.deleted_key(change));
      return remove(key);
    }
    const Result<std::string> old = shaper.key_of(change.before);
    TRY_ASSIGN(const ShapedRow* const shaped, shaper.shape_row(change));
    if (old && *old != shaped->key) TRY(remove(*old));
    row_.start(connect::ComparableRow::Kind::row, compared.table.name());
    row_.key = key_text(shaper.id_columns(), shaped->key);
    for (size_t i = 0; const Field& column : shaper.shape()->row.children) add(column, shaped->row[i++]);
    return visit(row_);
  }

  Status scan(Compared& compared, const connect::VisitRow& visit) {
    Table& table = compared.table;
    const std::vector<Field>& id_columns = compared.shaper.id_columns();
    TRY(table.refresh());
    std::vector<Field> columns = id_columns;
    for (const Field& column : table.metadata().row.children) {
      if (column.type < Type::structure) {
        columns.push_back(column);
      } else {
        notes.insert(fmt::format("The column {} of {} was not compared, because it is nested.", column.name,
                                 table.name()));
      }
    }
    const std::optional<int64_t> head = table.metadata().head;
    if (!head) return {};
    TRY_ASSIGN(const std::vector<Manifest> manifests,
               read_manifest_list(table.storage(), table.metadata().snapshots.at(*head)));
    std::string key;
    return RowFinder(table, id_columns)
        .visit_rows(manifests, columns, [&](std::span<const serde::Value> values) {
          key.clear();
          for (size_t i = 0; i < id_columns.size() && !values[i].is_null(); ++i)
            append_key_part(id_columns[i].type, values[i], key);
          row_.start(connect::ComparableRow::Kind::row, table.name());
          row_.key = key_text(id_columns, key);
          for (size_t i = id_columns.size(); i < columns.size(); ++i) add(columns[i], values[i]);
          return visit(row_);
        });
  }

  void add(const Field& column, serde::Value value) {
    if (column.type >= Type::structure) return;
    if (value.is_null()) return row_.add(column.name, std::nullopt);
    bytes_.clear();
    if (value.kind() != serde::Kind::real) {
      append_key_part(column.type, value, bytes_);
    } else {
      bytes_ = column.type == Type::float32 ? fmt::format("{}", static_cast<float>(value.as_real()))
                                            : fmt::format("{}", value.as_real());
    }
    row_.add(column.name, bytes_);
  }

  const Settings settings_;
  connect::SinkContext& context_;
  Environment environment_;
  Router router_{settings_};
  std::map<std::string, Compared, std::less<>> tables_;
  connect::ComparableRow row_;
  std::string bytes_;
  int64_t repair_offset_ = 0;
};

}  // namespace

Result<std::unique_ptr<connect::SinkVerifier>> make_verifier(Settings settings,
                                                             connect::SinkContext& context) {
  if (!settings.upserts)
    return Error(ErrorCode::invalid_config,
                 "the sink appends rows without a key, so they cannot be compared");
  settings.evolves = false;
  auto verifier = std::make_unique<TableVerifier>(std::move(settings), context);
  TRY(verifier->start());
  return std::unique_ptr<connect::SinkVerifier>(std::move(verifier));
}

}  // namespace millrace::connectors::iceberg
