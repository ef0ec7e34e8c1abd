#include "platform/sql/service/command_topic.h"

#include "client/admin/topics/topics.h"
#include "client/offsets.h"
#include "platform/sql/service/errors.h"

namespace millrace::sql {
namespace {

service::StateTopicOptions command_topic_options(const ServiceConfig& config) {
  return {.name = config.command_topic(),
          .replication_factor = config.command_replicas,
          .required = {{"cleanup.policy", "delete"}, {"retention.ms", "-1"}, {"retention.bytes", "-1"}},
          .configs = {{"max.message.bytes", std::to_string(4 << 20)}}};
}

}  // namespace

CommandTopic::CommandTopic(const ServiceConfig& config, blocking::Session& session,
                           const FunctionRegistry& functions, Trace trace,
                           std::function<void(StatePtr)> on_state)
    : session_(session),
      functions_(functions),
      trace_(std::move(trace)),
      on_state_(std::move(on_state)),
      topic_(session, command_topic_options(config), trace_,
             {.apply = [this](const client::FetchedBatch& batch) { apply(batch); },
              .publish = [this] { on_state_(std::make_shared<const ServiceState>(state_)); },
              .reset =
                  [this] {
                    state_ = {};
                    on_state_(nullptr);
                  }}) {}

void CommandTopic::apply(const client::FetchedBatch& batch) {
  if (!state_.damage.empty()) return;
  for (const client::FetchedRecord& r : batch.records) {
    if (!state_.fold(r.value ? as_text(*r.value) : "", functions_))
      topic_.skip(r.offset, "it is not a command");
  }
  if (!state_.damage.empty())
    trace_.error("cannot use the command topic {}. {}", topic_.name(), state_.damage);
}

Status CommandTopic::sync() {
  const Status synced = topic_.sync(session_.timeout_ms());
  if (synced.ok()) return {};
  return refusal(Refusal::not_ready,
                 fmt::format("Cannot read the command topic {}: {}", topic_.name(), synced.error().message));
}

Status CommandTopic::prepare_first_command() {
  const std::string& name = topic_.name();
  TRY_ASSIGN(const client::ClusterView view, session_.metadata(std::vector{name}));
  if (view.topic(name) == nullptr) {
    if (const Status created = topic_.create(); !created.ok())
      return Error(created.code(), fmt::format("Cannot create the topic '{}': {} ({})", name,
                                               created.error().message, error_name(created.code())));
    return client::await_topic(session_, name);
  }
  TRY_ASSIGN(const int64_t start, topic_.offset(client::kEarliest));
  // New queries would get the ids of the lost ones, and with them their offsets and state.
  if (start > 0)
    return refusal(Refusal::degraded, fmt::format("All commands were deleted from topic {}. Set another "
                                                  "ksql.service.id and run the statements again.",
                                                  name));
  TRY_ASSIGN(const bool safe, topic_.is_safe());
  if (safe) return {};
  return refusal(
      Refusal::degraded,
      fmt::format("The empty topic {} has several partitions or limited retention. Delete it.", name));
}

Status CommandTopic::append(const StoredCommand& command) {
  if (command.sequence == 0) TRY(prepare_first_command());
  // A second copy does no harm: its sequence is taken.
  const Status read = topic_.append(command.id, command.encode());
  if (read.ok()) return {};
  if (read.code() == ErrorCode::message_too_large) return bad_statement("The statement is too long.");
  return Error(ErrorCode::timed_out,
               fmt::format("The statement may or may not take effect: topic {} did not confirm it ({}).",
                           topic_.name(), error_name(read.code())));
}

}  // namespace millrace::sql
