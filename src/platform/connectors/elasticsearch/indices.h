// The index or data stream of each topic: its name, its creation and its mapping.
#pragma once

#include <map>

#include "platform/connectors/elasticsearch/cluster.h"
#include "platform/connectors/elasticsearch/document.h"

namespace millrace::connectors::elasticsearch {

class Indices {
 public:
  struct Prepared {
    TimeForms forms;
    ColumnDoubts doubts;
  };

  /// Error: wrong_setting().
  static Result<Indices> of(const service::Options& options);

  bool are_data_streams() const { return streams_; }
  std::string name_of(std::string_view topic) const;
  /// Creates the index, and with `add_fields` the fields of `schema` that it lacks. Sends requests only for a pair of
  /// name and schema that is new. The result is valid until the next call.
  Result<const Prepared*> prepare(Cluster& cluster, const std::string& name, const serde::Schema* schema,
                                  bool add_fields);

  /// See SinkTask::inspect(). A restore from a snapshot gives an index a new id, or a new id of its history.
  static Result<connect::TargetFinding> inspect(Cluster& cluster, const std::string& name,
                                                const std::string& earlier);

 private:
  Result<serde::Json> mapping_of(Cluster& cluster, const std::string& name, bool adds_fields) const;

  std::map<std::string, std::string, std::less<>> names_;  // by topic
  std::string stream_pattern_;
  bool streams_ = false;
  bool must_exist_ = false;
  bool compact_maps_ = true;
  std::map<std::pair<const serde::Schema*, std::string>, Prepared> prepared_;
};

}  // namespace millrace::connectors::elasticsearch
