// A small pool of threads that starts work in the order in which it was given.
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
  WorkerPool(size_t threads, const std::string& name);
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
  void work();

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<std::function<void()>> queue_;
  bool stopping_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace millrace::io
