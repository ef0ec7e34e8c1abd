// Produce (0). Advertised from version 0, because librdkafka before 2.11.1 enables compression only then
// (KAFKA-18659); requests of versions 0-2 are refused.
//   3 record batch v2, transactional id | 5 log start offset | 7 zstd | 8 per-record errors | 9 flexible
//   10 leader hints (KIP-951) | 11 TRANSACTION_ABORTABLE
//
// Batches are validated and appended on the loop that read the request and, unless acks=all, answered there
// at once. Small batches are appended at the end of the tick, with one write for all those of a partition; no
// reply is sent before that. With acks=all the reply waits until the records are committed. Any reply whose
// append reached flush.messages waits until the records are synced.
//
// timeout_ms is the time that the producer allows the other replicas. The wait for the disk here may be
// longer: until it has synced the records, it is not known whether they are stored, and a producer that is
// told to try again would store them twice.
#include <algorithm>

#include "base/plants.h"
#include "broker/broker.h"
#include "broker/handlers/handlers.h"
#include "broker/leader_hints.h"
#include "broker/tick_appends.h"
#include "record/validate.h"

namespace millrace::broker {
namespace {

constexpr int16_t kAcksAll = -1;
// To how many bytes the batches of one request may inflate, if they have to be decompressed.
constexpr size_t kInflatedRequestMax = size_t{512} << 20;
// If the disk takes longer than this, every producer has given up (delivery.timeout.ms). It is then unknown
// whether the records will be synced, and REQUEST_TIMED_OUT says so.
constexpr int64_t kDiskWaitMaxMs = 120'000;

using ProduceReply = wire::ProduceResponse;
using ProducePartition = ProduceReply::PartitionProduceResponse;

ProducePartition produce_refused(int32_t index, ErrorCode code, std::string message = {}) {
  ProducePartition r;
  r.index = index;
  r.error_code = static_cast<int16_t>(wire_code(code));
  r.base_offset = -1;
  r.log_append_time_ms = -1;
  r.log_start_offset = -1;
  if (!message.empty()) r.error_message = std::move(message);
  return r;
}

/// The producer's number of a batch that was sent, before anything else of the batch is checked.
BatchNumber number_of(ByteView records) {
  const Result<record::BatchView> view = record::BatchView::parse(records);
  return view.ok() ? BatchNumber::of(*view) : BatchNumber{};
}

void hint_leaders(const Call& call, ProduceReply& response) {
  const meta::Image& image = *call.view().image;
  for (ProduceReply::TopicProduceResponse& t : response.responses) {
    for (ProducePartition& p : t.partition_responses) {
      if (p.error_code == 0) continue;
      hint_leader(image, call.broker().config().node_id, call.connection().listener, image.topic(t.name),
                  p.index, p, response);
    }
  }
}

struct AwaitedCommit {
  PartitionRef partition;
  Offset committed_at;
  uint64_t tag;
  BatchNumber number;
  partition::Awaited what;
};

/// Records for a partition whose log is at rest; kept until the log is open.
struct SleepingProduce {
  PartitionRef partition;
  uint64_t tag;
  int32_t index;
  Bytes records;
};

struct ProducedBatch {
  uint64_t tag = 0;  // topic index << 32 | partition index in the response
  size_t bytes = 0;
  uint32_t records = 0;
  BatchNumber number{};
};

/// One produce request that is being answered.
struct Produce {
  Call call;
  int16_t acks;
  int32_t timeout_ms;
  ProduceReply response{};
  std::vector<AwaitedCommit> awaited{};
  std::vector<SleepingProduce> sleeping{};
  size_t sleeping_bytes = 0;
  size_t gathered = 0;  // batches that are appended at the end of the tick
  bool failed = false;
  size_t inflation_left = kInflatedRequestMax;

