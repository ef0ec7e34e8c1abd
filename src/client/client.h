// A client of a Kafka cluster: finds brokers, leaders and coordinators, sends typed requests to them, and
// retries requests when that can help. client/connections.h leaves brokers that are paused or cut off.
//
// The client runs its callbacks on one event loop, which the caller owns; nothing here blocks or starts a
// thread. Every call ends with its callback, at its deadline at the latest, unless the client is destroyed
// first: then callbacks are dropped. Destroy it on its loop.
//
// Data from brokers is not trusted: the codec checks it, and the maximum frame size limits how much is
// stored.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/client_options.h"
#include "client/cluster_view.h"
#include "client/connections.h"
#include "io/clock.h"
#include "io/loop.h"
#include "io/network.h"
#include "link/broker_link.h"

namespace millrace::client {

/// Where a request goes.
struct Target {
  enum class Kind : uint8_t { any, controller, broker, leader, group_coordinator, transaction_coordinator };
  Kind kind = Kind::any;
  Purpose purpose = Purpose::general;
  int32_t number = -1;  // broker id, or partition
  std::string name;     // topic, group, or transactional id

  static Target any() { return {}; }
  static Target controller() { return {Kind::controller, Purpose::general, -1, {}}; }
  static Target broker(int32_t id, Purpose purpose = Purpose::general) {
    return {Kind::broker, purpose, id, {}};
  }
  static Target leader(std::string topic, int32_t partition, Purpose purpose = Purpose::general) {
    return {Kind::leader, purpose, partition, std::move(topic)};
  }
  static Target coordinator(std::string group, Purpose purpose = Purpose::general) {
    return {Kind::group_coordinator, purpose, -1, std::move(group)};
  }
  static Target transaction_coordinator(std::string transactional_id) {
    return {Kind::transaction_coordinator, Purpose::general, -1, std::move(transactional_id)};
  }
};

struct CallOptions {
  int64_t timeout_ms = 0;           // whole call; 0: ClientOptions::call_timeout_ms
  int64_t request_timeout_ms = 0;   // one attempt; 0: ClientOptions::request_timeout_ms
  int16_t version_max = INT16_MAX;  // for callers that lack data which newer versions require
  bool repeat_after_loss = true;    // retry also if the connection broke before the response
  bool once = false;                // never retry
};

/// Whether the error is a retriable one of the protocol, or a lost connection.
bool is_temporary(ErrorCode code);

class Client {
 public:
  Client(io::Loop& loop, io::Network& network, const io::Clock& clock, ClientOptions options);
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  /// Sends `request` and passes the response to `done`. The optional `error_of` extracts the response's error
  /// code. Retriable errors are retried until the deadline; metadata is refreshed first if the error shows
  /// that it is outdated. The last response is passed to `done` even if it has an error. Errors: closed,
  /// timed_out, not_found (host), corrupt, unsupported_version, unknown_topic_or_partition, and those of
  /// Metadata and FindCoordinator.
  template <class Request>
  void call(Target target, Request request, CallOptions options,
            std::function<ErrorCode(const typename Request::Response&)> error_of,
            Done<typename Request::Response> done) {
    auto c = std::make_shared<Call<Request>>();
    c->target = std::move(target);
    c->request = std::move(request);
    c->options = options;
    c->error_of = std::move(error_of);
    c->done = std::move(done);
    c->retry.deadline_ms = deadline_after(options.timeout_ms);
    attempt(std::move(c));
  }

  /// Sends a request that has no response (Produce with acks=0).
  template <class Request>
  void send_only(Target target, Request request, CallOptions options, std::function<void(Status)> done) {
    auto kept = std::make_shared<Request>(std::move(request));
    reach(target, deadline_after(options.timeout_ms),
          [kept, options, done = std::move(done)](Result<Link> link) {
            if (!link.ok()) return done(std::move(link).error());
            const Result<int16_t> version = version_for<Request>(**link, options);
            if (!version.ok()) return done(version.error());
            (*link)->connection()->send_only(*version, *kept);
            done({});
          });
  }

  /// The cluster's metadata as far as they are known now.
  const ClusterView& view() const { return view_; }
  uint64_t fetch_connections() const { return connections_.fetch_connections(); }
  /// Requests the metadata of `topics`, or of all topics (nullopt). With `create` the broker may create them.
  /// An unknown topic is not an error here: see view().topic_error(). Errors as call().
  void refresh(std::optional<std::vector<std::string>> topics, bool create, int64_t timeout_ms,
               std::function<void(Status)> done);
  /// Passes the topic's metadata to `done`, requesting it if view() lacks it. An unknown topic is retried for
  /// unknown_topic_grace_ms, or until the timeout if `create` is set. Errors: the broker's code for the
  /// topic, and those of call().
  void with_topic(const std::string& topic, bool create, int64_t timeout_ms, Done<TopicInfo> done);
  /// Connects to the target; the result is ready for requests.
  void reach(const Target& target, int64_t deadline_ms, Done<Link> done);
  /// Drops cached metadata of `target` that the error `code` shows to be outdated; the next use requests them
  /// again.
  void invalidate(const Target& target, ErrorCode code);
  /// Drops the cached metadata of the topic.
  void forget_topic(const std::string& topic) { view_.forget_topic(topic); }

