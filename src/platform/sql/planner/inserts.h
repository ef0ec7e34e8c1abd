// From INSERT VALUES, or a row of /inserts-stream, to a record.
#pragma once

#include "platform/sql/catalog/command.h"

namespace millrace::sql {

class RowCodec;

struct InsertedRecord {
  std::optional<Bytes> key{};
  std::optional<Bytes> value{};
  std::optional<int64_t> timestamp_ms{};  ///< ROWTIME, if it was given
};

/// Refuses read-only and windowed sources. Check the user's right to write its topic before using an Inserter.
Result<SourcePtr> insert_target(const ast::Name& name, const Catalog& catalog);

/// For one thread. The first record can register a schema.
class Inserter {
 public:
  Inserter(SourcePtr target, const SchemasPtr& schemas);
  ~Inserter();

  const SourcePtr& target() const { return target_; }

  Result<InsertedRecord> from_values(const ast::Statement& statement, const Environment& environment);
  /// An object with a member for each column that is not NULL. Names match in any case.
  Result<InsertedRecord> from_json(std::string_view object);
  /// `row` has the layout of planner/query_plan.h.
  Result<InsertedRecord> from_row(std::span<const Value> given);

 private:
  SourcePtr target_;
  std::unique_ptr<RowCodec> key_;
  std::unique_ptr<RowCodec> value_;
  std::unique_ptr<RowCodec> json_;
  Arena arena_;
};

/// The values that INSERT VALUES or ASSERT VALUES lists.
struct ListedValues {
  std::vector<Value> row{};     ///< in the layout of planner/query_plan.h
  std::vector<size_t> slots{};  ///< those that are listed
};
Result<ListedValues> evaluate_values(const ast::Statement& statement, const Source& source,
                                     const Environment& environment, Arena& arena);

}  // namespace millrace::sql
