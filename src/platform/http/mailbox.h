// The part of a server that other threads use. It may outlive the server. Thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>

#include "io/loop.h"

namespace millrace::http {

/// Runs work on another thread. False: too much is waiting, and the work is dropped.
using Offload = std::function<bool(std::function<void()>)>;

class Mailbox : public std::enable_shared_from_this<Mailbox> {
 public:
  explicit Mailbox(io::Loop& loop) : loop_(&loop) {}

  /// Runs `f` on the server's loop, unless close() comes first.
  void post(std::function<void()> f) {
    const std::lock_guard lock(mutex_);
    if (loop_ != nullptr) loop_->post(while_open(std::move(f)));
  }
  /// Wraps a function for the loop so that it does nothing after close().
  std::function<void()> while_open(std::function<void()> f) {
    return [self = shared_from_this(), wrapped = std::move(f)] {
      if (self->loop_ != nullptr) wrapped();
    };
  }
  /// On the loop.
  void close() {
    const std::lock_guard lock(mutex_);
    loop_ = nullptr;
  }

  /// Of all requests that exist. A handler may hold one after its client has gone.
  std::atomic<size_t> request_bytes{0};

 private:
  std::mutex mutex_;
  io::Loop* loop_;
};

}  // namespace millrace::http
