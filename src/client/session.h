// Blocking calls on a Client whose loop runs on another thread. platform/blocking/session.h implements the
// waiting. Any number of threads may call a session at once, but never the thread of its loop.
#pragma once

#include <set>

#include "client/client.h"

namespace millrace::client {

/// The error of a response, or of a part of it, that has an error code and a message.
template <class Part>
Status status_of_result(const Part& part) {
  if (part.error_code == 0) return {};
  return Error(error_from_wire(part.error_code), part.error_message.value_or(""));
}

class Session {
 public:
  virtual ~Session() = default;

  /// Use the client on its loop only: in on_loop(), wait() or a callback.
  virtual Client& client() const = 0;
  int64_t timeout_ms() const { return client().options().call_timeout_ms; }
  int64_t wall_ms() const { return client().wall_ms(); }
  int64_t mono_ms() const { return client().now_ms(); }
  /// Waits `ms`. Error: cancelled.
  Status pause(int64_t ms);

  /// Runs `f` on the loop and waits until it returns.
  void on_loop(const std::function<void()>& f);
  /// Runs `start` on the loop, passes it a callback, and waits until that callback is called. `start` may refer
  /// to the caller's local variables, but what it leaves running may not. Errors: those passed to the callback;
  /// cancelled (only if `interruptible`; a later result is dropped).
  template <class T>
  Result<T> wait(std::function<void(Done<T>)> start, bool interruptible = true) {
    auto result = std::make_shared<std::optional<Result<T>>>();
    const auto run = [&](std::function<void()> finished) {
      start([result, finished = std::move(finished)](Result<T> r) {
        result->emplace(std::move(r));
        finished();
      });
    };
    TRY(block(run, interruptible));
    return std::move(**result);
  }

  /// Sends one request and waits for the response, which must not hold records.
  template <class Request>
  Result<typename Request::Response> call(
      Target target, Request request,
      std::function<ErrorCode(const typename Request::Response&)> error_of = nullptr) {
    CallOptions options;
    options.timeout_ms = timeout_ms();
    // Requests that change something (those with `error_of`) are not repeated when the connection breaks: the
    // change may have been made.
    options.repeat_after_loss = error_of == nullptr;
    auto shared = std::make_shared<Request>(std::move(request));
    return wait<typename Request::Response>([this, target, shared, options, error_of](auto done) {
      client().call<Request>(target, std::move(*shared), options, error_of, std::move(done));
    });
  }
  /// Sends a request that changes the cluster's metadata. Returns the response's list `results`, or the first
  /// error in that list.
  template <class Request, class Results>
  Result<Results> change(Request request, Results Request::Response::* results,
                         Target target = Target::any()) {
    const auto error_of = [results](const typename Request::Response& r) {
      return (r.*results).empty() ? ErrorCode::none : error_from_wire((r.*results)[0].error_code);
    };
    TRY_ASSIGN(auto response, call<Request>(std::move(target), std::move(request), error_of));
    if ((response.*results).empty()) return Error(ErrorCode::corrupt, "the broker's response is empty");
    for (const auto& result : response.*results) TRY(status_of_result(result));
    return std::move(response.*results);
  }
  /// Refreshes the metadata of `topics`, or of all topics (nullopt), and returns the client's view.
  Result<ClusterView> metadata(std::optional<std::vector<std::string>> topics);
  /// Waits for a broker only if none has answered yet, so it also works while the brokers are down. Errors: those of metadata().
  Result<std::string> cluster_id();
  /// Metadata of one topic. Errors: unknown_topic_or_partition.
  Result<TopicInfo> topic(const std::string& name);
  /// The brokers that lead a partition of this internal topic, or all brokers if the topic is not visible.
  /// Errors: coordinator_not_available (a partition has no leader).
  Result<std::set<int32_t>> coordinators(const std::string& internal_topic);

 private:
  /// Runs `start` on the loop; waits until it has returned and `finished` has been called. Error: cancelled.
  virtual Status block(const std::function<void(std::function<void()> finished)>& start,
                       bool interruptible) = 0;
};

}  // namespace millrace::client
