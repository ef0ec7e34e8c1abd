// Finds the stored rows that a change stream replaces or deletes, by reading the id columns of the table's data files.
//
// There is no index that could be out of date. All that is remembered is the content of files, which never change, and
// each search begins with the manifests of a snapshot. So a restart, another task, a compaction and a rollback need
// nothing special. A file is skipped if all its rows are deleted, or its bounds exclude all changed keys.
//
// Memory: some hundred bytes for a file, a bit for a row, and the keys that fit into Environment::key_cache.
#pragma once

#include <set>
#include <unordered_map>

#include "platform/connectors/iceberg/file_writer.h"

namespace millrace::connectors::iceberg {

/// Adds one id column to a key. `value` is not null; it comes from a row or from parquet::read_columns().
void append_key_part(Type type, serde::Value value, std::string& key);

/// A row that is not committed yet.
struct RowPlace {
  uint32_t file;
  uint32_t position;
};

struct KeyHash : std::hash<std::string_view> {
  using is_transparent = void;
};
/// With the latest row of each; none after a delete.
using ChangedKeys = std::unordered_map<std::string, std::optional<RowPlace>, KeyHash, std::equal_to<>>;

class RowFinder {
 public:
  RowFinder(Table& table, std::vector<Field> id_columns)
      : table_(table), id_columns_(std::move(id_columns)) {}

  const std::vector<Field>& id_columns() const { return id_columns_; }
  /// The rows with these keys in the snapshot that has these manifests. Errors: those of Storage, and corrupt.
  Result<std::vector<Deletion>> find(const ChangedKeys& keys, std::span<const Manifest> manifests);
  /// Visits these columns, which are not nested, of all rows of that snapshot. Errors: as find(), and those of `visit`.
  Status visit_rows(std::span<const Manifest> manifests, std::span<const Field> columns,
                    const std::function<Status(std::span<const serde::Value>)>& visit);
  /// The rows of that snapshot that no position delete names. Errors: as find().
  Result<int64_t> count_rows(std::span<const Manifest> manifests);
  /// Call it before find() gets other keys. Until then, find() searches only the files that are new.
  void forget_matches();

 private:
  struct Rows {
    const DataFile* file = nullptr;
    std::vector<bool> deleted;  // empty if none is
    int64_t deleted_count = 0;
    std::string keys;  // each after its length; empty if they are not cached
    service::Budget::Lease lease;
    std::optional<std::vector<int64_t>> matches;
  };

  Status list_files(std::span<const Manifest> manifests);
  Status read_deletes(const DataFile& file);
  bool may_have(const DataFile& file, std::span<const std::string_view> first_parts) const;
  Status search(Rows& rows, const ChangedKeys& keys);

  Table& table_;
  const std::vector<Field> id_columns_;
  // All by location.
  std::map<std::string, std::vector<DataFile>> manifests_;
  std::map<std::string, Rows, std::less<>> data_files_;
  std::set<std::string> applied_deletes_;
};

}  // namespace millrace::connectors::iceberg
