// A client with its own event loop thread, and blocking wrappers for its calls, so that commands can run step
// by step on the main thread.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "cli/interrupts.h"
#include "client/client.h"
#include "io/posix_clock.h"
#include "net/asio_loop.h"
#include "net/tcp_network.h"

namespace millrace::client {
struct ClientProperties;
}

namespace millrace::cli {

struct ConnectionOptions {
  std::string bootstrap{};  // empty: the addresses in `command_config`, else localhost:9092
  int64_t timeout_ms = 30'000;
  std::string command_config{};  // path of a client properties file; empty: no TLS and no login
};

/// The content of `command_config`, with the bootstrap list and the client id that apply.
/// Errors: invalid_argument, and those of io::read_local_file().
Result<client::ClientProperties> read_client_properties(const ConnectionOptions& options);

/// The error of a response, or of a part of it, that has an error code and a message.
template <class Part>
Status status_of_result(const Part& part) {
  if (part.error_code == 0) return {};
  return Error(error_from_wire(part.error_code), part.error_message.value_or(""));
}

class Session {
 public:
  /// Does not connect yet. Errors: invalid_argument, and those of read_client_properties().
  static Result<std::unique_ptr<Session>> open(const ConnectionOptions& options);
  ~Session();

  client::Client& client() { return *client_; }
  /// Another client of the same cluster, with its own connections. Use and destroy it on the loop.
  std::unique_ptr<client::Client> new_client();
  /// Null if connections are in plain text.
  const std::shared_ptr<net::TlsContext>& tls() const { return tls_; }
  Interrupts& interrupts() { return interrupts_; }
  int64_t timeout_ms() const { return timeout_ms_; }
  int64_t wall_ms() const { return clock_.now().wall_ms; }
  int64_t mono_ms() const { return clock_.now().mono_ms; }
  /// Waits `ms`. Error: cancelled (an interrupt came first).
  Status pause(int64_t ms);

  /// Runs `f` on the loop and waits until it returns.
  void on_loop(std::function<void()> f);

  /// Runs `start` on the loop, passes it a callback, and waits until that callback is called. Errors: those
  /// passed to the callback; cancelled (an interrupt arrived and `interruptible` is true; a later result is
  /// dropped).
  template <class T>
  Result<T> wait(std::function<void(client::Done<T>)> start, bool interruptible = true) {
    struct Shared {
      std::mutex mutex;
      std::condition_variable ready;
      std::optional<Result<T>> result;
      bool started = false;
    };
    auto shared = std::make_shared<Shared>();
    loop_.post([shared, start = std::move(start)] {
      start([shared](Result<T> r) {
        const std::lock_guard lock(shared->mutex);
        shared->result.emplace(std::move(r));
        shared->ready.notify_one();
      });
      const std::lock_guard lock(shared->mutex);
      shared->started = true;
      shared->ready.notify_one();
    });
    std::unique_lock lock(shared->mutex);
    // `start` may refer to local variables of the caller, so wait() must not return before `start` has run.
    shared->ready.wait(lock, [&] { return shared->started; });
    while (!shared->result) {
      shared->ready.wait_for(lock, std::chrono::milliseconds(kInterruptCheckMs));
      if (!shared->result && interruptible && interrupts_.arrived()) {
        return Error(ErrorCode::cancelled, "interrupted");
      }
    }
    return std::move(*shared->result);
  }

  /// Sends one request and waits for the response, which must not hold records.
  template <class Request>
  Result<typename Request::Response> call(
      client::Target target, Request request,
      std::function<ErrorCode(const typename Request::Response&)> error_of = nullptr) {
    client::CallOptions options;
    options.timeout_ms = timeout_ms_;
    // Requests that change something (those with `error_of`) are not repeated when the connection breaks: the
    // change may have been made.
    options.repeat_after_loss = error_of == nullptr;
    auto shared = std::make_shared<Request>(std::move(request));
    return wait<typename Request::Response>([this, target, shared, options, error_of](auto done) {
      client_->call<Request>(target, std::move(*shared), options, error_of, std::move(done));
    });
  }
  /// Sends a request that changes the cluster's metadata. Returns the response's list `results`, or the first
  /// error in that list.
  template <class Request, class Results>
  Result<Results> change(Request request, Results Request::Response::* results) {
    const auto error_of = [results](const typename Request::Response& r) {
      return (r.*results).empty() ? ErrorCode::none : error_from_wire((r.*results)[0].error_code);
    };
    TRY_ASSIGN(auto response, call<Request>(client::Target::any(), std::move(request), error_of));
    if ((response.*results).empty()) return Error(ErrorCode::corrupt, "the broker's response is empty");
    for (const auto& result : response.*results) TRY(status_of_result(result));
    return std::move(response.*results);
  }
  /// Refreshes the metadata of `topics`, or of all topics (nullopt), and returns the client's view.
  Result<client::ClusterView> metadata(std::optional<std::vector<std::string>> topics);
  /// Metadata of one topic. Errors: unknown_topic_or_partition.
  Result<client::TopicInfo> topic(const std::string& name);
  /// The brokers that lead a partition of this internal topic, or all brokers if the topic is not visible.
  /// Errors:
  /// coordinator_not_available (a partition has no leader).
  Result<std::set<int32_t>> coordinators(const std::string& internal_topic);

 private:
  static constexpr int64_t kInterruptCheckMs = 50;

  Session(client::ClientOptions options, std::shared_ptr<net::TlsContext> context, int64_t timeout_ms);

  Interrupts interrupts_;
  io::PosixClock clock_;
  net::LoopThread loop_;
  const std::shared_ptr<net::TlsContext> tls_;
  net::TcpNetwork network_;
  std::unique_ptr<client::Client> client_;
  const int64_t timeout_ms_;
};

}  // namespace millrace::cli
