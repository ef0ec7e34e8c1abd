#include "net/tls_session.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>

#include "net/socket.h"
#include "net/tls_context.h"
#include "net/tls_setup.h"

namespace millrace::net {
namespace {

constexpr size_t kRecordBytes = SSL3_RT_MAX_PLAIN_LENGTH;
constexpr size_t kCiphertextReadMax = size_t{128} << 10;
// Limits the alerts for a peer that provokes them and does not read. Data always fits, even in the smallest
// records that a peer may ask for (RFC 6066, section 4).
constexpr size_t kCiphertextUnsentMax = size_t{256} << 10;

}  // namespace

// The BIO through which OpenSSL reads `in_` and appends to `out_`.
struct TlsSession::Transport {
  static int read(BIO* bio, char* to, size_t wanted, size_t* count) {
    TlsSession& session = *static_cast<TlsSession*>(BIO_get_data(bio));
    BIO_clear_retry_flags(bio);
    *count = std::min(wanted, session.in_.size());
    if (*count == 0) {
      BIO_set_retry_read(bio);
      return 0;
    }
    std::memcpy(to, session.in_.buffer.data() + session.in_.begin, *count);
    session.consume(session.in_, *count);
    return 1;
  }

  static int write(BIO* bio, const char* from, size_t size, size_t* count) {
    TlsSession& session = *static_cast<TlsSession*>(BIO_get_data(bio));
    Ciphertext& out = session.out_;
    BIO_clear_retry_flags(bio);
    if (out.end + size > kCiphertextUnsentMax) return 0;
    if (out.end + size > out.buffer.capacity()) {
      Buffer larger = session.pool_->acquire(out.end + size);
      std::copy_n(out.buffer.data(), out.end, larger.data());
      session.pool_->release(std::exchange(out.buffer, std::move(larger)));
    }
    std::memcpy(out.buffer.data() + out.end, from, size);
    out.end += size;
    *count = size;
    return 1;
  }

  static BIO* make(TlsSession& session) {
    static const BIO_METHOD* const kMethod = [] {
      BIO_METHOD* method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "millrace");
      BIO_meth_set_read_ex(method, read);
      BIO_meth_set_write_ex(method, write);
      BIO_meth_set_ctrl(method,
                        [](BIO*, int command, long, void*) -> long { return command == BIO_CTRL_FLUSH; });
      return method;
    }();
    BIO* bio = BIO_new(kMethod);
    ASSERT(bio != nullptr);
    BIO_set_data(bio, &session);
    return bio;
  }
};

