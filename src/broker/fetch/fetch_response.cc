#include "broker/fetch/fetch_response.h"

#include "broker/fetch/fetch_entries.h"
#include "broker/fetch/region_payload.h"
#include "broker/request/leader_hints.h"
#include "broker/request/throttling.h"
#include "link/client_traffic.h"
#include "partition/replication/replication_throttle.h"
#include "wire/messages/fetch.h"

namespace millrace::broker {
namespace {

using FetchReply = wire::FetchResponse;

// Marks the partition as due if something is left to do. If not, the next change or request makes it due.
void update_due(const FetchState& fetch, const FetchEntry& e) {
  // A consumer that has dropped an answer asks for the same records again by not naming the partition.
  const bool left = fetch.replica >= 0 ? e.from < e.offsets.log_end && e.found.bytes == 0
                                       : !e.known_offsets || e.from != e.offsets.high_watermark ||
                                             e.found.bytes > 0 || e.preferred != kNoBroker;
  if (!e.partition || e.error != ErrorCode::none || e.diverging || e.refused || e.throttled || left) {
    if (fetch.session->partitions.contains(e.key)) fetch.session->due.insert(e.key);
  } else {
    fetch.session->due.erase(e.key);
  }
}

void remember(const FetchState& fetch, const FetchEntry& e) {
  const auto kept = fetch.session->partitions.find(e.key);
  if (kept == fetch.session->partitions.end()) return;  // forgotten meanwhile
  // After its truncation a follower needs an answer even without records: it may have to rebuild its log.
  kept->second.had_error = e.error != ErrorCode::none || (e.diverging && fetch.replica >= 0);
  if (e.known_offsets) {
    kept->second.high_watermark = e.offsets.high_watermark.v;
    kept->second.log_start = e.offsets.log_start.v;
  }
  if (e.found.bytes > 0) fetch.session->first = {e.key.topic_id, e.key.topic, e.key.partition + 1};
}

void fill_in_offsets(const FetchState& fetch, const FetchEntry& e, FetchReply::PartitionData& p) {
  p.partition_index = e.index;
  p.error_code = static_cast<int16_t>(wire_code(e.error));
  p.preferred_read_replica = e.preferred.v;
  const bool offsets = e.known_offsets && (e.error == ErrorCode::none || fetch.replica >= 0);
  p.high_watermark = offsets ? e.offsets.high_watermark.v : -1;
  p.last_stable_offset = offsets ? e.offsets.last_stable.v : -1;
  p.log_start_offset = offsets ? e.offsets.log_start.v : -1;
  if (fetch.isolation == partition::Isolation::read_committed) {
    p.aborted_transactions.emplace();
    for (const log::AbortedTxn& txn : e.found.aborted) {
      FetchReply::AbortedTransaction& a = p.aborted_transactions->emplace_back();
      a.producer_id = txn.producer_id.v;
      a.first_offset = txn.first_offset.v;
    }
  }
  if (fetch.replica >= 0 && e.offsets.horizon.compacted_end > Offset(0)) {
    p.compacted_end = e.offsets.horizon.compacted_end.v;
    p.removed_end = e.offsets.horizon.removed_end.v;
    p.removals = static_cast<int64_t>(e.offsets.removals);
  }
  if (e.diverging) {
    p.diverging_epoch.epoch = e.diverging->epoch.v;
    p.diverging_epoch.end_offset = e.diverging->end_offset.v;
  }
  p.records = {};
  p.records.null = false;
}

// Without them, a replica that begins at the local start would append a retry of a tiered batch again.
Bytes tiered_producers_for(FetchEntry& e, size_t& bytes_in_response) {
  constexpr size_t kBytesMax = 32 << 20;
  const bool may_begin =
      e.from <= e.offsets.local_start || e.error == ErrorCode::offset_out_of_range || e.diverging;
  if (!e.known_offsets || !may_begin || e.bytes_max == 0) return {};
  Bytes snapshot = e.partition->lookup().tiered_producers();
  if (snapshot.empty() || std::exchange(bytes_in_response, bytes_in_response + snapshot.size()) < kBytesMax)
    return snapshot;
  e.error = ErrorCode::replica_not_available;  // the replica asks again
  return {};
}

void count_fetched(const FetchState& fetch, const FetchEntry& e) {
  e.partition->traffic().fetched_bytes.add(e.found.bytes);
  const meta::Topic* topic = fetch.topics[e.topic].known;
  if (link::ClientTraffic* traffic = fetch.call.connection().traffic.get();
      traffic != nullptr && topic != nullptr)
    traffic->on_fetched(topic->id, e.found.bytes);
}

void attach(FetchEntry& e, FetchReply::PartitionData& p) {
  Payload out;
  out.append(std::move(e.verified));
  for (std::shared_ptr<const io::FileRegion>& r : e.found.regions) append_region(out, std::move(r));
  p.records.payload = std::move(out);
}

}  // namespace

bool has_news(const FetchEntry& e) {
  if (e.error != ErrorCode::none || e.diverging || e.found.bytes > 0 || e.preferred != kNoBroker ||
      e.told_error) {
    return true;
  }
  return e.known_offsets &&
         (e.told_high_watermark != e.offsets.high_watermark.v || e.told_log_start != e.offsets.log_start.v);
}

void respond(FetchState& fetch) {
  if (fetch.call.checks_acls() && fetch.replica < 0 && fetch.call.view().image != fetch.image)
    authorize_again(fetch);
  FetchReply response;
  size_t last_topic = fetch.topics.size();
  size_t producer_bytes = 0;
  for (FetchEntry& e : fetch.entries) {
    const bool is_answered = !fetch.incremental || has_news(e);
    Bytes producers = is_answered && fetch.replica >= 0 ? tiered_producers_for(e, producer_bytes) : Bytes();
    if (fetch.session) update_due(fetch, e);
    if (!is_answered) continue;
    if (e.topic != last_topic) {
      last_topic = e.topic;
      FetchReply::FetchableTopicResponse& out = response.responses.emplace_back();
      out.topic = fetch.topics[e.topic].name;
      out.topic_id = fetch.topics[e.topic].id;
    }
    FetchReply::PartitionData& p = response.responses.back().partitions.emplace_back();
    fill_in_offsets(fetch, e, p);
    p.tiered_producers = std::move(producers);
    if (fetch.session) remember(fetch, e);
    if (e.throttled) fetch.call.broker().leader_throttle().take(e.found.bytes, fetch.call.now().mono_ms);
    if (e.error == ErrorCode::none) {
      if (fetch.replica < 0 && e.found.bytes > 0) count_fetched(fetch, e);
      attach(e, p);
    } else {
      fetch.call.loop_state().metrics.fetch_rejected->add();
      const meta::Image& image = *fetch.call.view().image;
      const FetchState::Topic& t = fetch.topics[e.topic];
      const meta::Topic* topic = t.id.is_zero() ? image.topic(t.name) : image.topic(t.id);
      hint_leader(image, fetch.call.broker().config().node_id, fetch.call.connection().listener, topic,
                  e.index, p, response);
    }
  }
  const LoopMetrics& metrics = fetch.call.loop_state().metrics;
  (fetch.replica < 0 ? metrics.bytes_out : metrics.replicated_bytes)->add(fetch.found_bytes);
  response.session_id = fetch.session ? fetch.session->id : 0;
  if (fetch.call.has_quotas()) charge_fetch(fetch.call, fetch.found_bytes);
  // A client that waits before it retries a partition may fetch nothing in between.
  if (fetch.replica < 0 && !response.responses.empty())
    fetch.call.note_misdirection(
        names_only_other_leaders(response, &FetchReply::FetchableTopicResponse::partitions));
  fetch.call.reply(response);
}

}  // namespace millrace::broker
