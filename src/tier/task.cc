#include "tier/task.h"

#include <algorithm>

namespace millrace::tier {
namespace {

struct SharedWork {
  std::function<Task<>(size_t)> work;
  size_t count = 0;
  size_t workers = 0;
  size_t next = 0;
  Status status{};
};

Task<> take_work(SharedWork& shared) {
  while (shared.status && shared.next < shared.count) {
    const Status status = co_await shared.work(shared.next++);
    if (shared.status) shared.status = status;
  }
  co_return {};
}

}  // namespace

Callback<> sleep_for(io::Loop& loop, int64_t ms) {
  return Callback<>([&loop, ms](const Done<void>& done) { loop.call_after(ms, [done] { done({}); }); });
}

// Each worker has a copy of `done`, and so keeps the frames of the caller alive.
Task<> for_each_at_once(size_t count, size_t at_once, std::function<Task<>(size_t)> work) {
  ASSERT(at_once > 0);
  if (count == 0) co_return {};
  SharedWork shared{std::move(work), count, std::min(count, at_once)};
  co_return co_await Callback<>([&shared](const Done<void>& done) {
    for (size_t left = shared.workers; left > 0; --left) {
      spawn(take_work(shared), [&shared, done](const Status&) {
        if (--shared.workers == 0) done(shared.status);
      });
    }
  });
}

}  // namespace millrace::tier
