#include "platform/sql/planner/inserts.h"

#include <algorithm>

#include "platform/sql/execution/steps.h"
#include "platform/sql/formats/row_codec.h"
#include "platform/sql/planner/dialect.h"
#include "platform/sql/planner/messages.h"
#include "platform/sql/planner/query_plan.h"
#include "platform/sql/planner/settings.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {
namespace {

Result<std::vector<size_t>> listed_slots(const ast::Statement& statement, const Source& source) {
  std::vector<size_t> slots;
  std::vector<std::string> names;
  for (const Column& column : source.columns) names.push_back(column.name);
  if (statement.column_names.empty()) {
    // The order of SELECT *, wherever the key was declared.
    slots = slots_of(source, serde::RecordPart::key);
    if (statement.kind != ast::StatementKind::assert_tombstone)
      std::ranges::copy(slots_of(source, serde::RecordPart::value), std::back_inserter(slots));
  }
  for (const ast::Name& name : statement.column_names) {
    const std::optional<size_t> slot = find_slot(source, name.text);
    if (!slot)
      return refusal(name.position, "Column name `{}` does not exist.{}", name.text,
                     suggest_name(name.text, names));
    if (std::ranges::contains(slots, *slot))
      return refusal(name.position, "The column `{}` is listed twice.", name.text);
    slots.push_back(*slot);
  }
  if (slots.size() == statement.values.size()) return slots;
  return refusal(statement.position, "Expected a value for each of {} columns, but got {} values.",
                 slots.size(), statement.values.size());
}

}  // namespace

Result<ListedValues> evaluate_values(const ast::Statement& statement, const Source& source,
                                     const Environment& environment, Arena& arena) {
  const std::vector<SqlField> layout = row_layout(source);
  ListedValues listed{.row = std::vector<Value>(layout.size())};
  TRY_ASSIGN(listed.slots, listed_slots(statement, source));
  TRY_ASSIGN(const Scope constants, constant_scope(environment));
  RowContext context({}, arena);
  for (size_t i = 0; i < listed.slots.size(); ++i) {
    const SqlField& column = layout[listed.slots[i]];
    const Result<Value> value = evaluate_constant(statement.values[i], column.type, constants, context);
    if (!value)
      return Error(value.code(), fmt::format("{} (for the column `{}`)", value.error().message, column.name));
    listed.row[listed.slots[i]] = *value;
  }
  return listed;
}

Result<SourcePtr> insert_target(const ast::Name& name, const Catalog& catalog) {
  TRY_ASSIGN(SourcePtr source, catalog.source(name));
  if (is_system_topic(source->topic))
    return refusal(name.position, "Cannot insert values into the system topic '{}'.", source->topic);
  if (!source->read_only && !source->windowed()) return source;
  return refusal(name.position, "Cannot insert values into the {} {} {}.",
                 source->read_only ? "read-only" : "windowed", source->noun(), quote_name(name.text));
}

Inserter::Inserter(SourcePtr target, const SchemasPtr& schemas)
    : target_(std::move(target)),
      key_(make_codec(target_->key, schemas)),
      value_(make_codec(target_->value, schemas)) {}

Inserter::~Inserter() = default;

Result<InsertedRecord> Inserter::from_values(const ast::Statement& statement,
                                             const Environment& environment) {
  arena_.reset();
  TRY_ASSIGN(const ListedValues listed, evaluate_values(statement, *target_, environment, arena_));
  for (const size_t slot : listed.slots) {
    if (slot >= kFirstColumnSlot && target_->columns[slot - kFirstColumnSlot].is_header())
      return refusal(statement.position, "Cannot insert into the read-only column `{}`.",
                     target_->columns[slot - kFirstColumnSlot].name);
  }
  Result<InsertedRecord> inserted = from_row(listed.row);
  if (inserted.code() == ErrorCode::invalid_argument)
    return error_at(statement.position, inserted.error().message);
  return inserted;
}

Result<InsertedRecord> Inserter::from_json(std::string_view object) {
  if (!json_) json_ = make_strict_json_codec(SqlType::structure(row_layout(*target_)));
  arena_.reset();
  const Result<Value> row = json_->decode(as_bytes(object), arena_);
  if (!row || row->is_null()) return error_at({}, row ? "A row must be a JSON object." : row.error().message);
  return from_row(row->items());
}

Result<InsertedRecord> Inserter::from_row(std::span<const Value> given) {
  std::vector<Value> row(given.begin(), given.end());
  if (!target_->key_field.empty()) {
    const size_t field = *find_slot(*target_, target_->key_field);
    Value& key = row[*find_slot(*target_, kRowKey)];
    if (key.is_null() && !row[field].is_null())
      key = key_text({&row_layout(*target_)[field], 1}, {&row[field], 1}, arena_);
  }
  for (size_t slot = kRowPartitionSlot; slot < row.size(); ++slot) {
    const Column* column = slot < kFirstColumnSlot ? nullptr : &target_->columns[slot - kFirstColumnSlot];
    if (!row[slot].is_null() && (column == nullptr || column->is_header()))
      return refusal({}, "Cannot insert into the read-only column `{}`.", row_layout(*target_)[slot].name);
    if (row[slot].is_null() && column != nullptr && column->role == ast::ColumnRole::primary_key)
      return refusal({}, "A value for the primary key column `{}` is required.", column->name);
  }
  InsertedRecord inserted;
  if (!row[kRowTimeSlot].is_null()) inserted.timestamp_ms = row[kRowTimeSlot].as_integer();
  if (inserted.timestamp_ms.value_or(0) < 0) return refusal({}, "ROWTIME must not be negative.");
  const auto encode = [&](const Encoding& encoding, RowCodec& codec, std::optional<Bytes>& out) -> Status {
    std::vector<Value> columns;
    for (const size_t slot : slots_of(*target_, encoding.part)) columns.push_back(row[slot]);
    if (is_null_row(encoding, columns)) return {};
    const Status written = codec.encode(Value::record(columns), out.emplace());
    if (written.code() != ErrorCode::invalid_record) return written;
    return refusal({}, "Could not serialize the {}: {}", serde::part_name(encoding.part),
                   written.error().message);
  };
  TRY(encode(target_->key, *key_, inserted.key));
  TRY(encode(target_->value, *value_, inserted.value));
  return inserted;
}

}  // namespace millrace::sql