  ProducePartition& at(uint64_t tag) {
    return response.responses[tag >> 32].partition_responses[tag & 0xffffffff];
  }
  void keep_asleep(SleepingProduce s) {
    sleeping_bytes += s.records.size();
    call.keep(sleeping_bytes);
    sleeping.push_back(std::move(s));
  }
  void let_go(const SleepingProduce& s) {
    sleeping_bytes -= s.records.size();
    call.keep(sleeping_bytes);
  }
  /// Handles the result of a batch's append.
  void on_append(const ProducedBatch& batch, const PartitionRef& partition,
                 const Result<partition::Appended>& appended) {
    const uint64_t tag = batch.tag;
    ProducePartition& r = at(tag);
    if (!appended.ok()) {
      note_refused(tag, batch.number, appended.code());
      refuse(tag, produce_refused(r.index, appended.code(), appended.error().message));
      return;
    }
    ShardMetrics& metrics = call.shard().metrics;
    metrics.bytes_in->add(batch.bytes);
    metrics.batches_in->add();
    metrics.records_in->add(batch.records);
    r.base_offset = appended->base_offset.v;
    // Only a topic with LogAppendTime reports the time.
    if (r.log_append_time_ms >= 0) r.log_append_time_ms = appended->log_append_time_ms;
    r.log_start_offset = appended->log_start_offset.v;
    if (appended->duplicate && planted(Plant::duplicate_acknowledged_early)) return;
    const bool all = acks == kAcksAll && !appended->committed;
    if (all || (appended->flush && acks != 0)) {
      awaited.push_back({partition,
                         appended->last_offset + 1,
                         tag,
                         batch.number,
                         {acks == kAcksAll, appended->flush, appended->tenure}});
    } else {
      note_acknowledged(tag, batch.number);
    }
  }
  void refuse(uint64_t tag, ProducePartition why) {
    at(tag) = std::move(why);
    failed = true;
    call.shard().metrics.produce_rejected->add();
  }
  const std::string& topic_of(uint64_t tag) const { return response.responses[tag >> 32].name; }
  void note_refused(uint64_t tag, const BatchNumber& number, ErrorCode why, bool appended = false) {
    if (!call.connected()) return;
    call.shard().refused_batches.note(call.connection().id, topic_of(tag), at(tag).index, number,
                                      wire_code(why), appended, call.now().mono_ms);
  }
  void note_acknowledged(uint64_t tag, const BatchNumber& number) {
    RefusedBatches& refused = call.shard().refused_batches;
    if (!refused.empty())
      refused.note_acknowledged(call.connection().id, topic_of(tag), at(tag).index, number);
  }
  /// The error with which the batch must be refused, because it comes behind one that was refused; or none.
  ErrorCode refused_with_another(uint64_t tag, const BatchNumber& number) {
    RefusedBatches& refused = call.shard().refused_batches;
    if (refused.empty()) return ErrorCode::none;
    return refused.refuse_behind(call.connection().id, topic_of(tag), at(tag).index, number,
                                 call.now().mono_ms);
  }
};

void answer_now(Produce& p) {
  if (p.acks != 0) {
    if (p.failed) hint_leaders(p.call, p.response);
    p.call.reply(p.response);
  } else if (p.failed) {
    p.call.close_connection();  // the only way to report an error with acks=0
  } else {
    p.call.no_reply();
  }
}

void finish(Produce produce);

/// The produce requests of a tick that have batches in TickAppends.
class TickProduces final : public GatheredProduces, public std::enable_shared_from_this<TickProduces> {
 public:
  explicit TickProduces(io::Loop& loop) : loop_(loop) {}

  /// The reference is valid until the next begin() or append_now().
  Produce& begin(Call call, int16_t acks, int32_t timeout_ms) {
    return requests_.emplace_back(Produce{std::move(call), acks, timeout_ms});
  }
  /// Call it when the last request passed to begin() has been read completely.
  void end() {
    if (!requests_.back().sleeping.empty()) {
      // Later requests for a log at rest must queue behind this one.
      append_now();
      return;
    }
    if (requests_.back().gathered > 0) return;
    Produce done = std::move(requests_.back());
    requests_.pop_back();
    finish(std::move(done));
  }

