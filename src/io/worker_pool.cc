#include "io/worker_pool.h"

#include <pthread.h>
#include <sched.h>
#include <unistd.h>

#include <system_error>
#include <tuple>
#include <utility>

#include "base/assert.h"

namespace millrace::io {
namespace {

constexpr size_t kThreadNameMax = 15;  // the kernel's limit

// On Linux both calls concern only the calling thread. A thread of the class "batch" interrupts no other one when it wakes up.
void lower_own_priority() {
  constexpr int kNiceness = 10;
  const sched_param unused{};
  (void)::sched_setscheduler(0, SCHED_BATCH, &unused);
  std::ignore = ::nice(kNiceness);
}

}  // namespace

WorkerPool::WorkerPool(size_t threads_max, std::string name, Priority priority)
    : threads_max_(threads_max), name_(std::move(name)), priority_(priority) {
  const std::lock_guard lock(mutex_);
  add_thread_locked();
}

void WorkerPool::add_thread_locked() {
  const std::string own = (name_ + "-" + std::to_string(threads_.size())).substr(0, kThreadNameMax);
  if (sleepers_.size() == threads_.size()) sleepers_.emplace_back();
  threads_.emplace_back([this, &sleeper = sleepers_.back()] { work(sleeper); });
  (void)::pthread_setname_np(threads_.back().native_handle(), own.c_str());
}

void WorkerPool::queue(std::function<void()> work, std::unique_lock<std::mutex>& lock) {
  queue_.push_back(std::move(work));
  if (!idle_.empty()) {
    Sleeper& sleeper = *idle_.back();
    idle_.pop_back();
    sleeper.idle = false;
    lock.unlock();
    return sleeper.wake.notify_one();
  }
  try {
    if (!stopping_ && threads_.size() < threads_max_) add_thread_locked();
  } catch (const std::system_error&) {  // NOLINT(bugprone-empty-catch)
    // The process may have no more threads: the work waits for one of the others.
  }
  lock.unlock();
}

void WorkerPool::run(std::function<void()> work) {
  std::unique_lock lock(mutex_);
  ASSERT(!threads_.empty());
  queue(std::move(work), lock);
}

bool WorkerPool::offer(std::function<void()>& work) {
  std::unique_lock lock(mutex_);
  if (stopping_) return false;
  queue(std::move(work), lock);
  return true;
}

void WorkerPool::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    for (Sleeper* sleeper : std::exchange(idle_, {})) {
      sleeper->idle = false;
      sleeper->wake.notify_one();
    }
  }
  for (std::thread& t : threads_) {
    if (t.joinable()) t.join();
  }
  const std::lock_guard lock(mutex_);
  threads_.clear();
  ASSERT(queue_.empty());
}

size_t WorkerPool::queued() const {
  const std::lock_guard lock(mutex_);
  return queue_.size();
}

void WorkerPool::work(Sleeper& own) {
  if (priority_ == Priority::low) lower_own_priority();
  std::unique_lock lock(mutex_);
  for (;;) {
    while (queue_.empty()) {
      if (stopping_) return;
      own.idle = true;
      idle_.push_back(&own);
      own.wake.wait(lock, [&] { return !own.idle; });
    }
    std::function<void()> next = std::move(queue_.front());
    queue_.pop_front();
    lock.unlock();
    next();
    next = nullptr;  // destroys what it captured before the lock is taken
    lock.lock();
  }
}

}  // namespace millrace::io
