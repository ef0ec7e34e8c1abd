// The rows of one put(), and how they are written: all in one transaction, with as few statements as the table's
// constraints allow (WriteRules). If the database rejects a row, the batch is halved until that row is alone.
#pragma once

#include "platform/connectors/jdbc/row_witnesses.h"

namespace millrace::connectors::jdbc {

class RowBatch {
 public:
  using Row = ChangedRow;

  /// The arguments must outlive the object.
  RowBatch(database::Operation operation, database::Connection& connection, OffsetTable& offsets,
           RowWitnesses& witnesses, connect::SinkContext& context)
      : operation_(operation),
        connection_(connection),
        offsets_(offsets),
        witnesses_(witnesses),
        context_(context) {}

  void add(const Row& row) { rows_.push_back(row); }
  /// Empties the batch. After success, each row is committed or rejected.
  Status store();

 private:
  using Rows = std::span<Row>;
  enum class Scope : uint8_t { savepoint, transaction };

  Status store_rows(Rows rows);
  Status attempt(Rows rows, Scope scope);
  Status isolate(Rows rows, Scope scope);
  Status commit(Rows rows);
  Status write(Rows rows);
  Status write_run(Rows rows);
  static bool has_unusual_uuid(Rows rows);
  Status delete_then_write(Rows rows);
  void choose_all_changes(Rows rows);
  void choose_last_changes(Rows rows, bool keeps_all_writes);

  database::Operation operation_;
  database::Connection& connection_;
  OffsetTable& offsets_;
  RowWitnesses& witnesses_;
  connect::SinkContext& context_;
  std::vector<Row> rows_;

  // Of the current run.
  std::vector<const database::Parameter*> writes_, deletes_;
  struct Slot {
    const database::Parameter* key = nullptr;
    bool is_deleted = false;
  };
  std::vector<Slot> keys_;  // a hash table with linear probing
};

}  // namespace millrace::connectors::jdbc
