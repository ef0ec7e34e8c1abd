// API v2: the routes of consumer instances.
#include <re2/re2.h>

#include "base/strings/text.h"
#include "base/strings/topic_name.h"
#include "io/posix_random.h"
#include "platform/rest/members.h"
#include "platform/rest/routes.h"
#include "platform/serde/time/iso_time.h"

namespace millrace::rest {
namespace {

constexpr int64_t kReadWaitMsMax = 60'000;
constexpr size_t kInstanceNameBytesMax = 255;
constexpr int64_t kPatternBytesMax = 256 << 10;  // compiled

InstanceName instance_name(const ProxyCall& call) {
  return {call.request.principal.text, call.request.param("group"), call.request.param("instance")};
}

/// Makes a route's handler from one that needs the instance and the body.
template <Answer (*handler)(ConsumerInstance&, const Json&)>
Answer with_instance(const ProxyCall& call) {
  TRY_ASSIGN(const auto instance, call.proxy.instances().find(instance_name(call)));
  TRY_ASSIGN(const Json body, call.body());
  return handler(*instance, body);
}

Answer nothing_unless_failed(const Status& status) {
  TRY(status);
  return no_content();
}

Result<client::TopicPartition> partition_in(const Json& item) {
  TRY_ASSIGN(std::string topic, text_in(item, "topic"));
  if (topic.size() > kTopicNameMax) return ErrorCode::invalid_topic_exception;
  TRY_ASSIGN(const int64_t partition, integer_in(item, "partition", 0, INT32_MAX));
  return client::TopicPartition{std::move(topic), static_cast<int32_t>(partition)};
}

Result<std::set<client::TopicPartition>> partitions_in(const Json& body) {
  TRY_ASSIGN(const auto items, list_in(body, "partitions"));
  std::set<client::TopicPartition> out;
  for (const Json& item : items) {
    TRY_ASSIGN(const auto where, partition_in(item));
    out.insert(where);
  }
  return out;
}

Result<client::GroupOffsets> offsets_in(const Json& body) {
  TRY_ASSIGN(const auto items, list_in(body, "offsets"));
  client::GroupOffsets out;
  for (const Json& item : items) {
    TRY_ASSIGN(const auto where, partition_in(item));
    TRY_ASSIGN(out[where].offset, integer_in(item, "offset", -1, INT64_MAX - 1));
    TRY_ASSIGN(out[where].metadata, text_in(item, "metadata", ""));
  }
  return out;
}

Status override_config(const Json& body, InstanceConfig& config) {
  TRY_ASSIGN(const std::string name, text_in(body, "format", "binary"));
  const auto format = format_named(name);
  if (!format)
    return problem(Problem::consumer_config,
                   "format must be binary, json, string, avro, protobuf or jsonschema");
  config.format = *format;
  if (has_member(body, "auto.offset.reset")) {
    const auto start = start_named(serde::text_member(body, "auto.offset.reset"));
    if (!start)
      return problem(Problem::consumer_config, "auto.offset.reset must be earliest, latest or none");
    config.consumer.start = *start;
  }
  for (const char* key : {"enable.auto.commit", "auto.commit.enable"}) {
    TRY_ASSIGN(config.consumer.commit, flag_in(body, key, config.consumer.commit));
  }
  TRY_ASSIGN(config.read_wait_ms,
             integer_in(body, "consumer.request.timeout.ms", 0, INT32_MAX, config.read_wait_ms));
  return {};
}

Answer create_instance(const ProxyCall& call) {
  TRY_ASSIGN(const Json body, call.body());
  InstanceConfig config = call.proxy.config().instance;
  if (const Status read = override_config(body, config); !read.ok())
    return problem(Problem::consumer_config, "Invalid consumer configuration: " + read.error().message);
  Uuid random;
  io::PosixRandom().fill(random.bytes);
  InstanceName name = instance_name(call);
  TRY_ASSIGN(name.name,
             text_in(body, has_member(body, "id") ? "id" : "name", "rest-consumer-" + random.to_string()));
  if (name.name.empty() || name.name.size() > kInstanceNameBytesMax)
    return problem(Problem::consumer_config, "name must have 1 to 255 bytes");

  const auto token = std::make_shared<std::string>(call.request.credentials.secret);
  std::unique_ptr<blocking::Session> session = call.caller->open(token);
  TRY(call.proxy.instances().add(
      name, std::make_shared<ConsumerInstance>(std::move(session), token, call.proxy.workers(), name.group,
                                               config)));
  const std::string path =
      "/consumers/" + http::percent_encode(name.group) + "/instances/" + http::percent_encode(name.name);
  return json_response({{"instance_id", name.name}, {"base_uri", call.proxy.base_url(call.request) + path}});
}

Answer delete_instance(const ProxyCall& call) {
  TRY_ASSIGN(const auto instance, call.proxy.instances().find(instance_name(call)));
  (void)instance->unsubscribe();  // if the automatic commit fails, records are read again
  call.proxy.instances().remove(instance_name(call));
  return no_content();
}

Answer subscribe(ConsumerInstance& instance, const Json& body) {
  TRY_ASSIGN(const auto names, list_in(body, "topics"));
  std::set<std::string> topics;
  for (const Json& name : names) {
    const std::string topic = name.is_string() ? name.get<std::string>() : "";
    if (topic.empty() || topic.size() > kTopicNameMax)
      return problem(Problem::unprocessable, "topics must be a list of topic names");
    topics.insert(topic);
  }
  if (has_member(body, "topics") && !has_member(body, "topic_pattern"))
    return nothing_unless_failed(instance.subscribe(topics, nullptr));
  if (!topics.empty())
    return problem(Problem::illegal_state, "Illegal state: topics and topic_pattern exclude each other");
  if (!has_member(body, "topic_pattern"))
    return problem(Problem::unprocessable, "topics or topic_pattern must be set");
  TRY_ASSIGN(const std::string text, text_in(body, "topic_pattern"));
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(kPatternBytesMax);
  const auto pattern = std::make_shared<const RE2>(text, options);
  if (!pattern->ok()) return problem(Problem::unprocessable, "topic_pattern: " + pattern->error());
  return nothing_unless_failed(instance.subscribe(
      {}, [pattern](const std::string& topic) { return RE2::FullMatch(topic, *pattern); }));
}

Answer get_subscription(ConsumerInstance& instance, const Json&) {
  return json_response({{"topics", instance.subscription()}});
}

Answer unsubscribe(ConsumerInstance& instance, const Json&) {
  return nothing_unless_failed(instance.unsubscribe());
}

Answer assign(ConsumerInstance& instance, const Json& body) {
  TRY_ASSIGN(const auto partitions, partitions_in(body));
  return nothing_unless_failed(instance.assign(partitions));
}

Answer get_assignment(ConsumerInstance& instance, const Json&) {
  Json list = Json::array();
  for (const auto& where : instance.assignment())
    list.push_back({{"topic", where.topic}, {"partition", where.partition}});
  return json_response({{"partitions", list}});
}

Answer commit(ConsumerInstance& instance, const Json& body) {
  TRY_ASSIGN(client::GroupOffsets offsets, offsets_in(body));
  // A misspelled member must not commit everything.
  if (!body.empty() && !body.contains("offsets"))
    return problem(Problem::unprocessable, "offsets must be set");
  for (auto& [where, entry] : offsets)
    ++entry.offset;  // the request names the last record that was processed
  if (!offsets.empty() || !has_member(body, "offsets")) TRY(instance.commit(std::move(offsets)));
  return json_response(Json::array());
}

Answer get_committed(ConsumerInstance& instance, const Json& body) {
  TRY_ASSIGN(const auto wanted, partitions_in(body));
  TRY_ASSIGN(const auto committed, client::committed_of(instance.session(), instance.group()));
  Json list = Json::array();
  for (const auto& [where, entry] : committed) {
    if (entry.offset < 0 || (has_member(body, "partitions") && !wanted.contains(where))) continue;
    list.push_back({{"topic", where.topic},
                    {"partition", where.partition},
                    {"offset", entry.offset},
                    {"metadata", entry.metadata}});
  }
  return json_response({{"offsets", list}});
}

Answer seek(ConsumerInstance& instance, const Json& body) {
  TRY_ASSIGN(const client::GroupOffsets given, offsets_in(body));
  TRY_ASSIGN(const auto items, list_in(body, "timestamps"));
  Offsets times;
  for (const Json& item : items) {
    TRY_ASSIGN(const auto where, partition_in(item));
    TRY_ASSIGN(const std::string text, text_in(item, "timestamp"));
    times[where] = serde::parse_iso_time(text).value_or(-1);
    if (times[where] < 0)
      return problem(Problem::unprocessable, "timestamp must be a time such as 2026-11-21T13:45:00Z");
  }
  TRY_ASSIGN(Offsets offsets, instance.look_up(times));
  for (const auto& [where, entry] : given) {
    if (entry.offset < 0) return problem(Problem::unprocessable, "offset must not be negative");
    offsets.emplace(where, entry.offset);
  }
  return nothing_unless_failed(instance.seek(offsets));
}

template <int64_t kTime>
Answer seek_to(ConsumerInstance& instance, const Json& body) {
  TRY_ASSIGN(const auto named, partitions_in(body));
  Offsets times;
  for (const auto& where :
       named.empty() ? instance.assignment() : client::Partitions(named.begin(), named.end()))
    times[where] = kTime;
  TRY_ASSIGN(const Offsets offsets, instance.look_up(times));
  return nothing_unless_failed(instance.seek(offsets));
}

Status read_records(const ProxyCall& call, const http::ExchangePtr& exchange) {
  TRY_ASSIGN(const auto instance, call.proxy.instances().find(instance_name(call)));
  if (call.request.method != "GET") return problem(Problem::bad_request, "HEAD would discard records");
  const InstanceConfig& config = instance->config();
  const std::string type = media_type_of(config.format);
  if (!call.request.negotiate({type, kV2Type, "application/json"}))
    return problem(Problem::format_mismatch, "The records of this consumer instance have the type " + type);
  const auto wait_ms = parse_integer(call.request.query("timeout").value_or("-1"), -1, INT64_MAX);
  const auto bytes = parse_integer(call.request.query("max_bytes").value_or("-1"), -1, INT64_MAX);
  if (!wait_ms || !bytes) return problem(Problem::bad_request, "timeout and max_bytes must be numbers");
  instance->read(
      {.exchange = exchange,
       .caller = call.caller,
       .wait_ms = std::min(*wait_ms < 0 ? config.read_wait_ms : *wait_ms, kReadWaitMsMax),
       .bytes_max = static_cast<size_t>(std::min(*bytes > 0 ? *bytes : INT64_MAX, config.read_bytes_max))});
  return {};
}

}  // namespace

void add_v2_consumers(Routes& routes) {
  const std::string base = "/consumers/{group}/instances/{instance}";
  routes.add("POST", "/consumers/{group}", "Create a consumer instance", create_instance);
  routes.add("DELETE", base, "Delete a consumer instance", delete_instance);
  routes.add("POST", base + "/subscription", "Subscribe to topics", with_instance<subscribe>);
  routes.add("GET", base + "/subscription", "List the subscribed topics", with_instance<get_subscription>);
  routes.add("DELETE", base + "/subscription", "Unsubscribe", with_instance<unsubscribe>);
  routes.add("POST", base + "/assignments", "Assign partitions", with_instance<assign>);
  routes.add("GET", base + "/assignments", "List the assigned partitions", with_instance<get_assignment>);
  routes.add("POST", base + "/offsets", "Commit offsets", with_instance<commit>);
  routes.add("GET", base + "/offsets", "Get committed offsets", with_instance<get_committed>);
  routes.add("POST", base + "/positions", "Seek to offsets or times", with_instance<seek>);
  routes.add("POST", base + "/positions/beginning", "Seek to the beginning",
             with_instance<seek_to<client::kEarliest>>);
  routes.add("POST", base + "/positions/end", "Seek to the end", with_instance<seek_to<client::kLatest>>);
  routes.add_deferred("GET", base + "/records", "Read records", read_records, {"timeout", "max_bytes"});
}

}  // namespace millrace::rest