  /// Collects a batch of the last request passed to begin(); it is appended at the end of the tick.
  void gather(const PartitionRef& partition, const Uuid& topic, const ProducedBatch& what,
              TickAppends::Batch batch) {
    if (!appends_.has_room(batch.bytes.size())) append();
    Produce& request = requests_.back();
    ++request.gathered;
    batch.ticket = tickets_.size();
    tickets_.push_back({requests_.size() - 1, what});
    appends_.add(partition, topic, batch);
    if (scheduled_) return;
    scheduled_ = true;
    loop_.at_end_of_tick([self = shared_from_this()] {
      self->scheduled_ = false;
      self->append_now();
    });
  }
  /// Call it before something is appended to this partition in another way. False: no batch was collected.
  bool settle(const Uuid& topic, int32_t partition) {
    if (!appends_.holds(topic, partition)) return false;
    append();
    return true;
  }

  bool any_of(const link::ConnectionContext& connection) const override {
    return std::any_of(requests_.begin(), requests_.end(),
                       [&](const Produce& p) { return &p.call.connection() == &connection; });
  }
  void append_now() override {
    append();
    std::vector<Produce> done = std::exchange(requests_, std::exchange(spare_, {}));
    for (Produce& p : done) finish(std::move(p));
    done.clear();
    spare_ = std::move(done);
  }

 private:
  struct Ticket {
    size_t request = 0;
    ProducedBatch batch;
  };

  void append() {
    if (appends_.empty()) return;
    const Now now = requests_.back().call.now();
    appends_.run(
        loop_, now,
        [this](uint64_t ticket) {
          const Ticket& t = tickets_[ticket];
          return requests_[t.request].refused_with_another(t.batch.tag, t.batch.number);
        },
        [this](uint64_t ticket, const PartitionRef& partition, const Result<partition::Appended>& r) {
          const Ticket& t = tickets_[ticket];
          requests_[t.request].on_append(t.batch, partition, r);
        });
    tickets_.clear();
  }

  io::Loop& loop_;
  TickAppends appends_;
  std::vector<Ticket> tickets_;
  std::vector<Produce> requests_;
  std::vector<Produce> spare_;  // empty; kept for its memory
  bool scheduled_ = false;
};

/// Reads one request: errors are answered, small batches are collected, the others are appended.
class ProduceRun {
 public:
  /// `tick`: null if no batch may wait for the end of the tick.
  ProduceRun(Produce& produce, TickProduces* tick)
      : produce_(produce), call_(produce.call), acks_(produce.acks), now_(call_.now()), tick_(tick) {}

  void run(wire::ProduceRequest& request) {
    ProduceReply& response = produce_.response;
    response.responses.reserve(request.topic_data.size());
    for (wire::ProduceRequest::TopicProduceData& topic : request.topic_data) {
      ProduceReply::TopicProduceResponse& t = response.responses.emplace_back();
      t.name = std::move(topic.name);
      t.partition_responses.reserve(topic.partition_data.size());
      const meta::Topic* known = call_.view().image->topic(t.name);
      for (wire::ProduceRequest::PartitionProduceData& p : topic.partition_data) {
        const uint64_t tag =
            (static_cast<uint64_t>(response.responses.size() - 1) << 32) | t.partition_responses.size();
        t.partition_responses.emplace_back().index = p.index;
        const PartitionRef* asleep = sleeping_partition(known, p.index);
        // Records that are too large are refused below, not copied.
        if (asleep != nullptr && !p.records.null &&
            p.records.view.size() <= (*asleep)->config()->validation.max_message_bytes) {
          produce_.keep_asleep({*asleep, tag, p.index, to_bytes(p.records.view)});
          produce_.at(tag) = produce_refused(p.index, ErrorCode::request_timed_out);
          continue;
        }
        one(known, p, tag);
      }
    }
  }

