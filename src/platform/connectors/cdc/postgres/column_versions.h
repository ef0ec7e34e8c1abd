// DDL can change the values of all rows, and the log has none of these changes. This class finds such DDL by comparing
// a table's columns in two readings of the catalog. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

namespace millrace::connectors::cdc::postgres {

class ColumnVersions {
 public:
  enum class Change : uint8_t {
    none,
    values,  ///< rows can have other values than their latest records
    keys,    ///< rows can also have other keys, so new records would not replace the earlier ones
  };

  /// `text` is CatalogTable::columns or a result of text().
  static ColumnVersions parse(std::string_view text);
  std::string text() const;

  /// `is_rewritten` says that the rows have moved to another file in between. TRUNCATE and VACUUM FULL do that, too, but
  /// they alter no column.
  Change since(const ColumnVersions& earlier, bool is_rewritten) const;
  /// Remembers the names and the key that the table no longer has, because records still have them.
  void keep_dropped(const ColumnVersions& earlier);

  /// For each of these hashes of names, whether it is or was that of a column of the key. Empty if they lack one.
  std::vector<bool> key_flags(std::span<const std::string> hashes) const;

  bool operator==(const ColumnVersions&) const = default;

 private:
  struct Column {
    std::string number{};
    std::string altered_xid{};
    bool is_key = false;
    bool is_filled = false;  ///< if it is new, the existing rows can have a value in it
    std::string
        labels{};  ///< the hashes of the labels of all enums in its type, in the order of their creation
    std::string attributes{};  ///< a hash of the attributes of all composite types in its type

    bool operator==(const Column&) const = default;
  };

  std::map<std::string, Column> columns_;  // by the hash of the name
};

}  // namespace millrace::connectors::cdc::postgres
