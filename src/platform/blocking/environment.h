// What blocking code needs from the system besides a client's calls: threads, and a way to wait for each other. A
// Session has the real ones. The simulation of the streams runtime has its own, in virtual time.
#pragma once

#include <functional>
#include <memory>

#include "client/client.h"

namespace millrace::blocking {

/// Lets one thread sleep until another one has work for it. A notification before the wait is not lost.
class Wakeup {
 public:
  virtual ~Wakeup() = default;
  virtual void notify() = 0;
  /// Uses up the notification.
  virtual void wait(int64_t timeout_ms) = 0;
};

class Thread {
 public:
  /// Waits until the thread's function has returned.
  virtual ~Thread() = default;
};

/// Thread-safe.
class Environment {
 public:
  virtual ~Environment() = default;
  /// All clients of an environment run on one loop.
  virtual std::unique_ptr<client::Client> new_client(client::ClientOptions options) = 0;
  virtual std::unique_ptr<Wakeup> new_wakeup() = 0;
  /// `name` is for diagnosis: a literal of at most 15 characters. Throws std::system_error, like std::thread.
  virtual std::unique_ptr<Thread> start_thread(const char* name, std::function<void()> work) = 0;
  virtual Uuid new_uuid() = 0;
};

}  // namespace millrace::blocking
