#include "platform/registry/schemas_topic.h"

#include "client/admin/groups/group_description.h"
#include "client/offsets.h"
#include "platform/registry/history.h"
#include "record/builder.h"
#include "wire/messages/describe_producers.h"
#include "wire/messages/produce.h"

namespace millrace::registry {
namespace {

ErrorCode produce_error(const wire::ProduceResponse& response) {
  if (response.responses.size() != 1 || response.responses[0].partition_responses.size() != 1)
    return ErrorCode::corrupt;
  return error_from_wire(response.responses[0].partition_responses[0].error_code);
}

}  // namespace

SchemasTopic::SchemasTopic(blocking::Session& session, TopicOptions options, Trace trace)
    : session_(session),
      options_(std::move(options)),
      trace_(std::move(trace)),
      topic_(session,
             {.name = options_.name,
              .replication_factor = options_.replication_factor,
              .required = {{"cleanup.policy", "compact"}},
              .configs = options_.configs,
              .recreates = true},
             trace_,
             {.apply = [this](const client::FetchedBatch& batch) { apply(batch); },
              .publish = [this] { publish(std::make_shared<const Store>(store_)); },
              .reset = [this] { start_over(); },
              .caught_up = [this] { check_history(); }}) {}

// What was read is kept as earlier(), because its ids may still be in records.
void SchemasTopic::start_over() {
  publish(nullptr);
  if (first_offset_) {
    StorePtr kept = std::make_shared<const Store>(remembered(store_, earlier().get()));
    const std::lock_guard lock(mutex_);
    earlier_.swap(kept);
  }
  store_ = Store();
  first_offset_.reset();
  next_offset_ = 0;
}

void SchemasTopic::check_history() {
  if (const Checked<> whole = check_no_loss(store_); !whole.ok()) trace_.error("{}", whole.error().message);
  // The next change tries again.
  if (const Status s = record_loss(store_); !s.ok() && s.code() != ErrorCode::offset_out_of_range)
    trace_.warn("cannot check or record a loss in topic {}: {}", options_.name, s.error().message);
}

void SchemasTopic::apply(const client::FetchedBatch& batch) {
  const bool loaded = snapshot() != nullptr;
  if (!first_offset_) first_offset_ = batch.records.front().offset;
  for (const client::FetchedRecord& r : batch.records) {
    const std::string_view key = r.key ? as_text(*r.key) : "";
    Result<Record> decoded =
        decoder_.decode(r.offset, key, r.value ? std::optional(as_text(*r.value)) : std::nullopt);
    if (decoded.ok()) {
      if (auto* schema = std::get_if<SchemaRecord>(&*decoded)) schema->version.timestamp_ms = r.timestamp_ms;
      const History* history = loaded ? std::get_if<History>(&*decoded) : nullptr;
      // This instance must not go on serving schemas that the others cannot read.
      if (history != nullptr && history->log_start > *first_offset_) return topic_.restart();
      store_.apply(*decoded, key);
      if (history != nullptr && !history->loss.empty())
        trace_.error("{}", check_no_loss(store_).error().message);
    } else {
      topic_.skip(r.offset, decoded.error().message);
    }
  }
  next_offset_ = batch.next_offset();
}

void SchemasTopic::publish(StorePtr store) {
  const std::lock_guard lock(mutex_);
  published_.swap(store);  // the old snapshot is freed without the lock
}

StorePtr SchemasTopic::snapshot() const {
  const std::lock_guard lock(mutex_);
  return published_;
}

StorePtr SchemasTopic::earlier() const {
  const std::lock_guard lock(mutex_);
  return earlier_;
}

Result<StorePtr> SchemasTopic::current() {
  constexpr int64_t kSyncMs = 2'000;
  const Status synced = topic_.sync(kSyncMs);
  if (synced.code() == ErrorCode::unknown_topic_or_partition) {
    return Error(synced.code(),
                 fmt::format("topic {} is gone; create it again with cleanup.policy=compact, and "
                             "do not stop this registry, which knows the ids in use",
                             options_.name));
  }
  TRY(synced);
  if (StorePtr store = snapshot()) return store;
  return Error(ErrorCode::timed_out, "the schemas are being loaded");
}

Status SchemasTopic::prepare_for_writes() {
  if (session_.topic(options_.name).code() == ErrorCode::unknown_topic_or_partition) TRY(topic_.create());
  TRY_ASSIGN(const bool safe, topic_.is_safe());
  if (!safe)
    return Error(ErrorCode::invalid_config,
                 fmt::format("topic {} must have one partition and cleanup.policy=compact", options_.name));
  TRY_ASSIGN(const StorePtr store, current());
  TRY(record_loss(*store));
  // The follower notices a shorter log only as long as nothing is appended to it.
  const int64_t read = next_offset_;
  TRY_ASSIGN(const int64_t end, topic_.offset(client::kLatest));
  if (end < read) return Error(ErrorCode::offset_out_of_range, "topic " + options_.name + " was truncated");
  // Records without a claim were written by another kind of registry, which the broker would not fence.
  return topic_.has_records() && store->claim().term < 0 ? check_no_peer_runs() : Status();
}

Status SchemasTopic::record_loss(const Store& store) {
  TRY_ASSIGN(const int64_t start, topic_.offset(client::kEarliest));
  const std::vector<Record> records = loss_records(store, earlier().get(), start);
  if (records.empty()) return {};
  // Without a producer id: any instance may stop the changes, and the writer stays the writer.
  TRY(produce({-1, -1, -1}, store.encode(records)));
  return Error(ErrorCode::offset_out_of_range, "topic " + options_.name + " has lost records");
}

Result<int64_t> SchemasTopic::lost_term() {
  wire::DescribeProducersRequest request;
  request.topics.emplace_back().name = options_.name;
  request.topics[0].partition_indexes = {0};
  TRY_ASSIGN(const auto response,
             session_.call(client::Target::leader(options_.name, 0), std::move(request)));
  const StorePtr before = earlier();
  int64_t term = before ? before->claim().term : -1;
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      TRY(client::status_of_result(partition));
      for (const auto& producer : partition.active_producers)
        term = std::max(term, term_of_producer(producer.producer_id, producer.producer_epoch));
    }
  }
  return term;
}

