#include "platform/http/connection.h"

#include "platform/http/call.h"

namespace millrace::http {
namespace {

constexpr int64_t kAcknowledgementMs = 300;  // a receiver may delay its acknowledgement for 200 ms
constexpr int64_t kDeliveryStepMs = 50;

}  // namespace

Connection::Connection(Front& front, std::unique_ptr<io::Stream> stream, bool tls)
    : front_(front),
      stream_(std::move(stream)),
      tls_(tls),
      idle_since_ms_(front.now_ms()),
      taken_at_ms_(idle_since_ms_) {
  expect_request();
  stream_->set_handler(this);
}

Connection::~Connection() {
  stream_->set_handler(nullptr);
  stop_watching();
  close(false);
  for (const auto& entry : std::exchange(calls_, {})) entry.second->close();
}

size_t Connection::on_bytes(MutableByteView bytes) {
  const std::string_view text = as_text(bytes);
  if (!framing_) {
    constexpr std::string_view kPreface = "PRI ";  // RFC 9113, section 3.4
    if (text.size() < kPreface.size()) return 0;
    framing_ = text.starts_with(kPreface) ? make_http2(*this) : make_http1(*this);
  }
  return framing_->receive(text);
}

std::shared_ptr<ServerCall> Connection::add_call(StreamId id, Request request) {
  report_delivery(Delivery::assumed);
  stop_watching();
  request.peer = stream_->peer().host;
  request.tls = tls_;
  if (std::string name = stream_->certified_name(); !name.empty()) {
    request.principal = security::Principal::user(name);
    request.credentials = {Credentials::Kind::certificate, std::move(name)};
  }
  return calls_[id] = std::make_shared<ServerCall>(*this, id, std::move(request));
}

std::shared_ptr<ServerCall> Connection::call(StreamId id) const {
  const auto found = calls_.find(id);
  return found != calls_.end() ? found->second : nullptr;
}

void Connection::remove_call(StreamId id) {
  calls_.erase(id);
  idle_since_ms_ = front_.now_ms();
  deadline_ms_ = idle_since_ms_ + front_.limits().idle_ms;
}

void Connection::send(std::string bytes) {
  if (!bytes.empty() && !closing_) {
    given_bytes_ += bytes.size();
    const auto owner = std::make_shared<const std::string>(std::move(bytes));
    stream_->send(Payload(Slice(owner, as_bytes(*owner))));
  }
  count_unsent();
}

void Connection::on_drained() {
  if (framing_) framing_->on_drained();
  count_unsent();
}

void Connection::on_closed(const Status& why) {
  // After our own orderly close, the kernel goes on sending.
  if (!closing_ || lingering_ || dropped_ || !why.ok()) {
    const Delivery if_acknowledged = why.ok() ? Delivery::assumed : Delivery::doubtful;
    report_delivery(stream_->unacknowledged_bytes() > 0 ? Delivery::missing : if_acknowledged);
  }
  front_.forget(this);
}

void Connection::watch_delivery(DeliveryReport report) {
  *report = Delivery::assumed;
  watched_.push_back(std::move(report));
  if (delivery_timer_ == 0) check_delivery_after(kAcknowledgementMs);
}

void Connection::check_delivery_after(int64_t delay_ms) {
  delivery_timer_ = front_.runtime().loop.call_after(delay_ms, [this] {
    delivery_timer_ = 0;
    const bool is_missing = stream_->unacknowledged_bytes() > 0;
    report_delivery(is_missing ? Delivery::missing : Delivery::assumed);
    if (is_missing) return check_delivery_after(kDeliveryStepMs);
    if (lingering_) close(true);
  });
}

void Connection::report_delivery(Delivery delivery) {
  for (const DeliveryReport& report : watched_) *report = delivery;
}

void Connection::stop_watching() {
  watched_.clear();
  if (delivery_timer_ != 0) front_.runtime().loop.cancel(std::exchange(delivery_timer_, 0));
}

void Connection::count_unsent() {
  const size_t unsent = dropped_ || !framing_ ? 0 : stream_->unsent_bytes() + framing_->buffered_bytes();
  front_.count_unsent(std::exchange(counted_bytes_, unsent), unsent);
}

// The deadline only moves forward in remove_call(), so a client cannot extend it by sending slowly.
void Connection::expect_request() {
  deadline_ms_ = std::min(deadline_ms_, front_.now_ms() + front_.limits().request_ms);
}

void Connection::check_deadlines(int64_t now_ms) {
  // A client that takes none of the waiting bytes for `request_ms` is dropped.
  const size_t unsent = stream_->unsent_bytes();
  const uint64_t taken = given_bytes_ - unsent;
  if (std::exchange(taken_bytes_, taken) != taken || unsent == 0) taken_at_ms_ = now_ms;
  if (now_ms - taken_at_ms_ > front_.limits().request_ms) return close(false);
  if (idle_since_ms() != kNoDeadline && now_ms >= deadline_ms_) {
    drain();
    return close(true);
  }
  const auto running = calls_;  // a call that fails removes itself
  for (const auto& entry : running) entry.second->check_deadline(now_ms);
  if (framing_) framing_->check_deadlines(now_ms);
}

void Connection::drain() {
  if (!framing_) return close(false);
  framing_->drain();
}

void Connection::close_after_response() {
  if (watched_.empty()) return close(true);
  closing_ = lingering_ = true;
  if (delivery_timer_ == 0) check_delivery_after(kAcknowledgementMs);
}

void Connection::close(bool flush) {
  closing_ = true;
  lingering_ = false;
  dropped_ |= !flush;
  stream_->close(flush);
  count_unsent();
}

}  // namespace millrace::http