  /// Appends the records for one partition, or collects them. If the reply has to wait, `awaited` gets an
  /// entry.
  void one(const meta::Topic* known, wire::ProduceRequest::PartitionProduceData& p, uint64_t tag) {
    if (acks_ < -1 || acks_ > 1) return refuse(tag, p, ErrorCode::invalid_required_acks);
    if (refused_with_another(tag, p)) return;
    if (known == nullptr) return refuse(tag, p, ErrorCode::unknown_topic_or_partition);
    if (is_internal_topic(known->name) && call_.client_id() != "__admin_client")
      return refuse(tag, p, ErrorCode::invalid_topic_exception, "internal topics are not for producers");
    const PartitionRef* partition = call_.view().partition(known->id, p.index);
    if (partition == nullptr) return refuse(tag, p, absence(known, p.index, call_.broker().config().node_id));
    if (p.records.null) return refuse(tag, p, ErrorCode::invalid_record, "no record batch");

    const std::shared_ptr<const partition::PartitionConfig> config = (*partition)->config();
    record::ValidationRules rules = config->validation;
    rules.produce_version = call_.version();
    std::vector<record::RecordError> record_errors;
    record::Codecs& codecs = call_.shard().codecs;
    if (produce_.inflation_left == 0 && is_compressed(p.records.view))
      return refuse(tag, p, ErrorCode::kafka_storage_error,
                    "the request inflates to too much: repeat the rest");
    const uint64_t inflated_before = codecs.inflated_bytes();
    Result<record::ValidatedBatch> valid =
        record::validate(p.records.view, rules, now_, codecs, &record_errors);
    produce_.inflation_left -=
        std::min<size_t>(produce_.inflation_left, codecs.inflated_bytes() - inflated_before);
    if (!valid.ok()) {
      ProducePartition r = produce_refused(p.index, valid.code(), valid.error().message);
      for (record::RecordError& e : record_errors)
        r.record_errors.push_back({e.batch_index, std::move(e.message)});
      return produce_.refuse(tag, std::move(r));
    }
    const MutableByteView batch = valid->bytes;
    const Result<record::BatchView> view = record::BatchView::parse(batch);
    ASSERT(view.ok());
    // No client could end the transaction, and consumers with read_committed would wait for its end for ever.
    if (view->is_transactional())
      return refuse(tag, p, ErrorCode::invalid_txn_state, "transactions are not served");
    if (batch.size() > static_cast<size_t>(config->log.segment_bytes)) {
      return refuse(tag, p, ErrorCode::record_list_too_large, "the batch is larger than segment.bytes");
    }
    // -1: the time is not reported. Otherwise on_append() puts in the time of the append.
    const bool tells_time = rules.timestamp_type == record::TimestampType::log_append_time;
    ProducePartition& r = produce_.at(tag);
    r.base_offset = -1;
    r.log_start_offset = -1;
    r.log_append_time_ms = tells_time ? valid->log_append_time_ms : -1;
    const bool acks_all = acks_ == kAcksAll;
    const ProducedBatch what{tag, batch.size(), static_cast<uint32_t>(view->record_count()),
                             BatchNumber::of(*view)};
    if (tick_ != nullptr && batch.size() <= TickAppends::kBatchBytesMax) {
      tick_->gather(*partition, known->id, what,
                    {.bytes = batch,
                     .partition = p.index,
                     .last_offset_delta = view->last_offset_delta(),
                     .log_append_time_ms = valid->log_append_time_ms,
                     .acks_all = acks_all});
    } else {
      if (tick_ != nullptr && tick_->settle(known->id, p.index) && refused_with_another(tag, p)) return;
      produce_.on_append(what, *partition, (*partition)->append(batch, acks_all, call_.loop(), now_));
    }
  }

