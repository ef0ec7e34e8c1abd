#include "io/threaded_store.h"

namespace millrace::io {
namespace {

constexpr size_t kStoreWritersMax = 64;

}  // namespace

ThreadedStore::ThreadedStore(std::unique_ptr<BlockingStore> store, size_t readers_max)
    : store_(std::move(store)),
      readers_(readers_max, "store-get", WorkerPool::Priority::low),
      writers_(kStoreWritersMax, "store-put") {}

template <class T, class Request>
void ThreadedStore::run(WorkerPool& pool, Loop& home, Done<T> done, Request request) {
  pool.run([this, &home, done = std::move(done), request = std::move(request)]() mutable {
    if (stopped_) return;
    home.post([done = std::move(done), result = request()]() mutable { done(std::move(result)); });
  });
}

void ThreadedStore::put(std::string key, Payload content, Loop& home, Done<void> done) {
  run(writers_, home, std::move(done), [=, this] { return store_->put(key, content); });
}

void ThreadedStore::get(std::string key, uint64_t position, size_t size, Check check, Loop& home,
                        Done<Slice> done) {
  run(readers_, home, std::move(done), [=, this]() -> Result<Slice> {
    TRY_ASSIGN(Slice bytes, store_->get(key, position, size));
    if (check) TRY(check(bytes));
    return bytes;
  });
}

void ThreadedStore::list(std::string folder, std::string after, Loop& home, Done<ObjectListing> done) {
  run(writers_, home, std::move(done), [=, this] { return store_->list(folder, after); });
}

void ThreadedStore::remove(std::string key, Loop& home, Done<void> done) {
  run(writers_, home, std::move(done), [=, this] { return store_->remove(key); });
}

void ThreadedStore::stop() {
  stopped_ = true;
  store_->cancel();
  readers_.stop();
  writers_.stop();
}

}  // namespace millrace::io
