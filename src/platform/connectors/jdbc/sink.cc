// The task of the JDBC sink. put() returns when its records are committed.
#include <filesystem>

#include "platform/connect/api/change_event.h"
#include "platform/connectors/jdbc/jdbc.h"
#include "platform/connectors/jdbc/options.h"
#include "platform/connectors/jdbc/row_batch.h"
#include "platform/connectors/jdbc/sink_verifier.h"

namespace millrace::connectors::jdbc {
namespace {

/// As in "01/02/2026" and "1.2.26".
bool has_ambiguous_date(serde::Value value, const database::Column& column) {
  if (value.kind() != serde::Kind::string || column.type == database::SqlType::time ||
      column.type == database::SqlType::interval)
    return false;
  const std::string_view text = value.as_string();
  const size_t digits = text.find_first_not_of("0123456789");
  return (digits == 1 || digits == 2) && text.size() > digits + 1 &&
         std::string_view("/.-").contains(text[digits]) &&
         std::isdigit(static_cast<unsigned char>(text[digits + 1])) != 0;
}

class JdbcSinkTask final : public connect::SinkTask {
 public:
  JdbcSinkTask(SinkSettings settings, std::unique_ptr<database::Connection> connection,
               connect::SinkContext& context)
      : settings_(std::move(settings)),
        connection_(std::move(connection)),
        context_(context),
        tables_(settings_, *connection_, context),
        encoder_(settings_.login.zone),
        offsets_(settings_.is_verifying ? database::TableName() : tables_.offsets_table(), *connection_,
                 context),
        witnesses_(settings_, *connection_, tables_, offsets_, context),
        batch_(settings_.operation, *connection_, offsets_, witnesses_, context) {}

  Status put(std::span<const connect::Record> records) override {
    if (!records.empty()) {
      context_.set_activity("writing to the database");
      const Status status = write(records);
      // A table has changed since it was described. The next task describes it again.
      if (status.code() == ErrorCode::not_found) return connect::unavailable(status.error().message);
      TRY(status);
    } else {
      TRY(witnesses_.check_while_idle());
    }
    std::string activity = "waiting for records";
    if (has_skipped_)
      activity += "; deletes or truncates were skipped; see delete.enabled and truncate.enabled";
    if (lone_tombstones_ > 0)
      activity += fmt::format("; tombstones that name no table were skipped ({}), so their rows may remain",
                              lone_tombstones_);
    context_.set_activity(std::move(activity));
    return {};
  }

  void close(const client::Partitions& partitions) override { offsets_.release(partitions); }

 private:
  /// Records without a schema can have any number of layouts.
  static constexpr size_t kLayoutsMax = 64;

  Status write(std::span<const connect::Record> records) {
    tables_.expire(context_.wall_ms());
    TRY(offsets_.claim(records));
    for (const connect::Record& record : records) {
      if (offsets_.has_stored(record)) continue;
      if (layouts_.size() >= kLayoutsMax) TRY(store());
      Status added = add(record);
      TRY(added.code() == ErrorCode::invalid_record ? context_.reject(record, std::move(added).error())
                                                    : added);
    }
    return store();
  }

  Status store() {
    TRY(batch_.store());
    layouts_.clear();
    layout_ = nullptr;
    arena_.reset();
    return {};
  }

  /// What the sink would have to guess to write field `i` of the change; empty if nothing.
  std::string_view doubt_about(size_t i) const {
    const database::Column& column = layout_->columns[i];
    const connect::Datum datum = change_.fields[i].datum;
    const bool is_key = i < change_.key_count;
    if (datum.schema == nullptr && !settings_.has_text_decimals && may_be_base64_decimal(datum.value, column))
      return "this text has no schema, so it can be digits or the Base64 form of a decimal; use a converter "
             "that "
             "keeps schemas, or set decimal.handling.mode=string if all such texts are digits";
    if (!holds_times(column)) return "";
    if (has_ambiguous_date(datum.value, column))
      return "this date does not begin with a year of four digits, so the database would guess the order of "
             "its "
             "parts; send it in ISO 8601, or convert it with the transform TimestampConverter";
    using Source = connect::KeyTypes::Source;
    const Source source = is_key ? change_.type_sources[i] : Source::key;
    if (source == Source::other_row) return connect::kUnknownKeyUnit;
    if (layout_->fields[i].type.guesses_unit(datum.value, column))
      return change_.is_event && datum.schema == nullptr
                 ? connect::kUnknownTimeUnit
                 : "this number has no unit, so it can be seconds, milliseconds or microseconds; name the "
                   "field in "
                   "timestamp.fields.list and its unit in timestamp.precision.mode, or send a logical type";
    if (!change_.is_event) {
      if (source != Source::none || change_.kind != Change::Kind::remove ||
          !encoder_.guesses_zone(datum.value, column))
        return "";
      return "the key of this tombstone has no type, so its timestamp can be UTC or local time; if the rows "
             "have Debezium's types, set the sink's time zone to UTC, and otherwise set "
             "timestamp.fields.list and timestamp.precision.mode";
    }
    if (datum.schema != nullptr || !encoder_.guesses_zone(datum.value, column)) return "";
    return "the change event has no schema, so this timestamp can be UTC or local time; use a converter that "
           "keeps schemas, or set the sink's time zone to UTC";
  }

