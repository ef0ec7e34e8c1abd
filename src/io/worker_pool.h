// A small pool of threads that starts work in the order in which it was given. It begins with one thread, and
// adds another when work finds none idle. The thread that became idle last is woken first, so light work stays
// on one thread, whose memory is in the processor's cache.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace millrace::io {

class WorkerPool {
 public:
  /// A thread of low priority gets about a tenth of a core that another one wants, too.
  enum class Priority : bool { normal, low };

  WorkerPool(size_t threads_max, std::string name, Priority priority = Priority::normal);
  ~WorkerPool() { stop(); }

  /// Queues `work`. Thread-safe. Must not be called after stop().
  void run(std::function<void()> work);
  /// As run(), but after stop() returns false and leaves `work` untouched.
  bool offer(std::function<void()>& work);
  /// Finishes everything queued, including work that is queued meanwhile, then joins the threads. Must not be
  /// called from a thread of this pool.
  void stop();
  /// Number of work items that wait for a thread.
  size_t queued() const;

 private:
  struct Sleeper {
    std::condition_variable wake;
    bool idle = false;
  };

  void add_thread_locked();
  /// Releases `lock`.
  void queue(std::function<void()> work, std::unique_lock<std::mutex>& lock);
  void work(Sleeper& own);

  const size_t threads_max_;
  const std::string name_;
  const Priority priority_;
  mutable std::mutex mutex_;
  std::deque<Sleeper> sleepers_;  // one for each thread
  std::vector<Sleeper*> idle_;
  std::deque<std::function<void()>> queue_;
  bool stopping_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace millrace::io
