#include "link/connection_set.h"

#include <algorithm>
#include <utility>

#include "link/login_gate.h"

namespace millrace::link {
namespace {

constexpr int64_t kSweepMs = 5'000;
// How often connections that wait for memory check for it: it is polled because other loops free memory, too.
constexpr int64_t kMemoryMs = 5;
constexpr int64_t kCountedTopicsMax = 100'000;  // beyond those that each connection can count by itself
constexpr size_t kClosedProducersMax = 1'000;
constexpr uint64_t kFull = UINT64_MAX;  // complaint kinds that no connection uses
constexpr uint64_t kMemoryFull = UINT64_MAX - 1;
constexpr uint64_t kHoldsUp = UINT64_MAX - 2;

}  // namespace

ConnectionSet::ConnectionSet(io::Loop& loop, size_t loop_index, const io::Clock& clock, Service& service,
                             ConnectionLimits limits, size_t connections_max, Trace trace)
    : loop_(loop),
      loop_index_(loop_index),
      clock_(clock),
      service_(service),
      limits_(limits),
      connections_max_(connections_max),
      trace_(std::move(trace)),
      counted_topics_(std::make_shared<std::atomic<int64_t>>(kCountedTopicsMax)) {}

void ConnectionSet::add(const std::string& listener, std::unique_ptr<io::Stream> stream,
                        RequestMemory* memory) {
  if (closing_) return stream->close(false);
  auto context = std::make_shared<ConnectionContext>();
  context->id = next_id_++;
  context->loop = &loop_;
  context->loop_index = loop_index_;
  context->listener = listener;
  context->peer = stream->peer();
  context->local = stream->local();
  undecided_.emplace(context->id, std::move(stream));
  if (connections_.size() + undecided_.size() > connections_max_)
    return on_verdict(context, memory, Error(ErrorCode::limit_exceeded, "max.connections"));
  service_.admit(*context, [this, context, memory](const Result<int64_t>& delay_ms) {
    on_verdict(context, memory, delay_ms);
  });
}

void ConnectionSet::on_verdict(const std::shared_ptr<ConnectionContext>& context, RequestMemory* memory,
                               const Result<int64_t>& delay_ms) {
  if (closing_) return;  // close_all() has closed the stream
  std::unique_ptr<io::Stream> stream = std::move(undecided_.extract(context->id).mapped());
  if (!delay_ms.ok()) {
    complain(*context, delay_ms.error().message + " is reached", kFull);
    return stream->close(false);
  }
  context->traffic = std::make_shared<ClientTraffic>(counted_topics_, now_ms());
  auto connection = std::make_shared<ServerConnection>(*this, context, std::move(stream), memory);
  connections_.emplace(context->id, connection);
  LoginGate* gate = nullptr;
  for (const auto& candidate : gates_) {
    if (candidate->listener().name == context->listener) gate = candidate.get();
  }
  if (*delay_ms == 0) return connection->start(gate);
  loop_.call_after(*delay_ms, [gate, weak = connection->weak_from_this()] {
    if (const auto delayed = weak.lock()) delayed->start(gate);
  });
}

void ConnectionSet::sweep() {
  std::vector<std::shared_ptr<ServerConnection>> silent;
  const int64_t now = now_ms();
  for (const auto& [id, c] : connections_) {
    if (limits_.idle_ms_max >= 0 && c->idle() && now - c->last_active_ms() >= limits_.idle_ms_max) {
      silent.push_back(c);
    } else if (c->holds_up_others()) {
      complain(c->context(),
               "its request is incomplete, and other connections wait for the memory reserved for it",
               kHoldsUp);
      silent.push_back(c);
    }
  }
  for (const auto& c : silent) c->close(false);
  while (!closed_producers_.empty() &&
         now - closed_producers_.front().traffic->request_ms() >= ClientTraffic::kTopicKeptMs)
    closed_producers_.pop_front();
  if (!closing_) loop_.call_after(kSweepMs, [this] { sweep(); });
}

void ConnectionSet::close_revoked() {
  if (gates_.empty()) return;
  const auto all = connections_;  // a connection that closes leaves the set
  for (const auto& [id, connection] : all) connection->check_revoked();
}

void ConnectionSet::close_all(bool flush) {
  closing_ = true;
  for (const auto& [id, stream] : std::exchange(undecided_, {})) stream->close(false);
  std::vector<std::shared_ptr<ServerConnection>> all;
  for (const auto& [id, c] : connections_) all.push_back(c);
  for (const auto& c : all) c->close(flush);
}

void ConnectionSet::forget(ServerConnection& connection) {
  service_.on_connection_closed(connection.context());
  if (std::ranges::any_of(connection.context().traffic->topics(), &ClientTraffic::Topic::produces)) {
    if (closed_producers_.size() == kClosedProducersMax) closed_producers_.pop_front();
    ConnectionContext& kept = closed_producers_.emplace_back(connection.context());
    kept.authorizer = nullptr;
    kept.quotas = nullptr;
    kept.principal.groups = std::vector<std::string>();
  }
  connections_.erase(connection.context().id);
}

void ConnectionSet::wait_for_memory(ServerConnection& connection, RequestMemory& memory) {
  uint64_t held_back = 0;
  if (memory.waiting() == 0 && complaints_.admit(kMemoryFull, now_ms(), held_back)) {
    trace_.warn("requests take up {} MiB of memory: connections wait (queued.max.request.bytes is {})",
                memory.held() >> 20, memory.bytes_max());
  }
  memory.begin_wait();
  waiting_.push_back({connection.weak_from_this(), &memory});
  if (waiting_.size() == 1) loop_.call_after(kMemoryMs, [this] { find_memory(); });
}

void ConnectionSet::find_memory() {
  std::erase_if(waiting_, [](const Waiting& w) {
    const std::shared_ptr<ServerConnection> connection = w.connection.lock();
    const bool over = !connection || connection->find_memory();
    if (over) w.memory->end_wait();
    return over;
  });
  if (!waiting_.empty()) loop_.call_after(kMemoryMs, [this] { find_memory(); });
}

void ConnectionSet::complain(const ConnectionContext& context, const std::string& what, uint64_t kind) {
  uint64_t held_back = 0;
  if (!complaints_.admit(kind, now_ms(), held_back)) return;
  trace_.warn("closing the connection from {}:{} on {}: {}{}", context.peer.host, context.peer.port,
              context.listener, what,
              held_back == 0 ? "" : " (" + std::to_string(held_back) + " similar lines suppressed)");
}

}  // namespace millrace::link
