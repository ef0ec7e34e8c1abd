// One call that may block for long, such as a request to a KDC, for a caller on a loop. The caller polls for the result, and
// never waits for the thread, not even in the destructor.
#pragma once

#include <future>
#include <memory>
#include <optional>
#include <system_error>
#include <thread>

#include "base/result.h"

namespace millrace::io {

template <class T>
class BackgroundCall {
 public:
  /// `work` takes a std::stop_token, which says that this object is gone, and returns a Result<T>. It must own all that it uses.
  template <class Work>
  explicit BackgroundCall(Work work) {
    const auto promise = std::make_shared<std::promise<Result<T>>>();
    result_ = promise->get_future();
    try {
      std::thread([promise, work = std::move(work), stop = stop_.get_token()] {
        promise->set_value(work(stop));
      }).detach();
    } catch (const std::system_error&) {
      promise->set_value(Error(ErrorCode::limit_exceeded, "no further thread can be started"));
    }
  }
  BackgroundCall(const BackgroundCall&) = delete;
  BackgroundCall& operator=(const BackgroundCall&) = delete;
  ~BackgroundCall() { stop_.request_stop(); }

  /// Null while the call is running.
  const Result<T>* result() const {
    return result_.wait_for(std::chrono::seconds(0)) == std::future_status::ready ? &result_.get() : nullptr;
  }

 private:
  std::stop_source stop_;
  std::shared_future<Result<T>> result_;
};

}  // namespace millrace::io
