#include "platform/connectors/cassandra/connection.h"

#include <poll.h>

namespace millrace::connectors::cassandra {
namespace {

namespace opcodes {
enum : uint8_t {
  error,
  startup,
  ready,
  authenticate,
  query = 7,
  result,
  prepare,
  execute,
  auth_response = 15,
  auth_success
};
}  // namespace opcodes

constexpr size_t kHeaderBytes = 9;
constexpr size_t kAnswerBytesMax = 1 << 20;

}  // namespace

Result<std::unique_ptr<Connection>> Connection::open(const Settings& settings,
                                                     const connect::Context& context) {
  ASSERT(!settings.nodes.empty());
  Status failure;
  for (size_t i = 0; i < settings.nodes.size(); ++i) {
    const io::Endpoint& node =
        settings.nodes[(static_cast<size_t>(context.task()) + i) % settings.nodes.size()];
    std::unique_ptr<Connection> connection(new Connection(node, Deadline(context, settings.timeout_ms)));
    const Status started = connection->start(settings);
    if (started.ok()) return connection;
    if (failure.ok() || connect::is_transient(started.error())) failure = started;
  }
  return failure.error();
}

Status Connection::start(const Settings& settings) {
  Result<Channel> channel = Channel::open(node_, settings.tls, pool_, deadline_);
  if (!channel.ok()) return about_node(channel.error());
  channel_ = std::move(*channel);
  std::string options;
  put_number(2, 2, options);
  for (const char* word : {"CQL_VERSION", "3.0.0", "DRIVER_NAME", "Millrace"}) put_sized(word, 2, options);
  TRY_ASSIGN(Answer answer, call(opcodes::startup, options));
  if (answer.opcode == opcodes::authenticate) {
    if (settings.user.empty()) return connect::wrong_setting("auth.username", "Cassandra requires a login");
    std::string token;
    put_sized('\0' + settings.user + '\0' + settings.password, 4, token);  // SASL PLAIN, RFC 4616
    TRY_ASSIGN(answer, call(opcodes::auth_response, token));
  }
  if (answer.opcode != opcodes::ready && answer.opcode != opcodes::auth_success)
    return connect::wrong_setting("auth.provider",
                                  "Cassandra requires an authentication method other than a password");
  if (settings.data_centre.empty()) return {};
  TRY_ASSIGN(const Rows rows, query("SELECT data_center FROM system.local", 1));
  if (rows.empty() || rows[0][0] == settings.data_centre) return {};
  return connect::wrong_setting("loadBalancing.localDc",
                                fmt::format("{} is in '{}'", io::to_string(node_), rows[0][0]));
}

Result<Rows> Connection::query(std::string_view cql, size_t columns, int64_t consistency) {
  std::string body;
  put_sized(cql, 4, body);
  put_number(consistency, 2, body);
  put_number(0, 1, body);  // no flags
  TRY_ASSIGN(const Answer answer, call(opcodes::query, body));
  return columns == 0 ? Rows() : parse_rows(*answer.body, columns);
}

Result<Prepared> Connection::prepare(std::string_view cql) {
  std::string body;
  put_sized(cql, 4, body);
  TRY_ASSIGN(const Answer answer, call(opcodes::prepare, body));
  return parse_prepared(*answer.body);
}

void Connection::execute(size_t stream, const Prepared& statement, std::string_view values,
                         int64_t consistency, int64_t write_time_us) {
  constexpr int64_t kWithValuesAndTime = 0x21;
  std::string body;
  put_sized(statement.id, 2, body);
  put_number(consistency, 2, body);
  put_number(kWithValuesAndTime, 1, body);
  put_number(std::ssize(statement.markers), 2, body);
  body += values;
  put_number(write_time_us, 8, body);
  queue(stream, opcodes::execute, body);
}

void Connection::queue(size_t stream, uint8_t opcode, std::string_view body) {
  ASSERT(stream <= INT16_MAX);
  out_ += {'\4', '\0'};
  put_number(static_cast<int64_t>(stream), 2, out_);
  put_number(opcode, 1, out_);
  put_sized(body, 4, out_);
}

Result<Connection::Answer> Connection::call(uint8_t opcode, std::string_view body) {
  queue(0, opcode, body);
  TRY_ASSIGN(Answer answer, next_answer());
  TRY(answer.body);
  return answer;
}

Result<Connection::Answer> Connection::next_answer() {
  constexpr size_t kHasWarnings = 8;
  deadline_.renew();
  if (const Status received = receive(kHeaderBytes); !received.ok()) return about_node(received.error());
  ByteReader in{std::string_view(in_).substr(read_)};
  const size_t version = in.big_endian(1), flags = in.big_endian(1), stream = in.big_endian(2);
  const auto opcode = static_cast<uint8_t>(in.big_endian(1));
  const size_t size = in.big_endian(4);
  if (version != 0x84 || (flags & ~kHasWarnings) != 0 || size > kAnswerBytesMax)
    return about_node(
        {ErrorCode::invalid_config, "the answer is not of protocol version 4; check port and ssl.provider"});
  if (const Status received = receive(kHeaderBytes + size); !received.ok())
    return about_node(received.error());
  in = ByteReader(std::string_view(in_).substr(read_ + kHeaderBytes, size));
  read_ += kHeaderBytes + size;
  for (size_t warnings = flags == 0 ? 0 : in.big_endian(2); warnings > 0; --warnings)
    take_sized(in, 2);  // the node logs them
  if (opcode == opcodes::error) return Answer{stream, opcode, parse_error(in.rest_as_text())};
  return Answer{stream, opcode, std::string(in.rest_as_text())};
}

Status Connection::receive(size_t size) {
  while (in_.size() - read_ < size) {
    in_.erase(0, std::exchange(read_, 0));
    TRY_ASSIGN(const size_t sent, out_.empty() ? Result<size_t>(0) : channel_->send(out_));
    out_.erase(0, sent);
    if (!channel_->has_input())
      TRY(deadline_.wait(channel_->socket(), channel_->events() | (out_.empty() ? 0 : POLLOUT)));
    uint8_t buffer[16 << 10];
    TRY_ASSIGN(const size_t got, channel_->receive(buffer));
    in_ += as_text({buffer, got});
  }
  return {};
}

Error Connection::about_node(const Error& error) const {
  return Error(error.code, fmt::format("Cassandra at {}: {}", io::to_string(node_), error.message));
}

}  // namespace millrace::connectors::cassandra
