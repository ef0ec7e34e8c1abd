#include "broker/repeated_changes.h"

#include <algorithm>

#include "wire/messages/create_partitions.h"
#include "wire/messages/create_topics.h"
#include "wire/messages/delete_topics.h"
#include "wire/reader.h"
#include "wire/writer.h"

namespace millrace::broker {
namespace {

struct AttemptImages {
  const meta::Image& before;
  const meta::Image& after;
};

bool failed_with(const auto& result, ErrorCode code) {
  return result.error_code == static_cast<int16_t>(code);
}

void clear_error(auto& result) {
  result.error_code = 0;
  result.error_message.reset();
}

// Another client may have created a different topic of this name meanwhile.
bool is_as_asked(const meta::Image& image, const meta::Topic& topic,
                 const wire::CreateTopicsRequest::CreatableTopic& asked) {
  const int64_t partitions = asked.assignments.empty() ? asked.num_partitions : std::ssize(asked.assignments);
  const meta::ConfigValues* configs = image.config({meta::ResourceType::topic, topic.name});
  const auto is_set = [&](const auto& config) {
    return configs != nullptr && configs->contains(config.name);
  };
  return !topic.partitions.empty() &&
         (partitions == -1 || partitions == static_cast<int64_t>(topic.partitions.size())) &&
         (asked.replication_factor == -1 ||
          asked.replication_factor == std::ssize(topic.partitions[0].replicas)) &&
         std::ranges::all_of(asked.configs, is_set);
}

void correct(const wire::CreateTopicsRequest& request, wire::CreateTopicsResponse& response,
             AttemptImages images) {
  std::map<std::string_view, const wire::CreateTopicsRequest::CreatableTopic*> asked;
  for (const auto& topic : request.topics) asked[topic.name] = &topic;
  for (auto& result : response.topics) {
    const meta::Topic* topic = images.after.topic(result.name);
    if (request.validate_only || !failed_with(result, ErrorCode::topic_already_exists) || topic == nullptr ||
        images.before.topic(result.name) != nullptr || !asked.contains(result.name) ||
        !is_as_asked(images.after, *topic, *asked[result.name]))
      continue;
    clear_error(result);
    result.topic_id = topic->id;
    result.num_partitions = static_cast<int32_t>(topic->partitions.size());
    result.replication_factor = static_cast<int16_t>(topic->partitions[0].replicas.size());
  }
}

void correct(const wire::DeleteTopicsRequest&, wire::DeleteTopicsResponse& response, AttemptImages images) {
  for (auto& result : response.responses) {
    const bool existed = failed_with(result, ErrorCode::unknown_topic_id)
                             ? images.before.topic(result.topic_id) != nullptr
                             : failed_with(result, ErrorCode::unknown_topic_or_partition) && result.name &&
                                   images.before.topic(*result.name) != nullptr;
    if (existed) clear_error(result);
  }
}

void correct(const wire::CreatePartitionsRequest& request, wire::CreatePartitionsResponse& response,
             AttemptImages images) {
  std::map<std::string_view, size_t> asked;
  for (const auto& topic : request.topics) asked[topic.name] = static_cast<size_t>(topic.count);
  for (auto& result : response.results) {
    const meta::Topic* before = images.before.topic(result.name);
    const meta::Topic* after = before == nullptr ? nullptr : images.after.topic(before->id);
    if (!request.validate_only && failed_with(result, ErrorCode::invalid_partitions) && after != nullptr &&
        before->partitions.size() < after->partitions.size() &&
        after->partitions.size() == asked[result.name])
      clear_error(result);
  }
}

template <class Message>
bool decode_copy(const Slice& body, int16_t version, Message& message) {
  Bytes copy(body.view().begin(), body.view().end());
  wire::Reader reader{MutableByteView(copy)};
  reader.limit_memory();
  return decode(reader, version, message).ok();
}

template <class Request>
Slice corrected(const ledger::ForwardRequest& forwarded, const Slice& body, AttemptImages images) {
  Request request;
  typename Request::Response response;
  if (!decode_copy(forwarded.body, forwarded.api_version, request) ||
      !decode_copy(body, forwarded.api_version, response))
    return body;
  correct(request, response, images);
  wire::Writer writer;
  encode(writer, forwarded.api_version, response);
  return Slice::copy_of(writer.take_bytes());
}

}  // namespace

Slice response_to_first_attempt(const ledger::ForwardRequest& request, const Slice& response,
                                const meta::Image& before, const meta::Image& after) {
  switch (static_cast<wire::ApiKey>(request.api_key)) {
    case wire::ApiKey::create_topics:
      return corrected<wire::CreateTopicsRequest>(request, response, {before, after});
    case wire::ApiKey::delete_topics:
      return corrected<wire::DeleteTopicsRequest>(request, response, {before, after});
    case wire::ApiKey::create_partitions:
      return corrected<wire::CreatePartitionsRequest>(request, response, {before, after});
    default:
      return response;
  }
}

}  // namespace millrace::broker