 private:
  const PartitionRef* sleeping_partition(const meta::Topic* known, int32_t index) const {
    const PartitionRef* p = known == nullptr ? nullptr : call_.view().partition(known->id, index);
    return p == nullptr || (*p)->gate().awake_for(call_.loop()) ? nullptr : p;
  }
  bool refused_with_another(uint64_t tag, const wire::ProduceRequest::PartitionProduceData& p) {
    if (call_.shard().refused_batches.empty()) return false;
    const ErrorCode behind = produce_.refused_with_another(tag, number_of(p.records.view));
    if (behind == ErrorCode::none) return false;
    produce_.refuse(tag, produce_refused(p.index, behind, "the batch before it was refused"));
    return true;
  }
  static bool is_compressed(ByteView records) {
    const Result<record::BatchView> batch = record::BatchView::parse(records);
    return batch.ok() && batch->codec() != record::Codec::none;
  }
  void refuse(uint64_t tag, const wire::ProduceRequest::PartitionProduceData& p, ErrorCode code,
              std::string message = {}) {
    produce_.note_refused(tag, number_of(p.records.view), code);
    produce_.refuse(tag, produce_refused(p.index, code, std::move(message)));
  }

  Produce& produce_;
  Call& call_;
  const int16_t acks_;
  const Now now_;
  TickProduces* const tick_;
};

/// A produce request that waits until logs at rest are open, and until its records are committed (acks=all)
/// or synced (flush.messages).
class PendingProduce final : public partition::CommitWaiter,
                             public std::enable_shared_from_this<PendingProduce> {
 public:
  explicit PendingProduce(Produce produce) : produce_(std::move(produce)) {}

  io::Loop& loop() override { return produce_.call.loop(); }

  /// Begins to wait. All waits are recorded first, so that one that ends at once does not look like the last.
  void wait() {
    const std::vector<AwaitedCommit> awaited = std::exchange(produce_.awaited, {});
    std::vector<SleepingProduce> sleeping = std::exchange(produce_.sleeping, {});
    waiting_.reserve(awaited.size() + sleeping.size());
    for (const AwaitedCommit& a : awaited) waiting_.push_back({a.tag, a.number, a.partition, a.committed_at});
    for (const SleepingProduce& s : sleeping) waiting_.push_back({s.tag, number_of(s.records)});
    for (const AwaitedCommit& a : awaited) await(a);
    for (SleepingProduce& s : sleeping) {
      const PartitionRef partition = s.partition;
      auto kept = std::make_shared<SleepingProduce>(std::move(s));
      const auto go_on = [self = shared_from_this(), kept](const Status& open) { self->go_on(*kept, open); };
      if (partition->gate().wake(loop(), go_on)) go_on({});
    }
    if (!answered_) start_timer(std::max(produce_.timeout_ms, 0));
  }

  /// `tag`: topic index << 32 | partition index in the response.
  void on_commit(uint64_t tag, ErrorCode outcome) override {
    if (answered_) return;
    ProducePartition& p = produce_.at(tag);
    p.error_code = static_cast<int16_t>(wire_code(outcome));
    Waiting& settled = settle(tag);
    if (outcome != ErrorCode::none) {
      p.base_offset = -1;
      produce_.failed = true;  // with acks=0 there is no wait
      produce_.note_refused(tag, settled.number, outcome, settled.appended());
    } else {
      produce_.note_acknowledged(tag, settled.number);
    }
    answer_if_settled();
  }

  /// Sends the reply: nothing is left to wait for.
  void answer() {
    if (answered_) return;
    answered_ = true;
    if (timer_ != 0) loop().cancel(timer_);
    answer_now(produce_);
  }

 private:
  void await(const AwaitedCommit& a) {
    if (a.partition->await_commit(a.committed_at, shared_from_this(), a.tag, a.what))
      on_commit(a.tag, ErrorCode::none);
  }

  // The log for these records is open, or could not be opened.
  void go_on(SleepingProduce& s, const Status& open) {
    if (answered_) return;  // timed out: these records are not appended any more
    if (produce_.acks != 0 && !produce_.call.connected()) {
      // The client has disconnected, and earlier batches may have timed out: the producer sends all of them
      // again.
    } else if (open.ok()) {
      wire::ProduceRequest::PartitionProduceData p;
      p.index = s.index;
      p.records = wire::Records(MutableByteView(s.records));
      ProducePartition& r = produce_.at(s.tag) = {};
      r.index = s.index;
      ProduceRun(produce_, nullptr)
          .one(produce_.call.view().image->topic(produce_.topic_of(s.tag)), p, s.tag);
    } else {
      produce_.note_refused(s.tag, find(s.tag)->number, open.code());
      produce_.refuse(s.tag, produce_refused(s.index, open.code(), open.error().message));
    }
    produce_.let_go(s);
    const std::vector<AwaitedCommit> awaited = std::exchange(produce_.awaited, {});
    if (!awaited.empty()) {
      Waiting& waiting = *find(s.tag);
      waiting.partition = awaited.front().partition;
      waiting.committed_at = awaited.front().committed_at;
      await(awaited.front());
      if (replicas_late_) stop_waiting_for_replicas();
      return;
    }
    settle(s.tag);
    answer_if_settled();
  }

  struct Waiting {
    uint64_t tag = 0;
    BatchNumber number;
    PartitionRef partition{};  // null until it is appended
    Offset committed_at{};
    bool appended() const { return partition != nullptr; }
  };
  // The waits end roughly in the order in which they began.
  std::vector<Waiting>::iterator find(uint64_t tag) {
    const auto it = std::find_if(waiting_.begin() + static_cast<ptrdiff_t>(settled_), waiting_.end(),
                                 [tag](const Waiting& w) { return w.tag == tag; });
    ASSERT(it != waiting_.end());
    return it;
  }
  // The wait for this partition is over.
  Waiting& settle(uint64_t tag) {
    std::swap(*find(tag), waiting_[settled_]);
    return waiting_[settled_++];
  }
  void answer_if_settled() {
    if (settled_ == waiting_.size()) answer();
  }

  void start_timer(int64_t after_ms) {
    timer_ = loop().call_after(after_ms, [self = shared_from_this()] {
      self->timer_ = 0;
      self->on_timer();
    });
  }

  void on_timer() {
    if (std::exchange(replicas_late_, true)) {
      while (settled_ < waiting_.size()) time_out(waiting_[settled_].tag);
      return answer();
    }
    stop_waiting_for_replicas();
    if (!answered_) start_timer(std::max(kDiskWaitMaxMs - produce_.timeout_ms, int64_t{0}));
  }

  // Ends the waits that only lack other replicas. The others end when the disk here has synced the records.
  void stop_waiting_for_replicas() {
    for (size_t i = settled_; i < waiting_.size(); ++i) {
      const Waiting& w = waiting_[i];
      if (w.appended() && w.partition->stop_waiting_for_replicas(w.committed_at, *this, w.tag))
        time_out(w.tag);
    }
    answer_if_settled();
  }

  void time_out(uint64_t tag) {
    ProducePartition& p = produce_.at(tag);
    p.error_code = static_cast<int16_t>(ErrorCode::request_timed_out);  // the records stay
    p.base_offset = -1;
    const Waiting& settled = settle(tag);
    produce_.note_refused(tag, settled.number, ErrorCode::request_timed_out, settled.appended());
  }

  Produce produce_;
  std::vector<Waiting> waiting_;  // those before settled_ are over
  size_t settled_ = 0;
  io::TimerId timer_ = 0;
  bool replicas_late_ = false;  // the time for other replicas is over
  bool answered_ = false;
};

void finish(Produce produce) {
  if (produce.awaited.empty() && produce.sleeping.empty()) {
    answer_now(produce);
  } else {
    std::make_shared<PendingProduce>(std::move(produce))->wait();
  }
}

}  // namespace

void handle(Call call, wire::ProduceRequest& request) {
  Shard& shard = call.shard();
  if (!shard.gathered) shard.gathered = std::make_shared<TickProduces>(*shard.loop);
  auto& tick = static_cast<TickProduces&>(*shard.gathered);  // only this function creates one
  Produce& produce = tick.begin(std::move(call), request.acks, request.timeout_ms);
  ProduceRun(produce, &tick).run(request);
  tick.end();
}

}  // namespace millrace::broker
