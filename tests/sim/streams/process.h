// A simulated process that runs blocking code: a blocking::Environment whose threads are fibers. A fiber runs until
// it waits, and continues as an event of the scheduler. So the order of all threads follows from the seed.
//
// A fiber must not wait while it holds a mutex that another fiber of the run locks.
#pragma once

#include <vector>

#include "platform/blocking/session.h"
#include "sim/world/network.h"

namespace millrace::sim {

class Fiber;

/// What the processes of one run share.
struct Site {
  explicit Site(uint64_t seed_) : seed(seed_), network(scheduler, Dice(seed_, "network")) {}
  /// Suspends the running fiber.
  void sleep(int64_t ms);

  const uint64_t seed;
  Scheduler scheduler;
  SimNetwork network;
  Fiber* running = nullptr;
};

/// Must live until the scheduler is cleared.
class Process final : public blocking::Environment, public std::enable_shared_from_this<Process> {
 public:
  Process(Site& site, const std::string& name);

  /// Runs `main` on a new fiber, with a session for the broker at `bootstrap`.
  void start(const io::Endpoint& bootstrap, std::function<void(blocking::Session&)> main);
  bool ended() const { return ended_; }
  SimHost& host() { return host_; }
  /// No fiber runs until resume(). With `network_too`, as after SIGSTOP, neither does the client's loop.
  void pause(bool network_too);
  void resume();

  std::unique_ptr<client::Client> new_client(client::ClientOptions options) override;
  std::unique_ptr<blocking::Wakeup> new_wakeup() override;
  std::unique_ptr<blocking::Thread> start_thread(const char* name, std::function<void()> work) override;
  Uuid new_uuid() override { return NodeRandom(Dice(dice_.next())).uuid(); }

 private:
  friend class Fiber;

  Site& site_;
  Dice dice_;
  NodeClock clock_;
  NodeLoop loop_;
  SimHost& host_;
  bool paused_ = false;
  std::vector<Fiber*> held_;  // became runnable during a pause
  bool ended_ = false;
  std::unique_ptr<blocking::Thread> main_;
};

}  // namespace millrace::sim
