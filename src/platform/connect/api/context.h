// What the worker gives to the connector, the converters and the transforms of one task. All of them run on the
// task's thread.
#pragma once

#include <atomic>

#include "base/monitoring/trace.h"
#include "base/result.h"
#include "platform/connect/api/request_context.h"
#include "platform/connect/api/schemas.h"
#include "platform/service/budget.h"

namespace millrace::http {
struct ClientConfig;
}

namespace millrace::connect {

/// For a failure that may pass, such as a lost connection, a deadlock or HTTP 429. A plug-in need not retry or
/// reconnect: the worker shows the message in the status, destroys the task, and after a pause makes a new one
/// that continues at the stored offsets.
inline Error unavailable(std::string message) {
  return Error(ErrorCode::closed, std::move(message));
}
/// True for unavailable(), for a timeout, and for the retriable errors of brokers. Any other error fails the task.
inline bool is_transient(const Error& error) {
  return error.code == ErrorCode::closed || error.code == ErrorCode::timed_out || is_retriable(error.code);
}

class Context : public RequestContext {
 public:
  virtual const std::string& connector() const = 0;
  /// From 0 to task_count() - 1. All tasks get the same settings and divide the work by this number.
  virtual int32_t task() const = 0;
  virtual int32_t task_count() const = 0;
  virtual Schemas& schemas() = 0;

  /// Says in the status what the task is doing or waiting for: "reading table orders". Cheap.
  virtual void set_activity(std::string_view words) = 0;
  /// Whether a table, file or topic that the settings name is missing. The task then counts as waiting.
  virtual void set_lacks_input(bool /*lacks*/) {}
  /// Returns early if the task must end.
  virtual void sleep(int64_t ms) = 0;
  void wait_to_retry(std::string_view words, int64_t ms) override {
    set_activity(words);
    sleep(ms);
  }

  /// The path to open for a path in the settings. Errors: permission_denied (the worker's `allowed.paths` do not
  /// contain it; the message says what to do).
  virtual Result<std::string> allowed_path(std::string_view path) const = 0;
  /// The worker's own login and TLS settings if `urls` is the address of its schema registry; otherwise null.
  virtual const http::ClientConfig* registry_login(std::string_view /*urls*/) const { return nullptr; }
  /// For what sinks keep between calls, shared by all tasks of the worker. A task that finds it exhausted must
  /// write out what it holds.
  virtual service::Budget& memory() = 0;
};

}  // namespace millrace::connect
