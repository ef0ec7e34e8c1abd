// QueryPlan: a query whose names, types and keys are resolved. Immutable; each task copies the expressions.
//
// The key of a record stays encoded (Kind::bytes), and its value is a row with these slots:
//
//   of an input              the five pseudo columns, then Source::columns
//   after a join             the left row, the right row, the key of the join
//   after table functions    the row, one item of each function
//   after GROUP BY           the five pseudo columns, the grouping values, the results of the aggregates
//
// Slots that the query does not read are NULL. Rows are kept in stores, so this layout is a persistent format.
#pragma once

#include "platform/sql/catalog/catalog.h"
#include "platform/sql/expression/expression.h"

namespace millrace::sql {

inline constexpr size_t kRowTimeSlot = 0;
inline constexpr size_t kRowPartitionSlot = 1;
inline constexpr size_t kRowOffsetSlot = 2;
inline constexpr size_t kWindowStartSlot = 3;
inline constexpr size_t kWindowEndSlot = 4;
inline constexpr size_t kFirstColumnSlot = 5;

/// The slot of ROWTIME, ROWPARTITION, ROWOFFSET, WINDOWSTART or WINDOWEND.
std::optional<size_t> pseudo_slot(std::string_view name);
/// The slot of a column in the row of an input. ROWKEY is also the old name of a single key column.
std::optional<size_t> find_slot(const Source& source, std::string_view name);
/// The names and types of the slots of an input.
std::vector<SqlField> row_layout(const Source& source);
/// The slots of Source::key or Source::value.
std::vector<size_t> slots_of(const Source& source, serde::RecordPart part);
/// Whether the producer's partitioner may have seen other bytes than the query has for the same key: a schema id,
/// or JSON with other spaces, digits, or order and case of names.
bool key_bytes_can_differ(const Source& source);

struct Formula {
  Expression expression{};
  std::string sql{};  ///< for EXPLAIN and the processing log
};

struct PlanInput {
  SourcePtr source{};
  std::vector<bool> used{};  ///< for each slot
  /// That of the source. But no key inside a query has a schema id, so the registry's formats are converted.
  Encoding key{};
  /// Keys are compared, so equal keys must have equal bytes and be in one partition.
  bool keyed = false;
};

/// Joins the result so far with the next input.
struct PlanJoin {
  enum class Method : uint8_t { streams, stream_table, tables, foreign_key };
  Method method = Method::streams;
  ast::JoinKind kind = ast::JoinKind::inner;
  ast::Within within{};
  Encoding key{};  ///< in which the sides are compared
  // Absent if that side already has the key. Each reads the row of its own side.
  std::optional<Formula> left_key{};
  std::optional<Formula> right_key{};
  bool fills_key_slot = false;
  std::string sql{};
};

struct PlanGrouping {
  std::vector<Formula> keys{};  ///< empty if the input already has the key
  std::vector<Aggregate> aggregates{};
  std::vector<ast::Expression> calls{};  ///< of the aggregates, qualified
  streams::Windows windows{};
  bool emit_final = false;
  bool rejects_late = false;  ///< no clause of the statement says when a window closes
  bool fills_key_slots = false;

  // For a table, whose rows can leave a group. Each is the index of a COUNT among the aggregates.
  std::optional<size_t> row_count{};        ///< at 0 the group is deleted
  std::map<size_t, size_t> value_counts{};  ///< by the index of a SUM, which is NULL at 0
  std::optional<Formula> having{};
  std::string sql{};  ///< the keys, aggregates and windows: all that gives the state its meaning
};

/// The steps run in the order of the members.
struct QueryPlan {
  std::vector<PlanInput> inputs{};
  std::vector<PlanJoin> joins{};
  std::vector<SqlField> row{};  ///< the slots after the joins
  std::optional<Formula> where{};
  std::vector<Formula> table_functions{};
  std::optional<std::vector<Formula>> partition_by{};  ///< empty for PARTITION BY NULL
  std::vector<bool> partition_from_key{};              ///< for each of these: it reads only key columns
  std::optional<PlanGrouping> grouping{};
  std::vector<Formula> projection{};  ///< one for each of `columns` that is not a key

  // The result.
  std::vector<Column> columns{};  ///< the keys are first; a transient query has none
  /// For each column of a transient query that is a key or a window bound: its slot in the layout of GROUP BY.
  std::vector<std::optional<size_t>> key_slots{};
  Encoding key{};
  bool key_as_text = false;  ///< the sink's key is one STRING, although `key` is not: see key_text()
  std::string key_field{};   ///< see Source::key_field
  streams::Windows windows{};
  bool table = false;
  /// Keyed inputs have a streams::Placement, and windows wait for all partitions. False for kFirstPlanVersion.
  bool places_keys = true;
  /// The query continues topics of ksqlDB or of kFirstPlanVersion, and keeps their types and schemas. SUM and ROUND
  /// have the digits of their argument, COUNT_DISTINCT is an estimate, and Protobuf has no NULL by default.
  bool narrow_types = false;
  /// The rows of this persistent table use the clock or random numbers. Pull queries cannot compute them again,
  /// and read them from kRowsStore.
  bool keeps_rows = false;
  SourcePtr sink{};  ///< null if the query writes no topic
  /// After CREATE OR REPLACE: Encoding::stored_type, by the names of stored_rows(). Each new field is at the end.
  std::map<std::string, SqlType> stored_types{};

  /// Whether a NULL in GROUP BY forms a group; otherwise such a row is an error.
  bool has_null_group() const { return key.columns.size() > 1 || key.holds_null; }
};

/// The grace period of windows and stream joins that declare none.
inline constexpr int64_t kDefaultGraceMs = 24 * 3'600'000;

inline constexpr char kRowsStore[] = "Rows";

/// The store from which the rows of a persistent table are computed, and the encoding of its values.
std::string result_store(const QueryPlan& plan);
Encoding result_store_value(const QueryPlan& plan);

/// What stores and internal topics can hold, by names such as "input 1", "join 0", "Aggregate" and kRowsStore. A field
/// has the same name in each plan that replaces this one.
std::map<std::string, std::vector<SqlField>> stored_rows(const QueryPlan& plan);
Encoding stored_value(const QueryPlan& plan, const std::string& name);

}  // namespace millrace::sql
