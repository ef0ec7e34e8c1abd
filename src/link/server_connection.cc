#include "link/server_connection.h"

#include <string>

#include "base/binary/endian.h"
#include "link/connection_set.h"
#include "link/server_login.h"
#include "wire/reader.h"

namespace millrace::link {
namespace {

constexpr size_t kSizePrefix = 4;
constexpr size_t kSmallestHeader = 8;  // key, version, correlation id
// How long a request may take to arrive while other connections wait for the memory that it occupies.
constexpr int64_t kArrivalMs = 30'000;

// Recognises other protocols by their first bytes, to make the log line useful (see KIP-498).
std::string_view guess_protocol(ByteView first) {
  if (first.size() >= 3 && first[0] == 0x16 && first[1] == 0x03)
    return "a TLS handshake on a plaintext listener";
  if (first.size() >= 3 && first[0] == 0x15 && first[1] == 0x03) return "a TLS alert on a plaintext listener";
  const std::string_view text = as_text(first.first(std::min<size_t>(first.size(), 4)));
  if (text == "GET " || text == "POST" || text == "HEAD" || text == "PUT ") return "an HTTP request";
  if (text == "SSH-") return "an SSH banner";
  return {};
}

// Requests whose responses may be very large, because they can cover all topics or groups: at most this
// number are processed at a time. Clients have five requests in flight at most.
constexpr size_t kLargeInFlightMax = 5;

bool may_answer_much(wire::ApiKey api) {
  switch (api) {
    case wire::ApiKey::metadata:
    case wire::ApiKey::offset_fetch:
    case wire::ApiKey::consumer_group_describe:
    case wire::ApiKey::describe_groups:
    case wire::ApiKey::list_groups:
    case wire::ApiKey::share_group_describe:
    case wire::ApiKey::describe_share_group_offsets:
    case wire::ApiKey::connections:
    case wire::ApiKey::describe_acls:
    case wire::ApiKey::delete_acls:
    case wire::ApiKey::describe_client_quotas:
    case wire::ApiKey::describe_delegation_token:
    case wire::ApiKey::describe_user_scram_credentials:
    case wire::ApiKey::describe_configs:
    case wire::ApiKey::describe_log_dirs:
    case wire::ApiKey::describe_producers:
    case wire::ApiKey::describe_transactions:
    case wire::ApiKey::list_transactions:
    case wire::ApiKey::list_partition_reassignments:
    case wire::ApiKey::describe_topic_partitions:
    case wire::ApiKey::streams_group_describe:
    case wire::ApiKey::push_telemetry:  // the parsed metrics are large, not the response
      return true;
    default:
      return false;
  }
}

/// Requests of which usually nothing is kept while they wait. All others are assumed to stay in memory as a
/// whole until they are answered.
bool leaves_nothing(wire::ApiKey api) {
  return api == wire::ApiKey::produce || api == wire::ApiKey::fetch;
}

}  // namespace

void Responder::reply(Payload framed) {
  ASSERT(armed_);
  armed_ = false;
  keep(0);
  if (auto c = connection_.lock()) c->fill(slot_, {.ready = true, .response = std::move(framed)});
}

void Responder::mute() {
  if (auto c = connection_.lock(); c && !c->muted_) c->update_mute();
}

void Responder::no_reply() {
  ASSERT(armed_);
  armed_ = false;
  keep(0);
  if (auto c = connection_.lock()) c->fill(slot_, {.ready = true, .silent = true, .response = {}});
}

void Responder::close_connection(Payload framed) {
  ASSERT(armed_);
  armed_ = false;
  keep(0);
  if (auto c = connection_.lock())
    c->fill(slot_, {.ready = true, .silent = framed.empty(), .last = true, .response = std::move(framed)});
}

void Responder::release() {
  if (armed_) close_connection();
}

ServerConnection::ServerConnection(ConnectionSet& set, std::shared_ptr<ConnectionContext> context,
                                   std::unique_ptr<io::Stream> stream, RequestMemory* memory)
    : set_(set), context_(std::move(context)), stream_(std::move(stream)), memory_(memory) {
  if (memory_ != nullptr) unsent_ = RequestMemory::Share::of_responses(*memory_);
  last_active_ms_ = set_.now_ms();
}

ServerConnection::~ServerConnection() {
  stream_->set_handler(nullptr);
}

void ServerConnection::check_revoked() {
  if (login_) login_->check_revoked();
}

void ServerConnection::start(LoginGate* gate) {
  if (gate != nullptr && !gate->make_room()) {
    stream_->close(false);
    return on_closed({});
  }
  if (gate != nullptr) {
    login_ = std::make_shared<ServerLogin>(*gate, *this, *context_);
    login_->start();
  }
  stream_->set_handler(this);
}

size_t ServerConnection::on_bytes(MutableByteView bytes) {
  // The set may drop the connection while it processes a request.
  const std::shared_ptr<ServerConnection> self = shared_from_this();
  // The middle of a request is no activity: a client cannot keep its connection by sending single bytes.
  if (bytes.size() >= wanted_) last_active_ms_ = set_.now_ms();
  if (first_slot_ == 0 && slots_.empty() && !login_) {  // before the first request, after any TLS handshake
    if (const std::string name = stream_->certified_name();
        !name.empty() && context_->principal.anonymous()) {
      context_->principal = security::Principal::user(name);
      set_.audit().login(set_.now_ms(), {context_->principal.text, context_->peer.host, context_->listener},
                         "SSL");
    }
  }
  size_t used = 0;
  wanted_ = 0;
  while (!closing_ && reading_ && bytes.size() - used >= kSizePrefix) {
    const MutableByteView rest = bytes.subspan(used);
    const auto size = load_be<int32_t>(rest.data());
    const bool token = login_ && login_->expects_token();
    if (size < static_cast<int32_t>(token ? 0 : kSmallestHeader) ||
        static_cast<size_t>(size) > set_.limits().frame_bytes_max ||
        (login_ && static_cast<size_t>(size) > login_->frame_bytes_max())) {
      refuse("a frame of " + std::to_string(size) + " bytes", rest);
      return bytes.size();
    }
    const size_t frame_bytes = kSizePrefix + static_cast<size_t>(size);
    if (!admit(frame_bytes)) break;
    if (rest.size() < frame_bytes) {
      wanted_ = frame_bytes;
      break;
    }
    if (token) {
      accept_token(rest.first(frame_bytes));
    } else if (!accept_frame(rest.first(frame_bytes))) {
      return bytes.size();
    }
    used += frame_bytes;
    update_reading();
  }
  return closing_ ? bytes.size() : used;
}

bool ServerConnection::admit(size_t frame_bytes) {
  if (memory_ == nullptr || arriving_.bytes() > 0) return true;
  // A peer without a login must not make clients wait for memory. The gate's limits bound what it can take.
  if (login_ && !login_->logged_in()) return true;
  const bool large = frame_bytes > RequestMemory::kSmallMax;
  if (memory_->has_room(frame_bytes) && (!large || memory_->waiting() == 0)) {
    if (large) begin_arrival(frame_bytes);
    return true;
  }
  awaited_bytes_ = frame_bytes;
  set_.wait_for_memory(*this, *memory_);
  update_reading();
  return false;
}

void ServerConnection::begin_arrival(size_t frame_bytes) {
  arriving_ = RequestMemory::Share(memory_, frame_bytes, frame_bytes);
  arriving_since_ms_ = set_.now_ms();
}

bool ServerConnection::find_memory() {
  if (closing_) return true;
  if (!memory_->has_room(awaited_bytes_)) return false;
  if (awaited_bytes_ > RequestMemory::kSmallMax) begin_arrival(awaited_bytes_);
  awaited_bytes_ = 0;
  update_reading();
  return true;
}

bool ServerConnection::holds_up_others() const {
  return arriving_.bytes() > 0 && reading_ && memory_->waiting() > 0 &&
         set_.now_ms() - arriving_since_ms_ >= kArrivalMs;
}

bool ServerConnection::accept_frame(MutableByteView frame) {
  const MutableByteView content = frame.subspan(kSizePrefix);
  wire::Reader reader(content);
  Result<wire::RequestHeader> header = wire::decode_request_header(reader);
  if (!header.ok()) {
    const auto api = load_be<uint16_t>(content.data());
    refuse(
        "a request of api key " + std::to_string(static_cast<int16_t>(api)) + ": " + header.error().message,
        frame, uint64_t{api} + 1);
    return false;
  }
  Request request;
  request.frame_bytes = frame.size();
  request.header = std::move(*header);
  request.body = content.subspan(reader.position());
  const wire::ApiKey api = wire::api_key(request.header);
  const std::optional<std::string>& client_id = request.header.client_id;
  context_->traffic->on_request(client_id ? std::string_view(*client_id) : std::string_view(),
                                last_active_ms_);
  slots_.emplace_back().large = may_answer_much(api);
  if (slots_.back().large) ++large_waiting_;
  // The bytes stay in the receive buffer, and are counted, until on_request() returns.
  const RequestMemory::Share arrived = std::move(arriving_);
  const size_t kept = leaves_nothing(api) || frame.size() <= RequestMemory::kIgnoredMax ? 0 : frame.size();
  request.responder =
      Responder(weak_from_this(), first_slot_ + slots_.size() - 1, {memory_, frame.size(), kept});
  if (!login_ || login_->admits(request)) set_.service().on_request(context_, std::move(request));
  return !closing_;
}

void ServerConnection::accept_token(ByteView frame) {
  slots_.emplace_back();
  login_->on_token(frame.subspan(kSizePrefix),
                   Responder(weak_from_this(), first_slot_ + slots_.size() - 1, std::move(arriving_)));
}

void ServerConnection::refuse(std::string_view why, ByteView evidence, uint64_t kind) {
  const std::string_view guess = guess_protocol(evidence);
  set_.complain(*context_, guess.empty() ? std::string(why) : std::string(guess), kind);
  close(true);
}

void ServerConnection::fill(uint64_t slot, Slot answer) {
  if (closed_) return;
  ASSERT(slot >= first_slot_ && slot - first_slot_ < slots_.size());
  Slot& s = slots_[static_cast<size_t>(slot - first_slot_)];
  ASSERT(!s.ready);
  if (s.large) --large_waiting_;
  s = std::move(answer);
  ready_bytes_ += s.response.size();
  if (slot == first_slot_) {
    schedule_flush();
  } else {
    update_reading();
  }
}

// The responses of one tick are sent together.
void ServerConnection::schedule_flush() {
  if (flush_scheduled_) return;
  flush_scheduled_ = true;
  context_->loop->at_end_of_tick([weak = weak_from_this()] {
    if (auto c = weak.lock()) c->flush();
  });
}

void ServerConnection::flush() {
  flush_scheduled_ = false;
  if (closing_) return;
  if (send_ready()) {
    closing_ = true;
    stream_->close(true);
    return;
  }
  update_reading();
}

// The time may have been extended when the timer runs.
void ServerConnection::update_mute() {
  last_active_ms_ = set_.now_ms();
  muted_ = context_->throttled_until_ms > last_active_ms_;
  if (muted_) {
    context_->loop->call_after(context_->throttled_until_ms - last_active_ms_, [weak = weak_from_this()] {
      if (auto c = weak.lock()) c->update_mute();
    });
  }
  update_reading();
}

bool ServerConnection::send_ready() {
  Payload out;
  bool last = false;
  while (!slots_.empty() && slots_.front().ready && !last) {
    Slot s = std::move(slots_.front());
    slots_.pop_front();
    ++first_slot_;
    ready_bytes_ -= s.response.size();
    if (!s.silent && out.empty()) {
      out = std::move(s.response);  // takes over the buffer without copying
    } else if (!s.silent) {
      out.append(std::move(s.response));
    }
    last = s.last;
  }
  last_active_ms_ = set_.now_ms();
  if (!out.empty()) stream_->send(std::move(out));
  return last;
}

void ServerConnection::on_drained() {
  update_reading();
}

bool ServerConnection::has_room_for_responses() {
  const size_t bytes = stream_->unsent_bytes() + ready_bytes_;
  const bool counted = bytes > RequestMemory::kSmallMax && memory_ != nullptr;
  unsent_.resize(counted ? bytes : 0);
  return bytes < set_.limits().unsent_bytes_max && (!counted || memory_->has_room_for_responses());
}

void ServerConnection::update_reading() {
  if (closing_ || closed_) return;
  const ConnectionLimits& limits = set_.limits();
  const bool want = has_room_for_responses() && !muted_ && awaited_bytes_ == 0 &&
                    slots_.size() < limits.in_flight_max && large_waiting_ < kLargeInFlightMax &&
                    (!login_ || login_->wants_input());
  if (want == reading_) return;
  reading_ = want;
  if (want) {
    stream_->resume_reading();
  } else {
    stream_->pause_reading();
  }
}

void ServerConnection::close(bool flush_first) {
  if (closing_ || closed_) return;
  closing_ = true;
  // Send the responses of this tick first: a closed stream accepts no more data.
  if (flush_first) (void)send_ready();
  stream_->close(flush_first);
}

void ServerConnection::on_closed(const Status&) {
  if (closed_) return;
  const std::shared_ptr<ServerConnection> self = shared_from_this();
  closed_ = true;
  closing_ = true;
  if (login_) login_->stop();
  set_.forget(*this);
}

}  // namespace millrace::link
