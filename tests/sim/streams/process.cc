#include "process.h"

#include <ucontext.h>

#include <bit>

namespace millrace::sim {

class Fiber final : public blocking::Thread {
 public:
  Fiber(Process& process, std::function<void()> work)
      : process_(process), site_(process.site_), work_(std::move(work)) {
    ASSERT(::getcontext(&context_) == 0);
    context_.uc_stack.ss_sp = stack_.get();
    context_.uc_stack.ss_size = kStackBytes;
    context_.uc_link = &scheduler_context_;
    const auto address = std::bit_cast<uint64_t>(this);  // makecontext() passes only ints
    ::makecontext(&context_, std::bit_cast<void (*)()>(&enter), 2, static_cast<uint32_t>(address >> 32),
                  static_cast<uint32_t>(address));
    wake();
  }

  ~Fiber() override {
    while (!ended_) site_.sleep(10);
  }

  /// Returns after `us`, or soon after wake().
  void sleep(int64_t us) {
    continue_at(site_.scheduler.now_us() + us);
    ASSERT(::swapcontext(&context_, &scheduler_context_) == 0);
  }

  /// The delay varies, so that the other threads sometimes get far ahead.
  void wake() {
    Dice& dice = process_.dice_;
    continue_at(site_.scheduler.now_us() + dice.between(5, dice.percent(3) ? 5'000 : 100));
  }

  /// After a pause in which it became due.
  void release() {
    due_us_ = INT64_MAX;
    wake();
  }

 private:
  static constexpr size_t kStackBytes = 120 << 10;
  static constexpr uint32_t kEventKind = 7;

  void run() {
    if (process_.paused_) return process_.held_.push_back(this);
    due_us_ = INT64_MAX;
    site_.running = this;
    ASSERT(::swapcontext(&scheduler_context_, &context_) == 0);
    site_.running = nullptr;
  }

  static void enter(uint32_t high, uint32_t low) {
    Fiber* const self = std::bit_cast<Fiber*>(uint64_t{high} << 32 | low);
    self->work_();
    self->ended_ = true;
  }

  void continue_at(int64_t time_us) {
    if (time_us >= due_us_) return;
    site_.scheduler.cancel(event_);
    due_us_ = time_us;
    event_ = site_.scheduler.at(time_us, kEventKind, [this] { run(); });
  }

  Process& process_;
  Site& site_;
  const std::function<void()> work_;
  const std::unique_ptr<char[]> stack_ = std::make_unique_for_overwrite<char[]>(kStackBytes);
  ucontext_t context_{};
  ucontext_t scheduler_context_{};
  Scheduler::EventId event_ = 0;
  int64_t due_us_ = INT64_MAX;
  bool ended_ = false;
};

namespace {

class FiberWakeup final : public blocking::Wakeup {
 public:
  explicit FiberWakeup(Site& site) : site_(site) {}

  void notify() override {
    notified_ = true;
    if (waiter_ != nullptr) waiter_->wake();
  }

  void wait(int64_t timeout_ms) override {
    // Also a call that need not wait takes time, so that a busy thread cannot stop the clock.
    waiter_ = site_.running;
    if (notified_ || timeout_ms <= 0) waiter_->wake();
    waiter_->sleep(std::max<int64_t>(timeout_ms, 1) * 1'000);
    waiter_ = nullptr;
    notified_ = false;
  }

 private:
  Site& site_;
  Fiber* waiter_ = nullptr;
  bool notified_ = false;
};

}  // namespace

void Site::sleep(int64_t ms) {
  ASSERT(running != nullptr);
  running->sleep(ms * 1'000);
}

Process::Process(Site& site, const std::string& name)
    : site_(site),
      dice_(site.seed, name),
      clock_(site.scheduler),
      loop_(site.scheduler, &clock_),
      host_(site.network.add_host(name, loop_)) {}

void Process::start(const io::Endpoint& bootstrap, std::function<void(blocking::Session&)> main) {
  client::ClientOptions options;
  options.bootstrap = {bootstrap};
  options.client_id = host_.name();
  options.connect_timeout_ms = 1'000;
  options.request_timeout_ms = options.call_timeout_ms = 15'000;  // as those of a SQL server
  options.unknown_topic_grace_ms = 100;
  main_ = start_thread("main", [this, options, main = std::move(main)] {
    {
      blocking::Session session(shared_from_this(), options);
      main(session);
    }
    ended_ = true;
  });
}

void Process::pause(bool network_too) {
  paused_ = true;
  if (network_too) loop_.pause();
}

void Process::resume() {
  paused_ = false;
  loop_.resume();
  for (Fiber* fiber : std::exchange(held_, {})) fiber->release();
}

std::unique_ptr<client::Client> Process::new_client(client::ClientOptions options) {
  return std::make_unique<client::Client>(loop_, host_, clock_, std::move(options));
}

std::unique_ptr<blocking::Wakeup> Process::new_wakeup() {
  return std::make_unique<FiberWakeup>(site_);
}

std::unique_ptr<blocking::Thread> Process::start_thread(const char*, std::function<void()> work) {
  return std::make_unique<Fiber>(*this, std::move(work));
}

}  // namespace millrace::sim
