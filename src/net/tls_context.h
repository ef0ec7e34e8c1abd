// The key, the certificates and the options that the TLS connections of one listener or client share. Give it
// to a TcpNetwork in TcpOptions. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/monitoring/trace.h"
#include "base/result.h"
#include "security/tls_config.h"

namespace millrace::net {

/// An http_server is a server that also negotiates HTTP/2 or HTTP/1.1 by ALPN (RFC 7301).
enum class TlsRole : uint8_t { server, client, http_server };

struct CertificateFacts {
  std::string subject;        // as in RFC 2253
  int64_t not_before_ms = 0;  // since 1970
  int64_t not_after_ms = 0;
};

/// Unencrypted PEM. Empty: not configured.
struct TlsPem {
  std::string key;
  std::string chain;
  std::string trusted;
};

struct TlsSetup;

class TlsContext {
 public:
  /// Reads the files, so it blocks. `trace` gets failed handshakes, at a limited rate.
  /// Error: invalid_config; the message says what to change and contains no secret.
  static Result<std::shared_ptr<TlsContext>> load(const security::TlsConfig& config, TlsRole role,
                                                  Trace trace = {});
  /// Reads the files again and returns whether they or `config` have changed. Only new connections use the
  /// result. After an error, as of load(), the previous state stays in use.
  Result<bool> reload(const security::TlsConfig& config);

  /// The own certificate, then the rest of its chain. Empty for a client without a certificate.
  std::vector<CertificateFacts> chain() const;
  /// Whether a peer that connects to `host`, a name or an address, finds it in the own certificate.
  bool names_host(const std::string& host) const;
  /// For a library that makes its own TLS connections.
  TlsPem pem() const;
  uint64_t handshakes() const { return handshakes_; }
  uint64_t failed_handshakes() const { return failed_handshakes_; }

 private:
  friend class TlsSession;

  TlsContext(TlsRole role, Trace trace) : role_(role), trace_(std::move(trace)) {}
  std::shared_ptr<const TlsSetup> setup() const;
  void note_failure(const std::string& peer, const Error& why);

  const TlsRole role_;
  const Trace trace_;
  std::atomic<uint64_t> handshakes_{0};
  std::atomic<uint64_t> failed_handshakes_{0};
  mutable std::mutex mutex_;  // guards the members below
  std::shared_ptr<const TlsSetup> setup_;
  TraceLimit complaints_{10};
};

}  // namespace millrace::net
