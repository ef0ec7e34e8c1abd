// The fetches that wait for a change of one partition: requests of consumers, requests of other replicas, and
// this broker's own fetcher while it follows. Guarded by the partition's lock. Each waiter is notified once,
// and must be re-armed to be notified again.
#pragma once

#include <memory>
#include <utility>

#include "partition/notices.h"
#include "partition/waiters.h"

namespace millrace::partition {

class FetchWatches {
 public:
  DataWatches::Id add_consumer(std::shared_ptr<DataWaiter> waiter, uint64_t tag) {
    return consumers_.add(std::move(waiter), tag);
  }
  DataWatches::Id add_replica(std::shared_ptr<DataWaiter> waiter, uint64_t tag) {
    return replicas_.add(std::move(waiter), tag);
  }
  void rearm(DataWatches::Id id) { holder_of(id).rearm(id); }
  void remove(DataWatches::Id id) { holder_of(id).remove(id); }
  /// The number of requests; the fetcher is not counted.
  size_t size() const { return consumers_.size() + replicas_.size(); }

  void notify_consumers(Notices& notices) { consumers_.take_armed(notices.data); }
  void notify_replicas(Notices& notices) { replicas_.take_armed(notices.data); }
  void notify_requests(Notices& notices) {
    notify_consumers(notices);
    notify_replicas(notices);
  }

  /// Replaces the fetcher; null: there is none.
  void set_fetcher(std::shared_ptr<DataWaiter> fetcher, uint64_t tag) {
    fetcher_ = {std::move(fetcher), tag, true};
  }
  bool is_fetcher(const DataWaiter* waiter) const { return fetcher_.waiter.get() == waiter; }
  void rearm_fetcher() { fetcher_.armed = true; }
  void notify_fetcher(Notices& notices) {
    if (!fetcher_.waiter || !std::exchange(fetcher_.armed, false)) return;
    notices.fetcher = fetcher_.waiter;
    notices.fetcher_tag = fetcher_.tag;
  }

 private:
  DataWatches& holder_of(DataWatches::Id id) { return id % 2 == 0 ? consumers_ : replicas_; }

  DataWatches consumers_;       // even ids
  DataWatches replicas_{true};  // odd ids
  DataWatches::Watch fetcher_;
};

}  // namespace millrace::partition
