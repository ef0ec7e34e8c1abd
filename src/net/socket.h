// Socket descriptors, addresses and options, without asio.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/types.h>

#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "io/network.h"

namespace millrace::net {

class SocketDescriptor {
 public:
  SocketDescriptor() = default;
  explicit SocketDescriptor(int fd) : fd_(fd) {}
  SocketDescriptor(SocketDescriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  SocketDescriptor& operator=(SocketDescriptor&& other) noexcept;
  ~SocketDescriptor();

  int get() const { return fd_; }
  int release() { return std::exchange(fd_, -1); }
  explicit operator bool() const { return fd_ >= 0; }

 private:
  int fd_ = -1;
};

/// An IPv4 or IPv6 address with its port.
struct Address {
  sockaddr_storage storage{};
  socklen_t length = 0;

  /// From a numeric address; false if `host` is a name.
  static bool parse(const std::string& host, uint16_t port, Address& out);
  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  int family() const { return storage.ss_family; }
  /// An IPv4-mapped IPv6 address is returned as IPv4.
  io::Endpoint endpoint() const;
};

struct SocketOptions {
  bool no_delay = true;
  bool keep_alive = true;
  int keep_alive_idle_s = 60;      // idle time before the first probe
  int keep_alive_interval_s = 10;  // between probes
  int keep_alive_probes = 3;       // unanswered probes before the connection is closed
  /// The connection is closed if sent data stays unacknowledged this long; 0: the kernel's limit (minutes).
  int silence_max_ms = 0;
  int send_buffer_bytes = 0;       // 0: the kernel tunes it
  int receive_buffer_bytes = 0;    // 0: the kernel tunes it
  std::string congestion_control;  // "": the system's default
};

/// Sets the options of a connection. Ignores a congestion control that the kernel does not have.
void apply(const SocketOptions& options, int socket);
/// Whether sendfile is faster than copying on this connection. With the congestion control bbr it is not.
bool prefers_sendfile(int socket);

Address local_address(int socket);
Address peer_address(int socket);

/// The addresses of a name or of a numeric host; at least one. Blocks. Error: not_found.
Result<std::vector<Address>> look_up(const io::Endpoint& at);

/// A bound and listening socket. Blocks if the host is a name. Errors as io::Network::listen.
Result<SocketDescriptor> open_listening_socket(const io::Endpoint& endpoint, int backlog);
/// Opens a listening socket for every local address of the host. For example, `localhost` gives 127.0.0.1 and
/// ::1, if this machine has them, both with the same port. Clients try them in either order.
Result<std::vector<SocketDescriptor>> open_listening_sockets(const io::Endpoint& endpoint, int backlog);

/// Converts errno of a failed connect, send or receive: closed (refused, reset, broken pipe), timed_out,
/// io_error.
Error socket_error(int number, std::string_view what);

}  // namespace millrace::net
