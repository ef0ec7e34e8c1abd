// A table of the stream: makes the images of a change from pgoutput's tuples.
#pragma once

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
  Relation(Environment& environment, const RelationMessage& message)
      : environment_(environment), decoder_(environment), oid_(message.oid), width_(message.columns.size()) {}

  Result<Row> decode_before(const Message& message, uint32_t xid);
  /// The text of a column after the change, also from the old tuple. Null for an unchanged value that neither has.
  const TupleCell* new_cell(const Message& message, size_t column) const;
  Status read_again(const Message& message, uint32_t xid, std::span<Value> row);

  Environment& environment_;
  RowDecoder decoder_;
  Oid oid_;
  Oid topic_table_ = 0;
  size_t width_;
  bool is_partitioned_ = false;
  uint32_t missed_xid_ = 0;          // the latest transaction for which read_again() has requested a snapshot
  std::vector<size_t> unavailable_;  // of the current change
};

}  // namespace millrace::connectors::cdc::postgres
