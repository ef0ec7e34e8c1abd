// A TCP connection, with or without TLS, as io::Stream.
//
// TcpConnection is the connection itself. It belongs to one loop and exists as long as an operation is
// pending (an asio wait, a flush). TcpStream is the owner's handle: its destructor detaches the handler and
// closes the connection, at once or, after close(true), when the queued bytes have been sent.
//
// Reading: bytes are read only when asio reports that some are there, into a buffer of the loop's pool, so an
// idle connection holds no memory. Sending: everything given to send() during one iteration of the loop is
// written at the end of that iteration. The handler is called from the loop only, never from inside a method
// of the stream.
#pragma once

#include <asio/posix/stream_descriptor.hpp>
#include <memory>

#include "io/disk.h"
#include "io/network.h"
#include "net/asio_loop.h"
#include "net/receive_buffer.h"
#include "net/send_queue.h"
#include "net/socket.h"
#include "net/tls_session.h"

namespace millrace::net {

struct TcpOptions;

class TcpConnection final : public std::enable_shared_from_this<TcpConnection> {
 public:
  /// `disk` reads file regions that are not cached; if it is null, the loop reads them itself. On the loop.
  TcpConnection(LoopThread& loop, SocketDescriptor socket, io::Disk* disk, const TcpOptions& options,
                std::unique_ptr<TlsSession> tls);
  /// Supplies bytes that were read from the connection earlier. Before set_handler().
  void put_back(ByteView bytes);

  void send(Payload payload);
  size_t unsent_bytes() const { return queue_.bytes() + (tls_ ? tls_->unsent_bytes() : 0); }
  size_t unacknowledged_bytes();
  void pause_reading();
  void resume_reading();
  void close(bool flush);
  void set_handler(io::StreamHandler* handler);
  /// Called when the owner destroys its TcpStream.
  void abandon();

  const io::Endpoint& peer() const { return peer_; }
  const io::Endpoint& local() const { return local_; }
  std::string certified_name() const { return tls_ ? tls_->certified_name() : ""; }

 private:
  bool can_read() const { return handler_ != nullptr && !paused_ && !closing_ && !peer_closed_ && !dead_; }
  void arm_read();
  void on_readable();
  void read_tls();
  /// Passes the received bytes to the handler.
  void offer();
  void offer_soon();
  void on_peer_closed();

  void schedule_flush();
  void flush();
  /// Sends only the bytes of the TLS handshake; the queue waits until that is complete.
  void flush_handshake();
  void arm_write();
  void start_cold_read();

  /// Closes the socket. With `now`, on_closed is called at once, which is not allowed inside a method of the
  /// stream. Otherwise the call is posted to the loop.
  void finish(Status why, bool now);
  void report();
  /// Ends the connection with timed_out and the message `why`, unless `deadline_` is cancelled first.
  void set_deadline(int64_t delay_ms, const char* why);

  LoopThread& loop_;
  asio::posix::stream_descriptor socket_;
  io::Disk* const disk_;
  const int64_t flush_ms_max_;
  const int64_t handshake_ms_max_;
  bool sendfile_ = true;
  io::Endpoint peer_;
  io::Endpoint local_;
  io::StreamHandler* handler_ = nullptr;

  const std::unique_ptr<TlsSession> tls_;  // null: plain text
  ReceiveBuffer received_;
  SendQueue queue_;
  io::TimerId deadline_ = 0;  // of the TLS handshake, or of the flush before the close
  Status why_;
  size_t unacknowledged_at_close_ = 0;

  bool paused_ = false;
  bool read_armed_ = false;
  bool write_armed_ = false;
  bool offering_ = false;  // inside on_bytes
  bool offer_posted_ = false;
  bool flush_scheduled_ = false;
  bool reading_cold_ = false;
  bool closing_ = false;      // close(true) was called: closes once the queue is empty
  bool peer_closed_ = false;  // the peer closed its side; ours closes once the queue is empty
  bool dead_ = false;         // the socket is closed
  bool reported_ = false;
};

class TcpStream final : public io::Stream {
 public:
  explicit TcpStream(std::shared_ptr<TcpConnection> connection) : connection_(std::move(connection)) {}
  // NOLINTNEXTLINE(bugprone-exception-escape): shared_from_this() cannot fail, because we own the object
  ~TcpStream() override { connection_->abandon(); }

  void send(Payload payload) override { connection_->send(std::move(payload)); }
  size_t unsent_bytes() const override { return connection_->unsent_bytes(); }
  size_t unacknowledged_bytes() const override { return connection_->unacknowledged_bytes(); }
  void pause_reading() override { connection_->pause_reading(); }
  void resume_reading() override { connection_->resume_reading(); }
  void close(bool flush) override { connection_->close(flush); }
  void set_handler(io::StreamHandler* handler) override { connection_->set_handler(handler); }
  io::Endpoint peer() const override { return connection_->peer(); }
  io::Endpoint local() const override { return connection_->local(); }
  std::string certified_name() const override { return connection_->certified_name(); }

 private:
  const std::shared_ptr<TcpConnection> connection_;
};

}  // namespace millrace::net
