// Fingerprints of the last rows that the incrementing mode has read. If a table is emptied and refilled, or restored, its
// numbers can pass the offset again before the next poll. Only the other content under the same numbers shows that. Pure.
//
// An update also changes the content, but it rarely changes every value that distinguishes a row from its neighbours.
// If it does in several rows, the task stops as it would after a refill. If only in the newest, these are read again.
#pragma once

#include <array>

#include "platform/connectors/database/connection.h"

namespace millrace::connectors::jdbc {

/// A hash of each of a row's first values. The names are left out, because a column can be renamed. Unused places are 0.
using RowHashes = std::array<uint32_t, 8>;

class RowHasher {
 public:
  RowHasher() = default;
  /// The last of the `columns` repeats the one named `number_name`. Neither is hashed.
  RowHasher(std::span<const database::Column> columns, std::string_view number_name);

  RowHashes hash(std::span<const database::Cell> row) const;

 private:
  std::vector<size_t> columns_;
};

class LastRows {
 public:
  /// Empty unless `text` is from text().
  static LastRows parse(std::string_view text);
  std::string text() const;

  std::optional<int64_t> oldest() const;
  std::optional<int64_t> newest() const;
  /// Rows come in the order of their numbers.
  void add(int64_t number, const RowHashes& hashes);

  /// `present` has the rows that are now in the same range of numbers. A restore can replace a single row, but it
  /// restarts the server. Without a restart, all rows that still exist must differ, and there must be several.
  bool are_replaced_by(const LastRows& present, bool has_restarted) const;
  /// Forgets the newest rows as far as `present` has others under their numbers, as when a table gives the number of a
  /// deleted row to a new one. Returns the number after which to read, if there were any.
  std::optional<int64_t> drop_replaced(const LastRows& present);
  /// Takes the present values, so that updates do not add up. A deleted row stays, because its number must not return.
  void update(const LastRows& present);

 private:
  struct Row {
    int64_t number = 0;
    RowHashes hashes{};  ///< all are 0 if the row cannot be compared
  };

  const Row* find(int64_t number) const;
  bool is_replaced(const Row& row, const Row& present) const;

  std::vector<Row> rows_;
};

}  // namespace millrace::connectors::jdbc
