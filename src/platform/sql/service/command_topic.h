// Follows the command topic and appends to it. The first command creates the topic. Thread-safe.
#pragma once

#include "platform/service/state_topic.h"
#include "platform/sql/service/service_config.h"
#include "platform/sql/service/service_state.h"

namespace millrace::sql {

class CommandTopic {
 public:
  /// `on_state` gets each new state once the topic has been read to its end, and null when reading restarts.
  CommandTopic(const ServiceConfig& config, blocking::Session& session, const FunctionRegistry& functions,
               Trace trace, std::function<void(StatePtr)> on_state);

  /// Waits until `on_state` has seen every command that any server has acknowledged.
  Status sync();
  /// Waits until `on_state` has seen the record. After timed_out the command may still take effect.
  Status append(const StoredCommand& command);
  void stop() { topic_.stop(); }
  bool is_deleted() const { return topic_.is_deleted(); }
  std::string loading_reason() const { return topic_.loading_reason(); }

 private:
  void apply(const client::FetchedBatch& batch);
  Status prepare_first_command();

  blocking::Session& session_;
  const FunctionRegistry& functions_;
  const Trace trace_;
  const std::function<void(StatePtr)> on_state_;
  ServiceState state_;  // on the follower's thread
  service::StateTopic topic_;
};

}  // namespace millrace::sql
