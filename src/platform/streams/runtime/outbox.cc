#include "platform/streams/runtime/outbox.h"

#include <charconv>

#include "client/admin/topics/configs.h"
#include "client/producer.h"
#include "platform/blocking/session.h"

namespace millrace::streams {
namespace {

constexpr size_t kGatheredBytesMax = 2 << 20;
constexpr size_t kInFlightBytesMax = 2 << 20;
constexpr size_t kHeldBytesMax = 1 << 20;
constexpr size_t kRecordFramingMax = 48;
constexpr int64_t kAbortWaitMs = 1'000;

/// At least the bytes that the record adds to a batch.
size_t framed_size(const OutputRecord& output) {
  return (output.key ? output.key->size() : 0) + (output.value ? output.value->size() : 0) +
         output.headers.encoded().size() + kRecordFramingMax;
}

[[gnu::cold, gnu::noinline]] Error no_such_partition(const std::string& topic, size_t partition) {
  return {ErrorCode::invalid_partitions, fmt::format("topic {} has no partition {}", topic, partition)};
}

}  // namespace

Outbox::Outbox(blocking::Session& session, const Instance& instance, const TopicLayout& layout,
               Wakeup& wakeup, const std::string& name)
    : session_(session),
      instance_(instance),
      wakeup_(wakeup),
      transactional_(instance.options.exactly_once && !instance.options.transient),
      batch_bytes_max_(instance.topology->topics.size(), SIZE_MAX) {
  std::copy_n(session.environment().new_uuid().bytes.begin() + 12, 4, writer_tag_.begin() + 3);
  for (const Topic& topic : instance.topology->topics) {
    const auto partitions = static_cast<size_t>(layout.partitions[lanes_.size()]);
    int32_t partition = 0;
    for (Lane& lane : lanes_.emplace_back(partitions)) {
      lane.where = {topic.name, partition++};
      lane.local = instance.options.transient && topic.role != TopicRole::external;
      lane.follows_results = !transactional_ && topic.role == TopicRole::changelog;
      if (!lane.local) lane.batch = record::BatchBuilder({.codec = instance.options.codec});
    }
  }
  // The partition counts are fixed by the layout; StreamThread checks them and starts again after a change.
  client::ProducerOptions options{
      .idempotent = true, .create_topics = false, .metadata_max_age_ms = INT64_MAX};
  if (transactional_)
    options.transactional_id = fmt::format("{}-{}", instance.topology->application_id, name);
  options.transaction_timeout_ms = static_cast<int32_t>(instance.transaction_timeout_ms);
  producer_ = std::make_unique<client::Producer>(session.client(), std::move(options));
}

Outbox::~Outbox() {
  if (transactional_ && opened_) {
    const std::shared_ptr<Wakeup> ended = session_.environment().new_wakeup();
    session_.on_loop([&] { producer_->abort_transaction([ended](const Status&) { ended->notify(); }); });
    ended->wait(kAbortWaitMs);
  }
  session_.on_loop([this] { producer_.reset(); });
}

Status Outbox::open() {
  if (instance_.options.transient || std::exchange(opened_, true)) return {};
  for (const SubTopology& sub : instance_.topology->sub_topologies) {
    for (const size_t topic : sub.outputs) {
      // Without the right to describe it, the broker decides.
      const auto described = client::describe_configs(
          session_, {.topic = instance_.topology->topics[topic].name}, {"max.message.bytes"});
      if (client::is_temporary(described.code())) return described.error();
      if (!described.ok() || described->configs.size() != 1) continue;
      const std::string text = described->configs[0].value.value_or("");
      (void)std::from_chars(text.data(), text.data() + text.size(), batch_bytes_max_[topic]);
    }
  }
  if (!transactional_) return {};
  return session_.wait<void>(
      [this](client::Done<void> done) { producer_->init_transactions(std::move(done)); });
}

// The size of a compressed batch is not known in advance.
Status Outbox::admit(const OutputRecord& output) {
  // The estimate is an upper bound. Only a record near the limit is encoded to learn its exact size.
  if (record::kBatchHeaderSize + framed_size(output) <= batch_bytes_max_[output.topic] ||
      instance_.options.codec != record::Codec::none)
    return {};
  return admit_large(output);
}

Status Outbox::admit_large(const OutputRecord& output) {
  const size_t bytes_max = batch_bytes_max_[output.topic];
  record::BatchBuilder alone;
  alone.append_encoded(0, output.key, output.value, output.headers);
  if (alone.size() <= bytes_max) return {};
  return Error(
      ErrorCode::invalid_record,
      fmt::format(
          "a record of {} bytes cannot be written to {}, whose max.message.bytes is {}; raise that limit",
          alone.size(), instance_.topology->topics[output.topic].name, bytes_max));
}

void Outbox::send(const OutputRecord& output) {
  std::vector<Lane>& lanes = lanes_[output.topic];
  auto partition = static_cast<size_t>(output.partition);
  if (output.partition < 0) {
    partition = output.key ? static_cast<size_t>(client::partition_of_key(output.partition_key,
                                                                          static_cast<int32_t>(lanes.size())))
                           : keyless_turn_ % lanes.size();
  }
  // A foreign-key join reads the number from a record.
  if (partition >= lanes.size()) return note(no_such_partition(lanes[0].where.topic, partition));
  Lane& lane = lanes[partition];
  if (lane.follows_results && held_bytes_ > kHeldBytesMax) release_held();
  const size_t bytes_max =
      std::min(static_cast<size_t>(instance_.options.batch_bytes), batch_bytes_max_[output.topic]);
  if (lane.batch.size() + framed_size(output) > bytes_max && !lane.batch.empty()) {
    hand_over(lane);
    transmit();
  }
  if (lane.batch.empty()) lane.batch.reserve(std::min(lane.last_bytes + lane.last_bytes / 8, bytes_max));
  const size_t before = lane.batch.size();
  lane.batch.append_encoded(output.timestamp_ms, output.key, output.value, output.headers);
  gathered_bytes_ += lane.batch.size() - before;
  if (gathered_bytes_ > kGatheredBytesMax) hand_over_gathered(true);
}

Status Outbox::report(const Problem& problem) {
  return instance_.events.on_problem ? instance_.events.on_problem(problem) : Status();
}

void Outbox::hand_over(Lane& lane) {
  gathered_bytes_ -= lane.batch.size() - record::kBatchHeaderSize;
  if (lane.local) {
    const int64_t base_offset = lane.end.fetch_add(lane.batch.count());
    Bytes built = lane.batch.build();
    record::set_base_offset(built, Offset(base_offset));
    local_.push_back(
        *client::FetchedBatch::read(lane.where, *record::BatchView::parse(built), 0, codecs_, 0));
    return;
  }
  ++lane.in_flight;
  if (lane.follows_results) {
    held_bytes_ += lane.batch.size();
  } else {
    in_flight_bytes_ += lane.batch.size();
  }
  lane.last_bytes = lane.batch.size();
  auto& queue = lane.follows_results ? held_ : handed_over_;
  queue.emplace_back(&lane,
                     std::exchange(lane.batch, record::BatchBuilder({.codec = instance_.options.codec})));
}

void Outbox::hand_over_gathered(bool all) {
  if (gathered_bytes_ == 0) return;
  for (std::vector<Lane>& lanes : lanes_) {
    for (Lane& lane : lanes) {
      if (!lane.batch.empty() && (all || lane.in_flight == 0)) hand_over(lane);
    }
  }
  transmit();
}

void Outbox::transmit() {
  if (handed_over_.empty()) return;
  if (!transactional_ && !has_lease())
    note(Error(ErrorCode::illegal_generation, "no heartbeat has succeeded for session.timeout.ms"));
  if (!status().ok()) return handed_over_.clear();
  // Records without a key stay with one partition until something is sent, so that they fill whole batches.
  ++keyless_turn_;
  if (transactional_ && !transaction_began_ms_) transaction_began_ms_ = session_.mono_ms();
  session_.client().loop().post([this, batches = std::exchange(handed_over_, {})]() mutable {
    for (auto& [to, batch] : batches) {
      const auto delivered = [this, lane = to, bytes = batch.size(),
                              count = batch.count()](const Result<client::Delivery>& outcome) {
        if (!outcome.ok()) {
          note(Error(outcome.code(), fmt::format("{} cannot be written: {}", client::to_string(lane->where),
                                                 outcome.error().message)));
        } else if (outcome->offset >= 0) {
          lane->end = outcome->offset + count;
        }
        --lane->in_flight;
        in_flight_bytes_ -= bytes;
        wakeup_.notify();
      };
      producer_->queue_batch(to->where, std::move(batch), delivered);
    }
    producer_->send_all();
  });
  if (in_flight_bytes_ <= kInFlightBytesMax) return;
  note(session_.wait<void>(
      [this](client::Done<void> done) { producer_->when_below(kInFlightBytesMax, [done] { done({}); }); }));
}

void Outbox::await_delivery() {
  hand_over_gathered(true);
  if (in_flight_bytes_ > 0 && status().ok())
    note(session_.wait<void>([this](client::Done<void> done) { producer_->flush([done] { done({}); }); }));
}

void Outbox::release_held() {
  await_delivery();
  in_flight_bytes_ += std::exchange(held_bytes_, 0);
  handed_over_ = std::exchange(held_, {});
  transmit();
}

Status Outbox::dispatch() {
  hand_over_gathered(false);
  // Only when no result is in flight: otherwise release_held() would block the thread.
  if (!held_.empty() && in_flight_bytes_ == 0) release_held();
  return status();
}

Status Outbox::flush() {
  release_held();
  await_delivery();
  return status();
}

Status Outbox::commit(const client::GroupIdentity& member, const Offsets& offsets,
                      const client::OffsetMetadata& metadata) {
  ASSERT(!offsets.empty());  // the offsets are what fences a member that has lost its tasks (KIP-447)
  if (!transactional_) {
    TRY(flush());
    return session_.wait<void>([&](client::Done<void> done) {
      const auto answered = [done](const auto& result) { done(client::status_of_commit(result)); };
      client::commit_offsets(session_.client(), member, offsets, 0, answered, client::Purpose::group,
                             metadata);
    });
  }
  hand_over_gathered(true);
  TRY(status());
  note(session_.wait<void>([&](client::Done<void> done) {
    producer_->send_offsets(member, offsets, [](const Status&) {}, metadata);  // its error fails the commit
    producer_->commit_transaction(std::move(done));
  }));
  TRY(status());
  transaction_began_ms_.reset();
  return {};
}

int64_t Outbox::transaction_age_ms() const {
  return transaction_began_ms_ ? session_.mono_ms() - *transaction_began_ms_ : 0;
}

int64_t Outbox::delivered_end(size_t topic, int32_t partition) const {
  return lanes_[topic][static_cast<size_t>(partition)].end;
}

void Outbox::note(const Status& outcome) {
  const std::lock_guard lock(mutex_);
  if (status_.ok()) status_ = outcome;
}

Status Outbox::status() const {
  const std::lock_guard lock(mutex_);
  return status_;
}

}  // namespace millrace::streams
