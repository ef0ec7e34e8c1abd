#include "platform/service/state_topic.h"

#include <algorithm>

#include "client/admin/cluster/cluster_state.h"
#include "client/admin/topics/configs.h"
#include "client/admin/topics/records.h"
#include "client/admin/topics/topics.h"

namespace millrace::service {

StateTopic::StateTopic(blocking::Session& session, StateTopicOptions options, Trace trace, Fold fold)
    : session_(session),
      options_(std::move(options)),
      trace_(std::move(trace)),
      fold_(std::move(fold)),
      producer_(session, {.delivery_timeout_ms = 2 * session.timeout_ms(),
                          .request_timeout_ms = session.timeout_ms(),
                          .create_topics = false}),
      follower_(session, options_.name, events()) {}

blocking::TopicFollower::Events StateTopic::events() {
  blocking::TopicFollower::Events out;
  out.on_batch = [this](const client::FetchedBatch& batch) {
    has_records_ = true;
    last_error_ = ErrorCode::none;
    fold_.apply(batch);
    if (loaded_) fold_.publish();
  };
  out.on_caught_up = [this] {
    fold_.publish();
    loaded_ = true;
    last_error_ = ErrorCode::none;
    if (fold_.caught_up) fold_.caught_up();
  };
  out.on_reset = [this] {
    trace_.warn("topic {} was created again or truncated; reading it from the start", name());
    loaded_ = false;
    if (!options_.recreates) has_records_ = false;
    fold_.reset();
  };
  out.on_error = [this](const Error& error) { on_error(error); };
  return out;
}

void StateTopic::on_error(const Error& error) {
  const bool missing = error.code == ErrorCode::unknown_topic_or_partition;
  if (missing && !has_records_) return fold_.publish();
  last_error_ = error.code;
  trace_.warn("cannot read topic {}: {} ({})", name(), error.message, error_name(error.code));
  // At once, so that the loss is recorded before an instance that remembers nothing creates the topic and uses it.
  if (missing && options_.recreates) (void)create();  // the next error tries again
}

void StateTopic::skip(int64_t offset, std::string_view why) {
  if (uint64_t held_back = 0; skipped_.admit(session_.mono_ms(), held_back))
    trace_.warn("skipping offset {} of topic {}: {}", offset, name(), why);
}

void StateTopic::restart() {
  loaded_ = false;
  follower_.restart();
}

std::string StateTopic::loading_reason() const {
  const ErrorCode error = last_error_;
  if (error == ErrorCode::none) return fmt::format("topic {} is being read", name());
  return fmt::format("topic {} has not been read yet; the last error was {}", name(), error_name(error));
}

Status StateTopic::create() {
  TRY_ASSIGN(const client::ClusterView view, session_.metadata(std::vector{name()}));
  // Brokers that are down count, or a topic that is created during a restart would keep too few replicas.
  // Older releases of Kafka do not list them.
  const auto registered = client::read_brokers(session_);
  if (!registered.ok() && client::is_transient(registered.code())) return registered.error();
  const int64_t brokers = registered.ok() ? std::ssize(*registered) : std::ssize(view.brokers());
  const auto replicas = static_cast<int16_t>(std::min<int64_t>(options_.replication_factor, brokers));
  // An insertion does not replace a key, so the required settings win, and the defaults come last.
  client::NewTopic topic{name(), options_.keyed_partitions.value_or(1), replicas, options_.required};
  topic.configs.insert(options_.configs.begin(), options_.configs.end());
  topic.configs.emplace("unclean.leader.election.enable", "false");
  topic.configs.emplace("min.insync.replicas", replicas >= 3 ? "2" : "1");
  const Status created = client::create_topic(session_, topic);
  if (created.ok()) trace_.info("created topic {} with replication factor {}", name(), replicas);
  return created.code() == ErrorCode::topic_already_exists ? Status() : created;
}

Result<bool> StateTopic::is_safe() {
  TRY_ASSIGN(const client::TopicInfo topic, session_.topic(name()));
  std::vector<std::string> keys;
  for (const auto& [key, value] : options_.required) keys.push_back(key);
  TRY_ASSIGN(const auto described, client::describe_configs(session_, {.topic = name()}, keys));
  const auto holds = [&](const auto& wanted) {
    return std::ranges::any_of(
        described.configs, [&](const auto& c) { return c.name == wanted.first && c.value == wanted.second; });
  };
  return (options_.keyed_partitions || topic.partitions.size() == 1) &&
         std::ranges::all_of(options_.required, holds);
}

Result<int64_t> StateTopic::offset(int64_t which) {
  return client::log_offset(session_, {name(), 0}, which);
}

// The follower reports its offsets before on_caught_up has published the state that has them.
Status StateTopic::await_loaded(int64_t deadline_ms) {
  while (!loaded_) {
    if (session_.mono_ms() >= deadline_ms) return Error(ErrorCode::timed_out, loading_reason());
    TRY(session_.pause(5));
  }
  return {};
}

Status StateTopic::sync(int64_t timeout_ms) {
  const int64_t deadline_ms = session_.mono_ms() + timeout_ms;
  const Status synced = follower_.sync(timeout_ms);
  if (synced.code() == ErrorCode::unknown_topic_or_partition && !has_records_) return {};
  return synced.ok() ? await_loaded(deadline_ms) : synced;
}

Status StateTopic::wait_for(int64_t next_offset, int32_t partition) {
  const int64_t deadline_ms = session_.mono_ms() + session_.timeout_ms();
  TRY(follower_.wait_for(partition, next_offset, session_.timeout_ms()));
  return await_loaded(deadline_ms);
}

Status StateTopic::append(std::string_view key, std::optional<std::string_view> value) {
  return append(std::array{Entry{key, value}});
}

Status StateTopic::append(std::span<const Entry> entries) {
  std::vector<client::ProducerRecord> records;
  for (const auto& [key, value] : entries) {
    client::ProducerRecord& record = records.emplace_back();
    record.topic = name();
    if (!options_.keyed_partitions) record.partition = 0;
    record.key.emplace(key.begin(), key.end());
    if (value) record.value.emplace(value->begin(), value->end());
  }
  for (const Result<client::Delivery>& sent : producer_.send(records)) {
    if (!sent.ok()) return sent.error();
    TRY(wait_for(sent->offset + 1, sent->partition));
  }
  return {};
}

}  // namespace millrace::service