  Status add(const connect::Record& record) {
    TRY(change_.read(record, settings_));
    const bool is_tombstone = record.value.value.is_null();
    if (change_.kind == Change::Kind::none) {
      has_skipped_ = has_skipped_ || change_.skip == Change::Skip::by_setting;
      if (change_.skip == Change::Skip::without_table) return skip_tombstone(record);
      return {};
    }
    TRY(tables_.check_one_source(change_));
    if (change_.kind == Change::Kind::truncate) TRY(check_truncation(record));
    if (change_.kind == Change::Kind::remove && !is_tombstone)
      last_deletes_[*record.origin.where] = key_checksum(record);
    if (layout_ == nullptr || !layout_->fits(change_)) TRY(find_layout());
    if (layout_ == nullptr) {
      if (change_.is_table_guessed) return skip_tombstone(record);
      return {};
    }

    const size_t count = change_.fields.size();
    auto* values = static_cast<database::Parameter*>(
        static_cast<void*>(arena_.allocate(layout_->columns.size() * sizeof(database::Parameter)).data()));
    std::uninitialized_value_construct(values + count, values + layout_->columns.size());
    for (size_t i = 0; i < count; ++i) {
      const database::Column& column = layout_->columns[i];
      const FieldType& type = layout_->fields[i].type;
      if (const std::string_view doubt = doubt_about(i); !doubt.empty())
        return Error(ErrorCode::invalid_record, fmt::format("column {}: {}", column.name, doubt));
      const Result<database::Parameter> value =
          encoder_.encode(change_.fields[i].datum, type, column, arena_);
      if (!value.ok())
        return Error(ErrorCode::invalid_record,
                     fmt::format("column {}: {}", column.name, value.error().message));
      if (layout_->would_round(i, change_.fields[i].datum.value, value->data))
        return add_if_widened(record, i);
      std::construct_at(values + i, *value);
    }
    batch_.add({&record, layout_, values, change_.kind});
    return {};
  }

  /// For a record whose field `i` has too many digits. The column may have been widened since it was described.
  Status add_if_widened(const connect::Record& record, size_t i) {
    TRY_ASSIGN(const bool is_outdated, tables_.refresh(*layout_));
    if (is_outdated) {
      TRY(make_layout());
      return add(record);
    }
    return Error(
        ErrorCode::invalid_record,
        fmt::format(
            "column {} of the table {} would round the value: {}widen the column{}", layout_->columns[i].name,
            layout_->table.text(),
            holds_times(layout_->columns[i]) || layout_->columns[i].rounds_like == database::SqlType::interval
                ? "send it in ISO 8601 with only the parts that the column has, or "
                : "",
            i < layout_->key_count ? ", which is in the key" : ", or name it in rounded.columns"));
  }

  Status check_truncation(const connect::Record& record) {
    if (settings_.truncating == SinkSettings::Truncating::always) return {};
    TRY_ASSIGN(const size_t partitions, context_.partition_count(record.origin.where->topic));
    const bool has_own_table =
        settings_.table_format.contains("${") || settings_.tables_of_topics.contains(record.topic);
    if (partitions == 1 && has_own_table) return {};
    return Error(
        ErrorCode::invalid_record,
        fmt::format(
            "the record is a TRUNCATE, which could also delete rows of {}; set truncate.enabled to "
            "true to apply it nevertheless, or to false to skip it",
            partitions > 1 ? "later records in the topic's other partitions" : "other topics in this table"));
  }

  static uint32_t key_checksum(const connect::Record& record) {
    return crc32c(record.origin.fetched->key.value_or(ByteView()));
  }

  /// No harm is done if it follows the event of its delete.
  Status skip_tombstone(const connect::Record& record) {
    const auto last = last_deletes_.find(*record.origin.where);
    if (last != last_deletes_.end() && last->second == key_checksum(record)) return {};
    ++lone_tombstones_;
    return context_.skip(
        record, Error(ErrorCode::invalid_record, "the tombstone names no table, so its row may remain"));
  }

  Status find_layout() {
    const auto known = std::find_if(layouts_.rbegin(), layouts_.rend(),
                                    [&](const auto& layout) { return layout->fits(change_); });
    if (known == layouts_.rend()) return make_layout();
    layout_ = known->get();
    return {};
  }

  Status make_layout() {
    TRY_ASSIGN(std::unique_ptr<Layout> layout, tables_.lay_out(change_));
    layout_ = layout.get();
    if (layout != nullptr) layouts_.push_back(std::move(layout));
    return {};
  }

  const SinkSettings settings_;
  std::unique_ptr<database::Connection> connection_;
  connect::SinkContext& context_;
  TargetTables tables_;
  FieldEncoder encoder_;
  Change change_;
  bool has_skipped_ = false;
  std::map<client::TopicPartition, uint32_t> last_deletes_;  // checksums of their keys
  int64_t lone_tombstones_ = 0;

