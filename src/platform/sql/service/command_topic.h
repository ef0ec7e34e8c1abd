// Follows the command topic and appends to it. The first command creates the topic. Thread-safe.
#pragma once

#include "base/trace.h"
#include "platform/blocking/producer.h"
#include "platform/blocking/topic_follower.h"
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
  void stop() { follower_.stop(); }

 private:
  blocking::TopicFollower::Events events();
  void publish();
  Status create();

  const ServiceConfig& config_;
  const std::string name_;
  blocking::Session& session_;
  const FunctionRegistry& functions_;
  const Trace trace_;
  const std::function<void(StatePtr)> on_state_;
  blocking::Producer producer_;
  std::atomic<bool> has_records_{false};
  std::atomic<bool> loaded_{false};
  // Of the follower's thread.
  ServiceState state_;
  TraceLimit skipped_{10, 60'000};
  blocking::TopicFollower follower_;
};

}  // namespace millrace::sql
