#include "platform/rest/routes.h"

#include "base/strings/text.h"

namespace millrace::rest {
namespace {

constexpr size_t kControlBodyBytesMax = 1 << 20;
constexpr size_t kQueuedRequestsMax = 10'000;

}  // namespace

Result<Json> ProxyCall::body() const {
  if (trim(request.body).empty()) return Json::object();
  Result<Json> parsed = serde::parse_json(request.body, {.bytes_max = kControlBodyBytesMax});
  if (!parsed.ok()) return problem(Problem::bad_request, "Invalid JSON: " + parsed.error().message);
  if (parsed->is_null()) return Json::object();
  if (!parsed->is_object()) return problem(Problem::bad_request, "the body must be a JSON object");
  return parsed;
}

Result<int32_t> ProxyCall::index(std::string_view name) const {
  const std::optional<int64_t> number = parse_integer(request.param(name), 0, INT32_MAX);
  if (!number) return problem(Problem::not_found, std::string(name) + " must be a number");
  return static_cast<int32_t>(*number);
}

Result<client::ClusterView> ProxyCall::brokers() const {
  return session().metadata(std::vector<std::string>());
}

Result<client::TopicInfo> ProxyCall::topic() const {
  const std::string name = request.param("topic_name");
  TRY_ASSIGN(const client::ClusterView view, session().metadata(std::vector{name}));
  if (const client::TopicInfo* found = view.topic(name)) return *found;
  const ErrorCode code = view.topic_error(name);
  if (code != ErrorCode::none && code != ErrorCode::unknown_topic_or_partition) return code;
  return problem(Problem::missing_topic, "Topic not found.");
}

Result<client::PartitionInfo> ProxyCall::partition() const {
  TRY_ASSIGN(const int32_t id, index("partition_id"));
  TRY_ASSIGN(const client::TopicInfo info, topic());
  if (const client::PartitionInfo* found = info.partition(id)) return *found;
  return problem(version_of(request) == Version::v2 ? Problem::partition_not_found : Problem::not_found,
                 "Partition not found.");
}

Result<std::pair<int64_t, int64_t>> ProxyCall::offset_range() const {
  TRY_ASSIGN(const client::PartitionInfo info, partition());
  const client::TopicPartition where{request.param("topic_name"), info.id};
  const auto offset_at = [&](int64_t time) -> Result<int64_t> {
    TRY_ASSIGN(auto found, client::offsets_at(session(), {{where, time}}));
    TRY(Status(found[where].error));
    return found[where].offset;
  };
  TRY_ASSIGN(const int64_t first, offset_at(client::kEarliest));
  TRY_ASSIGN(const int64_t end, offset_at(client::kLatest));
  return std::pair(first, end);
}

Version version_of(const http::Request& request) {
  return request.path().starts_with("/v3/") ? Version::v3 : Version::v2;
}

http::Response json_response(const Json& body, int status) {
  return {status, serde::dump_json(body)};
}

void Routes::add(const char* method, const std::string& path, const char* summary,
                 Answer (*handler)(const ProxyCall&), std::vector<std::string> query) {
  const auto run = [&proxy = proxy_, handler](const http::Request& request) {
    const auto caller = proxy.admit(request);
    Answer answer = caller.ok() ? handler({proxy, request, *caller}) : caller.error();
    if (!answer.ok()) return response_of(answer.error(), version_of(request));
    if (version_of(request) == Version::v2) answer->content_type = kV2Type;
    return std::move(*answer);
  };
  table_.push_back(
      {.method = method, .path = path, .summary = summary, .blocking = run, .query = std::move(query)});
}

void Routes::add_deferred(const char* method, const std::string& path, const char* summary, Deferred handler,
                          std::vector<std::string> query) {
  const auto run = [&proxy = proxy_, handler](const http::ExchangePtr& exchange) {
    const auto refuse = [exchange](const Error& why) {
      exchange->respond(response_of(why, version_of(exchange->request())));
    };
    if (proxy.workers().queued() >= kQueuedRequestsMax)
      return refuse(problem(Problem::overloaded, "too many requests are waiting"));
    proxy.workers().run([&proxy, handler, exchange, refuse] {
      if (exchange->is_closed()) return;
      const http::Request& request = exchange->request();
      if (!request.body.empty() && proxy.unsent().exhausted())
        return refuse(problem(Problem::overloaded,
                              "too many records are waiting for the brokers (producer.buffer.memory)"));
      const auto caller = proxy.admit(request);
      const Status started = caller.ok() ? handler({proxy, request, *caller}, exchange) : caller.error();
      if (!started.ok()) refuse(started.error());
    });
  };
  table_.push_back(
      {.method = method, .path = path, .summary = summary, .deferred = run, .query = std::move(query)});
}

void Routes::add_streaming(const std::string& path, const char* summary,
                           void (*handler)(Proxy&, const http::ExchangePtr&)) {
  const auto run = [&proxy = proxy_, handler](const http::ExchangePtr& exchange) {
    handler(proxy, exchange);
  };
  table_.push_back(
      {.method = "POST", .path = path, .summary = summary, .deferred = run, .streams_body = true});
}

}  // namespace millrace::rest
