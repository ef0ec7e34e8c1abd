// What shows that a table has gone back to an earlier state. Each way to restore one leaves its own trace:
//
//   a new table                              another id
//   TRUNCATE, and loading a snapshot         the time of the truncation, which each node keeps
//   a new cluster, or a copy of the disks    a lower counter in the keyspace's table millrace_sink_marks
#pragma once

#include "platform/connectors/cassandra/connection.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::cassandra {

/// See SinkTask::inspect(). Replaces `evidence`, which is null at first, and returns the loss, or nothing. `sink` names
/// the counter. Nothing may be in flight. Errors: the connection's.
Result<std::string> inspect_table(Connection& connection, const TableSettings& table,
                                  const connect::Context& context, const std::string& sink, bool was_written,
                                  serde::Json& evidence);

}  // namespace millrace::connectors::cassandra
