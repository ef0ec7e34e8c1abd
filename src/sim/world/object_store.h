// The simulated object store, which all nodes share. While `is_faulty`, requests are slow or fail, there are outages, a failed
// put or removal can take effect later, bodies come back short or changed, and listings omit new objects.
#pragma once

#include <map>

#include "io/object_store.h"
#include "sim/world/dice.h"
#include "sim/world/scheduler.h"

namespace millrace::sim {

class SimObjectStore final : public io::ObjectStore {
 public:
  SimObjectStore(Scheduler& scheduler, Dice dice) : scheduler_(scheduler), dice_(dice) {}

  /// Asserts that no key is written twice with different bytes.
  void put(std::string key, Payload content, io::Loop& home, Done<void> done) override;
  void get(std::string key, uint64_t position, size_t size, Check check, io::Loop& home,
           Done<Slice> done) override;
  void list(std::string folder, std::string after, io::Loop& home, Done<io::ObjectListing> done) override;
  void remove(std::string key, io::Loop& home, Done<void> done) override;

  struct Object {
    Slice bytes;
    int64_t listed_from_us = 0;
  };
  using Objects = std::map<std::string, Object>;
  const Objects& objects() const { return objects_; }
  /// Requests that have not taken effect yet never will.
  void go_back_to(const Objects& earlier) {
    objects_ = earlier;
    ++generation_;
  }

  bool is_faulty = false;
  uint64_t gets = 0;
  uint64_t removals = 0;

 private:
  bool fault(uint64_t percent) { return is_faulty && dice_.percent(percent); }
  /// The request takes effect even if its process has died meanwhile.
  template <class T>
  void serve(io::Loop& home, Done<T> done, std::function<Result<T>()> effect);

  Scheduler& scheduler_;
  Dice dice_;
  Objects objects_;
  std::map<std::string, uint32_t> written_;  // the checksum of every put
  int64_t outage_until_us_ = 0;
  uint64_t generation_ = 0;
};

}  // namespace millrace::sim
