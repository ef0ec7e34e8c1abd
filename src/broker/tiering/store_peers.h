// Proves that brokers use the same object store: each writes a small object, and looks for those of the others. Without this,
// a leader with a wrong bucket, or with a folder on its own disk, would make the other replicas delete records that they
// could never read again. A copy of the store has these objects too, so an object counts only if it was written after both
// brokers had started, and that of a live broker only until its successor is overdue (decision 188). Runs on the control loop.
#pragma once

#include <map>

#include "base/ids.h"
#include "base/uuid.h"
#include "io/object_store.h"
#include "meta/image.h"

namespace millrace::broker {

class StorePeers {
 public:
  StorePeers(io::Loop& loop, io::ObjectStore& store, BrokerId self)
      : loop_(loop), store_(store), self_(self) {}

  /// Writes this broker's next object if it is due, and lists the others then or if that is needed. Call it regularly.
  void step(const meta::Image& image);
  /// Fails unless the objects of all these brokers were seen, and that of at least one other broker if the cluster has any.
  /// The next step() then looks again.
  Status check(const meta::Image& image, const std::vector<BrokerId>& brokers);
  /// The same for all brokers that are not fenced.
  Status check_live(const meta::Image& image);
  /// Whether this broker does the work that concerns no single partition: it has the lowest id of those that are not fenced.
  bool is_first_of_live(const meta::Image& image) const;
  /// The outcome of the last request.
  const Status& status() const { return status_; }

 private:
  /// The steps at which an object was listed.
  struct Sightings {
    int64_t first = 0;
    int64_t last = 0;
  };

  bool has_seen(const meta::Image& image, BrokerId id) const;
  Status look_again(const meta::Image& image, BrokerId unseen);
  void list(const std::string& after);
  void finish(Status status);

  io::Loop& loop_;
  io::ObjectStore& store_;
  const BrokerId self_;
  std::string folder_;
  std::string own_key_;  // the last one that was written
  std::map<std::string, Sightings> seen_;
  Status status_;
  int64_t steps_ = 0;  // without those that have waited for the store
  bool is_needed_ = true;
  bool is_busy_ = false;
};

}  // namespace millrace::broker
