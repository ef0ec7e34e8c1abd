#include "client/admin/topics/records.h"

#include <fmt/core.h>

#include "wire/messages/delete_records.h"
#include "wire/messages/fetch.h"

namespace millrace::client {
namespace {

wire::DeleteRecordsRequest records_before(const TopicPartition& where, int64_t offset, int64_t timeout_ms) {
  wire::DeleteRecordsRequest request;
  request.timeout_ms = static_cast<int32_t>(timeout_ms);
  request.topics.emplace_back().name = where.topic;
  auto& p = request.topics[0].partitions.emplace_back();
  p.partition_index = where.partition;
  p.offset = offset;
  return request;
}

}  // namespace

Result<std::map<TopicPartition, int64_t>> log_offsets(Session& session, const Partitions& partitions,
                                                      int64_t which, bool read_committed,
                                                      int64_t timeout_ms) {
  using Found = std::map<TopicPartition, OffsetAt>;
  std::map<TopicPartition, int64_t> out;
  for (const TopicPartition& where : partitions) out[where] = which;
  const auto ask = [&](Done<Found> done) {
    list_offsets(session.client(), out, read_committed, timeout_ms > 0 ? timeout_ms : session.timeout_ms(),
                 std::move(done));
  };
  TRY_ASSIGN(Found found, session.wait<Found>(ask));
  for (auto& [where, offset] : out) {
    const OffsetAt& at = found[where];
    offset = at.offset;
    if (at.error == ErrorCode::none && offset >= 0) continue;
    return Error(
        at.error == ErrorCode::none ? ErrorCode::offset_not_available : at.error,
        fmt::format("the {} of {} is not known", which == kLatest ? "end" : "start", to_string(where)));
  }
  return out;
}

Result<int64_t> log_offset(Session& session, const TopicPartition& where, int64_t which) {
  TRY_ASSIGN(const auto found, log_offsets(session, {where}, which));
  return found.begin()->second;
}

Result<Bytes> batch_at(Session& session, const TopicPartition& where, int64_t offset, int32_t bytes_max) {
  return session.wait<Bytes>(
      [&](Done<Bytes> done) { batch_at(session.client(), where, offset, bytes_max, std::move(done)); });
}

void batch_at(Client& client, const TopicPartition& where, int64_t offset, int32_t bytes_max,
              Done<Bytes> done) {
  wire::FetchRequest request;
  request.topics.emplace_back().topic = where.topic;
  auto& asked = request.topics[0].partitions.emplace_back();
  asked.partition = where.partition;
  asked.fetch_offset = offset;
  request.max_bytes = asked.partition_max_bytes =
      bytes_max;  // the first batch comes whole in any case (KIP-74)
  CallOptions options;
  options.version_max = kLastFetchByName;
  const auto error_of = [offset](const wire::FetchResponse& r) {
    if (r.error_code != 0) return error_from_wire(r.error_code);
    if (r.responses.empty() || r.responses[0].partitions.empty()) return ErrorCode::corrupt;
    const auto& p = r.responses[0].partitions[0];
    // A broker answers without records while it waits for its object store.
    if (p.error_code == 0 && p.records.view.empty() && offset < p.high_watermark)
      return ErrorCode::request_timed_out;
    return error_from_wire(p.error_code);
  };
  client.call<wire::FetchRequest>(
      Target::leader(where.topic, where.partition), std::move(request), options, error_of,
      [error_of, where, done = std::move(done)](Result<wire::FetchResponse> response) {
        if (!response.ok()) return done(std::move(response).error());
        if (const ErrorCode code = error_of(*response); code != ErrorCode::none)
          return done(Error(code, "cannot read " + to_string(where)));
        done(to_bytes(response->responses[0].partitions[0].records.view));
      });
}

Result<int64_t> delete_records(Session& session, const TopicPartition& where, int64_t offset) {
  const auto error_of = [](const wire::DeleteRecordsResponse& r) {
    return r.topics.empty() || r.topics[0].partitions.empty()
               ? ErrorCode::corrupt
               : error_from_wire(r.topics[0].partitions[0].error_code);
  };
  TRY_ASSIGN(const auto response,
             session.call(Target::leader(where.topic, where.partition),
                          records_before(where, offset, session.timeout_ms()), error_of));
  TRY(Status(error_of(response)));
  return response.topics[0].partitions[0].low_watermark;
}

void purge_records(Session& session, const TopicPartition& where, int64_t offset) {
  constexpr int64_t kPurgeMs = 1'000;  // Produce requests wait behind it
  session.on_loop([&] {
    session.client().call(Target::leader(where.topic, where.partition),
                          records_before(where, offset, kPurgeMs), {.once = true}, nullptr,
                          [](const auto&) {});
  });
}

}  // namespace millrace::client
