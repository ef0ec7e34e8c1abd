#include "platform/blocking/session.h"

#include <chrono>
#include <condition_variable>
#include <mutex>

#include "client/addresses.h"
#include "io/posix_clock.h"
#include "io/posix_random.h"
#include "millrace/version.h"
#include "net/asio_loop.h"
#include "net/tcp_network.h"
#include "net/tls_context.h"

namespace millrace::blocking {
namespace {

constexpr std::chrono::milliseconds kCancelCheck{50};

std::shared_ptr<const security::ClientLogin> login_of(security::LoginConfig config) {
  return std::make_shared<security::ClientLogin>(std::move(config),
                                                 [](MutableByteView out) { io::PosixRandom().fill(out); });
}

}  // namespace

struct Session::Transport {
  explicit Transport(std::shared_ptr<net::TlsContext> context)
      : loop({.name = "client"}), tls(std::move(context)), network(loop, {.socket = {}, .tls_client = tls}) {
    loop.start();
  }
  ~Transport() { loop.stop(); }

  std::unique_ptr<client::Client> new_client(client::ClientOptions options) {
    return std::make_unique<client::Client>(loop, network, clock, std::move(options));
  }

  io::PosixClock clock;
  net::LoopThread loop;
  const std::shared_ptr<net::TlsContext> tls;
  net::TcpNetwork network;
};

Result<SessionSetup> SessionSetup::load(const client::ClientProperties& properties, int64_t timeout_ms) {
  SessionSetup out;
  if (properties.tls) {
    TRY_ASSIGN(out.tls, net::TlsContext::load(*properties.tls, net::TlsRole::client));
  }
  client::ClientOptions& c = out.options;
  TRY_ASSIGN(c.bootstrap, client::parse_bootstrap(properties.bootstrap));
  if (properties.login) c.login = login_of(*properties.login);
  if (!properties.client_id.empty()) c.client_id = properties.client_id;
  c.software_version = kVersion;
  c.call_timeout_ms = timeout_ms;
  c.request_timeout_ms = timeout_ms;
  c.connect_timeout_ms = std::min(timeout_ms, c.connect_timeout_ms);
  return out;
}

Result<std::unique_ptr<Session>> Session::open(const client::ClientProperties& properties,
                                               int64_t timeout_ms) {
  TRY_ASSIGN(SessionSetup setup, SessionSetup::load(properties, timeout_ms));
  return std::make_unique<Session>(std::move(setup));
}

Session::Session(SessionSetup setup)
    : Session(std::make_shared<Transport>(setup.tls), std::move(setup.options)) {}

Session::Session(std::shared_ptr<Transport> transport, client::ClientOptions options)
    : transport_(std::move(transport)), client_(transport_->new_client(std::move(options))) {}

Session::~Session() {
  on_loop([this] { client_.reset(); });
}

std::unique_ptr<Session> Session::sibling() const {
  return std::unique_ptr<Session>(new Session(transport_, client_->options()));
}

std::unique_ptr<Session> Session::with_login(security::LoginConfig login) const {
  client::ClientOptions options = client_->options();
  options.login = login_of(std::move(login));
  return std::unique_ptr<Session>(new Session(transport_, std::move(options)));
}

std::unique_ptr<client::Client> Session::new_client() const {
  return transport_->new_client(client_->options());
}

const std::shared_ptr<net::TlsContext>& Session::tls() const {
  return transport_->tls;
}

Status Session::block(const std::function<void(std::function<void()>)>& start, bool interruptible) {
  ASSERT(!transport_->loop.is_here());
  if (interruptible && cancelled_) return Error(ErrorCode::cancelled, "interrupted");
  struct Progress {
    std::mutex mutex;
    std::condition_variable changed;
    bool started = false;
    bool finished = false;

    void set(bool& flag) {
      std::unique_lock guard(mutex);
      flag = true;
      const bool complete = started && finished;
      guard.unlock();
      if (complete) changed.notify_one();
    }
  };
  const auto progress = std::make_shared<Progress>();
  transport_->loop.post([progress, &start] {
    start([progress] { progress->set(progress->finished); });
    progress->set(progress->started);
  });
  std::unique_lock lock(progress->mutex);
  while (!progress->changed.wait_for(lock, kCancelCheck,
                                     [&] { return progress->started && progress->finished; })) {
    // `start` may refer to local variables of the caller, so it must have returned.
    if (progress->started && interruptible && cancelled()) return Error(ErrorCode::cancelled, "interrupted");
  }
  return {};
}

}  // namespace millrace::blocking
