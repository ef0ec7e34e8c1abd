#include "client/producer.h"

#include <algorithm>
#include <array>

#include "record/opened_batch.h"
#include "wire/messages/init_producer_id.h"
#include "wire/messages/produce.h"

namespace millrace::client {
namespace {

constexpr int16_t kLastProduceByName = 12;  // later versions have only topic ids
constexpr int16_t kLastProduceWithoutAdding =
    11;  // later versions add partitions to the transaction (KIP-890)
constexpr int32_t kBatchRecordsMax = 1'000'000;

Result<int64_t> base_offset_of(const wire::ProduceResponse::PartitionProduceResponse& p) {
  const ErrorCode code = error_from_wire(p.error_code);
  if (code == ErrorCode::none || code == ErrorCode::duplicate_sequence_number) return p.base_offset;
  std::string why;
  if (p.error_message) why = *p.error_message;
  for (const auto& e : p.record_errors) {
    if (!e.batch_index_error_message) continue;
    if (why.ends_with(*e.batch_index_error_message)) break;
    if (!why.empty()) why += "; ";
    why += "record " + std::to_string(e.batch_index) + ": " + *e.batch_index_error_message;
    break;
  }
  return Error(code, why.empty() ? std::string(error_name(code)) : why);
}

/// Since version 13 the response has only the topic id, so `topic_id` must be the one that was sent.
Result<int64_t> read_answer(const wire::ProduceResponse& response, const TopicPartition& where,
                            const Uuid& topic_id) {
  for (const auto& topic : response.responses) {
    if (topic.name.empty() ? topic.topic_id != topic_id : topic.name != where.topic) continue;
    for (const auto& p : topic.partition_responses) {
      if (p.index == where.partition) return base_offset_of(p);
    }
  }
  return Error(ErrorCode::corrupt, "the answer to Produce is about other partitions");
}

/// Whether a batch for `topic_id` has failed because another topic has taken the name.
bool was_recreated(const TopicInfo* known, const Uuid& topic_id, ErrorCode outcome) {
  return outcome == ErrorCode::unknown_topic_id && known != nullptr && known->id != topic_id;
}

/// Whether a part of a batch that was rejected with this error could be accepted.
bool depends_on_records(ErrorCode code) {
  return code == ErrorCode::message_too_large || code == ErrorCode::record_list_too_large ||
         code == ErrorCode::invalid_record || code == ErrorCode::invalid_timestamp;
}

/// The result refers to `headers`.
RecordView view_of(const ProducerRecord& r, std::vector<record::Header>& headers) {
  for (const auto& [key, value] : r.headers) headers.push_back({as_bytes(key), value});
  return {r.topic, r.partition, r.key, r.value, headers, r.timestamp_ms};
}

ProducerRecord copy_of(const RecordView& r) {
  const auto copy = [](const record::OptionalBytes& b) {
    return b ? std::optional(to_bytes(*b)) : std::nullopt;
  };
  ProducerRecord out{std::string(r.topic), r.partition, copy(r.key), copy(r.value), {}, r.timestamp_ms};
  for (const record::Header& h : r.headers) out.headers.emplace_back(as_text(h.key), copy(h.value));
  return out;
}

}  // namespace

bool may_be_stored(ErrorCode code) {
  return is_temporary(code) || code == ErrorCode::cancelled || code == ErrorCode::corrupt ||
         code == ErrorCode::unknown_server_error;
}

Producer::Producer(Client& client, ProducerOptions options)
    : client_(client),
      options_(std::move(options)),
      sticky_(options_.seed),
      metadata_since_ms_(client.now_ms()) {
  if (!options_.transactional_id.empty())
    transactions_ =
        std::make_unique<Transactions>(client, options_.transactional_id, options_.transaction_timeout_ms);
  ASSERT(options_.acks == -1 || (!options_.idempotent && !transactions_));
}

void Producer::send(const ProducerRecord& record, Done<Delivery> done) {
  std::vector<record::Header> headers;
  send_view(view_of(record, headers), std::move(done));
}

void Producer::send_view(RecordView record, Done<Delivery> done) {
  if (transactions_) {
    if (Status writable = transactions_->writable(); !writable.ok()) return done(std::move(writable).error());
  }
  Item item{std::move(done),
            (record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0)};
  ++outstanding_;
  held_bytes_ += item.bytes;
  if (record.timestamp_ms < 0) record.timestamp_ms = client_.wall_ms();
  placing_.topic = record.topic;
  // Queued behind waiting records of the topic, so that records with the same key keep their order.
  const bool first = !unresolved_.contains(placing_.topic);
  const TopicInfo* known = first ? client_.view().topic(placing_.topic) : nullptr;
  if (known != nullptr && (!record.partition || known->partition(*record.partition) != nullptr)) {
    place(*known, record, std::move(item));
    return pump();
  }
  const std::string topic(record.topic);
  unresolved_[topic].push_back({copy_of(record), std::move(item)});
  if (!first) return;
  client_.forget_topic(topic);  // the partition may be new
  client_.with_topic(topic, options_.create_topics, options_.delivery_timeout_ms,
                     [this, life = std::weak_ptr<void>(life_), topic](Result<TopicInfo> info) {
                       if (!life.expired()) resolved(topic, info);
                     });
}

void Producer::queue_batch(const TopicPartition& where, record::BatchBuilder batch, Done<Delivery> done) {
  ASSERT(!batch.empty());
  const Item item{std::move(done), batch.size()};
  ++outstanding_;
  held_bytes_ += item.bytes;
  Partition& p = partitions_[where];
  close_batch(where, p);
  p.gathering = std::make_unique<Batch>(
      Batch{std::move(batch), {item}, client_.deadline_after(options_.delivery_timeout_ms), where});
  close_batch(where, p);
}

void Producer::resolved(const std::string& topic, const Result<TopicInfo>& info) {
  std::vector<Waiting> waiting = std::move(unresolved_[topic]);
  unresolved_.erase(topic);
  for (Waiting& w : waiting) {
    std::vector<record::Header> headers;
    if (info.ok()) {
      place(*info, view_of(w.record, headers), std::move(w.item));
    } else {
      finish_item(w.item, info.error());
    }
  }
  if (!flushes_.empty()) return send_all();
  proceed();
}

void Producer::place(const TopicInfo& topic, const RecordView& record, Item item) {
  if (topic.partitions.empty() || (record.partition && topic.partition(*record.partition) == nullptr)) {
    return finish_item(
        item, Error(ErrorCode::unknown_topic_or_partition, "topic " + topic.name + " has no partition " +
                                                               std::to_string(record.partition.value_or(0))));
  }
  TopicPartition& where = placing_;
  where.topic = topic.name;
  if (record.partition) {
    where.partition = *record.partition;
  } else if (record.key) {
    where.partition = partition_of_key(*record.key, static_cast<int32_t>(topic.partitions.size()));
  } else {
    where.partition = sticky_.current(topic);
  }
  const size_t size = record::BatchBuilder::record_size_max(record.key, record.value, record.headers);
  Partition& p = partitions_[where];
  const size_t bytes_max = std::min(options_.batch_bytes_max, p.batch_bytes_max);
  if (p.gathering &&
      (p.gathering->builder.size() + size > bytes_max || p.gathering->builder.count() >= kBatchRecordsMax)) {
    close_batch(where, p);
    return place(topic, record, std::move(item));  // without a key, in another partition
  }
  if (!p.gathering) p.gathering = new_batch(where);
  p.gathering->builder.append(record.timestamp_ms, record.key, record.value, record.headers);
  p.gathering->items.push_back(std::move(item));
  if (p.gathering->builder.size() >= bytes_max) close_batch(where, p);
  if (p.full.empty() && !p.lingering) linger(where, p);
}

std::unique_ptr<Producer::Batch> Producer::new_batch(const TopicPartition& where) const {
  const record::BatchOptions options{.codec = options_.codec, .level = options_.level};
  return std::make_unique<Batch>(
      Batch{record::BatchBuilder(options), {}, client_.deadline_after(options_.delivery_timeout_ms), where});
}

void Producer::linger(const TopicPartition& where, Partition& p) {
  p.lingering = true;
  const bool timer_runs = !lingering_.empty();
  lingering_.insert(where);
  if (timer_runs) return;
  client_.loop().call_after(options_.linger_ms, [this, life = std::weak_ptr<void>(life_)] {
    if (life.expired()) return;
    for (const TopicPartition& due : std::exchange(lingering_, {})) {
      Partition& late = partitions_[due];
      late.lingering = false;
      // While a batch is in flight, the next one continues to gather.
      if (!late.sending) close_batch(due, late);
    }
    proceed();
  });
}

void Producer::close_batch(const TopicPartition& where, Partition& p) {
  if (!p.gathering) return;
  p.full.push_back(std::move(p.gathering));
  if (!p.sending) queued_.insert(where);
  sticky_.advance(where.topic);
}

void Producer::pump() {
  if (queued_.empty() || preparing_) return;
  if (transactions_) {
    if (!have_transaction()) return;
  } else if (options_.idempotent && (producer_id_ < 0 || renew_id_)) {
    if (sending_ == 0) request_producer_id();
    return;
  }
  struct OpenRequest {
    size_t index = 0;
    size_t bytes = 0;
  };
  std::vector<Batches> requests;
  std::map<int32_t, OpenRequest> by_leader;
  const std::weak_ptr<void> life = life_;
  for (const TopicPartition& where : std::exchange(queued_, {})) {
    Partition& p = partitions_[where];
    const std::shared_ptr<Batch> batch = std::move(p.full.front());
    p.full.pop_front();
    p.sending = true;
    ++sending_;
    if (const Status sealed = seal(*batch, p); !sealed.ok()) {
      client_.loop().post([this, life, batch, sealed] {
        if (!life.expired()) answered({batch}, sealed.error(), /*retries=*/false);
      });
      continue;
    }
    const TopicInfo* topic = client_.view().topic(where.topic);
    if (topic != nullptr) batch->topic_id = topic->id;
    const PartitionInfo* info = topic == nullptr ? nullptr : topic->partition(where.partition);
    const int32_t leader = info == nullptr ? -1 : info->leader;
    OpenRequest& request = by_leader[leader];
    if (leader < 0 || request.bytes == 0 ||
        request.bytes + batch->sealed.size() > options_.request_bytes_max) {
      request = {requests.size(), 0};
      requests.emplace_back();
    }
    request.bytes += batch->sealed.size();
    requests[request.index].push_back(batch);
  }
  for (const Batches& batches : requests) {
    transmit(batches);
    if (life.expired()) return;
  }
  if (client_.now_ms() - metadata_since_ms_ < options_.metadata_max_age_ms) return;
  metadata_since_ms_ = client_.now_ms();
  for (const auto& [where, p] : partitions_) client_.forget_topic(where.topic);
}

Status Producer::seal(Batch& batch, Partition& p) {
  if (options_.stops_at_failure) {
    if (p.has_failed)
      return Error(ErrorCode::operation_not_attempted, "an earlier record of its partition has failed");
    batch.deadline_ms = client_.deadline_after(options_.delivery_timeout_ms);
  }
  TRY_ASSIGN(Bytes built, batch.builder.build(codecs_));
  if (producer_id_ >= 0) {
    record::BatchHeader header = record::BatchHeader::of(*record::BatchView::parse(built));
    header.producer_id = ProducerId(producer_id_);
    header.producer_epoch = ProducerEpoch(producer_epoch_);
    header.transactional = transactions_ != nullptr;
    header.base_sequence = p.next_sequence;
    p.next_sequence = record::advance_sequence(p.next_sequence, header.record_count);
    record::seal_batch(built, header);
  }
  batch.sealed = Slice(std::move(built));
  return {};
}

// The client retries a request with one batch. A request with several is sent once, because its partitions may
// have different leaders afterwards.
void Producer::transmit(const Batches& batches) {
  wire::ProduceRequest request;
  request.acks = options_.acks;
  request.timeout_ms = static_cast<int32_t>(std::min<int64_t>(options_.request_timeout_ms, INT32_MAX));
  CallOptions options{
      .timeout_ms = INT64_MAX, .request_timeout_ms = options_.request_timeout_ms, .once = batches.size() > 1};
  for (const auto& batch : batches) {
    if (request.topic_data.empty() || request.topic_data.back().name != batch->where.topic) {
      request.topic_data.emplace_back().name = batch->where.topic;
      request.topic_data.back().topic_id = batch->topic_id;
    }
    auto& data = request.topic_data.back().partition_data.emplace_back();
    data.index = batch->where.partition;
    data.records.payload.append(batch->sealed);
    // answered() must learn of the first loss of a connection. It then retries.
    if (options_.stops_at_failure && !batch->is_uncertain) options.repeat_after_loss = false;
    if (batch->topic_id.is_zero()) options.version_max = kLastProduceByName;
    options.timeout_ms = std::clamp<int64_t>(batch->deadline_ms - client_.now_ms(), 1, options.timeout_ms);
  }
  if (transactions_) {
    request.transactional_id = options_.transactional_id;
    options.version_max = kLastProduceWithoutAdding;
  }
  const Target target = Target::leader(batches[0]->where.topic, batches[0]->where.partition);
  const bool retries = options.once || !options.repeat_after_loss;
  const auto done = [this, life = std::weak_ptr<void>(life_), batches,
                     retries](const Result<wire::ProduceResponse>& r) {
    if (!life.expired()) answered(batches, r, retries);
  };
  if (options_.acks == 0) {
    return client_.send_only(target, std::move(request), options, [done](const Status& sent) {
      if (!sent.ok()) return done(sent.error());
      done(wire::ProduceResponse{});
    });
  }
  const auto error_of = [view = &client_.view(), first = batches[0]](const wire::ProduceResponse& r) {
    const ErrorCode code = read_answer(r, first->where, first->topic_id).code();
    if (is_temporary(code)) first->is_uncertain = true;
    return was_recreated(view->topic(first->where.topic), first->topic_id, code) ? ErrorCode::none : code;
  };
  client_.call(target, std::move(request), options, error_of, done);
}

void Producer::answered(const Batches& batches, const Result<wire::ProduceResponse>& response, bool retries) {
  Batches again;
  for (const auto& batch : batches) {
    Result<int64_t> outcome = int64_t{-1};
    if (!response.ok()) {
      outcome = response.error();
    } else if (options_.acks != 0) {
      outcome = read_answer(*response, batch->where, batch->topic_id);
    }
    const TopicInfo* known = client_.view().topic(batch->where.topic);
    const bool recreated = was_recreated(known, batch->topic_id, outcome.code());
    if (recreated) batch->topic_id = known->id;
    if (is_temporary(outcome.code()) && !recreated) client_.forget_topic(batch->where.topic);
    if (is_temporary(outcome.code())) batch->is_uncertain = true;
    if (is_temporary(outcome.code()) && (retries || recreated) && client_.now_ms() < batch->deadline_ms) {
      again.push_back(batch);
    } else if (!(options_.stops_at_failure && depends_on_records(outcome.code()) && split(*batch))) {
      settle(*batch, outcome);
    }
  }
  const std::weak_ptr<void> life = life_;
  for (const auto& batch : again) {
    transmit({batch});
    if (life.expired()) return;
  }
  proceed();
}

bool Producer::split(Batch& batch) {
  if (batch.items.size() < 2 || batch.sealed.size() == 0) return false;
  const record::BatchView sealed = *record::BatchView::parse(batch.sealed.view());
  const Result<record::OpenedBatch> opened = record::OpenedBatch::open(sealed, codecs_, INT32_MAX);
  if (!opened.ok()) return false;
  record::RecordReader reader = opened->reader();
  std::array<std::unique_ptr<Batch>, 2> halves;
  for (auto& half : halves) {
    half = new_batch(batch.where);
    half->is_uncertain = batch.is_uncertain;
  }
  for (size_t i = 0; i < batch.items.size(); ++i) {
    record::Record r;
    const Result<bool> has_record = reader.next(r);
    ASSERT(has_record.ok() && *has_record);  // this producer has built the batch
    Batch& half = *halves[i < batch.items.size() / 2 ? 0 : 1];
    half.builder.append_encoded(opened->timestamp_of(r), r.key, r.value, r.headers);
    half.items.push_back(std::move(batch.items[i]));
  }
  Partition& p = partitions_[batch.where];
  // With the same sequence numbers, the broker rejects the halves if an earlier attempt was stored.
  if (producer_id_ >= 0) p.next_sequence = sealed.base_sequence();
  p.batch_bytes_max = std::min(p.batch_bytes_max, opened->records().size() / 2);
  p.full.push_front(std::move(halves[1]));
  p.full.push_front(std::move(halves[0]));
  end_flight(batch.where);
  return true;
}

void Producer::request_producer_id() {
  preparing_ = true;
  wire::InitProducerIdRequest request;
  request.transactional_id.reset();
  request.transaction_timeout_ms = INT32_MAX;
  client_.call<wire::InitProducerIdRequest>(
      Target::any(), std::move(request), {.timeout_ms = options_.delivery_timeout_ms},
      [](const wire::InitProducerIdResponse& r) { return error_from_wire(r.error_code); },
      [this, life = std::weak_ptr<void>(life_)](Result<wire::InitProducerIdResponse> response) {
        if (life.expired()) return;
        preparing_ = false;
        if (!response.ok()) {
          fail_queued(response.error());
        } else if (const ErrorCode code = error_from_wire(response->error_code); code != ErrorCode::none) {
          fail_queued(Error(code, "InitProducerId: " + std::string(error_name(code))));
        } else {
          use_producer_id(response->producer_id, response->producer_epoch);
        }
        proceed();
      });
}

void Producer::use_producer_id(int64_t id, int16_t epoch) {
  producer_id_ = id;
  producer_epoch_ = epoch;
  renew_id_ = false;
  for (auto& [where, p] : partitions_) p.next_sequence = 0;
}

bool Producer::have_transaction() {
  if (const Status writable = transactions_->writable(); !writable.ok()) {
    fail_queued(writable.error());
    return false;
  }
  if (producer_id_ != transactions_->producer_id() || producer_epoch_ != transactions_->producer_epoch())
    use_producer_id(transactions_->producer_id(), transactions_->producer_epoch());
  Partitions added;
  for (const TopicPartition& where : queued_) {
    if (!transactions_->contains(where)) added.push_back(where);
  }
  if (added.empty()) return true;
  preparing_ = true;
  transactions_->add_partitions(added, [this] {
    preparing_ = false;
    proceed();
  });
  return false;
}

void Producer::init_transactions(Done<void> done) {
  ASSERT(transactions_ != nullptr);
  transactions_->init(std::move(done));
}

void Producer::send_offsets(const GroupIdentity& group, std::map<TopicPartition, int64_t> offsets,
                            Done<void> done, const OffsetMetadata& metadata) {
  ASSERT(transactions_ != nullptr);
  ++outstanding_;
  transactions_->send_offsets(group, std::move(offsets), metadata,
                              [this, done = std::move(done)](const Status& sent) {
                                --outstanding_;
                                const std::weak_ptr<void> life = life_;
                                done(sent);
                                if (!life.expired()) tell_waiters();
                              });
}

void Producer::end_transaction(bool commit, Done<void> done) {
  ASSERT(transactions_ != nullptr);
  flush([this, commit, done = std::move(done)] {
    if (outstanding_ > 0) return end_transaction(commit, done);  // sent by the callback of an earlier flush()
    commit ? transactions_->commit(done) : transactions_->abort(done);
  });
}

void Producer::fail_queued(const Error& why) {
  Batches failed;
  for (const TopicPartition& where : queued_) {
    Partition& p = partitions_[where];
    close_batch(where, p);
    p.has_failed = true;
    for (auto& batch : std::exchange(p.full, {})) failed.push_back(std::move(batch));
  }
  queued_.clear();
  for (const auto& batch : failed) {
    for (Item& item : batch->items) finish_item(item, failure_of(*batch, why));
  }
}

Error Producer::failure_of(const Batch& batch, const Error& why) const {
  if (!options_.stops_at_failure || !batch.is_uncertain || may_be_stored(why.code)) return why;
  return Error(ErrorCode::timed_out,
               "the outcome of an earlier attempt is unknown, and the next one has failed: " + why.message);
}

void Producer::settle(Batch& batch, const Result<int64_t>& base_offset) {
  Partition& p = partitions_[batch.where];
  if (base_offset.ok() && batch.is_uncertain) {
    // A half was accepted, so the batch that it came from was not stored.
    for (const auto& waiting : p.full) waiting->is_uncertain = false;
  } else if (!base_offset.ok()) {
    p.has_failed = true;
    // The broker may or may not have used its sequence numbers. That does not matter if the partition stops, and with
    // a new id the broker would not recognize the halves of another partition's batch as duplicates.
    if (!options_.stops_at_failure) renew_id_ = true;
  }
  int64_t offset = base_offset.ok() ? *base_offset : -1;
  for (Item& item : batch.items) {
    if (base_offset.ok()) {
      finish_item(item, Delivery{batch.where.partition, offset});
      if (offset >= 0) ++offset;
    } else {
      finish_item(item, failure_of(batch, base_offset.error()));
    }
  }
  end_flight(batch.where);
}

void Producer::end_flight(const TopicPartition& where) {
  Partition& p = partitions_[where];
  p.sending = false;
  --sending_;
  if (p.full.empty() && !p.lingering) close_batch(where, p);
  if (!p.full.empty()) queued_.insert(where);
}

void Producer::finish_item(Item& item, Result<Delivery> outcome) {
  --outstanding_;
  held_bytes_ -= item.bytes;
  if (transactions_ && !outcome.ok()) transactions_->note(outcome.error());
  item.done(std::move(outcome));
}

void Producer::flush(std::function<void()> done) {
  flushes_.push_back(std::move(done));
  send_all();
}

void Producer::send_all() {
  for (auto& [where, p] : partitions_) {
    p.lingering = false;
    if (!p.sending) close_batch(where, p);  // else settle() closes it
  }
  proceed();
}

void Producer::proceed() {
  const std::weak_ptr<void> life = life_;
  pump();
  if (!life.expired()) tell_waiters();
}

void Producer::when_below(size_t bytes, std::function<void()> done) {
  below_.emplace_back(bytes, std::move(done));
  tell_waiters();
}

void Producer::tell_waiters() {
  const std::weak_ptr<void> life = life_;
  for (size_t i = 0; i < below_.size();) {
    if (held_bytes_ > below_[i].first) {
      ++i;
      continue;
    }
    const auto done = std::move(below_[i].second);
    below_.erase(below_.begin() + static_cast<std::ptrdiff_t>(i));
    done();
    if (life.expired()) return;
  }
  if (outstanding_ > 0) return;
  for (auto& done : std::exchange(flushes_, {})) {
    done();
    if (life.expired()) return;
  }
}

}  // namespace millrace::client
