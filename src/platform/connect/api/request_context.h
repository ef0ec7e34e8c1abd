// What a client of another system needs from its caller. The S3 client needs no more, so the broker can use it, too.
#pragma once

#include <atomic>
#include <string_view>

#include "base/monitoring/trace.h"

namespace millrace::connect {

class RequestContext {
 public:
  virtual ~RequestContext() = default;

  /// The worker removes the connector's secrets from each line, as it does from errors and activities.
  virtual const Trace& trace() const = 0;
  virtual int64_t wall_ms() const = 0;
  /// Becomes true when the task must end. Pass it to HTTP requests; check it in long loops.
  virtual const std::atomic<bool>& stopping() const = 0;
  /// The pause of a task that repeats a request by itself. The status shows `words`, and the metrics show the waiting.
  virtual void wait_to_retry(std::string_view words, int64_t ms) = 0;
};

}  // namespace millrace::connect
