// One request that is being answered. A handler replies through it exactly once, at once or later, on the
// connection's loop.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/time.h"
#include "broker/request/loop_state.h"
#include "link/service.h"
#include "security/acls/acl.h"
#include "wire/api_table.h"
#include "wire/headers.h"
#include "wire/writer.h"

namespace millrace::broker {

using security::Operation;
using security::Resource;

/// Gets the body of the response to a request that another node forwarded. If the sink is destroyed before
/// that, `taken` is called with nullopt.
class ForwardSink {
 public:
  using Taken = std::function<void(std::optional<Bytes> body)>;

  ForwardSink() = default;
  explicit ForwardSink(Taken taken) : taken_(std::make_unique<Taken>(std::move(taken))) {}
  ForwardSink(ForwardSink&&) = default;
  ForwardSink& operator=(ForwardSink&&) = default;
  ~ForwardSink() {
    if (taken_) (*taken_)(std::nullopt);
  }

  bool armed() const { return taken_ != nullptr; }
  void take(Bytes body) { (*std::exchange(taken_, nullptr))(std::move(body)); }

 private:
  std::unique_ptr<Taken> taken_;
};

class Call {
 public:
  Call(LoopState& state, std::shared_ptr<link::ConnectionContext> connection, const wire::ApiInfo& api,
       wire::RequestHeader header, link::Responder responder, int64_t start_ns)
      : loop_state_(&state),
        connection_(std::move(connection)),
        api_(&api),
        header_(std::move(header)),
        responder_(std::move(responder)),
        start_ns_(start_ns) {}
  /// For a request that another node forwarded.
  Call(LoopState& state, std::shared_ptr<link::ConnectionContext> connection, const wire::ApiInfo& api,
       wire::RequestHeader header, ForwardSink sink, int64_t start_ns)
      : loop_state_(&state),
        connection_(std::move(connection)),
        api_(&api),
        header_(std::move(header)),
        sink_(std::move(sink)),
        start_ns_(start_ns) {}
  // These three functions are not inline, so that they are not compiled again for every handler.
  Call(Call&&) noexcept;
  Call& operator=(Call&&) noexcept;
  ~Call();

  int16_t version() const { return header_.request_api_version; }
  const wire::ApiInfo& api() const { return *api_; }
  /// Empty when the client gave none.
  std::string client_id() const { return header_.client_id.value_or(""); }
  std::string_view client_id_view() const {
    return header_.client_id ? std::string_view(*header_.client_id) : std::string_view();
  }
  link::ConnectionContext& connection() const { return *connection_; }
  const std::shared_ptr<link::ConnectionContext>& shared_connection() const { return connection_; }
  int64_t start_ns() const { return start_ns_; }
  LoopState& loop_state() const { return *loop_state_; }
  HandlerContext& broker() const { return loop_state_->broker; }
  const View& view() const { return *loop_state_->view; }
  io::Loop& loop() const { return *loop_state_->loop; }
  Now now() const;
  /// Whether the client is still connected.
  bool connected() const;
  /// Reports that `bytes` bytes of a Produce or Fetch request stay in memory until the reply.
  void keep(size_t bytes) { responder_.keep(bytes); }
  /// Whether the cluster has any quota (broker/request/throttling.h).
  bool has_quotas() const { return view().image->quotas() != nullptr; }
  /// Mutes the connection for at least `wait_ms` from now. Responses report what is left of that time.
  void throttle(int64_t wait_ms);

  // Authorization (broker/request/authorization.cc). For a forwarded request, connection() has the principal, the
  // address and the listener of the client.
  const security::Principal& principal() const { return connection_->principal; }
  /// False if the broker has no authorizer: may() is then always true.
  bool checks_acls() const { return loop_state_->checks_acls; }
  /// Whether the client may perform `operation` on `resource`. A denial is written to the audit log.
  bool may(Operation operation, Resource resource) const {
    return !checks_acls() || authorize(operation, resource);
  }
  /// Like may(), without the audit log: for filtering a list, or if another permission can replace this one.
  bool may_quietly(Operation operation, Resource resource) const {
    return !checks_acls() || (permitted(resource) & security::bit_of(operation)) != 0;
  }
  /// The "authorized operations" of a response (KIP-430); INT32_MIN if the client has not `asked` for them.
  int32_t authorized_operations(Resource resource, bool asked = true) const;
  /// Writes to the audit log that the request changed `subject`, such as "topic orders", or failed to.
  void audit(std::string_view subject, ErrorCode result) const;

  template <class Response>
  void reply(const Response& response) {
    wire::Writer writer;
    if (connection_->throttled_until_ms != 0) writer.set_throttle_time(throttle_left_ms());
    if (sink_.armed()) {
      encode(writer, version(), response);
      finish_forwarded(writer.take_bytes());
      return;
    }
    wire::encode_response_header(writer, api_->key, version(), header_.correlation_id);
    encode(writer, version(), response);
    finish(writer.take_framed());
  }
  /// Replies with a body that another node encoded.
  void reply_encoded(ByteView body);
  /// Ends the call without a response (Produce with acks=0).
  void no_reply();
  void close_connection();
  /// Whether this broker's session with the controller has ended, so that its metadata may be outdated.
  bool lacks_controller() const;
  /// The connection is closed after the reply. Some clients (librdkafka 2.0) ask another broker only then.
  void close_after_reply() { closes_ = true; }
  /// Records whether this Produce or Fetch request was meant for another broker. If that was true of all such requests
  /// for some seconds, the connection is closed after the reply, so that the client resolves the broker's name again.
  void note_misdirection(bool misdirected);

 private:
  bool authorize(Operation operation, const Resource& resource) const;
  security::Operations permitted(const Resource& resource) const;
  int32_t throttle_left_ms() const;
  void finish(Payload framed);
  void finish_forwarded(Bytes body);
  void record_latency();

  LoopState* loop_state_;
  std::shared_ptr<link::ConnectionContext> connection_;
  const wire::ApiInfo* api_;
  wire::RequestHeader header_;
  link::Responder responder_;
  ForwardSink sink_;
  int64_t start_ns_;
  bool closes_ = false;
};

/// A Call on the heap, for handlers that answer later (std::function needs copyable captures).
using SharedCall = std::shared_ptr<Call>;
SharedCall share(Call call);

}  // namespace millrace::broker
