// What a record means for a table: which table, which operation, and the fields that become columns.
#pragma once

#include <set>

#include "platform/connect/api/change_event.h"
#include "platform/connectors/jdbc/sink_settings.h"

namespace millrace::connectors::jdbc {

struct Change {
  enum class Kind : uint8_t { write, remove, truncate, none };
  /// Why a removal has become Kind::none.
  enum class Skip : uint8_t { none, needless, by_setting, without_table };

  /// Replaces the content, which then refers to `record` and `settings`. Error: invalid_record.
  Status read(const connect::Record& record, const SinkSettings& settings);

  Kind kind = Kind::none;
  Skip skip = Skip::none;
  std::string table;                    ///< with dots between its parts
  std::vector<connect::Member> fields;  ///< the key first; no field of it is null
  size_t key_count = 0;
  std::vector<connect::KeyTypes::Source> type_sources;  ///< for each field of the key
  /// A field is left out, because PostgreSQL's log does not repeat a large value that has not changed.
  bool is_partial = false;
  bool is_event = false;          ///< the record is a change event of Debezium
  bool is_table_guessed = false;  ///< from the name of a tombstone's topic
  /// The schema of the row, if that is a whole row of a captured table; otherwise null.
  const serde::Schema* captured_row = nullptr;
  std::string_view topic;

 private:
  Status choose_removal(const connect::Record& record, const SinkSettings& settings);
  Status find_table(const connect::Record& record, connect::Datum source, const SinkSettings& settings);
  Status name_table(const connect::Record& record, const connect::Datum* source,
                    const SinkSettings& settings);
  Status add_key(const connect::Record& record, connect::Datum value, const SinkSettings& settings);
  void restore_key_types(const connect::Record& record, connect::Datum row, const SinkSettings& settings);
  Status add_values(connect::Datum value, const SinkSettings& settings);

  connect::KeyTypes key_types_;
  std::set<std::string> origin_topics_;  // for keys of KeyMode::kafka, which outlive the next read()
  std::map<std::string, std::string, std::less<>> tables_of_events_;  // by topic; empty if it has several
  std::string topic_;  // if not empty, `table` is the table of all its records
};

}  // namespace millrace::connectors::jdbc
