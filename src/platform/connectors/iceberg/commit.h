// Makes one snapshot of a round, and why each record is in the table exactly once.
//
// A snapshot has the offsets of all partitions of the connector: those of its parent, and the round's own. The catalog
// accepts it only if the branch is still at that parent. Before each attempt the task compares: if the table's offset
// of a partition lies after the round's first record, another task has stored that record, and the round is dropped.
//
//   - A kill before the commit: no snapshot has the files, and the group's offsets are before the round.
//   - A kill after it: the next task reads the records again, and skips those before the table's offsets.
//   - A task that has lost its partitions and does not know it: it or its successor commits first, and the other drops
//     its round and reads again. There is no gap, because the group's offsets never pass a record that is not stored.
//   - Restored brokers give other records the table's offsets: a checksum of the last record shows that, and the task fails.
//   - A rollback takes the table's offsets back, but not the group's: the task fails at its next record, and names the offset.
//   - A lost answer, or a conflict with the repetition of the own request: the table has the snapshot's id.
//
// The rows to delete are looked for in the parent of each attempt, so they are right after any other writer's commit.
#pragma once

#include "platform/connectors/iceberg/row_finder.h"

namespace millrace::connectors::iceberg {

/// What a task has written for one table since its last commit.
struct Round {
  struct Span {
    std::string topic;  ///< as in Offsets
    int32_t partition;
    int64_t first;
    int64_t end;
    connect::Fingerprint last{};  ///< of the record before `end`
    int64_t base = 0;             ///< the table's offset when the round began
  };

  std::vector<Span> spans;
  std::vector<DataFile> files;
  ChangedKeys keys;
  std::map<uint32_t, std::vector<int64_t>> replaced;  ///< positions in `files`
  bool checks_rows = false;                           ///< with check_not_emptied(), before each attempt
};

/// For the table of a change stream, whose offsets survive a DELETE, a TRUNCATE and a REPLACE TABLE. Errors: invalid_config, if
/// another engine has removed all rows; those of Storage.
Status check_not_emptied(Table& table);

/// `finder` is needed if the round has keys. Errors: those of Table and Storage; unavailable() if the round is dropped.
Status commit(Table& table, const Round& round, RowFinder* finder);

}  // namespace millrace::connectors::iceberg
