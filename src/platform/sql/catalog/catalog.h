// Catalog: the streams, tables, types and persistent queries of a service. Only apply() (command.h) changes it.
// Its entries are immutable and shared, so a copy is a cheap snapshot.
#pragma once

#include <map>

#include "platform/sql/formats/encoding.h"
#include "platform/sql/syntax/ast.h"
#include "platform/streams/windows.h"

namespace millrace::sql {

struct QueryPlan;

/// Properties by ksqlDB's names: those of the server, overridden by those of the session.
using SqlSettings = std::map<std::string, std::string>;

struct Column {
  std::string name{};
  SqlType type{};
  ast::ColumnRole role = ast::ColumnRole::value;
  std::string header_key{};

  bool is_key() const { return role == ast::ColumnRole::key || role == ast::ColumnRole::primary_key; }
  bool is_header() const { return role == ast::ColumnRole::headers || role == ast::ColumnRole::header; }
  bool operator==(const Column&) const = default;
};

/// "`ID` BIGINT KEY, `NAME` STRING".
std::string columns_text(std::span<const Column> columns);
/// "TUMBLING", "HOPPING", "SESSION", or empty.
std::string_view window_type_name(streams::WindowKind kind);

/// Whether the topic belongs to a broker, the registry, Connect or a SQL service. No statement writes or deletes it.
bool is_system_topic(std::string_view topic);

/// A stream or a table.
struct Source {
  std::string name{};
  bool table = false;
  bool read_only = false;  ///< CREATE SOURCE STREAM or TABLE
  bool derived = false;    ///< CREATE ... AS SELECT
  std::string topic{};
  std::vector<Column> columns{};  ///< in the declared order, without pseudo columns
  Encoding key{};
  Encoding value{};
  streams::Windows windows{};  ///< of the key
  std::string key_field{};     ///< in KSQL 5: the value column whose text is the key, ROWKEY. Can be empty
  std::string timestamp_column{};  ///< empty: the timestamp of the record
  std::string timestamp_format{};
  int64_t timestamp_units = 1;  ///< of the column, in a millisecond
  std::string statement{};

  bool windowed() const { return windows.kind != streams::WindowKind::none; }
  /// "stream" or "table".
  std::string_view noun() const { return table ? "table" : "stream"; }
  /// The index into `columns`.
  std::optional<size_t> find(std::string_view column_name) const;
};
using SourcePtr = std::shared_ptr<const Source>;

struct PersistentQuery {
  enum class Kind : uint8_t {
    create_as,
    insert,
    source_table,  ///< keeps a SOURCE TABLE for pull queries, and writes no topic
  };
  std::string id{};  ///< CSAS_NAME_n, CTAS_NAME_n, INSERTQUERY_n, CST_NAME_n or the QUERY_ID
  Kind kind = Kind::create_as;
  std::string statement{};
  std::vector<std::string> sources{};  ///< the names of the streams and tables that it reads
  std::string sink{};                  ///< the name of its stream or table
  SqlSettings overrides{};             ///< Command::overrides
  bool paused = false;
  std::shared_ptr<const QueryPlan> plan{};  ///< another object after CREATE OR REPLACE
  /// Separates its group, topics and files from those of a terminated query with the same id, or of another attempt to
  /// migrate it. Usually empty.
  std::string application_suffix{};
  std::vector<ast::RecordAddress> skipped{};  ///< the latest records of RESUME ... SKIP
};
using PersistentQueryPtr = std::shared_ptr<const PersistentQuery>;

struct Catalog {
  /// Of sources, types and queries together.
  static constexpr size_t kEntriesMax = 10'000;

  std::map<std::string, SourcePtr, std::less<>> sources;
  std::map<std::string, SqlType, std::less<>> types;
  std::map<std::string, PersistentQueryPtr, std::less<>> queries;
  int64_t next_query_number = 0;

  /// The error suggests a similar name.
  Result<SourcePtr> source(const ast::Name& name) const;
  Result<PersistentQueryPtr> query(const ast::Name& id) const;
  std::vector<PersistentQueryPtr> readers(std::string_view source_name) const;
  std::vector<PersistentQueryPtr> writers(std::string_view source_name) const;
  /// The query that was created together with the source, unless it was terminated. Can be null.
  PersistentQueryPtr creator(std::string_view source_name) const;
  /// Refers to this catalog.
  CustomTypes custom_types() const;
};

}  // namespace millrace::sql
