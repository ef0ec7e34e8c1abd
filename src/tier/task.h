// Coroutines for background jobs. A Task runs on one loop, begins when it is awaited or spawned, and ends with a Result:
//
//   Task<> store_all(Store store, std::vector<NewObject> objects) {
//     for (NewObject& object : objects) CO_TRY(co_await store.put(object.key, std::move(object.content)));
//     co_return {};
//   }
//
// The callback for which a job waits owns all its frames. If a loop ends and drops that callback, they are destroyed, perhaps
// after the broker. So a local variable must not use the broker in its destructor. A parameter may be a reference only if the
// caller awaits the task at once, or if its target outlives the loop's work.
#pragma once

#include <coroutine>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/result.h"
#include "io/disk.h"
#include "io/loop.h"

namespace millrace::tier {

template <class T>
using Done = std::function<void(Result<T>)>;

/// Owns the outermost frame of a job, which owns the others.
struct TaskFrames {
  TaskFrames() = default;
  TaskFrames(const TaskFrames&) = delete;
  TaskFrames& operator=(const TaskFrames&) = delete;
  ~TaskFrames() { outermost.destroy(); }

  std::coroutine_handle<> outermost;
};

template <class T = void>
class [[nodiscard]] Task {
 public:
  struct promise_type {
    std::weak_ptr<TaskFrames> frames;
    std::coroutine_handle<> caller = std::noop_coroutine();
    std::optional<Result<T>> result;

    struct ResumeCaller : std::suspend_always {
      std::coroutine_handle<> await_suspend(std::coroutine_handle<promise_type> self) const noexcept {
        return self.promise().caller;
      }
    };

    Task get_return_object() { return Task(std::coroutine_handle<promise_type>::from_promise(*this)); }
    std::suspend_always initial_suspend() const { return {}; }
    ResumeCaller final_suspend() const noexcept { return {}; }
    void return_value(Result<T> value) { result.emplace(std::move(value)); }
    void unhandled_exception() const { ASSERT(false); }
  };

  Task(Task&& other) noexcept : frame_(std::exchange(other.frame_, nullptr)) {}
  Task& operator=(Task&&) = delete;
  ~Task() {
    if (frame_) frame_.destroy();
  }

  bool await_ready() const { return false; }
  // A task that ends at once returns here, so that a loop over such tasks needs no tail calls to keep its stack small.
  template <class Promise>
  bool await_suspend(std::coroutine_handle<Promise> caller) {
    frame_.promise().frames = caller.promise().frames;
    frame_.resume();
    frame_.promise().caller = caller;
    return !frame_.done();
  }
  Result<T> await_resume() { return std::move(*frame_.promise().result); }

  /// Runs the task up to its first wait. Its result is dropped.
  void spawn() && {
    const auto frames = std::make_shared<TaskFrames>();
    frame_.promise().frames = frames;
    frames->outermost = std::exchange(frame_, nullptr);
    frames->outermost.resume();
  }

 private:
  explicit Task(std::coroutine_handle<promise_type> frame) : frame_(frame) {}

  std::coroutine_handle<promise_type> frame_;
};

/// Awaits a function that takes a callback. It must call that at most once, on the task's loop, and may do so before it returns.
template <class T = void>
class [[nodiscard]] Callback {
 public:
  explicit Callback(std::function<void(Done<T>)> start) : start_(std::move(start)) {}

  bool await_ready() const { return false; }
  template <class Promise>
  bool await_suspend(std::coroutine_handle<Promise> caller) {
    start_([this, frames = caller.promise().frames.lock()](Result<T> result) {
      ASSERT(!result_);
      const std::shared_ptr<TaskFrames> running = frames;  // the task may drop this callback
      result_.emplace(std::move(result));
      if (caller_) caller_.resume();
    });
    caller_ = caller;
    return !result_;
  }
  Result<T> await_resume() { return std::move(*result_); }

 private:
  std::function<void(Done<T>)> start_;
  std::coroutine_handle<> caller_;
  std::optional<Result<T>> result_;
};

/// Runs `task`, and passes its result to `done`, perhaps before this function returns.
template <class T>
void spawn(Task<T> task, std::type_identity_t<Done<T>> done) {
  [](Task<T> inner, Done<T> then) -> Task<> {
    then(co_await inner);
    co_return {};
  }(std::move(task), std::move(done))
                                         .spawn();
}

/// Runs `work` on a thread of `disk`, so it must own what it uses.
template <class T>
Callback<T> run_on_disk(io::Disk& disk, io::Loop& loop, std::function<Result<T>()> work) {
  return Callback<T>([&disk, &loop, work = std::move(work)](const Done<T>& done) {
    const auto result = std::make_shared<Result<T>>(ErrorCode::unknown_server_error);
    disk.run(loop, [result, work] { *result = work(); }, [result, done] { done(std::move(*result)); });
  });
}

/// Never fails.
Callback<> sleep_for(io::Loop& loop, int64_t ms);

/// Runs `work(0)` to `work(count - 1)`, up to `at_once` of them at a time. After an error it begins no more, waits for the
/// others, and returns that error.
Task<> for_each_at_once(size_t count, size_t at_once, std::function<Task<>(size_t)> work);

}  // namespace millrace::tier

/// TRY and TRY_ASSIGN (base/result.h) for a Task.
#define CO_TRY(expression)                                        \
  do {                                                            \
    auto try_result_ = (expression);                              \
    if (!try_result_.ok()) co_return try_result_.release_error(); \
  } while (false)
#define CO_TRY_ASSIGN(declaration, expression) \
  CO_TRY_ASSIGN_(MILLRACE_CONCAT(try_result_, __LINE__), declaration, expression)
#define CO_TRY_ASSIGN_(temporary, declaration, expression)  \
  auto temporary = (expression);                            \
  if (!temporary.ok()) co_return temporary.release_error(); \
  declaration = std::move(temporary).value()
