#include "client/admin/topics.h"

#include "wire/messages/create_topics.h"
#include "wire/messages/delete_topics.h"

namespace millrace::client {

Status create_topic(Session& session, const NewTopic& topic) {
  wire::CreateTopicsRequest request;
  request.timeout_ms = static_cast<int32_t>(session.timeout_ms());
  auto& t = request.topics.emplace_back();
  t.name = topic.name;
  t.num_partitions = topic.partitions;
  t.replication_factor = topic.replication_factor;
  for (const auto& [key, value] : topic.configs) t.configs.push_back({key, value});
  TRY(session.change(std::move(request), &wire::CreateTopicsResponse::topics));
  return {};
}

Status delete_topic(Session& session, const std::string& name) {
  wire::DeleteTopicsRequest request;
  request.timeout_ms = static_cast<int32_t>(session.timeout_ms());
  request.topic_names = {name};
  request.topics.emplace_back().name = name;
  TRY(session.change(std::move(request), &wire::DeleteTopicsResponse::responses));
  session.on_loop([&] { session.client().forget_topic(name); });
  return {};
}

Status delete_topic(Session& session, const Uuid& id) {
  wire::DeleteTopicsRequest request;
  request.timeout_ms = static_cast<int32_t>(session.timeout_ms());
  request.topics.emplace_back().topic_id = id;
  TRY(session.change(std::move(request), &wire::DeleteTopicsResponse::responses));
  return {};
}

}  // namespace millrace::client
