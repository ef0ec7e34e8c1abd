// The topic that keeps the records which a task has given up, each with its origin and the reason (KIP-298).
#pragma once

#include "platform/connect/task/log_writer.h"
#include "platform/connect/task/pipeline.h"

namespace millrace::connect {

/// For the task's thread.
class DeadLetters {
 public:
  /// Headers, without the prefix `__connect.errors.`.
  using Facts = std::vector<std::pair<std::string, std::string>>;

  /// The arguments must outlive the object.
  DeadLetters(TaskContext& context, client::Session& session);

  /// With the settings that it gets if it is missing.
  const client::NewTopic& topic() const { return topic_; }

  /// Adds `record` to `writer`, and counts it. record.topic is where it was read, or was to be written. Errors: those
  /// of LogWriter::add(), but never invalid_record.
  Status add(LogWriter& writer, client::RecordView record, Facts origin, Stage stage, const Error& why);
  /// For a source's record that could not be converted: its strings and bytes stay as they are, and the rest is JSON.
  Status add(LogWriter& writer, const Record& record, Facts origin, Stage stage, const Error& why);

 private:
  Result<bool> would_expire(int64_t timestamp_ms);

  TaskContext& context_;
  client::Session& session_;
  const client::NewTopic topic_;
  std::optional<int64_t> retention_ms_;  // -1 is unlimited
};

}  // namespace millrace::connect
