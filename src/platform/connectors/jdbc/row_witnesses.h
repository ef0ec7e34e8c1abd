// Notices that a table of an upserting sink was dropped or emptied, or that the settings now name an empty one. The table
// of offsets survives all of these.
//
// For each partition, the sink remembers one row that it has written and not deleted: the witness. While there is one, the
// table cannot be empty. It is kept in the note of the partition's offset, so a user who sets the offsets removes it.
#pragma once

#include "platform/connectors/jdbc/offset_table.h"
#include "platform/connectors/jdbc/target_tables.h"

namespace millrace::connectors::jdbc {

/// Errors: connect::lost_target(), and those of the connection.
class RowWitnesses {
 public:
  /// The arguments must outlive the object.
  RowWitnesses(const SinkSettings& settings, database::Connection& connection, const TargetTables& tables,
               OffsetTable& offsets, const connect::SinkContext& context);

  /// Call it in the transaction that will write `rows`, whose lock then keeps a TRUNCATE from coming in between.
  Status check_before(std::span<const ChangedRow> rows);
  /// Checks all tables, if that is due.
  Status check_while_idle();
  void note_committed(std::span<const ChangedRow> rows);

 private:
  struct Witness {
    static std::optional<Witness> parse(std::string_view text);
    std::string text() const;

    uint32_t naming = 0;  ///< a checksum of the settings that have named the table
    uint32_t row = 0;     ///< a checksum of the table and the key
    std::string table{};  ///< Change::table
  };

  uint32_t naming_of(const client::TopicPartition& where) const;
  Status check(const std::string& table, bool is_renamed);

  const SinkSettings& settings_;
  database::Connection& connection_;
  const TargetTables& tables_;
  OffsetTable& offsets_;
  const connect::SinkContext& context_;
  const bool is_on_;
  int64_t checked_ms_ = 0;
  int64_t pause_ms_ = 0;  // after a slow check
};

}  // namespace millrace::connectors::jdbc
