#include "client/admin/topics/topics.h"

#include <set>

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

/// Those of `names` that the broker says are missing.
std::set<std::string> missing_topics(Session& session, const std::vector<std::string>& names) {
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.topics.emplace();
  for (const std::string& name : names) request.topics->emplace_back().name = name;
  std::set<std::string> missing;
  if (const auto response = session.call(Target::any(), std::move(request))) {
    for (const auto& topic : response->topics) {
      if (error_from_wire(topic.error_code) == ErrorCode::unknown_topic_or_partition)
        missing.insert(topic.name.value_or(""));
    }
  }
  return missing;
}

/// A response to a change of topics. An attempt that has failed may still have made the change, so that the next one
/// finds it made.
template <class Response>
struct Attempts {
  Response response;
  bool is_repeated = false;
};

template <class Request, class Results>
Result<Attempts<typename Request::Response>> change_topics(Session& session, Request request,
                                                           Results Request::Response::* results) {
  const auto answers = std::make_shared<int>(0);
  const auto error_of = [answers, results](const typename Request::Response& r) {
    ++*answers;
    return first_error_to_retry(r.*results);
  };
  TRY_ASSIGN(auto response, session.call(Target::controller(), std::move(request), error_of));
  if ((response.*results).empty()) return Error(ErrorCode::corrupt, "the broker's response is empty");
  return Attempts<typename Request::Response>{std::move(response), *answers > 1};
}

}  // namespace

Status create_topic(Session& session, const NewTopic& topic) {
  TRY_ASSIGN(const std::vector<TopicResult> results, create_topics(session, {topic}));
  return results.front().status;
}

Result<std::vector<TopicResult>> create_topics(Session& session, const std::vector<NewTopic>& topics,
                                               bool validate_only) {
  wire::CreateTopicsRequest request = creation_request(session, topics);
  request.validate_only = validate_only;
  std::vector<std::string> names;
  for (const NewTopic& topic : topics) names.push_back(topic.name);
  const std::set<std::string> missing =
      validate_only ? std::set<std::string>() : missing_topics(session, names);
  TRY_ASSIGN(const auto answer,
             change_topics(session, std::move(request), &wire::CreateTopicsResponse::topics));
  std::vector<TopicResult> out;
  for (const auto& t : answer.response.topics) {
    TopicResult& result =
        out.emplace_back(t.name, status_of_result(t), t.topic_id, t.num_partitions, t.replication_factor);
    if (answer.is_repeated && result.status.code() == ErrorCode::topic_already_exists &&
        missing.contains(t.name))
      result.status = {};
  }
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
  const std::set<std::string> missing = missing_topics(session, names);
  TRY_ASSIGN(const auto answer, change_topics(session, deletion_request(session, names),
                                              &wire::DeleteTopicsResponse::responses));
  std::vector<TopicResult> out;
  for (const auto& t : answer.response.responses) {
    TopicResult& result = out.emplace_back(t.name.value_or(t.topic_id.to_string()), status_of_result(t));
    if (answer.is_repeated && result.status.code() == ErrorCode::unknown_topic_or_partition &&
        !missing.contains(result.name))
      result.status = {};
  }
  session.on_loop([&] {
    for (const std::string& name : names) session.client().forget_topic(name);
  });
  return out;
}

}  // namespace millrace::client
