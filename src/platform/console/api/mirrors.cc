// The mirrors of the cluster: their lags and problems, and the commands for a whole mirror.
#include "client/admin/mirrors/mirror_comparison.h"
#include "platform/console/api/call.h"
#include "wire/mirror_phase.h"

namespace millrace::console {
namespace {

/// The end of the source is known only while the mirror reaches it.
Json json_of_mirrored(const wire::MirrorResponse::TopicStatus& topic, bool is_connected) {
  const auto phase = static_cast<MirrorPhase>(topic.phase);
  const client::MirrorLag lag(topic);
  const bool copies = copies_records(phase);
  return {
      {"name", topic.name},
      {"state", name_of(phase)},
      {"ended", has_ended(phase)},
      {"partitions", topic.partitions.size()},
      {"lag", if_known(copies && is_connected && lag.problem.empty() && lag.unknown == 0 ? lag.records : -1)},
      {"lag_ms", if_known(copies ? lag.ms : -1)},
      {"problem", copies ? lag.problem : topic.problem}};
}

// Brokers other than Millrace have no mirrors.
Answer list_mirrors(const Call& call) {
  Json mirrors = Json::array();
  const auto status = client::ask_mirror(call.session(), MirrorAction::status, {});
  if (status.code() == ErrorCode::unsupported_version) return json_answer(mirrors);
  TRY(status);
  for (const auto& mirror : status->mirrors) {
    Json topics = Json::array();
    for (const auto& topic : mirror.topics) topics.push_back(json_of_mirrored(topic, mirror.problem.empty()));
    mirrors.push_back({{"name", mirror.name},
                       {"source", mirror.source},
                       {"state", name_of(static_cast<MirrorPhase>(mirror.phase))},
                       {"problem", mirror.problem},
                       {"notes", mirror.notes},
                       {"topics", std::move(topics)}});
  }
  return json_answer(mirrors);
}

wire::MirrorRequest mirror_request_of(const Call& call) {
  wire::MirrorRequest request;
  request.name = call.name();
  request.topics = call.text("topics");
  return request;
}

Answer change_mirror(MirrorAction action, const Call& call) {
  TRY(client::ask_mirror(call.session(), action, mirror_request_of(call)));
  return json_answer();
}

// The comparison reads all records, so the page gets its progress. If the page has gone, nothing is promoted.
Status promote_mirror(const Call& call, Stream& stream) {
  const wire::MirrorRequest request = mirror_request_of(call);
  const client::PromotionChecks checks{.compares_records = member(call.body, "no_verify") != true,
                                       .compares_users = member(call.body, "ignore_users") != true};
  TRY(client::check_promotion(call.session(), request, checks, [&](const client::TopicPartition& where) {
    return stream.write_line({{"comparing", client::to_string(where)}}) && !*stream.stopped;
  }));
  if (*stream.stopped) return ErrorCode::cancelled;
  TRY(client::ask_mirror(call.session(), MirrorAction::promote, request));
  stream.write_line({{"end", true}});
  return {};
}

}  // namespace

void add_mirror_routes(Routes& routes) {
  routes.add("GET", "/mirrors", "List the mirrors with their topics", list_mirrors);
  routes.add("POST", "/mirrors/{name}/pause", "Pause a mirror",
             std::bind_front(change_mirror, MirrorAction::pause));
  routes.add("POST", "/mirrors/{name}/resume", "Resume a mirror",
             std::bind_front(change_mirror, MirrorAction::resume));
  routes.add_stream("POST", "/mirrors/{name}/promote", "Compare the clusters, and begin a promotion",
                    promote_mirror, Effect::changes);
}

}  // namespace millrace::console
