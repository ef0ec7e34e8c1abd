#include "platform/connectors/cdc/recorder.h"

#include <random>

#include "platform/connect/api/change_event.h"

namespace millrace::connectors::cdc {
namespace {

using connect::Datum;
using connect::Header;

/// In `source.version`: the release whose records these are.
constexpr std::string_view kRecordsVersion = "3.7.1.Millrace";
constexpr size_t kSourceFields = 9;
constexpr size_t kEnvelopeSource = 2;
/// While the stream is behind, a batch is full after a row and before its commit. After so many, one ends at a commit:
/// transaction.boundary=connector and blocking snapshots wait for that.
constexpr int kSplitBatchesMax = 16;

std::string random_uuid() {
  std::random_device device;
  return fmt::format("{:08x}-{:04x}-4{:03x}-a{:03x}-{:04x}{:08x}", device(), device() >> 16, device() >> 20,
                     device() >> 20, device() >> 16, device());
}

bool same_at(std::span<const size_t> columns, Row a, Row b) {
  return std::ranges::all_of(columns, [&](size_t i) { return a[i] == b[i]; });
}

}  // namespace

Result<std::unique_ptr<Recorder>> Recorder::make(const service::Options& options, connect::Context& context,
                                                 const Product& product) {
  TRY_ASSIGN(TableRules rules, TableRules::read(options, product));
  std::unique_ptr<Recorder> recorder(new Recorder(options, context, product, std::move(rules)));
  for (const std::string& item : options.list("skipped.operations")) {
    if (item == "none" || item == "r") continue;  // Debezium accepts `r` and does nothing
    if (item.size() != 1 || item.find_first_not_of("cudt") != std::string::npos)
      return connect::wrong_setting("skipped.operations", "expected some of c, u, d and t, or none");
    recorder->skipped_ += item;
  }
  return recorder;
}

Recorder::Recorder(const service::Options& options, connect::Context& context, const Product& product,
                   TableRules rules)
    : context_(context),
      product_(product),
      rules_(std::move(rules)),
      types_(options, context.schemas(), product.default_time_mode),
      writes_tombstones_(options.flag("tombstones.on.delete")),
      skips_unchanged_(options.flag("skip.messages.without.change")),
      heartbeat_topic_(rules_.topic({options.text("topic.heartbeat.prefix"), rules_.prefix()})),
      transaction_topic_(options.flag("provide.transaction.metadata")
                             ? rules_.topic({rules_.prefix(), options.text("topic.transaction")})
                             : ""),
      run_id_(random_uuid()) {
  make_schemas();
  const auto text = [&](std::string_view value) {
    return Datum{types_.plain(serde::Type::string).schema, Value::string(value)};
  };
  if (options.flag("extended.headers.enabled")) {
    headers_ = {{connect::kServerHeader, text(rules_.prefix())},
                {"__debezium.context.taskId", text("0")},
                {"__debezium.context.connectorName", text(product.name)},
                {"__debezium.context.runId", text(run_id_)}};
  }
}

void Recorder::make_schemas() {
  const Schema* text = types_.plain(serde::Type::string).schema;
  const Schema* number = types_.plain(serde::Type::int64).schema;
  const auto optional = [&](const Schema* schema) { return types_.field(schema, true); };
  const ValueForm phase = types_.named(
      serde::Type::string, "io.debezium.data.Enum",
      {{"allowed", "true,first,first_in_data_collection,last_in_data_collection,last,false,incremental"}});
  std::vector<serde::Field> fields{{"version", text},
                                   {"connector", text},
                                   {"name", text},
                                   {"ts_ms", number},
                                   {"snapshot", types_.field(phase.schema, true, Value::string("false"))},
                                   {"db", text},
                                   {"sequence", optional(text)},
                                   {"ts_us", optional(number)},
                                   {"ts_ns", optional(number)}};
  std::ranges::move(product_.source_fields(types_), std::back_inserter(fields));
  source_schema_ =
      types_.structure(fmt::format("io.debezium.connector.{}.Source", product_.name), std::move(fields), 1);

  block_schema_ = optional(types_.structure(
      "event.block", {{"id", text}, {"total_order", number}, {"data_collection_order", number}}, 1));
  const Schema* collections = types_.schemas().add(
      {.type = serde::Type::array,
       .element = optional(
           types_.structure("event.collection", {{"data_collection", text}, {"event_count", number}}, 1))});
  const std::string common = "io.debezium.connector.common.";
  boundary_key_schema_ = types_.structure(common + "TransactionMetadataKey", {{"id", text}}, 1);
  boundary_schema_ = types_.structure(common + "TransactionMetadataValue",
                                      {{"status", text},
                                       {"id", text},
                                       {"event_count", optional(number)},
                                       {"data_collections", optional(collections)},
                                       {"ts_ms", number}},
                                      1);
  heartbeat_key_schema_ = types_.structure(common + "ServerNameKey", {{"serverName", text}}, 1);
  heartbeat_schema_ = types_.structure(common + "Heartbeat", {{"ts_ms", number}}, 1);
}

void Recorder::use(connect::SourceBatch& batch) {
  batch_ = &batch;
  batch_bytes_ = 0;
  batch_ms_ = 0;
  topic_ = {};
  split_batches_ = transaction_.is_open ? std::min(split_batches_ + 1, kSplitBatchesMax) : 0;
}

bool Recorder::is_full() const {
  // A converter makes several kilobytes of each record, so their number counts as much as their size.
  constexpr size_t kRecordsMax = 512;
  constexpr size_t kBytesMax = 1 << 20;
  return batch_->records.size() >= kRecordsMax || batch_bytes_ >= kBytesMax || !truncations_.empty() ||
         (split_batches_ == kSplitBatchesMax && !transaction_.is_open);
}

Result<std::shared_ptr<const Table>> Recorder::prepare(TableShape shape) {
  TRY_ASSIGN(Table table, rules_.prepare(std::move(shape), types_, source_schema_, block_schema_));
  if (listener.on_prepared) TRY(listener.on_prepared(table));
  return std::make_shared<const Table>(std::move(table));
}

Value Recorder::source_value(const Source& source, std::string_view snapshot) {
  ASSERT(kSourceFields + source.own.size() == source_schema_->fields.size());
  const std::span<Value> fields = arena().values(kSourceFields + source.own.size());
  const int64_t micros = std::clamp(source.unix_micros, INT64_MIN / 1000, INT64_MAX / 1000);
  const Value common[kSourceFields] = {Value::string(kRecordsVersion),
                                       Value::string(product_.name),
                                       Value::string(rules_.prefix()),
                                       Value::integer(micros / 1000),
                                       Value::string(snapshot),
                                       arena().string(source.database),
                                       source.sequence,
                                       Value::integer(micros),
                                       Value::integer(micros * 1000)};
  std::ranges::copy(source.own, std::ranges::copy(common, fields.begin()).out);
  return Value::record(fields);
}

Status Recorder::check_required(const Table& table, Row row) {
  if (row.empty()) return {};
  ASSERT(row.size() == table.shape.columns.size());
  for (const size_t i : table.required_columns) {
    if (row[i].is_null())
      return Error(
          ErrorCode::invalid_record,
          fmt::format("column {}.{} is NOT NULL, and a row has a value that its schema cannot hold; for a "
                      "decimal that is NaN, set decimal.handling.mode to string or double",
                      table.name, table.shape.columns[i].name));
  }
  return {};
}

Value Recorder::key_of(const Table& table, Row row) {
  if (table.key_schema == nullptr || row.empty()) return {};
  const std::span<Value> fields = arena().values(table.key_columns.size());
  for (size_t i = 0; i < fields.size(); ++i) fields[i] = row[table.key_columns[i]];
  return Value::record(fields);
}

Value Recorder::image_of(const Table& table, Row row, std::span<const size_t> unavailable) {
  if (row.empty()) return {};
  const std::span<Value> fields = arena().values(table.value_columns.size());
  for (size_t i = 0; i < fields.size(); ++i) fields[i] = row[table.value_columns[i]];
  for (const auto& [i, mask] : table.masks) {
    // A sink would take the hash or the beginning of a placeholder for a new value.
    if (mask.kind == ColumnMask::Kind::asterisks ||
        std::ranges::count(unavailable, table.value_columns[i]) == 0)
      fields[i] = mask.apply(fields[i], arena());
  }
  return Value::record(fields);
}

std::span<Value> Recorder::add(const Table& table, std::string_view operation, Value key, Value before,
                               Value after, Value source, Value transaction,
                               std::span<const Header> headers) {
  if (batch_ms_ == 0) batch_ms_ = context_.wall_ms();
  if (topic_ != table.topic) topic_ = arena().string(table.topic).as_string();
  const Value fields[] = {before,
                          after,
                          source,
                          transaction,
                          Value::string(operation),
                          Value::integer(batch_ms_),
                          Value::integer(batch_ms_ * 1000),
                          Value::integer(batch_ms_ * 1'000'000)};
  const std::span<Value> envelope = arena().copy(fields);
  if (replaying_ && operation != "r") return envelope;
  batch_->records.push_back({.topic = topic_,
                             .key = {key.is_null() ? nullptr : table.key_schema, key},
                             .value = {table.envelope_schema, Value::record(envelope)},
                             .headers = headers,
                             .lacks_old_row = lacks_old_row_ && (operation == "u" || operation == "d")});
  if (operation == "d" && writes_tombstones_) {
    connect::Record tombstone = batch_->records.back();
    tombstone.value = {};
    batch_->records.push_back(tombstone);
  }
  return envelope;
}

std::span<const Header> Recorder::headers_with(std::string_view name, Datum datum) {
  const std::span<Header> headers = connect::new_headers(arena(), headers_.size() + 1);
  headers[0] = {name, datum};
  std::ranges::copy(headers_, headers.begin() + 1);
  return headers;
}

Result<Value*> Recorder::read(const Table& table, Row row, Value source, size_t bytes) {
  TRY(check_required(table, row));
  batch_bytes_ += bytes;
  return &add(table, "r", key_of(table, row), {}, image_of(table, row), source, {},
              headers_)[kEnvelopeSource];
}

Status Recorder::change(const Change& change, const Source& where, size_t bytes) {
  using enum Change::Operation;
  constexpr size_t kEventBytes = 500;  // of the arena, so that a replay of small rows fills a batch, too
  const Table& table = change.table;
  batch_bytes_ += bytes + kEventBytes;
  TRY(check_required(table, change.before));
  TRY(check_required(table, change.after));
  const std::string_view operation = change.operation == insert   ? "c"
                                     : change.operation == update ? "u"
                                                                  : "d";
  const bool has_both = !change.before.empty() && !change.after.empty();
  const bool moves = has_both && !same_at(table.key_columns, change.before, change.after);
  const bool is_skipped =
      skips(operation[0]) || is_in_snapshot(table) ||
      (skips_unchanged_ && has_both && !moves && same_at(table.value_columns, change.before, change.after));
  listener.on_change(table, &change, !is_skipped && !(moves && skips('c')));
  if (is_skipped) return {};

  const Value source = source_value(where);
  const Value before = image_of(table, change.before),
              after = image_of(table, change.after, change.unavailable);
  const Value key = key_of(table, change.operation == remove ? change.before : change.after);
  lacks_old_row_ = change.before.empty() || !change.is_before_whole;
  if (!moves) {
    add(table, operation, key, before, after, source, count_event(table.name, where), headers_);
    return {};
  }
  const Value old_key = key_of(table, change.before);
  if (!skips('d'))
    add(table, "d", old_key, before, {}, source, count_event(table.name, where),
        headers_with("__debezium.newkey", {table.key_schema, key}));
  if (!skips('c'))
    add(table, "c", key, {}, after, source, count_event(table.name, where),
        headers_with("__debezium.oldkey", {table.key_schema, old_key}));
  return {};
}

Status Recorder::truncate(const Table& table, const Source& source) {
  const bool is_skipped = skips('t') || is_in_snapshot(table);
  listener.on_change(table, nullptr, !is_skipped);
  if (is_skipped) return {};
  if (table.key_schema == nullptr && !replaying_ && listener.on_keyless_truncation)
    TRY(listener.on_keyless_truncation(table.shape.name));
  add(table, "t", {}, {}, {}, source_value(source), count_event(table.name, source), headers_);
  if (table.key_schema == nullptr || replaying_) return {};
  connect::Record event = batch_->records.back();
  batch_->records.pop_back();
  event.topic = truncation_arena_.string(event.topic).as_string();
  event.value.value = truncation_arena_.clone(event.value.value);
  truncations_.push_back({table.shape.name, event});
  return {};
}

void Recorder::forget_truncations() {
  truncations_.clear();
  truncation_arena_.reset();
}

void Recorder::other(std::string_view topic, Datum key, Datum value, size_t bytes, bool has_headers) {
  batch_bytes_ += bytes;
  if (!replaying_)
    batch_->records.push_back({.topic = arena().string(topic).as_string(),
                               .key = key,
                               .value = value,
                               .headers = has_headers ? headers_ : std::span<const Header>()});
}

void Recorder::heartbeat() {
  batch_->records.push_back(
      {.topic = heartbeat_topic_,
       .key = {heartbeat_key_schema_, arena().record({Value::string(rules_.prefix())})},
       .value = {heartbeat_schema_, arena().record({Value::integer(context_.wall_ms())})}});
}

void Recorder::begin(std::string_view id, int64_t unix_ms) {
  transaction_ = {.id = std::string(id), .begin_ms = unix_ms, .is_open = true};
}

Value Recorder::count_event(const std::string& collection, const Source& source) {
  if (transaction_topic_.empty() || !transaction_.is_open) return {};
  if (transaction_.events++ == 0) add_boundary("BEGIN", transaction_.id, {}, {}, transaction_.begin_ms);
  return arena().record(
      {arena().string(source.transaction_id.empty() ? transaction_.id : source.transaction_id),
       Value::integer(transaction_.events), Value::integer(++transaction_.events_by_table[collection])});
}

void Recorder::commit(std::string_view id, int64_t unix_ms) {
  if (transaction_.events > 0) {
    std::vector<Value> tables;
    for (const auto& [name, count] : transaction_.events_by_table)
      tables.push_back(arena().record({arena().string(name), Value::integer(count)}));
    add_boundary("END", id, Value::integer(transaction_.events), Value::array(arena().copy(tables)), unix_ms);
  }
  transaction_ = {};
}

void Recorder::add_boundary(std::string_view status, std::string_view id, Value count, Value tables,
                            int64_t unix_ms) {
  if (replaying_) return;
  const Value own_id = arena().string(id);
  batch_->records.push_back({.topic = transaction_topic_,
                             .key = {boundary_key_schema_, arena().record({own_id})},
                             .value = {boundary_schema_, arena().record({Value::string(status), own_id, count,
                                                                         tables, Value::integer(unix_ms)})}});
}

}  // namespace millrace::connectors::cdc
