#include "platform/blocking/session.h"

#include <pthread.h>

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "client/addresses.h"
#include "io/posix_clock.h"
#include "io/posix_random.h"
#include "millrace/version.h"
#include "net/asio_loop.h"
#include "net/kerberos.h"
#include "net/tcp_network.h"
#include "net/tls_context.h"
#include "platform/blocking/token_endpoint.h"

namespace millrace::blocking {
namespace {

constexpr int64_t kCancelCheckMs = 50;

std::shared_ptr<const security::ClientLogin> login_of(security::LoginConfig config) {
  return std::make_shared<security::ClientLogin>(std::move(config),
                                                 [](MutableByteView out) { io::PosixRandom().fill(out); });
}

class SystemWakeup final : public Wakeup {
 public:
  void notify() override {
    {
      const std::lock_guard lock(mutex_);
      notified_ = true;
    }
    changed_.notify_one();
  }

  void wait(int64_t timeout_ms) override {
    std::unique_lock lock(mutex_);
    if (timeout_ms > 0)
      changed_.wait_for(lock, std::chrono::milliseconds(timeout_ms), [this] { return notified_; });
    notified_ = false;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool notified_ = false;
};

class SystemThread final : public Thread {
 public:
  SystemThread(const char* name, std::function<void()> work)
      : thread_([name, work = std::move(work)] {
          (void)::pthread_setname_np(::pthread_self(), name);  // only for diagnosis
          work();
        }) {}

 private:
  std::jthread thread_;
};

class SystemEnvironment final : public Environment {
 public:
  explicit SystemEnvironment(std::shared_ptr<net::TlsContext> tls)
      : loop_({.name = "client"}), network_(loop_, {.socket = {}, .tls_client = std::move(tls)}) {
    loop_.start();
  }
  ~SystemEnvironment() override { loop_.stop(); }

  std::unique_ptr<client::Client> new_client(client::ClientOptions options) override {
    return std::make_unique<client::Client>(loop_, network_, clock_, std::move(options));
  }
  std::unique_ptr<Wakeup> new_wakeup() override { return std::make_unique<SystemWakeup>(); }
  std::unique_ptr<Thread> start_thread(const char* name, std::function<void()> work) override {
    return std::make_unique<SystemThread>(name, std::move(work));
  }
  Uuid new_uuid() override { return io::PosixRandom().uuid(); }

 private:
  io::PosixClock clock_;
  net::LoopThread loop_;
  net::TcpNetwork network_;
};

}  // namespace

Result<SessionSetup> SessionSetup::load(const client::ClientProperties& properties, int64_t timeout_ms) {
  SessionSetup out;
  if (properties.tls) {
    TRY_ASSIGN(out.tls, net::TlsContext::load(*properties.tls, net::TlsRole::client));
  }
  client::ClientOptions& c = out.options;
  TRY_ASSIGN(c.bootstrap, client::parse_bootstrap(properties.bootstrap));
  if (std::optional<security::LoginConfig> login = properties.login) {
    if (login->mechanism == security::SaslMechanism::gssapi) TRY(net::log_in_by_kerberos(*login));
    if (!login->token_endpoint.url.empty()) login->bearer_token = tokens_from(login->token_endpoint);
    if (login->iam) {
      TRY_ASSIGN(login->bearer_token, tokens_from(*login->iam, properties.bootstrap));
    }
    c.login = login_of(std::move(*login));
  }
  if (!properties.client_id.empty()) c.client_id = properties.client_id;
  if (properties.check_cluster)
    c.check_cluster = std::bind_front(properties.check_cluster, properties.bootstrap);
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
    : Session(std::make_shared<SystemEnvironment>(setup.tls), std::move(setup.options), setup.tls) {}

Session::Session(std::shared_ptr<Environment> environment, client::ClientOptions options,
                 std::shared_ptr<net::TlsContext> tls_context)
    : environment_(std::move(environment)),
      tls_(std::move(tls_context)),
      client_(environment_->new_client(std::move(options))) {}

Session::~Session() {
  on_loop([this] { client_.reset(); });
}

std::unique_ptr<Session> Session::sibling() const {
  return std::make_unique<Session>(environment_, client_->options(), tls_);
}

std::unique_ptr<Session> Session::with_login(security::LoginConfig login) const {
  client::ClientOptions options = client_->options();
  options.login = login_of(std::move(login));
  return std::make_unique<Session>(environment_, std::move(options), tls_);
}

std::unique_ptr<client::Client> Session::new_client() const {
  return environment_->new_client(client_->options());
}

Status Session::block(const std::function<void(std::function<void()>)>& start, bool interruptible) {
  ASSERT(!client_->loop().is_here());
  if (interruptible && cancelled_) return Error(ErrorCode::cancelled, "interrupted");
  constexpr int kStarted = 1, kFinished = 2, kBoth = kStarted | kFinished;
  struct Progress {
    std::unique_ptr<Wakeup> wakeup;
    std::atomic<int> reached{0};

    void reach(int step) {
      if ((reached.fetch_or(step) | step) == kBoth) wakeup->notify();
    }
  };
  const auto progress = std::make_shared<Progress>();
  progress->wakeup = environment_->new_wakeup();
  client_->loop().post([progress, &start] {
    start([progress] { progress->reach(kFinished); });
    progress->reach(kStarted);
  });
  for (progress->wakeup->wait(kCancelCheckMs); progress->reached != kBoth;
       progress->wakeup->wait(kCancelCheckMs)) {
    // `start` may refer to local variables of the caller, so it must have returned.
    if (progress->reached == kStarted && interruptible && cancelled())
      return Error(ErrorCode::cancelled, "interrupted");
  }
  return {};
}

}  // namespace millrace::blocking
