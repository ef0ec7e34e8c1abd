// The table of each topic: its name, its creation, and the changes of its schema.
#pragma once

#include "platform/connectors/bigquery/project.h"
#include "platform/connectors/bigquery/rows.h"

namespace millrace::connectors::bigquery {

class Tables {
 public:
  /// Error: wrong_setting().
  static Result<Tables> of(const service::Options& options);

  /// Makes sure that the record's table exists and, if the value has a schema, has a column for each field. Returns its
  /// path, "DATASET/tables/TABLE". Sends requests only for a new topic or schema. Errors: invalid_record (BigQuery has no
  /// such type, or would guess what a value means), wrong_setting() (a change is not allowed), and those of answer_of().
  Result<std::string> prepare(HttpCaller& project, const connect::Record& record);

  /// See SinkTask::inspect(). The sink only appends, so its table keeps its time of creation and loses no rows.
  Result<connect::TargetFinding> inspect(HttpCaller& project, std::string_view topic,
                                         const std::string& earlier) const;

  const RowFormat& format() const { return format_; }
  bool relaxes() const { return relaxes_; }

 private:
  static constexpr size_t kPreparedMax = 10'000;

  struct Prepared {
    std::string path;
    ColumnDoubts doubts;
  };

  struct Place {
    std::string dataset, table, path;
  };

  Result<Place> place_of(std::string_view topic) const;
  Result<Prepared> look_at_table(HttpCaller& project, const connect::Record& record) const;
  Status create(HttpCaller& project, const std::string& dataset, const std::string& table,
                const serde::Json& columns) const;
  Status update(HttpCaller& project, const std::string& path, const serde::Json& table,
                const serde::Json& wanted) const;

  RowFormat format_;
  std::string project_, dataset_;
  std::string layout_;  // members of a new table, as JSON; each is followed by a comma
  std::map<std::string, std::string, std::less<>> names_;
  bool sanitizes_ = false, creates_ = false, adds_ = false, relaxes_ = false;
  /// By the topic and the schemas of key and value.
  std::map<std::tuple<std::string, const serde::Schema*, const serde::Schema*>, Prepared> prepared_;
};

}  // namespace millrace::connectors::bigquery
