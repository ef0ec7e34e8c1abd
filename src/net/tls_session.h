// TLS on one non-blocking socket. It never waits: the caller watches the socket and calls again.
//
// OpenSSL would make one or two system calls for each record of 16 KiB. Here it reads from and writes to two
// buffers, and one system call moves many records. The buffers are borrowed from a pool only while they hold
// bytes, so an idle connection has none.
#pragma once

#include <sys/uio.h>

#include <memory>
#include <span>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "net/buffer_pool.h"

struct ssl_st;

namespace millrace::net {

class TlsContext;
struct TlsSetup;

/// Errors of all methods: permission_denied (TLS failed) and those of socket_error(). They are final.
class TlsSession {
 public:
  /// The most that one call of encrypt() takes: 7 full records. With more, the copies of the data no
  /// longer fit into the processor's second-level cache.
  static constexpr size_t kEncryptMax = size_t{112} << 10;

  /// Does not own `socket`. A client passes the `host` that the server's certificate must name.
  TlsSession(std::shared_ptr<TlsContext> context, int socket, BufferPool& pool, const std::string& host = "");
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;
  ~TlsSession();
  /// Call it when the connection moves to another loop.
  void use_pool(BufferPool& pool) { pool_ = &pool; }

  /// Continues the handshake and returns whether it is complete. If not, wait until the socket is writable if
  /// unsent_bytes() > 0, else until it is readable.
  Result<bool> handshake();
  bool established() const { return established_; }
  /// See io::Stream::certified_name().
  const std::string& certified_name() const { return certified_name_; }

  /// Decrypts into `out` and returns the number of bytes; 0 if there are none now, or if ended(). Continues the
  /// handshake first, if necessary.
  Result<size_t> receive(MutableByteView out);
  /// Whether receive() has more to report even if the socket is not readable.
  bool has_input() const;
  /// Whether the peer has closed its side.
  bool ended() const { return ended_; }

  /// Encrypts a prefix of `pieces` and returns its size; flush() sends it. Requires established() and
  /// unsent_bytes() == 0.
  Result<size_t> encrypt(std::span<const iovec> pieces);
  /// Sends as many of the encrypted bytes as the socket takes.
  Status flush();
  size_t unsent_bytes() const { return out_.size(); }
  /// Sends close_notify, if the socket takes it at once.
  void notify_close();

 private:
  struct Transport;
  struct Ciphertext {
    Buffer buffer;
    size_t begin = 0;
    size_t end = 0;
    size_t size() const { return end - begin; }
  };

  void start();
  /// Reads up to `bytes_max` from the socket into the empty `in_`. Returns whether any bytes came.
  bool fill(size_t bytes_max);
  void consume(Ciphertext& from, size_t count);
  Status name_client();
  /// The cause of the failure of the last OpenSSL call.
  std::string openssl_failure() const;
  Error fail(const std::string& why);

  const std::shared_ptr<TlsContext> context_;
  std::shared_ptr<const TlsSetup> setup_;
  const int socket_;
  BufferPool* pool_;
  ssl_st* ssl_ = nullptr;  // a server makes it when the client's first bytes arrive
  Ciphertext in_;
  Ciphertext out_;
  std::string certified_name_;
  Status failure_;
  bool established_ = false;
  bool ended_ = false;
};

}  // namespace millrace::net
