// A table of the stream: makes the images of a change from pgoutput's tuples.
#pragma once

#include <unordered_set>

#include "platform/connectors/cdc/postgres/position.h"
#include "platform/connectors/cdc/postgres/row_decoder.h"

namespace millrace::connectors::cdc::postgres {

/// Returns when other sessions see the transaction. The server logs a commit first, and may then wait for a standby.
Status await_visible(Environment& environment, uint32_t xid);

class Relation {
 public:
  /// Null if the table is not captured. `transaction` is the one that is about to change it.
  static Result<std::unique_ptr<Relation>> make(Environment& environment, const RelationMessage& message,
                                                const Position::Mark& transaction);

  /// Emits an insert, an update or a delete.
  Status emit(const Message& message, uint32_t xid, const Source& source, size_t bytes, bool is_replay);

  RowDecoder& decoder() { return decoder_; }
  /// The table whose topic it has, which may be a partitioned one above it.
  Oid topic_table() const { return topic_table_; }

 private:
  using Cells = std::vector<std::optional<std::string>>;

  Relation(Environment& environment, const RelationMessage& message)
      : environment_(environment), decoder_(environment), oid_(message.oid), width_(message.columns.size()) {}

  Result<Row> decode_before(const Message& message, uint32_t xid);
  /// The text of a column after the change, also from the old tuple. Null for an unchanged value that neither has.
  const TupleCell* new_cell(const Message& message, size_t column) const;
  /// The cells of `columns` in the row that has this `key` in `tuple` now; none if there is no such row. Nothing if the
  /// table can no longer be read in this way, and will be read again as a whole.
  Result<std::optional<Cells>> look_up(std::span<const size_t> columns, std::span<const size_t> key,
                                       const std::function<const TupleCell*(size_t)>& tuple, uint32_t xid);
  Status read_as_whole(uint32_t xid, const Error& why);
  /// Adds the size of what it has read to `bytes`.
  Status read_again(const Message& message, uint32_t xid, std::span<Value> row, size_t& bytes);
  /// For a deferrable key: the row that has the key which the change gives up, if there is one.
  Result<Row> other_holder(const Message& message, uint32_t xid, bool is_replay);
  /// For an update or a delete whose old key is not in the log.
  Status note_unknown_key(uint32_t xid);

  Environment& environment_;
  RowDecoder decoder_;
  Oid oid_;
  Oid topic_table_ = 0;
  size_t width_;
  bool is_partitioned_ = false;
  bool has_deferrable_key_ = false;
  bool logs_old_key_ = true;
  bool has_full_identity_now_ = false;  // note_unknown_key() has found that
  uint32_t missed_xid_ = 0;             // the latest transaction for which a snapshot was requested
  uint32_t visible_xid_ = 0;            // the latest that other sessions are known to see
  uint32_t writing_xid_ = 0;
  std::unordered_set<size_t> written_keys_;  // hashes of the keys that this transaction has written
  bool has_untracked_keys_ = false;
  std::vector<size_t> unavailable_;  // of the current change
};

}  // namespace millrace::connectors::cdc::postgres
