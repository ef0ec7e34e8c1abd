// Finds the keys of a table in its topic, and writes their tombstones. See api/table_topics.h.
#pragma once

#include "platform/connect/api/table_topics.h"
#include "platform/connect/task/log_writer.h"
#include "platform/connect/task/pipeline.h"
#include "platform/connect/task/topic_reading.h"

namespace millrace::connect {

/// The way of a source task's records into the log.
struct SourceOutput {
  TaskContext& context;
  Pipeline& pipeline;
  blocking::Session& session;
  LogWriter& writer;
  /// Waits until all that `writer` has got is in the log, and commits it unless the task has to choose that moment.
  std::function<Status()> settle;
};

/// As TableTopics::remove_keys(). `topic` is the one after the transforms, and `is_shared` says that another table of
/// the connector has it, too.
Result<std::optional<int64_t>> remove_topic_keys(const SourceOutput& output,
                                                 const TableTopics::Removal& removal,
                                                 const std::string& topic, bool is_shared);
/// As TableTopics::contents(), with the same arguments.
Result<TableTopics::Contents> find_topic_contents(const SourceOutput& output,
                                                  const TableTopics::Removal& removal,
                                                  const std::string& topic, bool is_shared);

}  // namespace millrace::connect
