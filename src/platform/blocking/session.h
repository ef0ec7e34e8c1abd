// A client with an event loop thread, network, TLS and login. client/session.h has the blocking calls, and
// client/admin/ builds on them. Thread-safe. A session must outlive the objects that are made with it.
#pragma once

#include <atomic>
#include <memory>

#include "client/client_properties.h"
#include "client/session.h"
#include "platform/blocking/environment.h"

namespace millrace::net {
class TlsContext;
}

namespace millrace::blocking {

struct SessionSetup {
  client::ClientOptions options;
  std::shared_ptr<net::TlsContext> tls;  // null: plain text

  /// `timeout_ms` limits each call. Errors: those of client::parse_bootstrap(), TlsContext::load() and net::log_in_by_kerberos().
  static Result<SessionSetup> load(const client::ClientProperties& properties, int64_t timeout_ms);
};

class Session : public client::Session {
 public:
  /// Does not connect yet. Until a broker has been reached once, calls are not retried but fail with `closed`.
  /// Errors: those of SessionSetup::load().
  static Result<std::unique_ptr<Session>> open(const client::ClientProperties& properties,
                                               int64_t timeout_ms = 30'000);
  explicit Session(SessionSetup setup);
  /// `tls_context` is only what tls() returns.
  Session(std::shared_ptr<Environment> environment, client::ClientOptions options,
          std::shared_ptr<net::TlsContext> tls_context = nullptr);
  /// No call may be waiting. Not on the loop.
  ~Session() override;

  /// An independent session with its own connections. It shares the thread and the TLS context.
  std::unique_ptr<Session> sibling() const;
  /// A sibling that logs in by SASL as another user.
  std::unique_ptr<Session> with_login(security::LoginConfig login) const;
  /// Waiting and later calls fail with `cancelled`, within 50 ms. What they have started may still take effect.
  void cancel() { cancelled_ = true; }
  virtual bool cancelled() { return cancelled_; }

  client::Client& client() const override { return *client_; }
  /// Another client of the same cluster, with its own connections. Use and destroy it on the loop.
  std::unique_ptr<client::Client> new_client() const;
  /// Null if connections are in plain text.
  const std::shared_ptr<net::TlsContext>& tls() const { return tls_; }
  Environment& environment() const { return *environment_; }

 private:
  Status block(const std::function<void(std::function<void()>)>& start, bool interruptible) final;

  const std::shared_ptr<Environment> environment_;
  const std::shared_ptr<net::TlsContext> tls_;
  std::unique_ptr<client::Client> client_;
  std::atomic<bool> cancelled_{false};
};

}  // namespace millrace::blocking
