// Turns events into Debezium's records.
#pragma once

#include "platform/connectors/cdc/table.h"

namespace millrace::connectors::cdc {

class Recorder final : public Events {
 public:
  /// What the task learns from the log besides records. Each function must be set before the log is opened.
  struct Listener {
    /// Also for a change that gives no record; `is_recorded` is false then. Null is a truncation.
    std::function<void(const Table&, const Change*, bool is_recorded)> on_change;
    /// For a table without a key: whether a snapshot has, or will have, the effect of the current change. May be empty.
    std::function<bool(const Table&)> is_in_snapshot;
    /// Before the record of such a table's truncation. May be empty.
    std::function<Status(const TableName&)> on_keyless_truncation;
    std::function<void(const TableName&)> on_created;
    std::function<Status(const TableName&)> on_missed;
    std::function<Status(const TableName&)> on_joined;
    std::function<Status(const TableName&, bool recurs)> on_lost_rows;
    /// Before the first record with a shape. May be empty.
    std::function<Status(const Table&)> on_prepared;
    std::function<Status(const TableName&, const std::string&, const TableName&, const std::string&)>
        on_renamed;
  };
  /// Of a table with a key. The task has to delete the keys before it reads on.
  struct Truncation {
    TableName table;
    std::optional<connect::Record> event{};  ///< nothing after a restart
  };

  /// `context` and `product` must outlive the result. Error: connect::wrong_setting().
  static Result<std::unique_ptr<Recorder>> make(const service::Options& options, connect::Context& context,
                                                const Product& product);

  TableRules& rules() { return rules_; }
  bool skips(char operation) const { return skipped_.contains(operation); }
  std::span<const connect::Header> headers() const { return headers_; }
  /// The following records go into this batch.
  void use(connect::SourceBatch& batch);
  bool in_transaction() const { return transaction_.is_open; }
  std::vector<Truncation>& truncations() { return truncations_; }
  void forget_truncations();
  bool is_replaying() const { return replaying_; }

  /// A row of a snapshot; `source` is from source_value(). Returns the place of the record's source, which can be
  /// replaced until the batch is handed over.
  Result<Value*> read(const Table& table, Row row, Value source, size_t bytes);
  void heartbeat();

  bool captures(const TableName& name) const override { return rules_.captures(name); }
  bool captures_group(std::string_view name) const override { return rules_.captures_group(name); }
  bool captures_column(const TableName& table, std::string_view column) const override {
    return rules_.captures_column(table, column);
  }
  bool withholds_column(const TableName& table, std::string_view column) const override {
    return rules_.withholds_column(table, column);
  }
  bool withholds_columns() const override { return rules_.withholds_columns(); }
  const TypeModes& types() const override { return types_; }
  Result<std::shared_ptr<const Table>> prepare(TableShape shape) override;
  Arena& arena() override { return batch_->arena; }
  bool is_full() const override;
  void set_replaying(bool replaying) override { replaying_ = replaying; }
  bool wants_transaction_ids() const override { return !transaction_topic_.empty(); }
  void begin(std::string_view id, int64_t unix_ms) override;
  void commit(std::string_view id, int64_t unix_ms) override;
  Status change(const Change& change, const Source& source, size_t bytes) override;
  Status truncate(const Table& table, const Source& source) override;
  void created(const TableName& table) override { listener.on_created(table); }
  Status missed(const TableName& table) override { return listener.on_missed(table); }
  Status joined(const TableName& table) override { return listener.on_joined(table); }
  Status lost_rows(const TableName& table) override { return listener.on_lost_rows(table, false); }
  Status keeps_losing_rows(const TableName& table) override { return listener.on_lost_rows(table, true); }
  Status renamed(const TableName& table, const std::string& column, const TableName& new_table,
                 const std::string& new_column) override {
    return listener.on_renamed(table, column, new_table, new_column);
  }
  const std::string& prefix() const override { return rules_.prefix(); }
  std::string topic(std::string_view last_part) const override { return rules_.topic({prefix(), last_part}); }
  std::string schema_name(std::string_view name) const override { return rules_.schema_name(name); }
  const Schema* source_schema() const override { return source_schema_; }
  const Schema* transaction_schema() const override { return block_schema_; }
  Value count_event(const std::string& collection, const Source& source) override;
  Value source_value(const Source& source, std::string_view snapshot = "false") override;
  void other(std::string_view topic, connect::Datum key, connect::Datum value, size_t bytes,
             bool has_headers) override;

  Listener listener;

 private:
  struct Transaction {
    std::string id{};
    int64_t begin_ms = 0;
    bool is_open = false;
    int64_t events = 0;
    std::map<std::string, int64_t> events_by_table{};
  };

  Recorder(const service::Options& options, connect::Context& context, const Product& product,
           TableRules rules);
  void make_schemas();
  static Status check_required(const Table& table, Row row);
  bool is_in_snapshot(const Table& table) const {
    return table.key_schema == nullptr && listener.is_in_snapshot && listener.is_in_snapshot(table);
  }
  Value key_of(const Table& table, Row row);
  Value image_of(const Table& table, Row row, std::span<const size_t> unavailable = {});
  void add_boundary(std::string_view status, std::string_view id, Value count, Value tables, int64_t unix_ms);
  /// Returns the envelope's fields.
  std::span<Value> add(const Table& table, std::string_view operation, Value key, Value before, Value after,
                       Value source, Value transaction, std::span<const connect::Header> headers);
  std::span<const connect::Header> headers_with(std::string_view name, connect::Datum datum);

  connect::Context& context_;
  const Product& product_;
  TableRules rules_;
  const TypeModes types_;
  const bool writes_tombstones_;
  const bool skips_unchanged_;
  const std::string heartbeat_topic_;
  const std::string transaction_topic_;  // empty if there is none
  std::string skipped_;                  // the letters of skipped.operations
  std::string run_id_;
  std::vector<connect::Header> headers_;

  const Schema* source_schema_ = nullptr;
  const Schema* block_schema_ = nullptr;
  const Schema* boundary_key_schema_ = nullptr;
  const Schema* boundary_schema_ = nullptr;
  const Schema* heartbeat_key_schema_ = nullptr;
  const Schema* heartbeat_schema_ = nullptr;

  connect::SourceBatch* batch_ = nullptr;
  size_t batch_bytes_ = 0;
  int64_t batch_ms_ = 0;    // the wall clock at the first change of the batch; 0 before it
  std::string_view topic_;  // the latest, in the batch's arena: a table may not live as long as its records
  int split_batches_ = 0;   // how many in a row have begun inside a transaction
  bool replaying_ = false;
  bool lacks_old_row_ = false;  // of the latest change
  Transaction transaction_;
  std::vector<Truncation> truncations_;
  Arena truncation_arena_;
};

}  // namespace millrace::connectors::cdc
