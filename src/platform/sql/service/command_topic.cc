#include "platform/sql/service/command_topic.h"

#include "client/admin/configs.h"
#include "client/admin/group_description.h"
#include "platform/sql/service/errors.h"
#include "platform/sql/service/topics.h"

namespace millrace::sql {

CommandTopic::CommandTopic(const ServiceConfig& config, blocking::Session& session,
                           const FunctionRegistry& functions, Trace trace,
                           std::function<void(StatePtr)> on_state)
    : config_(config),
      name_(config.command_topic()),
      session_(session),
      functions_(functions),
      trace_(std::move(trace)),
      on_state_(std::move(on_state)),
      // A retry needs no idempotence: the copy has a sequence that is taken.
      producer_(session, {.delivery_timeout_ms = 2 * session.timeout_ms(),
                          .request_timeout_ms = session.timeout_ms(),
                          .create_topics = false}),
      follower_(session, name_, events()) {}

blocking::TopicFollower::Events CommandTopic::events() {
  blocking::TopicFollower::Events out;
  out.on_batch = [this](const client::FetchedBatch& batch) {
    if (!state_.damage.empty()) return;
    has_records_ = true;
    for (const client::FetchedRecord& r : batch.records) {
      if (state_.fold(r.value ? as_text(*r.value) : "", functions_)) continue;
      if (uint64_t held_back = 0; skipped_.admit(session_.mono_ms(), held_back))
        trace_.warn("skipping offset {} of topic {}: it is not a command", r.offset, name_);
    }
    if (!state_.damage.empty()) trace_.error("cannot use the command topic {}. {}", name_, state_.damage);
    if (loaded_) publish();
  };
  out.on_caught_up = [this] {
    publish();
    loaded_ = true;
  };
  out.on_reset = [this] {
    trace_.warn("topic {} was created again or truncated; reading it from the start", name_);
    state_ = {};
    has_records_ = loaded_ = false;
    on_state_(nullptr);
  };
  out.on_error = [this](const Error& error) {
    if (error.code == ErrorCode::unknown_topic_or_partition && !has_records_) return publish();
    trace_.warn("cannot read topic {}: {} ({})", name_, error.message, error_name(error.code));
  };
  return out;
}

void CommandTopic::publish() {
  on_state_(std::make_shared<const ServiceState>(state_));
}

Status CommandTopic::sync() {
  const int64_t deadline_ms = session_.mono_ms() + session_.timeout_ms();
  Status synced = follower_.sync(session_.timeout_ms());
  // The follower reports the offsets before on_caught_up has replaced the state of a missing topic.
  while (synced.ok() && !loaded_)
    synced = session_.mono_ms() < deadline_ms ? session_.pause(5) : Error(ErrorCode::timed_out, "timed out");
  if (synced.ok() || (synced.code() == ErrorCode::unknown_topic_or_partition && !has_records_)) return {};
  return refusal(Refusal::not_ready,
                 fmt::format("Cannot read the command topic {}: {}", name_, synced.error().message));
}

Status CommandTopic::create() {
  TRY_ASSIGN(const client::ClusterView view, session_.metadata(std::vector<std::string>{name_}));
  const client::TopicInfo* existing = view.topic(name_);
  const std::map<std::string, std::string> keeps_all{
      {"cleanup.policy", "delete"}, {"retention.ms", "-1"}, {"retention.bytes", "-1"}};
  if (existing != nullptr) {
    const client::TopicPartition only{name_, 0};
    TRY_ASSIGN(auto starts, client::offsets_of_existing(session_, {{only, client::kEarliest}}));
    // New queries would get the ids of the lost ones, and with them their offsets and state.
    if (starts[only].offset > 0)
      return refusal(Refusal::degraded,
                     fmt::format("All commands were deleted from topic {}. Set another ksql.service.id and "
                                 "run the statements again.",
                                 name_));
    TRY_ASSIGN(const auto described, client::describe_configs(session_, {.topic = name_}));
    const auto fits = [&](const auto& c) {
      return !keeps_all.contains(c.name) || c.value == keeps_all.at(c.name);
    };
    if (existing->partitions.size() == 1 && std::ranges::all_of(described.configs, fits)) return {};
    return refusal(
        Refusal::degraded,
        fmt::format("The empty topic {} has several partitions or limited retention. Delete it.", name_));
  }
  const auto replicas =
      static_cast<int16_t>(std::min<int64_t>(config_.command_replicas, std::ssize(view.brokers())));
  client::NewTopic topic{name_, 1, replicas, keeps_all};
  topic.configs.insert({{"unclean.leader.election.enable", "false"},
                        {"min.insync.replicas", replicas >= 3 ? "2" : "1"},
                        {"max.message.bytes", std::to_string(4 << 20)}});
  return ensure_topic(session_, topic);
}

Status CommandTopic::append(const StoredCommand& command) {
  if (command.sequence == 0) TRY(create());
  const std::string value = command.encode();
  client::ProducerRecord entry;
  entry.topic = name_;
  entry.partition = 0;
  entry.key.emplace(command.id.begin(), command.id.end());
  entry.value.emplace(value.begin(), value.end());
  const Result<client::Delivery> sent = producer_.send(entry);
  if (sent.code() == ErrorCode::message_too_large) return bad_statement("The statement is too long.");
  const Status read =
      sent.ok() ? follower_.wait_for(0, sent->offset + 1, session_.timeout_ms()) : Status(sent.error());
  if (read.ok()) return {};
  return Error(ErrorCode::timed_out,
               fmt::format("The statement may or may not take effect: topic {} did not confirm it ({}).",
                           name_, error_name(read.code())));
}

}  // namespace millrace::sql
