// ForeignAggregation: converts the records in the internal topics of ksqlDB's GROUP BY to those of a QueryPlan.
//
// ksqlDB's store has the key in the query's key format. Its value, in the query's value format, has some columns of
// the input and then KSQL_AGG_VARIABLE_n: the state of each call, in a shape that depends on the function.
#pragma once

#include "platform/sql/formats/row_codec.h"
#include "platform/sql/migration/ksqldb_service.h"
#include "platform/sql/planner/query_plan.h"

namespace millrace::sql {

/// For one thread. Results are valid until the next call of the same function. Errors: those of RowCodec.
class ForeignAggregation {
 public:
  /// `select` is the query of `plan`. The error says why ksqlDB's state cannot be used.
  static Result<ForeignAggregation> make(const KsqldbAggregation& theirs, const ast::Query& select,
                                         const QueryPlan& plan, const SchemasPtr& schemas);

  /// Without the window.
  Result<ByteView> key(ByteView theirs);
  /// A value of the store.
  Result<ByteView> state(ByteView theirs);
  /// Whether row() can give all columns that the aggregates read.
  bool has_rows() const { return has_rows_; }
  /// A value of the repartition topic of a stream.
  Result<ByteView> row(ByteView theirs);

  using Conversion = Value (*)(Value theirs, Arena&);

 private:
  /// Decodes a record, moves its columns to their places, and encodes it.
  struct Recoder {
    struct Move {
      size_t from = 0;
      size_t to = 0;
      Conversion convert = nullptr;
    };
    std::unique_ptr<RowCodec> from{};
    std::unique_ptr<RowCodec> to{};
    std::vector<Move> moves{};
    size_t width = 0;
    Bytes out{};

    void open(Encoding theirs, const Encoding& ours, const SchemasPtr& schemas);
    Result<ByteView> run(ByteView theirs, Arena& arena, bool allows_null);
  };

  Recoder key_;
  Recoder state_;
  Recoder row_;
  bool has_rows_ = true;
  std::unique_ptr<Arena> arena_ = std::make_unique<Arena>();
};

}  // namespace millrace::sql
