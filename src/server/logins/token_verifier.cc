#include "server/logins/token_verifier.h"

#include <algorithm>
#include <chrono>

#include "base/strings/text.h"
#include "io/local_file.h"
#include "platform/http/client.h"

namespace millrace::server {
namespace {

Result<std::string> download_keys(const OauthSettings& settings, const std::atomic<bool>& cancelled) {
  const http::Client https({.tls = {.truststore_location = settings.ca_path},
                            .timeout_ms = 10'000,
                            .body_bytes_max = 1 << 20,
                            .use_proxy = true});
  TRY_ASSIGN(const http::Response response, https.send({.url = settings.jwks_url, .cancelled = &cancelled}));
  if (response.status != 200)
    return Error(ErrorCode::io_error, fmt::format("HTTP status {}", response.status));
  return response.body;
}

}  // namespace

TokenVerifier::~TokenVerifier() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  if (thread_.joinable()) thread_.join();
}

Status TokenVerifier::start() {
  const Status first = refresh();
  if (!first.ok() && (settings_.jwks_url.starts_with("file:") || first.code() == ErrorCode::not_found))
    return Error(ErrorCode::invalid_config, "sasl.oauthbearer.jwks.endpoint.url: " + first.error().message);
  thread_ = std::thread([this] { run(); });
  return {};
}

Result<security::JwtClaims> TokenVerifier::verify(std::string_view token, int64_t wall_ms) {
  std::unique_lock lock(mutex_);
  const security::JwtKeys keys = keys_;
  lock.unlock();
  Result<security::JwtClaims> claims = keys.verify(token, settings_.rules, wall_ms);
  if (claims.code() == ErrorCode::not_found) {
    lock.lock();
    outdated_ = true;
    wake_.notify_one();
  }
  return claims;
}

Result<security::JwtKeys> TokenVerifier::read_keys() const {
  std::string_view path = settings_.jwks_url;
  const bool local = take_prefix(path, "file://") || take_prefix(path, "file:");
  TRY_ASSIGN(const std::string text,
             local ? io::read_local_file(std::string(path)) : download_keys(settings_, stopping_));
  return security::JwtKeys::parse(text);
}

Status TokenVerifier::refresh() {
  Result<security::JwtKeys> keys = read_keys();
  const bool was_failing = failing_.exchange(!keys.ok());
  if (!keys.ok()) {
    if (!was_failing && !stopping_)
      trace_.warn("cannot read the keys at {}: {}", settings_.jwks_url, keys.error().message);
    return keys.error();
  }
  if (keys->size() == 0) trace_.warn("{} has no usable key: all tokens are refused", settings_.jwks_url);
  if (was_failing) trace_.info("the keys at {} can be read again", settings_.jwks_url);
  const std::lock_guard lock(mutex_);
  keys_ = std::move(*keys);
  return {};
}

void TokenVerifier::run() {
  using std::chrono::milliseconds;
  const int64_t pause_ms = std::min(settings_.pause_ms, settings_.refresh_ms);
  for (;;) {
    std::unique_lock lock(mutex_);
    wake_.wait_for(lock, milliseconds(pause_ms), [this] { return stopping_.load(); });
    wake_.wait_for(lock, milliseconds(settings_.refresh_ms - pause_ms),
                   [this] { return stopping_ || outdated_ || failing_; });
    if (stopping_) return;
    outdated_ = false;
    lock.unlock();
    (void)refresh();  // logs its errors
  }
}

}  // namespace millrace::server
