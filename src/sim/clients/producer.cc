#include "sim/clients/producer.h"

#include <fmt/format.h>

#include "check/refusal.h"

namespace millrace::sim {

namespace {

constexpr uint64_t kGapsPerMillion = 2'000;

}  // namespace

void SimProducer::drop() {
  batch_.reset();
  identity_ = {};
  sequences_.clear();
}

void SimProducer::next() {
  batch_.reset();
  if (!world_.producing) return later(500, [this] { next(); });
  later(dice_.skewed(1, world_.knobs.workload.think_ms_max), [this] {
    if (!world_.producing || world_.topics.empty()) return next();
    if (idempotent_ && identity_.id < 0) {
      return ask_identity(client(), world_, [this](ProducerIdentity given) {
        identity_ = given;
        sequences_.clear();
        first_sequence_ = draw_first_sequence(dice_);
        next();
      });
    }
    make_batch();
    attempt();
  });
}

void SimProducer::make_batch() {
  batch_ = std::make_unique<Batch>();
  Batch& b = *batch_;
  (void)pick_partition(world_, dice_, b.topic, b.partition);
  record::BatchOptions options;
  if (idempotent_) {
    options.producer_id = ProducerId(identity_.id);
    options.producer_epoch = ProducerEpoch(identity_.epoch);
    const auto known = sequences_.find({b.topic, b.partition});
    const int32_t expected = known == sequences_.end() ? first_sequence_ : known->second.sequence;
    // A batch of this producer is in the partition: a gap after it must be refused.
    b.gap = known != sequences_.end() && dice_.per_million(kGapsPerMillion);
    options.base_sequence = b.gap ? record::advance_sequence(expected, 1'000) : expected;
  }
  invoke_send(world_, dice_, name_, clock_.now().wall_ms, options, b);
  b.deadline_ms = clock_.now().mono_ms + kDeliveryMs;
}

void SimProducer::attempt() {
  Batch& b = *batch_;
  note_attempt(world_, b);
  const client::TopicInfo* topic = client().view().topic(b.topic);
  if (b.first_broker < 0) b.first_broker = known_leader();
  const auto known_end = world_.offsets.ends.find({b.topic, b.partition});
  b.end_at_attempt = known_end == world_.offsets.ends.end() ? 0 : known_end->second;
  wire::ProduceRequest request;
  request.acks = acks_;
  request.timeout_ms = static_cast<int32_t>(dice_.between(500, 3'000));
  auto& t = request.topic_data.emplace_back();
  t.name = b.topic;
  client::CallOptions options;
  if (topic != nullptr && world_.knobs.workload.by_topic_id) {
    t.topic_id = topic->id;
  } else {
    options.version_max = kLastProduceByName;
  }
  auto& p = t.partition_data.emplace_back();
  p.index = b.partition;
  p.records.payload.append(Slice(b.bytes));
  options.timeout_ms = 6'000;
  options.request_timeout_ms = 4'000;
  options.repeat_after_loss = false;
  const client::Target target = client::Target::leader(b.topic, b.partition);
  if (acks_ == 0) {
    client().send_only<wire::ProduceRequest>(target, std::move(request), options, [this](const Status&) {
      // Also called when the process is killed.
      if (batch_) end(check::Outcome::info);
    });
    return;
  }
  client().call<wire::ProduceRequest>(
      target, std::move(request), options, nullptr,
      [this](Result<wire::ProduceResponse> response) { answered(std::move(response)); });
}

void SimProducer::answered(Result<wire::ProduceResponse> response) {
  Batch& b = *batch_;
  const client::Target target = client::Target::leader(b.topic, b.partition);
  ErrorCode code = ErrorCode::none;
  int64_t base = -1;
  if (!response.ok()) {
    code = response.code();
    b.doubtful = true;
  } else if (response->responses.size() != 1 || response->responses[0].partition_responses.size() != 1) {
    return world_.fail(name_ + " got an answer to Produce about other partitions");
  } else {
    const auto& p = response->responses[0].partition_responses[0];
    code = error_from_wire(p.error_code);
    base = p.base_offset;
    if (code != ErrorCode::none && !check::says_nothing_stored(code)) b.doubtful = true;
  }
  if (code != ErrorCode::none) world_.count("produce: " + std::string(error_name(code)));
  note_rare(code, base);
  if (b.gap && (code == ErrorCode::none ? !may_be_unknown() : code == ErrorCode::duplicate_sequence_number)) {
    return world_.fail(fmt::format("sequence: a batch of {} to {}-{} was accepted at {} after a gap", name_,
                                   b.topic, b.partition, base));
  }
  if (code == ErrorCode::none || (idempotent_ && code == ErrorCode::duplicate_sequence_number)) {
    if (b.attempts > 1) world_.count("batch acknowledged after repetition");
    if (idempotent_) note_acknowledged(world_, b, base);
    return end(acks_ == -1 ? check::Outcome::ok : check::Outcome::info, base);
  }
  client().invalidate(target, code);
  const bool hopeless = code == ErrorCode::out_of_order_sequence_number ||
                        code == ErrorCode::unknown_producer_id || code == ErrorCode::invalid_producer_epoch ||
                        code == ErrorCode::message_too_large || code == ErrorCode::record_list_too_large ||
                        code == ErrorCode::invalid_record || code == ErrorCode::corrupt_message;
  if (!idempotent_ || hopeless || clock_.now().mono_ms >= b.deadline_ms) {
    return end(b.doubtful ? check::Outcome::info : check::Outcome::fail);
  }
  later(dice_.between(20, 300), [this] { attempt(); });
}

// A replica that began at a later log start has never seen this producer, and accepts any sequence number, as in Kafka.
bool SimProducer::may_be_unknown() {
  const std::pair where{batch_->topic, batch_->partition};
  const auto deleted = world_.offsets.deleted_to.find(where);
  const Next& next = sequences_.at(where);
  return next.broker != known_leader() && deleted != world_.offsets.deleted_to.end() &&
         next.offset <= deleted->second;
}

int32_t SimProducer::known_leader() {
  const client::TopicInfo* topic = client().view().topic(batch_->topic);
  const client::PartitionInfo* p = topic == nullptr ? nullptr : topic->partition(batch_->partition);
  return p == nullptr ? -1 : p->leader;
}

void SimProducer::note_rare(ErrorCode code, int64_t base_offset) {
  const Batch& b = *batch_;
  switch (code) {
    case ErrorCode::none:
      if (b.attempts == 1) return;
      // It was stored before this attempt began.
      if (idempotent_ && base_offset >= 0 && base_offset < b.end_at_attempt)
        world_.meet(rare("duplicate-answered"));
      if (b.first_broker >= 0 && known_leader() != b.first_broker) world_.meet(rare("acked-by-successor"));
      return;
    case ErrorCode::out_of_order_sequence_number:
      return world_.meet(rare("sequence-refused"));
    case ErrorCode::not_enough_replicas:
      return world_.meet(rare("min-isr-refused"));
    case ErrorCode::request_timed_out:
      return world_.meet(rare("timed-out"));
    case ErrorCode::kafka_storage_error:
      return world_.meet(rare("storage-refused"));
    default:
      return;
  }
}

void SimProducer::end(check::Outcome outcome, int64_t base_offset) {
  Batch& b = *batch_;
  finish_send(world_, b, outcome, base_offset);
  if (idempotent_) {
    if (outcome == check::Outcome::ok)
      sequences_[{b.topic, b.partition}] = {
          b.next_sequence(), base_offset < 0 ? INT64_MAX : base_offset + b.records, known_leader()};
    // It is not known whether the sequence numbers were used: the producer continues with its next epoch, or
    // with a new id (KIP-360).
    if (outcome == check::Outcome::info) {
      if (identity_.epoch < INT16_MAX && dice_.percent(50)) {
        ++identity_.epoch;
        sequences_.clear();
        first_sequence_ = 0;
        world_.count("producer epoch raised");
      } else {
        identity_ = {};
      }
    }
  }
  next();
}

}  // namespace millrace::sim
