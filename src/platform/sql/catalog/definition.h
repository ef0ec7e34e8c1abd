// Definition: makes a Source from the columns and the WITH properties of a statement.
#pragma once

#include "platform/sql/catalog/command.h"

namespace millrace::sql {

/// With an environment that can describe topics, it checks topics and schemas, and notes in `prepared` the facts
/// that it found and what must be created. Otherwise the statement is replayed from those facts.
class Definition {
 public:
  Definition(const ast::Statement& statement, const Environment& environment, Prepared& prepared)
      : statement_(statement), environment_(environment), prepared_(prepared) {}

  /// CREATE STREAM or TABLE on a topic.
  Result<Source> declare();
  /// CREATE ... AS SELECT.
  Result<Source> derive(const QueryPlan& plan);
  /// ALTER ... ADD COLUMN.
  Result<Source> alter(const Source& before);
  /// Refuses a query if the given schemas of its sink need a field that no column fills.
  Status check_sink(const Source& sink) const;

 private:
  bool replaying() const { return !environment_.describe_topic; }
  /// KEY_`suffix` or VALUE_`suffix`.
  const ast::Property* property_of(const Encoding& encoding, std::string_view suffix) const;
  Status check_property_names() const;
  Status add_columns();
  Status check_columns() const;
  Status read_older_key();
  Status declare_key_column(const ast::Property& key);
  Status read_windows();
  Status read_timestamp();

  Status read_topic_name(std::string fallback);
  /// The inputs of `plan`, which can be null, give the default shape and retention of a new topic.
  Status plan_topic(const QueryPlan* plan);
  Result<std::map<std::string, std::string>> topic_configs(std::optional<int64_t> retention_ms) const;
  /// For how long a topic must keep the results so that they outlive their inputs; -1: for ever.
  Result<std::optional<int64_t>> needed_retention(const QueryPlan& plan) const;

  // In definition_formats.cc.
  Status read_format(Encoding& encoding, const Encoding* inherited);
  Status read_format_options(Encoding& encoding);
  Result<bool> wraps_single_column(const Encoding& encoding) const;
  Result<std::optional<KnownSchema>> registered_schema(const Encoding& encoding) const;
  Result<SqlType> registered_columns(const Encoding& encoding) const;
  Status infer_columns(const Encoding& encoding);
  Status complete_encoding(Encoding& encoding);
  Status choose_schema(Encoding& encoding);
  Status adopt_given_schema(Encoding& encoding);
  Status read_timestamp_unit();

  const ast::Statement& statement_;
  const Environment& environment_;
  Prepared& prepared_;
  Source source_;
};

/// The columns of CREATE, ALTER or ASSERT.
Result<std::vector<Column>> declared_columns(const ast::Statement& statement, const Catalog& catalog);

}  // namespace millrace::sql
