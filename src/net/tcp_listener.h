// A listening socket, watched on one loop. Connections are passed to the loops that `choose` returns.
#pragma once

#include <asio/posix/stream_descriptor.hpp>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "base/monitoring/trace.h"
#include "io/disk.h"
#include "io/network.h"
#include "net/asio_loop.h"
#include "net/socket.h"
#include "net/tcp_network.h"

namespace millrace::net {

inline constexpr size_t kFirstBytesMax = 64;

/// The part of a listener that pending asio waits and posted functions keep alive.
class Acceptor final : public std::enable_shared_from_this<Acceptor> {
 public:
  /// `socket` is already listening; nothing is accepted before start().
  Acceptor(LoopThread& home, SocketDescriptor socket, const TcpOptions& options, io::Disk* disk, Trace trace,
           FirstBytes first, std::function<io::Loop&(ByteView)> choose,
           std::function<void(io::Loop&, std::unique_ptr<io::Stream>)> accepted);

  /// Starts to accept connections. Call it on the loop `home`.
  void start();
  /// Thread-safe. After stop() returns, the port is free and `accepted` is not called again. A running
  /// `accepted` has finished by then, unless it called stop() itself.
  void stop();

 private:
  struct Arrival;
  struct Undecided;

  void arm();
  void on_readable();
  /// Chooses the loop and makes the stream there.
  void hand_over(const std::shared_ptr<Arrival>& arrival);
  void await_first_bytes(LoopThread& loop, const std::shared_ptr<Arrival>& arrival);
  /// Adds the connection to `waiting_`, and closes the oldest one if there are too many.
  void add_waiting(const std::shared_ptr<Undecided>& undecided);
  void read_first_bytes(const std::shared_ptr<Undecided>& undecided);

  LoopThread& home_;
  const TcpOptions options_;
  io::Disk* const disk_;
  Trace trace_;
  const FirstBytes first_;
  std::atomic<size_t> undecided_{0};
  TraceLimit complaints_;
  SocketDescriptor unwatched_;  // holds the listening socket until start()
  asio::posix::stream_descriptor socket_;

  // Held while `choose_` and `accepted_` run, so that stop() waits for them. Recursive, as they may call
  // stop().
  std::recursive_mutex mutex_;
  bool open_ = true;
  std::map<uint64_t, std::pair<LoopThread*, std::weak_ptr<Undecided>>> waiting_;  // oldest first
  uint64_t next_sequence_ = 0;
  int descriptor_;  // the listening socket, -1 when closed
  std::function<io::Loop&(ByteView)> choose_;
  std::function<void(io::Loop&, std::unique_ptr<io::Stream>)> accepted_;
};

class TcpListener final : public io::Listener {
 public:
  /// One acceptor per address; `bound` is the endpoint of the first.
  TcpListener(std::vector<std::shared_ptr<Acceptor>> acceptors, io::Endpoint bound)
      : acceptors_(std::move(acceptors)), bound_(std::move(bound)) {}
  // NOLINTNEXTLINE(bugprone-exception-escape): shared_from_this() cannot fail, because we own the object
  ~TcpListener() override {
    for (const auto& acceptor : acceptors_) acceptor->stop();
  }
  io::Endpoint bound() const override { return bound_; }

 private:
  const std::vector<std::shared_ptr<Acceptor>> acceptors_;
  const io::Endpoint bound_;
};

}  // namespace millrace::net
