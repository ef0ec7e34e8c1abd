// Counts the requests to an object store, for which its provider charges, and their bytes and failures.
#pragma once

#include "base/monitoring/metrics.h"
#include "io/object_store.h"

namespace millrace::broker {

class MeteredStore final : public io::ObjectStore {
 public:
  MeteredStore(io::ObjectStore& store, MetricsRegistry& metrics)
      : store_(store),
        puts_(metrics, "put"),
        gets_(metrics, "get"),
        lists_(metrics, "list"),
        removals_(metrics, "delete") {}

  void put(std::string key, Payload content, io::Loop& home, Done<void> done) override {
    done = puts_.count(content.size(), std::move(done));
    store_.put(std::move(key), std::move(content), home, std::move(done));
  }
  void get(std::string key, uint64_t position, size_t size, Check check, io::Loop& home,
           Done<Slice> done) override {
    store_.get(std::move(key), position, size, std::move(check), home, gets_.count(size, std::move(done)));
  }
  void list(std::string folder, std::string after, io::Loop& home, Done<io::ObjectListing> done) override {
    store_.list(std::move(folder), std::move(after), home, lists_.count(0, std::move(done)));
  }
  void remove(std::string key, io::Loop& home, Done<void> done) override {
    store_.remove(std::move(key), home, removals_.count(0, std::move(done)));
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

    template <class T>
    Done<T> count(size_t size, Done<T> done) {
      requests.add();
      return [this, size, done = std::move(done)](Result<T> result) {
        result ? bytes.add(size) : errors.add();
        done(std::move(result));
      };
    }

    Counter& requests;
    Counter& errors;
    Counter& bytes;
  };

  io::ObjectStore& store_;
  Meter puts_, gets_, lists_, removals_;
};

}  // namespace millrace::broker
