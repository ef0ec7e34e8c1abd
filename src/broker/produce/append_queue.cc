#include "broker/produce/append_queue.h"

#include <algorithm>
#include <utility>

#include "broker/produce/pending_produce.h"
#include "broker/produce/schema_table.h"
#include "broker/request/handler_context.h"

namespace millrace::broker {
namespace {

void append_alone(Produce& produce, const AcceptedBatch& batch, Now now) {
  produce.on_append(
      batch.what, batch.partition,
      batch.partition->append(batch.valid.bytes, produce.acks_all(), produce.call().loop(), now));
}

}  // namespace

void AppendQueue::submit(Call&& call, wire::ProduceRequest& request, const Status* verdicts) {
  Request& last = requests_.emplace_back(Request{Produce(std::move(call), request)});
  const Now now = last.produce.call().now();
  for (wire::ProduceRequest::TopicProduceData& topic : request.topic_data) {
    const meta::Topic* known = last.produce.add_topic(topic);
    const bool allowed = last.produce.may_write(known);
    for (const wire::ProduceRequest::PartitionProduceData& p : topic.partition_data) {
      const Status* verdict = verdicts == nullptr ? nullptr : verdicts++;
      const bool verified = verdict == nullptr || verdict->ok();
      if (verified && allowed) {
        add(known, p.index, p.records, now);
      } else {
        const Error why = verified ? Error(ErrorCode::topic_authorization_failed) : verdict->error();
        append_collected();  // the refusal must not apply to earlier batches
        last.produce.refuse(last.produce.add_partition(p.index), p.records.view, why.code, why.message);
      }
    }
  }
  // Held batches begin to wait now, so that later requests for their partitions queue behind them.
  if (!last.held.empty()) return append_now();
  if (last.collected) return;
  Request done = std::move(last);
  requests_.pop_back();
  finish(done);
}

void AppendQueue::add(const meta::Topic* known, int32_t index, const wire::Records& records, Now now) {
  Produce& produce = requests_.back().produce;
  const uint64_t tag = produce.add_partition(index);
  const View& view = produce.call().view();
  const PartitionRef* p = known == nullptr ? nullptr : view.partition(known->id, index);
  if (p != nullptr && (!view.schema_policies.empty() || !schema_waits_.empty())) [[unlikely]] {
    // Batches can still wait after the topic's validation was turned off.
    if (view.schema_policies.find(known->id) != nullptr ||
        schema_waits_.contains({produce.call().connection().id, (*p)->topic_id()}))
      return add_with_schemas(*known, tag, records, now);
  }
  // Records that are too large are refused below, not copied.
  if (p != nullptr && !(*p)->gate().awake_for(loop_) && !records.null &&
      records.view.size() <= (*p)->config()->validation.max_message_bytes) {
    return hold(*p, tag, records.view, false);
  }
  const std::optional<AcceptedBatch> batch = produce.accept(known, tag, records, now);
  if (!batch) return;
  ASSERT(known != nullptr);
  place(known->id, index, *batch, now);
}

void AppendQueue::add_with_schemas(const meta::Topic& topic, uint64_t tag, const wire::Records& records,
                                   Now now) {
  Produce& produce = requests_.back().produce;
  const std::optional<AcceptedBatch> batch = produce.accept(&topic, tag, records, now);
  if (!batch) return;
  std::shared_ptr<BatchCheck> off_loop;
  const SchemaVerdict verdict = produce.check_schemas(topic.id, *batch, false, off_loop);
  if (verdict == SchemaVerdict::refused) return;
  const std::pair sender(produce.call().connection().id, batch->partition->topic_id());
  if (verdict == SchemaVerdict::undecided || schema_waits_.contains(sender)) {
    schema_waits_.insert(sender);
    hold(batch->partition, tag, records.view, true);
    requests_.back().held.back().off_loop = std::move(off_loop);
    return;
  }
  if (!batch->partition->gate().awake_for(loop_)) return hold(batch->partition, tag, records.view, false);
  place(topic.id, produce.partition_of(tag), *batch, now);
}

void AppendQueue::hold(const PartitionRef& partition, uint64_t tag, ByteView records, bool awaits_schemas) {
  requests_.back().held.push_back(
      {.partition = partition, .tag = tag, .records = to_bytes(records), .awaits_schemas = awaits_schemas});
  requests_.back().produce.on_held(tag, records.size());
}

inline void AppendQueue::place(const Uuid& topic, int32_t index, const AcceptedBatch& batch, Now now) {
  if (batch.what.bytes <= TickAppends::kBatchBytesMax) return collect(topic, index, batch);
  Produce& produce = requests_.back().produce;
  if (appends_.holds(topic, index)) {
    append_collected();  // they arrived earlier, and one of them may be refused
    if (produce.refuse_if_behind(batch.what.tag, batch.valid.bytes)) return;
  }
  append_alone(produce, batch, now);
}

void AppendQueue::collect(const Uuid& topic, int32_t index, const AcceptedBatch& batch) {
  if (!appends_.has_room(batch.what.bytes)) append_collected();
  Request& request = requests_.back();
  request.collected = true;
  appends_.add(batch.partition, topic,
               {.bytes = batch.valid.bytes,
                .partition = index,
                .last_offset_delta = batch.last_offset_delta,
                .log_append_time_ms = batch.valid.log_append_time_ms,
                .acks_all = request.produce.acks_all(),
                .ticket = tickets_.size()});
  tickets_.push_back({requests_.size() - 1, batch.what});
  if (scheduled_) return;
  scheduled_ = true;
  loop_.at_end_of_tick([self = shared_from_this()] {
    self->scheduled_ = false;
    self->append_now();
  });
}

bool AppendQueue::any_of(const link::ConnectionContext& connection) const {
  return std::ranges::any_of(requests_,
                             [&](const Request& r) { return &r.produce.call().connection() == &connection; });
}

void AppendQueue::append_now() {
  append_collected();
  std::vector<Request> done = std::exchange(requests_, std::exchange(spare_, {}));
  for (Request& r : done) finish(r);
  done.clear();
  spare_ = std::move(done);
}

void AppendQueue::append_collected() {
  if (appends_.empty()) return;
  const Now now = requests_.back().produce.call().now();
  appends_.run(
      loop_, now,
      [this](uint64_t ticket) {
        const Ticket& t = tickets_[ticket];
        return requests_[t.request].produce.error_behind_refused(t.batch.tag, t.batch.number);
      },
      [this](uint64_t ticket, const PartitionRef& partition, const Result<partition::Appended>& r) {
        const Ticket& t = tickets_[ticket];
        requests_[t.request].produce.on_append(t.batch, partition, r);
      });
  tickets_.clear();
}

// No batch of the request waits for the end of the tick any more.
void AppendQueue::finish(Request& request) {
  if (request.produce.awaited().empty() && request.held.empty()) return request.produce.answer();
  auto pending = std::make_shared<PendingProduce>(std::move(request.produce), request.held.size());
  for (const Held& h : request.held) pending->expect_held(h.tag, number_of(h.records));
  pending->await_commits();
  for (Held& h : request.held) {
    if (h.awaits_schemas) {
      next_round_.push_back({pending, std::move(h)});
    } else {
      await_partition(pending, std::move(h));
    }
  }
  pending->start_timeout();
  begin_round();
}

SchemaTable& AppendQueue::schema_table() const {
  return *this_round_.front().pending->produce().call().broker().environment().schemas;
}

void AppendQueue::begin_round() {
  if (next_round_.empty() || !this_round_.empty()) return;
  this_round_.swap(next_round_);
  check_off_loop(false, &AppendQueue::refresh_schemas);
}

void AppendQueue::check_off_loop(bool fresh, void (AppendQueue::*next)()) {
  BatchChecks checks;
  for (const SchemaWait& wait : this_round_) {
    const std::shared_ptr<BatchCheck>& check = wait.held.off_loop;
    if (check && check->result.code() == ErrorCode::not_found && !wait.pending->answered())
      checks.push_back(check);
  }
  if (checks.empty()) return (this->*next)();
  schema_table().check_off_loop(std::move(checks), fresh, loop_, [weak = weak_from_this(), next] {
    if (const auto self = weak.lock()) ((*self).*next)();
  });
}

void AppendQueue::refresh_schemas() {
  const auto decided = [](const SchemaWait& wait) {
    return wait.held.off_loop && wait.held.off_loop->result.code() != ErrorCode::not_found;
  };
  if (std::ranges::all_of(this_round_, decided)) return end_round();
  schema_table().refresh(loop_, [weak = weak_from_this()](const Status& status) {
    const auto self = weak.lock();
    if (!self) return;
    for (SchemaWait& wait : self->this_round_) wait.held.refreshed = status;
    self->check_off_loop(status.ok(), &AppendQueue::end_round);
  });
}

void AppendQueue::end_round() {
  for (SchemaWait& wait : this_round_) {
    const std::pair sender(wait.pending->produce().call().connection().id, wait.held.partition->topic_id());
    await_partition(wait.pending, std::move(wait.held));
    schema_waits_.erase(schema_waits_.find(sender));
  }
  this_round_.clear();
  begin_round();
}

void AppendQueue::await_partition(const std::shared_ptr<PendingProduce>& pending, Held held) {
  auto kept = std::make_shared<Held>(std::move(held));
  const auto advance = [pending, kept](const Status& ready) { append_held(*pending, *kept, ready); };
  if (kept->partition->gate().wake(loop_, advance)) advance({});
}

// `ready` is an error if the partition's log could not be opened.
void AppendQueue::append_held(PendingProduce& pending, Held& held, const Status& ready) {
  if (pending.answered()) return;  // timed out: these records are not appended any more
  Produce& produce = pending.produce();
  if (produce.abandoned()) {
    // Earlier batches may have timed out: the producer sends all of them again.
  } else if (ready.ok()) {
    const Now now = produce.call().now();
    const meta::Topic* known = produce.find_topic(held.tag);
    const wire::Records records{MutableByteView(held.records)};
    if (const auto batch = produce.accept(known, held.tag, records, now)) {
      const SchemaVerdict verdict =
          produce.check_schemas(known->id, *batch, held.refreshed.ok(), held.off_loop);
      if (verdict == SchemaVerdict::passed) append_alone(produce, *batch, now);
      if (verdict == SchemaVerdict::undecided) {
        // All producers retry after NOT_ENOUGH_REPLICAS, and know that nothing was written.
        produce.refuse(
            held.tag, held.records, ErrorCode::not_enough_replicas,
            "schema validation is not ready. " + (held.refreshed.ok() ? "" : held.refreshed.error().message));
      }
    }
  } else {
    produce.refuse(held.tag, held.records, ready.code(), ready.error().message);
  }
  produce.on_released(held.records.size());
  pending.on_held_done(held.tag);
}

}  // namespace millrace::broker