  int64_t now_ms() const { return clock_.now().mono_ms; }
  int64_t wall_ms() const { return clock_.now().wall_ms; }
  int64_t deadline_after(int64_t timeout_ms) const {
    return now_ms() + (timeout_ms > 0 ? timeout_ms : options_.call_timeout_ms);
  }
  const ClientOptions& options() const { return options_; }
  io::Loop& loop() { return loop_; }
  /// Expires when the client is destroyed: callbacks that may run later must check it first.
  std::weak_ptr<void> life() const { return life_; }

 private:
  struct Retry {
    int64_t deadline_ms = 0;
    int64_t topic_deadline_ms = 0;
    int attempts = 0;
  };
  template <class Request>
  struct Call {
    Target target;
    Request request;
    CallOptions options;
    std::function<ErrorCode(const typename Request::Response&)> error_of;
    Done<typename Request::Response> done;
    Retry retry;
  };
  struct TopicWait {
    std::string topic;
    bool create = false;
    Retry retry;
    Done<TopicInfo> done;
  };
  using LinkDone = Done<Link>;

  template <class Request>
  static Result<int16_t> version_for(const link::BrokerLink& link, const CallOptions& options) {
    return link.ranges().choose(Request::kApiKey, Request::kMinVersion,
                                std::min(Request::kMaxVersion, options.version_max), link.name());
  }

  template <class Request>
  void attempt(std::shared_ptr<Call<Request>> c) {
    reach(c->target, c->retry.deadline_ms, [this, life = life(), c](Result<Link> link) {
      if (life.expired()) return;
      if (!link.ok()) {
        if (repeat_later(c->retry, c->target, link.code(), !c->options.once, [this, c] { attempt(c); }))
          return;
        return c->done(std::move(link).error());
      }
      const Result<int16_t> version = version_for<Request>(**link, c->options);
      if (!version.ok()) return c->done(version.error());
      send(c, *link, *version);
    });
  }

  template <class Request>
  void send(const std::shared_ptr<Call<Request>>& c, const Link& link, int16_t version) {
    const int64_t per_request =
        c->options.request_timeout_ms > 0 ? c->options.request_timeout_ms : options_.request_timeout_ms;
    const int64_t timeout = std::max<int64_t>(1, std::min(per_request, c->retry.deadline_ms - now_ms()));
    const auto take = [this, c, peer = link->name()](Result<typename Request::Response> response) {
      answered(c, std::move(response), peer);
    };
    int64_t wait_ms = 0;
    if constexpr (requires { c->request.max_wait_ms; }) wait_ms = c->request.max_wait_ms;
    const uint64_t watch =
        connections_.watch({link, wait_ms, is_movable(c->target, Request::kApiKey, c->options), take});
    link->connection()->template send<Request>(
        version, c->request, timeout,
        [this, life = life(), watch, take](Result<typename Request::Response> response) {
          if (!life.expired() && connections_.unwatch(watch)) take(std::move(response));
        });
  }

  template <class Request>
  void answered(std::shared_ptr<Call<Request>> c, Result<typename Request::Response> response,
                const std::string& peer) {
    if (Status admitted = connections_.check_admitted(response.code(), peer); !admitted.ok())
      return c->done(std::move(admitted).error());
    if (!response.ok()) {
      if (repeat_later(c->retry, c->target, response.code(), c->options.repeat_after_loss && !c->options.once,
                       [this, c] { attempt(c); })) {
        return;
      }
      return c->done(Error(response.code(), peer + ", " + std::string(wire::api_name(Request::kApiKey)) +
                                                ": " + response.error().message));
    }
    const ErrorCode code = c->error_of ? c->error_of(*response) : ErrorCode::none;
    if (code != ErrorCode::none) {
      invalidate(c->target, code);
      if (is_retriable(code) &&
          repeat_later(c->retry, c->target, code, !c->options.once, [this, c] { attempt(c); })) {
        return;
      }
    }
    c->done(std::move(response));
  }

  /// Whether the request may be sent to a second broker while the first one may still run it.
  static bool is_movable(const Target& target, wire::ApiKey api, const CallOptions& options);
  /// Runs `again` after a pause. Returns false if the error is final or the deadline too near.
  bool repeat_later(Retry& retry, const Target& target, ErrorCode code, bool allowed,
                    std::function<void()> again);
  void reach_broker(int32_t id, Purpose purpose, int64_t deadline_ms, LinkDone done);
  void forget_broker(int32_t id);
  void reach_leader(const Target& target, int64_t deadline_ms, LinkDone done);
  void reach_coordinator(const Target& target, int64_t deadline_ms, LinkDone done);
  void poll_topic(std::shared_ptr<TopicWait> wait);

  io::Loop& loop_;
  const io::Clock& clock_;
  const ClientOptions options_;
  ClusterView view_;
  std::map<std::pair<Target::Kind, std::string>, int32_t> coordinators_;  // by group or transactional id
  Connections connections_;
  std::shared_ptr<void> life_ =
      std::make_shared<char>();  // last, so that it expires before connections close
};

}  // namespace millrace::client
