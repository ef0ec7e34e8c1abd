// Counts the requests to an object store, for which its provider charges, and their bytes and failures. It also knows how long
// they have been running, because a folder on a network file system can hang without ever failing.
#pragma once

#include <array>
#include <atomic>

#include "base/monitoring/metrics.h"
#include "io/clock.h"
#include "io/object_store.h"

namespace millrace::broker {

class MeteredStore final : public io::ObjectStore {
 public:
  MeteredStore(io::ObjectStore& store, const io::Clock& clock, MetricsRegistry& metrics)
      : store_(store),
        clock_(clock),
        puts_(metrics, "put"),
        gets_(metrics, "get"),
        lists_(metrics, "list"),
        removals_(metrics, "delete") {}

  void put(std::string key, Payload content, io::Loop& home, Done<void> done) override {
    done = track(puts_, content.size(), std::move(done));
    store_.put(std::move(key), std::move(content), home, std::move(done));
  }
  void get(std::string key, uint64_t position, size_t size, Check check, io::Loop& home,
           Done<Slice> done) override {
    store_.get(std::move(key), position, size, std::move(check), home, track(gets_, size, std::move(done)));
  }
  void list(std::string folder, std::string after, io::Loop& home, Done<io::ObjectListing> done) override {
    store_.list(std::move(folder), std::move(after), home, track(lists_, 0, std::move(done)));
  }
  void remove(std::string key, io::Loop& home, Done<void> done) override {
    store_.remove(std::move(key), home, track(removals_, 0, std::move(done)));
  }

  /// Call it regularly, on the control loop. Closes the group that new requests join, once the group before it has ended.
  void step() {
    if (running_[closed_group()] > 0) return;
    open_group_ = closed_group();
    closed_ms_ = clock_.now().mono_ms;
  }
  /// Some request has been running for at least this long; 0 if none is known. On the control loop.
  int64_t longest_wait_ms() const {
    return running_[closed_group()] > 0 ? clock_.now().mono_ms - closed_ms_ : 0;
  }

 private:
  struct Meter {
    Meter(MetricsRegistry& metrics, const std::string& kind)
        : requests(metrics.counter("millrace_tier_requests_total", "Requests to the object store.",
                                   {{"request", kind}})),
          errors(metrics.counter("millrace_tier_request_errors_total", "Failed requests to the object store.",
                                 {{"request", kind}})),
          bytes(metrics.counter("millrace_tier_request_bytes_total",
                                "Bytes written to or read from the object store.", {{"request", kind}})) {}

    Counter& requests;
    Counter& errors;
    Counter& bytes;
  };

  template <class T>
  Done<T> track(Meter& meter, size_t size, Done<T> done) {
    meter.requests.add();
    std::atomic<int64_t>& running = running_[open_group_];
    ++running;
    return [&meter, &running, size, done = std::move(done)](Result<T> result) {
      --running;
      result ? meter.bytes.add(size) : meter.errors.add();
      done(std::move(result));
    };
  }
  size_t closed_group() const { return 1 - open_group_; }

  io::ObjectStore& store_;
  const io::Clock& clock_;
  Meter puts_, gets_, lists_, removals_;
  // Requests come from all loops, so they are counted in two groups instead of being listed under a lock.
  std::array<std::atomic<int64_t>, 2> running_{};
  std::atomic<size_t> open_group_ = 0;
  int64_t closed_ms_ = 0;  // monotonic
};

}  // namespace millrace::broker
