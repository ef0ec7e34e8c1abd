#include "broker/produce/produce.h"

#include <algorithm>
#include <utility>

#include "broker/produce/schema_table.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "broker/request/internal_topics.h"
#include "broker/request/leader_hints.h"
#include "link/client_traffic.h"

namespace millrace::broker {
namespace {

// To how many bytes the batches of one request may inflate, if they have to be decompressed.
constexpr size_t kInflatedRequestMax = size_t{512} << 20;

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

ProducePartition records_refused(int32_t index, const Error& why, std::vector<record::RecordError>& errors) {
  ProducePartition r = produce_refused(index, why.code, why.message);
  for (record::RecordError& e : errors) r.record_errors.push_back({e.batch_index, std::move(e.message)});
  return r;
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

// Kafka lets this client id write to internal topics. Any client can choose its id, so ACLs must allow it, too.
bool may_write_internal(const Call& call, std::string_view topic) {
  return topic == kOffsetsTopic && call.client_id() == "__admin_client" &&
         call.may(Operation::cluster_action, Resource::cluster());
}

bool is_compressed(ByteView records) {
  const Result<record::BatchView> batch = record::BatchView::parse(records);
  return batch.ok() && batch->codec() != record::Codec::none;
}

}  // namespace

BatchNumber number_of(ByteView records) {
  const Result<record::BatchView> view = record::BatchView::parse(records);
  return view.ok() ? BatchNumber::of(*view) : BatchNumber{};
}

Produce::Produce(Call&& call, const wire::ProduceRequest& request)
    : call_(std::move(call)),
      acks_(request.acks),
      has_transactional_id_(request.transactional_id.has_value()),
      can_delay_(call_.view().image->format_level() >= meta::kFormatTeams),
      timeout_ms_(request.timeout_ms),
      inflation_left_(kInflatedRequestMax) {
  response_.responses.reserve(request.topic_data.size());
}

const meta::Topic* Produce::add_topic(wire::ProduceRequest::TopicProduceData& topic) {
  const meta::Topic* known = produced_topic(call_, topic.name, topic.topic_id);
  ProduceReply::TopicProduceResponse& t = response_.responses.emplace_back();
  t.name = std::move(topic.name);
  t.topic_id = known != nullptr ? known->id : topic.topic_id;
  // With topic ids the name is not sent. Leader hints are looked up by it.
  if (known != nullptr && t.name.empty()) t.name = known->name;
  t.partition_responses.reserve(topic.partition_data.size());
  return known;
}

uint64_t Produce::add_partition(int32_t index) {
  std::vector<ProducePartition>& partitions = response_.responses.back().partition_responses;
  partitions.emplace_back().index = index;
  return (static_cast<uint64_t>(response_.responses.size() - 1) << 32) | (partitions.size() - 1);
}

std::optional<AcceptedBatch> Produce::accept(const meta::Topic* known, uint64_t tag,
                                             const wire::Records& records, Now now) {
  const int32_t index = partition_of(tag);
  if (acks_ < -1 || acks_ > 1) return refuse(tag, records.view, ErrorCode::invalid_required_acks);
  if (refuse_if_behind(tag, records.view)) return std::nullopt;
  if (known == nullptr) {
    const bool by_id = call_.version() >= kProduceTopicIdsFrom;
    return refuse(tag, records.view,
                  by_id ? ErrorCode::unknown_topic_id : ErrorCode::unknown_topic_or_partition);
  }
  if (meta::is_coordinator_topic(known->name) && !may_write_internal(call_, known->name))
    return refuse(tag, records.view, ErrorCode::invalid_topic_exception,
                  "clients cannot produce to internal topics");
  const PartitionRef* partition = call_.view().partition(known->id, index);
  if (partition == nullptr)
    return refuse(tag, records.view, absence(known, index, call_.broker().config().node_id));
  if (records.null) return refuse(tag, records.view, ErrorCode::invalid_record, "no record batch");

  const std::shared_ptr<const partition::PartitionConfig> config = (*partition)->config();
  record::ValidationRules rules = config->validation;
  rules.produce_version = call_.version();
  std::vector<record::RecordError> record_errors;
  record::Codecs& codecs = call_.loop_state().codecs;
  if (inflation_left_ == 0 && is_compressed(records.view))
    return refuse(tag, records.view, ErrorCode::kafka_storage_error,
                  "the request is too large when decompressed; retry the remaining batches");
  const uint64_t inflated_before = codecs.inflated_bytes();
  // The previous release could not read the state of a waiting record. A retention of 0 rejects all that would have to wait.
  if (!can_delay_) rules.retention_ms = 0;
  Result<record::ValidatedBatch> valid = record::validate(records.view, rules, now, codecs, &record_errors);
  // A dead letter has the headers of its record, which may have come from a mirror.
  if (valid.code() == ErrorCode::invalid_record && from_broker(call_)) {
    rules.has_delivery_times = false;
    valid = record::validate(records.view, rules, now, codecs);
  } else if (valid.code() == ErrorCode::invalid_record && !can_delay_) {
    rules.retention_ms = -1;
    record_errors.clear();
    valid = record::validate(records.view, rules, now, codecs, &record_errors);
    if (valid.ok())
      valid = Error(ErrorCode::invalid_record,
                    "the header deliver-at needs a finalized upgrade: run \"millrace cluster finalize\"");
  }
  inflation_left_ -= std::min<size_t>(inflation_left_, codecs.inflated_bytes() - inflated_before);
  if (!valid.ok()) {
    fail(tag, records_refused(index, valid.error(), record_errors));
    return std::nullopt;
  }
  const MutableByteView batch = valid->bytes;
  const Result<record::BatchView> view = record::BatchView::parse(batch);
  ASSERT(view.ok());
  if (view->is_transactional() && !has_transactional_id_) {
    const ErrorCode code =
        call_.checks_acls() ? ErrorCode::transactional_id_authorization_failed : ErrorCode::invalid_txn_state;
    return refuse(tag, records.view, code, "the request has no transactional id");
  }
  if (batch.size() > static_cast<size_t>(config->log.segment_bytes)) {
    return refuse(tag, records.view, ErrorCode::record_list_too_large,
                  "the batch is larger than segment.bytes");
  }
  // -1: the time is not reported. Otherwise on_append() puts in the time of the append.
  const bool tells_time = rules.timestamp_type == record::TimestampType::log_append_time;
  ProducePartition& r = at(tag);
  r.error_code = 0;  // on_held() may have set one
  r.base_offset = -1;
  r.log_start_offset = -1;
  r.log_append_time_ms = tells_time ? valid->log_append_time_ms : -1;
  const ProducedBatch what{tag, batch.size(), static_cast<uint32_t>(view->record_count()),
                           BatchNumber::of(*view)};
  return AcceptedBatch{*partition, std::move(*valid), what, view->last_offset_delta()};
}

SchemaVerdict Produce::check_schemas(const Uuid& topic, const AcceptedBatch& batch, bool fresh,
                                     std::shared_ptr<BatchCheck>& off_loop) {
  const std::shared_ptr<const SchemaPolicy>* policy = call_.view().schema_policies.find(topic);
  if (policy == nullptr) return SchemaVerdict::passed;
  const size_t inflated_max = batch.partition->config()->validation.inflated_max;
  Status checked;
  std::vector<record::RecordError> errors;
  if ((*policy)->reads_schemas()) {
    if (!off_loop) {
      off_loop = std::make_shared<BatchCheck>(
          BatchCheck{*policy, to_bytes(batch.valid.bytes), inflated_max, call_.connection().id});
    }
    checked = off_loop->result;
    errors = off_loop->errors;
  } else {
    record::Codecs& codecs = call_.loop_state().codecs;
    const uint64_t inflated_before = codecs.inflated_bytes();
    const Result<record::OpenedBatch> opened =
        record::OpenedBatch::open(*record::BatchView::parse(batch.valid.bytes), codecs, inflated_max);
    inflation_left_ -= std::min<size_t>(inflation_left_, codecs.inflated_bytes() - inflated_before);
    checked = opened.ok() ? call_.broker().environment().schemas->check(**policy, *opened, fresh, errors)
                          : Error(ErrorCode::invalid_record, opened.error().message);
  }
  if (checked.ok()) return SchemaVerdict::passed;
  if (checked.code() == ErrorCode::not_found) return SchemaVerdict::undecided;
  if (checked.code() == ErrorCode::not_enough_replicas) {
    refuse(batch.what.tag, batch.valid.bytes, checked.code(), checked.error().message);
  } else {
    fail(batch.what.tag, records_refused(partition_of(batch.what.tag), checked.error(), errors));
  }
  return SchemaVerdict::refused;
}

std::nullopt_t Produce::refuse(uint64_t tag, ByteView records, ErrorCode code, std::string message) {
  note_refused(tag, number_of(records), code);
  fail(tag, produce_refused(partition_of(tag), code, std::move(message)));
  return std::nullopt;
}

ErrorCode Produce::error_behind_refused(uint64_t tag, const BatchNumber& number) {
  RefusedBatches& refused = call_.loop_state().refused_batches;
  if (refused.empty()) return ErrorCode::none;
  return refused.refuse_behind(call_.connection().id, refusal_key(tag), at(tag).index, number,
                               call_.now().mono_ms);
}

bool Produce::refuse_if_behind(uint64_t tag, ByteView records) {
  if (call_.loop_state().refused_batches.empty()) return false;
  const ErrorCode behind = error_behind_refused(tag, number_of(records));
  if (behind == ErrorCode::none) return false;
  fail(tag, produce_refused(partition_of(tag), behind, "the previous batch was rejected"));
  return true;
}

void Produce::on_held(uint64_t tag, size_t bytes) {
  held_bytes_ += bytes;
  call_.keep(held_bytes_);
  at(tag) = produce_refused(partition_of(tag), ErrorCode::request_timed_out);
}

void Produce::on_released(size_t bytes) {
  held_bytes_ -= bytes;
  call_.keep(held_bytes_);
}

void Produce::on_append(const ProducedBatch& batch, const PartitionRef& partition,
                        const Result<partition::Appended>& appended) {
  const uint64_t tag = batch.tag;
  ProducePartition& r = at(tag);
  if (!appended.ok()) {
    // Older producers do not retry a batch after concurrent_transactions.
    const ErrorCode why = appended.code() == ErrorCode::concurrent_transactions
                              ? ErrorCode::not_enough_replicas
                              : appended.code();
    note_refused(tag, batch.number, why);
    fail(tag, produce_refused(r.index, why, appended.error().message));
    return;
  }
  LoopMetrics& metrics = call_.loop_state().metrics;
  metrics.bytes_in->add(batch.bytes);
  metrics.batches_in->add();
  metrics.records_in->add(batch.records);
  partition->traffic().produced_bytes.add(batch.bytes);
  partition->traffic().produced_records.add(batch.records);
  if (link::ClientTraffic* traffic = call_.connection().traffic.get())
    traffic->on_produced(response_.responses[tag >> 32].topic_id, batch.bytes, batch.records);
  if (appended->throttle_ms > 0) call_.throttle(appended->throttle_ms);
  r.base_offset = appended->base_offset.v;
  // Only a topic with LogAppendTime reports the time.
  if (r.log_append_time_ms >= 0) r.log_append_time_ms = appended->log_append_time_ms;
  r.log_start_offset = appended->log_start_offset.v;
  const bool all = acks_all() && !appended->committed;
  if (all || (appended->flush && acks_ != 0)) {
    awaited_.push_back({partition,
                        appended->last_offset + 1,
                        tag,
                        batch.number,
                        {acks_all(), appended->flush, appended->leadership_id}});
  } else {
    note_acknowledged(tag, batch.number);
  }
}

void Produce::on_commit(uint64_t tag, const BatchNumber& number, ErrorCode outcome, bool appended) {
  ProducePartition& p = at(tag);
  p.error_code = static_cast<int16_t>(wire_code(outcome));
  if (outcome != ErrorCode::none) {
    p.base_offset = -1;
    failed_ = true;  // with acks=0 there is no wait
    note_refused(tag, number, outcome, appended);
  } else {
    note_acknowledged(tag, number);
  }
}

void Produce::on_timeout(uint64_t tag, const BatchNumber& number, bool appended) {
  ProducePartition& p = at(tag);
  p.error_code = static_cast<int16_t>(ErrorCode::request_timed_out);  // the records stay
  p.base_offset = -1;
  note_refused(tag, number, ErrorCode::request_timed_out, appended);
}

void Produce::answer() {
  if (acks_ != 0) {
    if (failed_) hint_leaders(call_, response_);
    call_.note_misdirection(
        names_only_other_leaders(response_, &ProduceReply::TopicProduceResponse::partition_responses));
    call_.reply(response_);
  } else if (failed_) {
    call_.close_connection();  // the only way to report an error with acks=0
  } else {
    call_.no_reply();
  }
}

// What the request calls the topic. The name behind an id is unknown until the topic's metadata arrives.
std::string_view Produce::refusal_key(uint64_t tag) const {
  const ProduceReply::TopicProduceResponse& t = response_.responses[tag >> 32];
  return call_.version() >= kProduceTopicIdsFrom ? as_text(ByteView(t.topic_id.bytes))
                                                 : std::string_view(t.name);
}

void Produce::fail(uint64_t tag, PartitionResponse why) {
  at(tag) = std::move(why);
  failed_ = true;
  call_.loop_state().metrics.produce_rejected->add();
}

void Produce::note_refused(uint64_t tag, const BatchNumber& number, ErrorCode why, bool appended) {
  if (!call_.connected()) return;
  call_.loop_state().refused_batches.note(call_.connection().id, refusal_key(tag), at(tag).index, number,
                                          wire_code(why), appended, call_.now().mono_ms);
}

void Produce::note_acknowledged(uint64_t tag, const BatchNumber& number) {
  RefusedBatches& refused = call_.loop_state().refused_batches;
  if (!refused.empty())
    refused.note_acknowledged(call_.connection().id, refusal_key(tag), at(tag).index, number);
}

}  // namespace millrace::broker
