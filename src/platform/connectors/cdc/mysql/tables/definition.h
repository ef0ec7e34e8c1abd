// A table of MySQL or MariaDB as the server has it after its DDL: synonyms are resolved, and implied attributes are
// filled in. So a table has one definition, whether it comes from a user's statements or from SHOW CREATE TABLE.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace millrace::connectors::cdc::mysql {

struct ServerVersion {
  /// From VERSION(): "8.4.2", "10.11.19-MariaDB-log".
  static ServerVersion parse(std::string_view text);
  const char* log_status_statement() const {
    return !is_mariadb && number >= 80200 ? "SHOW BINARY LOG STATUS" : "SHOW MASTER STATUS";
  }

  bool is_mariadb = false;
  int32_t number = 0;  ///< as in versioned comments: 80402, 101119
};

struct QualifiedName {
  std::string database{};
  std::string table{};  ///< empty for the database itself

  std::string text() const { return database + "." + table; }
  std::string quoted() const;
  auto operator<=>(const QualifiedName&) const = default;
};

enum class ColumnKind : uint8_t {
  integer,
  float32,
  float64,
  decimal,
  bit,
  year,
  date,
  time,
  datetime,
  timestamp,
  text,    ///< CHAR, VARCHAR, TEXT, and MariaDB's JSON
  binary,  ///< BINARY, VARBINARY, BLOB
  enumeration,
  set,
  json,  ///< MySQL's binary form
  geometry,
  vector,
  uuid,
  inet4,
  inet6,
};

/// A type under the name that SHOW CREATE TABLE gives it.
struct ColumnType {
  /// `name` is in lower case. Null if there is no such type.
  static const ColumnType* find(std::string_view name);
  /// A BLOB or TEXT of any size.
  bool is_blob() const { return binlog_type == 252; }

  std::string_view name;
  ColumnKind kind;
  uint8_t binlog_type;  ///< in a table map; 254 also for ENUM and SET
  uint8_t bytes;        ///< of an integer, or of the length of a BLOB or TEXT
  int16_t jdbc_type;
};

struct ColumnDefault {
  enum class Kind : uint8_t { none, text, number, bytes, now, expression };
  Kind kind = Kind::none;  ///< also for DEFAULT NULL
  /// Of a literal. In a definition it has the column's type: a `number` or `text` as the server prints it, with
  /// a TIMESTAMP in UTC, or the `bytes` of a binary column.
  std::string value{};

  bool operator==(const ColumnDefault&) const = default;
};

struct ColumnDefinition {
  bool is(std::string_view type_name) const { return type->name == type_name; }
  /// Is it a CHAR, VARCHAR, TEXT or one of their binary forms?
  bool is_string() const { return type->kind == ColumnKind::text || type->kind == ColumnKind::binary; }
  /// The greatest size of a string.
  int64_t bytes_max() const;
  /// Makes a CHAR, VARCHAR or TEXT what it is with CHARACTER SET binary.
  void make_binary();

  std::string name{};
  const ColumnType* type = nullptr;
  /// The word of the user's statement, if the server prints another: "boolean", "integer", MariaDB's "json".
  std::string synonym{};
  std::optional<int32_t>
      length{};  ///< characters, bytes, bits, digits, a display width, or the digits of a fraction
  std::optional<int32_t> scale{};
  bool is_unsigned = false;
  bool is_zerofill = false;
  std::string charset{};              ///< of a text, an ENUM or a SET
  std::vector<std::string> labels{};  ///< of an ENUM or a SET, in UTF-8
  /// The indexes of the labels in which DDL or a row has shown that '?' stands for no other character (hidden_labels.h).
  std::vector<size_t> true_labels{};
  bool is_nullable = true;
  ColumnDefault default_value{};
  bool is_auto_increment = false;
  bool is_generated = false;
  bool is_row_end = false;  ///< MariaDB's AS ROW END
  bool is_invisible = false;

  bool operator==(const ColumnDefinition&) const = default;
};

struct IndexDefinition {
  struct Part {
    std::string column{};  ///< empty for an expression
    int32_t prefix = 0;    ///< characters; 0 is the whole column
    bool is_descending = false;
    bool operator==(const Part&) const = default;
  };

  std::string name{};  ///< "PRIMARY" for the primary key
  std::vector<Part> parts{};
  bool is_unique = false;
  bool is_hash = false;     ///< USING HASH
  bool is_implied = false;  ///< by a foreign key; the server drops it when another index can serve

  bool operator==(const IndexDefinition&) const = default;
};

struct ForeignKey {
  std::string name{};
  QualifiedName parent{};  ///< a statement can leave out the database, which is then that of the child
  std::vector<std::string> parent_columns{};  ///< none stands for the primary key
  // Whether the action changes the child's rows: CASCADE or SET NULL.
  bool acts_on_delete = false;
  bool acts_on_update = false;

  bool operator==(const ForeignKey&) const = default;
};

struct TableDefinition {
  /// Names of columns have no case.
  std::optional<size_t> find(std::string_view column) const;
  /// The primary key, or else the first unique index of whole NOT NULL columns. Null if there is none.
  const IndexDefinition* key() const;
  /// What follows the name in a CREATE TABLE that gives this definition.
  std::string text() const;
  /// Whether MariaDB may keep a hash of the index in a hidden column. It cannot sort by such an index.
  bool may_be_hashed(const IndexDefinition& index) const;
  /// Without what SHOW CREATE TABLE does not repeat (synonyms, display widths) or no record depends on (indexes that
  /// are not unique, all about the order of indexes and in them, foreign keys).
  TableDefinition essence() const;
  /// The names of the columns of key().
  std::vector<std::string> key_columns() const;
  /// Whether the keys of records have the same fields, with the same kinds of values.
  bool has_keys_like(const TableDefinition& other) const;
  /// Whether MariaDB versions the rows by transaction ids. It then logs their changes as statements.
  bool is_versioned_by_transaction() const;

  std::vector<ColumnDefinition> columns{};
  std::vector<IndexDefinition> indexes{};
  std::string charset{};
  bool is_versioned = false;  ///< MariaDB's WITH SYSTEM VERSIONING
  bool is_sequence = false;
  std::vector<ForeignKey> foreign_keys{};

  bool operator==(const TableDefinition&) const = default;
};

/// For the names of columns and indexes, and for keywords.
bool same_name(std::string_view a, std::string_view b);
/// In backticks.
std::string quoted_name(std::string_view name);
/// x'00ff'
std::string hex_literal(std::string_view bytes);

}  // namespace millrace::connectors::cdc::mysql
