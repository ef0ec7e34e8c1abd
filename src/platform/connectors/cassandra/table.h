// The prepared statements of one table, and the write that a record becomes by its mapping.
#pragma once

#include "platform/connectors/cassandra/connection.h"
#include "platform/connectors/cassandra/encoder.h"

namespace millrace::connectors::cassandra {

struct Write {
  const Prepared* statement = nullptr;  ///< null for a tombstone with deletesEnabled=false
  std::string values{};
  int64_t consistency = 0;
  std::optional<int64_t> time_us{};  ///< if the mapping has __timestamp
};

class Table {
 public:
  explicit Table(const TableSettings& settings) : settings_(settings), encoder_(settings.times) {}
  /// Errors: the connection's, and wrong_setting() if the mapping does not fit the table.
  Status prepare(Connection& connection);

  const std::string& topic() const { return settings_.topic; }
  const TableSettings& settings() const { return settings_; }
  /// Error: invalid_record.
  Result<Write> write_of(const connect::Record& record);

 private:
  Status read_columns(Connection& connection);
  std::string insert_statement(const std::string& table) const;
  Status check_markers() const;
  Status select_cells(const connect::Record& record);
  bool is_deletion(const connect::Record& record) const;
  Status bind(const Column& marker, std::string& out);
  Result<std::optional<int64_t>> write_time(const connect::Record& record, std::string row_key);

  const TableSettings settings_;
  Encoder encoder_;
  std::set<std::string, std::less<>> primary_key_;
  bool maps_all_columns_ = true;
  Prepared insert_;
  std::optional<Prepared> delete_;
  std::map<std::string_view, std::optional<connect::Datum>>
      cells_;  // of the current record; nothing: the field is absent
  int64_t time_unit_ns_ = settings_.write_time_unit_ns;  // of the latest __timestamp
  /// The next free microsecond for the hash of a row's key and tick, of the recent records and of those before.
  std::unordered_map<size_t, int64_t> ties_, older_ties_;
};

}  // namespace millrace::connectors::cassandra
