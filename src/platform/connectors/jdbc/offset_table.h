// The table in which a JDBC sink keeps, for each partition, its owner and the offset after the last stored record.
// The row changes in the same transaction as the data. So a replaced task cannot commit, no record is applied twice, and
// a database that was restored from a backup is recognized.
//
// A task claims a partition before its first write:
//
//   1. It writes a random token into the row's column `task_token`.
//   2. It commits an offset to the consumer group, which rejects that if the task has been replaced.
//   3. Each of its transactions updates the row, on the condition that it still has this token.
//
// A replaced task that gets as far as 1 never reaches 3. The rightful owner then fails in 3, and claims the row again.
//
// The note of the committed offset is "jdbc-1 TABLE NEXT WITNESS": a checksum of this table's name, an offset that the row has
// had, and the text of row_witnesses.h at that offset, if there is one. A user who sets the offsets removes the note, and the row's offset is then ignored. The row also has a fingerprint
// of the last record, because restored brokers give other records the offsets that the row counts as stored.
#pragma once

#include "platform/connectors/jdbc/sink_settings.h"

namespace millrace::connectors::jdbc {

class OffsetTable {
 public:
  /// The arguments must outlive the object. Without a name, the object does nothing.
  OffsetTable(database::TableName name, database::Connection& connection, connect::SinkContext& context);

  /// Claims the partitions of these records that are not claimed yet. No transaction may be open. Errors also:
  /// offset_out_of_range if the database or the topic has lost records, and invalid_config if the table cannot be
  /// created.
  Status claim(std::span<const connect::Record> records);
  void release(const client::Partitions& partitions);
  /// Whether an earlier task has stored this record, and ended before it committed the offset.
  bool has_stored(const connect::Record& record) const;

  client::Partitions claimed() const;
  /// Empty if there is none, or if the database has later records than the note knows of.
  std::string_view witness(const client::TopicPartition& where) const;
  /// For the state after the latest commit(). Does nothing unless the partition is claimed.
  void set_witness(const client::TopicPartition& where, std::string text);

  /// Notes that the open transaction has this record. The records of a partition come in their order.
  void add(const connect::Record& record);
  /// Updates the rows and commits the open transaction. Error: also unavailable(), if another task has claimed one.
  Status commit();

 private:
  struct Claim {
    std::string id;
    int64_t next = 0;
    connect::Fingerprint last{};
    std::string witness{};
  };

  std::string note_prefix() const;
  void set_note(const client::TopicPartition& where, const Claim& claim);
  Error other_history(const client::TopicPartition& where, int64_t next) const;
  Status prepare();
  Status claim(const connect::Origin& origin);
  Result<Claim> read_row(const std::string& id);
  Status write_owner(const std::string& id);
  Status write_next(const client::TopicPartition& where, const Claim& claim, int64_t expected);

  const database::TableName name_;
  database::Connection& connection_;
  connect::SinkContext& context_;
  const std::string token_;
  std::vector<database::Column> columns_;  // id, task_token, next_offset, last_checksum
  std::map<client::TopicPartition, Claim> claims_;
  std::vector<connect::Origin> added_;  // the last of each run of a partition
};

}  // namespace millrace::connectors::jdbc
