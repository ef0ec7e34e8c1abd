#include "cli/cluster/balancer_report.h"

#include <fmt/core.h>

#include "cli/output/terminal.h"
#include "cli/units.h"
#include "client/admin/topics/records.h"
#include "client/admin/topics/topics.h"
#include "client/fetched_batch.h"
#include "platform/blocking/producer.h"
#include "platform/serde/json/document.h"
#include "record/batch_iterator.h"

namespace millrace::cli {
namespace {

constexpr size_t kReportBytesMax = 1 << 20;

std::vector<int32_t> broker_ids(const Json& list) {
  std::vector<int32_t> ids;
  for (const Json& id : list) {
    if (id.is_number_integer()) ids.push_back(id.get<int32_t>());
  }
  return ids;
}

std::optional<BalancerReport> parse_balancer_report(std::string_view text) {
  const Json json = serde::parse_json_or_null(text);
  BalancerReport report{
      serde::text_member(json, "summary"), {}, serde::integer_member(json, "time_ms").value_or(0)};
  if (report.time_ms <= 0) return std::nullopt;
  for (const Json& m : serde::member(json, "moves")) {
    const auto partition = static_cast<int32_t>(serde::integer_member(m, "partition").value_or(0));
    report.moves.push_back({{serde::text_member(m, "topic"), partition, broker_ids(serde::member(m, "from")),
                             broker_ids(serde::member(m, "to"))},
                            serde::text_member(m, "reason")});
  }
  return report;
}

}  // namespace

Json json_of(const BalancerReport& report) {
  Json moves = Json::array();
  for (const auto& [m, reason] : report.moves)
    moves.push_back(
        {{"topic", m.topic}, {"partition", m.partition}, {"from", m.from}, {"to", m.to}, {"reason", reason}});
  return {{"time_ms", report.time_ms}, {"summary", report.summary}, {"moves", moves}};
}

std::string text_of(const BalancerReport& report) {
  std::string text = printable(report.summary) + "\n";
  for (const auto& [m, reason] : report.moves) {
    text += fmt::format("  {}-{} from {} to {}, because {}\n", printable(m.topic), m.partition,
                        comma_list(m.from), comma_list(m.to), printable(reason));
  }
  return text;
}

Result<std::optional<BalancerReport>> read_balancer_report(client::Session& session,
                                                           const client::ClusterState& state) {
  const std::optional<BalancerReport> none;
  const client::TopicInfo* topic = state.view.topic(kBalancerTopic);
  if (topic == nullptr) return none;
  if (topic->partitions.empty() || topic->partitions.front().leader < 0)
    return Error(ErrorCode::leader_not_available, fmt::format("{} has no leader", kBalancerTopic));
  const client::TopicPartition where{kBalancerTopic, 0};
  TRY_ASSIGN(const int64_t end, client::log_offset(session, where, client::kLatest));
  if (end == 0) return none;
  const Result<Bytes> bytes = client::batch_at(session, where, end - 1);
  if (bytes.code() == ErrorCode::offset_out_of_range) return none;
  TRY(bytes);
  TRY_ASSIGN(const std::optional<record::BatchView> batch, record::BatchIterator(*bytes).next());
  if (!batch || batch->is_control()) return none;
  record::Codecs codecs;
  TRY_ASSIGN(const auto fetched, client::FetchedBatch::read(where, *batch, end - 1, codecs, kReportBytesMax));
  if (fetched.records.empty() || !fetched.records.back().value) return none;
  return parse_balancer_report(as_text(*fetched.records.back().value));
}

Status write_balancer_report(blocking::Session& session, const client::ClusterState& state,
                             const BalancerReport& report) {
  if (state.view.topic(kBalancerTopic) == nullptr) {
    // With one in-sync replica, the balancer can still work when two brokers are lost.
    TRY(client::create_topic(
        session,
        {kBalancerTopic,
         1,
         static_cast<int16_t>(std::min(kBalancerTopicReplicas, state.brokers.size())),
         {{"cleanup.policy", "delete"}, {"retention.ms", "604800000"}, {"min.insync.replicas", "1"}}}));
  }
  blocking::Producer producer(session, {.delivery_timeout_ms = session.timeout_ms(), .create_topics = false});
  TRY(producer.send(client::ProducerRecord{
      kBalancerTopic, 0, std::nullopt, to_bytes(serde::dump_json(json_of(report))), {}}));
  return {};
}

}  // namespace millrace::cli
