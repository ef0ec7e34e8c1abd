// The functions that run the steps of a QueryPlan for each record. Each result is for one task.
// An expression that fails is reported to the task, which then stops or drops the row.
#pragma once

#include "platform/sql/planner/queries.h"
#include "platform/sql/planner/query_plan.h"
#include "platform/streams/record.h"

namespace millrace::sql {

streams::SourceReader make_source_reader(const PlanInput& input, const SchemasPtr& schemas);
/// For the records that a query writes to its sink, by the sink's TIMESTAMP column.
streams::TimestampExtractor make_sink_timestamp(const QueryPlan& plan);

/// False for a null row.
streams::Predicate make_filter(const Formula& condition);
/// False only for a null row.
streams::Predicate make_value_filter();
/// A null row stays null.
streams::Mapper make_projection(const QueryPlan& plan);
/// The functions run in lock-step; shorter results are padded with NULL.
streams::FlatMapper make_table_functions(const QueryPlan& plan);

/// Gives the encoded key, or null if one of its columns is NULL.
streams::Mapper make_key(std::vector<Formula> columns, const Encoding& encoding);
/// Gives the encoded key of GROUP BY, or null for a null row.
streams::Mapper make_group_key(const QueryPlan& plan);
/// For a stream that has the key of GROUP BY already. False for a null row, and an error for a null key.
streams::Predicate make_group_filter();
/// `before` is the encoding of the old key. For a record without a value, an expression that needs more than
/// the old key is NULL.
streams::Mapper make_partition_key(const QueryPlan& plan, const Encoding& before);
/// Gives the record's key in another encoding.
streams::Mapper make_key_converter(const Encoding& from, const Encoding& to);
/// Writes keys that are Kind::bytes in the encoding of the plan as those of its sink.
std::unique_ptr<streams::Serde> make_key_writer(const QueryPlan& plan, const SchemasPtr& schemas);
/// The key as KSQL 5 writes it: the texts of its columns, with |+| between them.
Value key_text(std::span<const SqlField> columns, std::span<const Value> values, Arena& arena);

/// The widths are in slots. A RIGHT JOIN runs as a left join with its sides exchanged.
streams::Joiner make_joiner(const PlanJoin& join, size_t left_width, size_t right_width);
/// In aggregator.cc.
streams::Aggregator make_aggregator(const QueryPlan& plan);
/// From the state of a group to its row. A null state stays null.
streams::Mapper make_group_row(const QueryPlan& plan);

/// Passes the projected rows of a transient query to `on_row`.
streams::Action make_row_output(const QueryPlan& plan, RowCallback on_row);
/// Computes a row of the table from an entry of TableLookup::store, and applies the pull query to it.
TableLookup::Reader make_store_reader(const QueryPlan& table, const QueryPlan& pull);

}  // namespace millrace::sql