  OffsetTable offsets_;
  RowWitnesses witnesses_;
  RowBatch batch_;
  // What the batch refers to.
  std::vector<std::unique_ptr<Layout>> layouts_;
  const Layout* layout_ = nullptr;  // of the last record
  serde::Arena arena_;
};

Status test_sink(SinkSettings settings, const connect::Context& context) {
  database::Address& address = settings.login.address;
  limit_for_test(address);
  std::error_code ignored;  // the task will create the file
  if (address.product == database::Product::sqlite && !std::filesystem::exists(address.database, ignored))
    return {};
  const auto connection = database::Connection::open(address, context);
  return connection.ok() ? Status()
                         : Error(connection.code(), "connection.url: " + connection.error().message);
}

connect::ConnectorPlugin sink_plugin(connect::PluginInfo info, bool is_debezium) {
  return {
      .info = std::move(info),
      .make_sink = [=](const service::Options& options,
                       connect::SinkContext& context) -> Result<std::unique_ptr<connect::SinkTask>> {
        TRY_ASSIGN(SinkSettings settings, SinkSettings::read(options, is_debezium, context));
        return make_sink_task(std::move(settings), context);
      },
      .check = [=](const service::Options& options, connect::Context& context) -> Status {
        TRY(SinkSettings::read(options, is_debezium, context));
        return {};
      },
      .test_connection = [=](const service::Options& options, connect::Context& context) -> Status {
        TRY_ASSIGN(SinkSettings settings, SinkSettings::read(options, is_debezium, context));
        return test_sink(std::move(settings), context);
      },
      .overwrites_without_fence =
          [](const service::Options& options) {
            return options.text("offsets.table") == kNoOffsetsTable &&
                   options.text("insert.mode").starts_with("up");
          },
      .keeps_rows_by_key =
          [is_debezium](const service::Options& options) {
            return options.text("insert.mode") == "upsert" &&
                   options.text(is_debezium ? "primary.key.mode" : "pk.mode") != "kafka";
          },
      .make_sink_verifier = [=](const service::Options& options, connect::SinkContext& context)
          -> Result<std::unique_ptr<connect::SinkVerifier>> {
        TRY_ASSIGN(SinkSettings settings, SinkSettings::read(options, is_debezium, context));
        return make_sink_verifier(std::move(settings), context);
      },
  };
}

}  // namespace

Result<std::unique_ptr<connect::SinkTask>> make_sink_task(SinkSettings settings,
                                                          connect::SinkContext& context) {
  context.set_activity("connecting to the database");
  TRY_ASSIGN(auto connection, database::Connection::open(settings.login.address, context));
  return {std::make_unique<JdbcSinkTask>(std::move(settings), std::move(connection), context)};
}

}  // namespace millrace::connectors::jdbc

namespace millrace::connectors {

connect::ConnectorPlugin jdbc_sink() {
  return jdbc::sink_plugin(
      {.class_name = "io.confluent.connect.jdbc.JdbcSinkConnector",
       .other_names = {"io.aiven.connect.jdbc.JdbcSinkConnector"},
       .summary = "Writes records to tables of PostgreSQL, MySQL, MariaDB and SQLite, and through ODBC of "
                  "SQL Server, Oracle, Snowflake and others.",
       .options = jdbc::kSinkOptions,
       .ignored =
           "batch.size,connection.attempts,connection.backoff.ms,dialect.name,max.retries,retry.backoff.ms,"
           "table.types,trim.sensitive.log,mssql.use.merge.holdlock",
       .guarantee = "exactly once, through the table of offsets.table",
       .tried = jdbc::kTried,
       .example = "connection.url=jdbc:postgresql://localhost:5432/demo\n"
                  "connection.user=shop\nconnection.password=secret\n"
                  "topics=shop-orders\ntable.name.format=orders_copy\nauto.create=true\n"
                  "insert.mode=upsert\npk.mode=record_value\npk.fields=id\n"},
      false);
}

connect::ConnectorPlugin debezium_jdbc_sink() {
  return jdbc::sink_plugin(
      {.class_name = "io.debezium.connector.jdbc.JdbcSinkConnector",
       .summary = "The JDBC sink with the settings of Debezium's.",
       .options = jdbc::kDebeziumSinkOptions,
       .ignored =
           "batch.size,connection.pool.*,connection.provider,connection.restart.on.errors,flush.max.retries,"
           "flush.retry.delay.ms,use.reduction.buffer,hibernate.dialect,hibernate.c3p0.*,dialect.postgres."
           "unnest.insert.enabled",
       .guarantee = "exactly once, through the table of offsets.table",
       .tried = "tried against PostgreSQL 15 and MariaDB 10.11",
       .example = "connection.url=jdbc:postgresql://localhost:5432/demo\n"
                  "connection.user=shop\nconnection.password=secret\n"
                  "topics=shop.public.orders\ncollection.name.format=orders_now\nschema.evolution=basic\n"
                  "insert.mode=upsert\nprimary.key.mode=record_key\n"},
      true);
}

}  // namespace millrace::connectors
