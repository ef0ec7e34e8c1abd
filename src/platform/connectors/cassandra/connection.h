// One connection to one node, which coordinates all writes of a task. Many requests can be in flight.
//
// A frame: version (1 byte), flags (1), stream (2), opcode (1), length of the body (4), body.
#pragma once

#include "platform/connectors/cassandra/protocol.h"
#include "platform/connectors/cassandra/settings.h"

namespace millrace::connectors::cassandra {

/// Errors: those of Channel and of parse_error().
class Connection {
 public:
  struct Answer {
    size_t stream;
    uint8_t opcode;
    Result<std::string> body;
  };

  /// Logs in at the first contact point of the local data centre that answers. Each task begins with another one.
  static Result<std::unique_ptr<Connection>> open(const Settings& settings, const connect::Context& context);

  // These two require that nothing is in flight.
  /// Without `columns`, for a statement that returns no rows. The default level is ONE.
  Result<Rows> query(std::string_view cql, size_t columns, int64_t consistency = 1);
  Result<Prepared> prepare(std::string_view cql);
  /// Queues the request. `stream` is below 32,768, and `values` has each marker's length and bytes.
  void execute(size_t stream, const Prepared& statement, std::string_view values, int64_t consistency,
               int64_t write_time_us);
  /// Sends what is queued until there is an answer.
  Result<Answer> next_answer();
  size_t queued_bytes() const { return out_.size(); }

 private:
  Connection(const io::Endpoint& node, Deadline deadline) : node_(node), deadline_(deadline) {}

  Status start(const Settings& settings);
  void queue(size_t stream, uint8_t opcode, std::string_view body);
  Result<Answer> call(uint8_t opcode, std::string_view body);
  /// Until so many bytes are unread.
  Status receive(size_t size);
  Error about_node(const Error& error) const;

  const io::Endpoint node_;
  Deadline deadline_;
  net::BufferPool pool_{1 << 20};
  std::optional<Channel> channel_;
  std::string out_;
  std::string in_;
  size_t read_ = 0;  // of in_
};

}  // namespace millrace::connectors::cassandra
