#include "broker/request/call.h"

#include "broker/request/handler_context.h"
#include "broker/request/throttling.h"

namespace millrace::broker {

Call::Call(Call&&) noexcept = default;
Call& Call::operator=(Call&&) noexcept = default;
Call::~Call() = default;

SharedCall share(Call call) {
  return std::make_shared<Call>(std::move(call));
}

Now Call::now() const {
  return broker().environment().clock->now();
}

bool Call::connected() const {
  return sink_.armed() || responder_.connected();
}

void Call::throttle(int64_t wait_ms) {
  connection_->throttled_until_ms = std::max(connection_->throttled_until_ms, now().mono_ms + wait_ms);
  responder_.mute();
}

int32_t Call::throttle_left_ms() const {
  return static_cast<int32_t>(std::max<int64_t>(connection_->throttled_until_ms - now().mono_ms, 0));
}

void Call::no_reply() {
  ASSERT(!sink_.armed());  // Produce is never forwarded
  record_latency();
  responder_.no_reply();
}

void Call::close_connection() {
  if (sink_.armed()) {
    const ForwardSink dropped = std::move(sink_);  // its destructor reports that there is no answer
    return;
  }
  responder_.close_connection();
}

bool Call::lacks_controller() const {
  return broker().config().is_broker && broker().lease().session_over(now().mono_ms);
}

void Call::note_misdirection(bool misdirected) {
  constexpr int64_t kMisdirectedMsMax = 5'000;
  if (!misdirected) return connection_->misdirected_last_ms.reset();
  const int64_t now_ms = now().mono_ms;
  const std::optional<int64_t> last_ms = std::exchange(connection_->misdirected_last_ms, now_ms);
  if (!last_ms || now_ms - *last_ms >= kMisdirectedMsMax) connection_->misdirected_first_ms = now_ms;
  if (now_ms - connection_->misdirected_first_ms >= kMisdirectedMsMax) close_after_reply();
}

void Call::reply_encoded(ByteView body) {
  if (sink_.armed()) return finish_forwarded(Bytes(body.begin(), body.end()));
  wire::Writer writer;
  wire::encode_response_header(writer, api_->key, version(), header_.correlation_id);
  writer.write_raw(body);
  adopt_throttle(*this, body);
  finish(writer.take_framed());
}

void Call::finish_forwarded(Bytes body) {
  ASSERT(loop().is_here());  // the metrics count it where the client asked
  sink_.take(std::move(body));
}

void Call::finish(Payload framed) {
  ASSERT(loop().is_here());
  record_latency();
  if (!closes_) return responder_.reply(std::move(framed));
  // kcat exits if its only connection closes before it has read the other brokers from an earlier response.
  constexpr int64_t kCloseDelayMs = 250;
  const auto last =
      std::make_shared<std::pair<link::Responder, Payload>>(std::move(responder_), std::move(framed));
  loop().call_after(kCloseDelayMs, [last] { last->first.close_connection(std::move(last->second)); });
}

void Call::record_latency() {
  const ApiMetrics& m = loop_state_->metrics.apis[slot_of(api_->key)];
  if (m.requests == nullptr) return;
  m.requests->add();
  m.latency->observe_ns(broker().environment().clock->mono_ns() - start_ns_);
}

}  // namespace millrace::broker
