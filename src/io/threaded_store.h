// Makes an ObjectStore of a store whose calls block. It has threads of its own, so a store that hangs delays no work
// of the local disks. Its readers have a low priority, so that a consumer of old records leaves the processor to the loops.
#pragma once

#include <atomic>
#include <memory>

#include "io/object_store.h"
#include "io/worker_pool.h"

namespace millrace::io {

/// The requests of ObjectStore as blocking calls. Thread-safe.
class BlockingStore {
 public:
  virtual ~BlockingStore() = default;
  virtual Status put(const std::string& key, const Payload& content) = 0;
  virtual Result<Slice> get(const std::string& key, uint64_t position, size_t size) = 0;
  virtual Result<ObjectListing> list(const std::string& folder, const std::string& after) = 0;
  virtual Status remove(const std::string& key) = 0;
  /// Makes the running calls end soon.
  virtual void cancel() {}
};

class ThreadedStore final : public ObjectStore {
 public:
  ThreadedStore(std::unique_ptr<BlockingStore> store, size_t readers_max);
  ~ThreadedStore() override { stop(); }

  void put(std::string key, Payload content, Loop& home, Done<void> done) override;
  void get(std::string key, uint64_t position, size_t size, Check check, Loop& home,
           Done<Slice> done) override;
  void list(std::string folder, std::string after, Loop& home, Done<ObjectListing> done) override;
  void remove(std::string key, Loop& home, Done<void> done) override;
  /// Drops the requests that wait, and joins the threads. Call it after the loops have stopped.
  void stop();

 private:
  template <class T, class Request>
  void run(WorkerPool& pool, Loop& home, Done<T> done, Request request);

  const std::unique_ptr<BlockingStore> store_;
  std::atomic<bool> stopped_ = false;
  WorkerPool readers_;
  WorkerPool writers_;
};

}  // namespace millrace::io
