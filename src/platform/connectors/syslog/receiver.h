// The sockets of the syslog source. They are read only during receive(), so a slow log slows down the senders over TCP.
#pragma once

#include "platform/connectors/syslog/parser.h"
#include "platform/connectors/transport/channel.h"

namespace millrace::connectors::syslog {

struct ReceiverConfig {
  io::Endpoint address;
  bool udp = false;
  std::shared_ptr<net::TlsContext> tls{};
  size_t message_bytes_max = 0;
  size_t connections_max = 0;
  int64_t idle_ms = 0;  ///< after which a connection without a message makes room for a new one
};

struct Received {
  Frame frame;
  std::string_view sender;  ///< its IP address
};

class Receiver {
 public:
  virtual ~Receiver() = default;
  /// Error: unavailable(), because an earlier task may still have the port.
  static Result<std::unique_ptr<Receiver>> listen(const ReceiverConfig& config);

  /// Waits up to 200 ms, and appends up to about a megabyte. The texts are in `arena`.
  virtual void receive(serde::Arena& arena, std::vector<Received>& out) = 0;
  /// For the status of the task.
  virtual std::string state() const = 0;
  /// The datagrams that the kernel has dropped so far.
  virtual uint32_t dropped() const { return 0; }
};

}  // namespace millrace::connectors::syslog
