// KsqldbService: the streams, tables, types and queries of a ksqlDB service, as a fold of its command topic. No I/O.
//
// A record is a JSON object with `statement`, `streamsProperties`, `originalProperties` and, since ksqlDB 0.7, `plan`.
// A plan has a `ddlCommand` with the resolved columns and formats, and a `queryPlan` with a tree of steps. Only what
// names and fills the query's internal topics is taken from the steps; the query itself is planned from its text.
#pragma once

#include "platform/sql/catalog/catalog.h"

namespace millrace::sql {

struct KsqldbSource {
  /// CREATE STREAM or TABLE with all columns and formats, also for the result of a query.
  ast::Statement declaration{};
  bool has_plan = true;   ///< false: `declaration` is as the user wrote it, for KSQL 5
  std::string problem{};  ///< why it cannot be declared here
};

/// A source, as a query reads it.
struct KsqldbInput {
  std::string topic{};
  std::vector<ast::Column> columns{};  ///< when the query was planned
  // Of a table. The encoding has no columns.
  std::string store{};
  Encoding store_value{};
  bool stores_offsets = false;  ///< ROWPARTITION and ROWOFFSET follow the value columns
};

/// The encodings have no columns.
struct KsqldbAggregation {
  std::string store{};
  std::string repartition{};  ///< the name of its topic, without the group; the topic may not exist
  Encoding key{};
  Encoding value{};
  std::vector<std::string> key_names{};
  std::vector<ast::SelectItem> input{};     ///< the columns of a repartitioned row, from those of the sources
  std::vector<std::string> kept_columns{};  ///< of `input`; in the store, KSQL_AGG_VARIABLE_n follow them
  std::vector<ast::Expression> calls{};     ///< on the columns of the sources, which in a join are ALIAS_NAME
};

struct KsqldbQuery {
  std::string id{};  ///< without a plan it lacks the number: CSAS_NAME_
  std::string group_prefix{};
  std::string sink{};
  std::string text{};
  bool has_plan = true;
  bool inserts = false;
  bool paused = false;
  bool from_beginning = false;  ///< auto.offset.reset
  bool replaced = false;
  int64_t created_ms = 0;
  int64_t defined_ms = 0;             ///< of the last CREATE OR REPLACE
  SqlSettings properties{};           ///< of the session, and those of the server that change results
  std::vector<KsqldbInput> inputs{};  ///< in the order of FROM and JOIN
  std::optional<KsqldbAggregation> aggregation{};
  std::string problem{};  ///< why it cannot run here

  std::string group() const { return group_prefix + id; }
};

struct KsqldbService {
  std::string id{};
  std::map<std::string, KsqldbSource> sources{};
  std::map<std::string, std::string> types{};  ///< CREATE TYPE statements by name
  std::vector<KsqldbQuery> queries{};          ///< oldest first
  std::vector<std::string> notes{};            ///< commands that are not carried over

  /// The start of the names of its internal topics and groups.
  std::string prefix() const { return "_confluent-ksql-" + id; }
  /// Error: invalid_record, if the record is no command of ksqlDB or its effect is unknown.
  Status fold(std::string_view record, int64_t timestamp_ms);
};

}  // namespace millrace::sql
