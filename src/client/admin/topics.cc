#include "client/admin/topics.h"

#include "wire/messages/create_partitions.h"
#include "wire/messages/create_topics.h"
#include "wire/messages/delete_topics.h"

namespace millrace::client {
namespace {

wire::CreateTopicsRequest creation_request(const Session& session, const std::vector<NewTopic>& topics) {
  wire::CreateTopicsRequest request;
  request.timeout_ms = static_cast<int32_t>(session.timeout_ms());
  for (const NewTopic& topic : topics) {
    auto& t = request.topics.emplace_back();
    t.name = topic.name;
    t.num_partitions = topic.partitions;
    t.replication_factor = topic.replication_factor;
    for (const auto& [key, value] : topic.configs) t.configs.push_back({key, value});
    for (const auto& [partition, brokers] : topic.assignments) {
      t.assignments.emplace_back().partition_index = partition;
      t.assignments.back().broker_ids = brokers;
    }
  }
  return request;
}

wire::DeleteTopicsRequest deletion_request(const Session& session, const std::vector<std::string>& names) {
  wire::DeleteTopicsRequest request;
  request.timeout_ms = static_cast<int32_t>(session.timeout_ms());
  request.topic_names = names;  // before version 6
  for (const std::string& name : names) request.topics.emplace_back().name = name;
  return request;
}

/// The error by which the client decides about a retry. A missing topic is a final answer.
ErrorCode first_error_to_retry(const auto& results) {
  const ErrorCode code = results.empty() ? ErrorCode::none : error_from_wire(results[0].error_code);
  return code == ErrorCode::unknown_topic_or_partition ? ErrorCode::none : code;
}

}  // namespace

Status create_topic(Session& session, const NewTopic& topic) {
  TRY(session.change(creation_request(session, {topic}), &wire::CreateTopicsResponse::topics));
  return {};
}

Result<std::vector<TopicResult>> create_topics(Session& session, const std::vector<NewTopic>& topics,
                                               bool validate_only) {
  wire::CreateTopicsRequest request = creation_request(session, topics);
  request.validate_only = validate_only;
  const auto error_of = [](const wire::CreateTopicsResponse& r) { return first_error_to_retry(r.topics); };
  TRY_ASSIGN(const auto response, session.call(Target::controller(), std::move(request), error_of));
  if (response.topics.empty()) return Error(ErrorCode::corrupt, "the broker's response is empty");
  std::vector<TopicResult> out;
  for (const auto& t : response.topics)
    out.push_back({t.name, status_of_result(t), t.topic_id, t.num_partitions, t.replication_factor});
  return out;
}

Status await_topic(Session& session, const std::string& name) {
  constexpr int64_t kSpreadMs = 2'000;
  TRY_ASSIGN(const ClusterView view, session.metadata(std::vector<std::string>()));
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.topics.emplace().emplace_back().name = name;
  const int64_t deadline_ms = session.mono_ms() + kSpreadMs;
  for (const auto& broker : view.brokers()) {
    const auto ask = [&](Done<wire::MetadataResponse> done) {
      session.client().call<wire::MetadataRequest>(Target::broker(broker.first), request,
                                                   {.timeout_ms = kSpreadMs, .once = true}, nullptr,
                                                   std::move(done));
    };
    while (session.mono_ms() < deadline_ms) {
      const auto answer = session.wait<wire::MetadataResponse>(ask);
      if (!answer.ok() || answer->topics.empty() || answer->topics[0].error_code == 0) break;
      TRY(session.pause(10));
    }
  }
  return {};
}

Status add_partitions(Session& session, const std::string& name, int32_t total, bool validate_only) {
  wire::CreatePartitionsRequest request;
  request.validate_only = validate_only;
  request.timeout_ms = static_cast<int32_t>(session.timeout_ms());
  auto& t = request.topics.emplace_back();
  t.name = name;
  t.count = total;
  t.assignments.reset();
  const auto error_of = [](const wire::CreatePartitionsResponse& r) {
    return first_error_to_retry(r.results);
  };
  TRY_ASSIGN(const auto response, session.call(Target::controller(), std::move(request), error_of));
  if (response.results.empty()) return Error(ErrorCode::corrupt, "the broker's response is empty");
  TRY(status_of_result(response.results[0]));
  session.on_loop([&] { session.client().forget_topic(name); });
  return {};
}

Status delete_topic(Session& session, const std::string& name) {
  TRY(session.change(deletion_request(session, {name}), &wire::DeleteTopicsResponse::responses));
  session.on_loop([&] { session.client().forget_topic(name); });
  return {};
}

Status delete_topic(Session& session, const Uuid& id) {
  wire::DeleteTopicsRequest request = deletion_request(session, {});
  request.topics.emplace_back().topic_id = id;
  TRY(session.change(std::move(request), &wire::DeleteTopicsResponse::responses));
  return {};
}

Result<std::vector<TopicResult>> delete_topics(Session& session, const std::vector<std::string>& names) {
  const auto error_of = [](const wire::DeleteTopicsResponse& r) { return first_error_to_retry(r.responses); };
  TRY_ASSIGN(const auto response,
             session.call(Target::controller(), deletion_request(session, names), error_of));
  std::vector<TopicResult> out;
  for (const auto& t : response.responses)
    out.push_back({t.name.value_or(t.topic_id.to_string()), status_of_result(t)});
  session.on_loop([&] {
    for (const std::string& name : names) session.client().forget_topic(name);
  });
  return out;
}

}  // namespace millrace::client