Status SchemasTopic::check_no_peer_runs() {
  TRY_ASSIGN(const auto groups, client::list_groups(session_));
  const auto peers = groups.find(options_.peer_group);
  if (peers == groups.end() || peers->second.state == "Empty" || peers->second.state == "Dead") return {};
  return Error(
      ErrorCode::invalid_config,
      fmt::format("another registry still runs in the group '{}'; stop it first", options_.peer_group));
}

Status SchemasTopic::append(const ProducerStamp& stamp, const std::vector<RawRecord>& records) {
  TRY_ASSIGN(const int64_t offset, produce(stamp, records));
  if (offset < 0) return topic_.sync(session_.timeout_ms());
  return topic_.wait_for(offset + std::ssize(records));
}

// Not by a client::Producer: the producer id and epoch are the writer's term (writer.h).
Result<int64_t> SchemasTopic::produce(const ProducerStamp& stamp, const std::vector<RawRecord>& records) {
  constexpr int16_t kLastVersionByName = 12;
  record::BatchBuilder batch({.producer_id = ProducerId(stamp.id),
                              .producer_epoch = ProducerEpoch(stamp.epoch),
                              .base_sequence = stamp.sequence});
  for (const RawRecord& r : records)
    batch.append(session_.wall_ms(), as_bytes(r.key),
                 r.value ? record::OptionalBytes(as_bytes(*r.value)) : std::nullopt);
  wire::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = static_cast<int32_t>(session_.timeout_ms());
  auto& topic = request.topic_data.emplace_back();
  topic.name = options_.name;
  topic.partition_data.emplace_back().records.payload.append(Slice(batch.build()));

  client::CallOptions how{.version_max = kLastVersionByName, .once = true};
  const auto send = [&](client::Done<wire::ProduceResponse> done) {
    session_.client().call<wire::ProduceRequest>(client::Target::leader(options_.name, 0), request, how,
                                                 produce_error, std::move(done));
  };
  // Only the rejection of the first attempt proves that the batch is not in the topic.
  Result<wire::ProduceResponse> sent = session_.wait<wire::ProduceResponse>(send);
  const ErrorCode first = sent.ok() ? produce_error(*sent) : sent.code();
  if (first == ErrorCode::invalid_producer_epoch)
    return Error(ErrorCode::producer_fenced, "another instance has become the writer");
  how.once = false;
  if (client::is_temporary(first)) sent = session_.wait<wire::ProduceResponse>(send);
  TRY_ASSIGN(const wire::ProduceResponse response, std::move(sent));
  if (const ErrorCode code = produce_error(response); code != ErrorCode::none)
    return Error(code, "cannot write to topic " + options_.name);
  return response.responses[0].partition_responses[0].base_offset;
}

}  // namespace millrace::registry