TlsSession::TlsSession(std::shared_ptr<TlsContext> context, int socket, BufferPool& pool,
                       const std::string& host)
    : context_(std::move(context)), socket_(socket), pool_(&pool) {
  if (context_->role_ != TlsRole::client) return;
  start();
  SSL_set_connect_state(ssl_);
  if (Address address; !Address::parse(host, 0, address))
    SSL_ctrl(ssl_, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, const_cast<char*>(host.c_str()));
  if (!setup_->config.verify_host) return;
  SSL_set_hostflags(ssl_, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  // To OpenSSL an empty name means any host, and a leading dot any subdomain.
  if (host.empty() || host[0] == '.' || SSL_set1_host(ssl_, host.c_str()) != 1)
    (void)fail("the host name cannot be verified");  // kept in failure_
}

TlsSession::~TlsSession() {
  SSL_free(ssl_);
}

void TlsSession::start() {
  setup_ = context_->setup();
  ssl_ = SSL_new(setup_->openssl.get());
  ASSERT(ssl_ != nullptr);
  BIO* bio = Transport::make(*this);
  SSL_set_bio(ssl_, bio, bio);
}

Result<bool> TlsSession::handshake() {
  TRY(failure_);
  if (established_) {
    TRY(flush());
    return true;
  }
  if (in_.size() == 0) fill(kRecordBytes);
  TRY(failure_);
  if (ssl_ == nullptr) {
    if (in_.size() == 0) return false;
    start();
    SSL_set_accept_state(ssl_);
  }
  ERR_clear_error();
  const int result = SSL_do_handshake(ssl_);
  if (result != 1 && SSL_get_error(ssl_, result) != SSL_ERROR_WANT_READ) return fail(openssl_failure());
  if (result == 1) {
    TRY(name_client());
    established_ = true;
    ++context_->handshakes_;
  } else if (ended_ && context_->role_ == TlsRole::client) {
    return Error(ErrorCode::closed, "closed during the TLS handshake; does this listener use TLS?");
  }
  TRY(flush());
  return established_;
}

Status TlsSession::name_client() {
  const X509* certificate = SSL_get0_peer_certificate(ssl_);
  if (context_->role_ == TlsRole::client || certificate == nullptr) return {};
  const std::string subject = subject_of(*certificate);
  std::optional<std::string> name = setup_->principals.name_of(subject);
  if (!name) return fail("ssl.principal.mapping.rules gives no name for '" + subject + "'");
  certified_name_ = std::move(*name);
  return {};
}

Result<size_t> TlsSession::receive(MutableByteView out) {
  if (!established_) TRY(handshake());
  size_t total = 0;
  bool filled = false;  // one read for each call, so that a peer cannot keep the loop here
  ERR_clear_error();
  while (established_ && total < out.size() && !ended_ && failure_.ok()) {
    if (!has_input()) {
      const size_t wanted = std::clamp(out.size() - total, kRecordBytes, kCiphertextReadMax);
      if (std::exchange(filled, true) || !fill(wanted)) break;
    }
    size_t count = 0;
    if (SSL_read_ex(ssl_, out.data() + total, out.size() - total, &count) == 1) {
      total += count;
    } else if (const int why = SSL_get_error(ssl_, 0); why == SSL_ERROR_ZERO_RETURN) {
      ended_ = true;
    } else if (why != SSL_ERROR_WANT_READ) {
      (void)fail(openssl_failure());  // kept in failure_
    }
  }
  // The bytes before an error are delivered first.
  if (total == 0) TRY(failure_);
  return total;
}

bool TlsSession::has_input() const {
  return in_.size() > 0 || ended_ || !failure_.ok() || (established_ && SSL_pending(ssl_) > 0);
}

bool TlsSession::fill(size_t bytes_max) {
  ASSERT(in_.size() == 0);
  Buffer buffer = pool_->acquire(bytes_max);
  const ssize_t got = ::recv(socket_, buffer.data(), bytes_max, MSG_DONTWAIT);
  if (got > 0) {
    in_ = {std::move(buffer), 0, static_cast<size_t>(got)};
    return true;
  }
  // Many clients close without close_notify. That is safe, because every message states its length.
  if (got == 0) ended_ = true;
  if (got < 0 && errno != EAGAIN && errno != EINTR) failure_ = socket_error(errno, "receive");
  pool_->release(std::move(buffer));
  return false;
}

void TlsSession::consume(Ciphertext& from, size_t count) {
  from.begin += count;
  if (from.size() == 0) pool_->release(std::exchange(from, {}).buffer);
}

Result<size_t> TlsSession::encrypt(std::span<const iovec> pieces) {
  ASSERT(established_ && out_.size() == 0);
  TRY(failure_);
  size_t total = 0;
  for (const iovec& piece : pieces) total = std::min(total + piece.iov_len, kEncryptMax);
  out_.buffer = pool_->acquire(total + total / 16);
  ERR_clear_error();
  std::array<uint8_t, kRecordBytes> joined;  // a record that spans several pieces
  ByteView front;
  const auto take = [&](size_t most) {
    for (; front.empty(); pieces = pieces.subspan(1))
      front = {static_cast<const uint8_t*>(pieces[0].iov_base), pieces[0].iov_len};
    const ByteView taken = front.first(std::min(most, front.size()));
    front = front.subspan(taken.size());
    return taken;
  };
  for (size_t done = 0; done < total; done += kRecordBytes) {
    const size_t size = std::min(total - done, kRecordBytes);
    ByteView record = take(size);
    if (record.size() < size) {
      std::memcpy(joined.data(), record.data(), record.size());
      for (size_t used = record.size(); used < size; used += record.size()) {
        record = take(size - used);
        std::memcpy(joined.data() + used, record.data(), record.size());
      }
      record = {joined.data(), size};
    }
    if (SSL_write(ssl_, record.data(), static_cast<int>(size)) <= 0) return fail(openssl_failure());
  }
  return total;
}

Status TlsSession::flush() {
  if (out_.size() == 0) return {};
  const ssize_t sent =
      ::send(socket_, out_.buffer.data() + out_.begin, out_.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  if (sent >= 0) consume(out_, static_cast<size_t>(sent));
  if (sent >= 0 || errno == EAGAIN || errno == EINTR) return {};
  const Error broken = socket_error(errno, "send");
  // In TLS 1.3 a server refuses a certificate after the client's handshake is complete. Its alert tells why.
  if (established_ && failure_.ok() && context_->role_ == TlsRole::client) {
    uint8_t ignored[1];
    TRY(receive(ignored));
  }
  return broken;
}

void TlsSession::notify_close() {
  if (!established_ || !failure_.ok() || out_.size() > 0) return;
  SSL_shutdown(ssl_);
  ERR_clear_error();
  (void)flush();  // the connection ends anyway
}

std::string TlsSession::openssl_failure() const {
  const bool not_tls = ERR_GET_REASON(ERR_peek_error()) == SSL_R_WRONG_VERSION_NUMBER;
  std::string why = take_openssl_error();
  if (not_tls) return "the peer does not speak TLS; check security.protocol";
  if (const long verdict = SSL_get_verify_result(ssl_); verdict != X509_V_OK)
    why.append(": ").append(X509_verify_cert_error_string(verdict));
  return why;
}

Error TlsSession::fail(const std::string& why) {
  const Error error(ErrorCode::permission_denied, "TLS: " + why);
  failure_ = error;
  if (!established_) context_->note_failure(io::to_string(peer_address(socket_).endpoint()), error);
  (void)flush();  // the alert, if the socket takes it
  return error;
}

}  // namespace millrace::net
