// Verifies bearer tokens with the keys of an identity provider. A thread reads the keys again periodically, and
// when a token names an unknown key. If reading fails, the last keys stay in use.
#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "server/config/sasl_settings.h"

namespace millrace::server {

class TokenVerifier {
 public:
  TokenVerifier(OauthSettings settings, Trace trace)
      : settings_(std::move(settings)), trace_(std::move(trace)) {}
  ~TokenVerifier();

  /// Reads the keys, which blocks, and starts the thread. An unreachable provider is no error, so that the node
  /// can serve other clients. Errors: invalid_config (an unusable file, or no libcurl).
  Status start();
  /// Thread-safe; never waits for the provider. Errors: those of security::JwtKeys::verify().
  Result<security::JwtClaims> verify(std::string_view token, int64_t wall_ms);
  /// Whether the last attempt to read the keys failed.
  bool failing() const { return failing_; }

 private:
  Result<security::JwtKeys> read_keys() const;
  Status refresh();
  void run();

  const OauthSettings settings_;
  const Trace trace_;
  std::mutex mutex_;  // guards keys_ and outdated_
  std::condition_variable wake_;
  security::JwtKeys keys_;
  bool outdated_ = false;
  std::atomic<bool> failing_{false};
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace millrace::server
