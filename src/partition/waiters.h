// The requests that wait for a partition: sorted by the offset they wait for, called back on their own loop.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "io/loop.h"

namespace millrace::partition {

/// A produce request that waits for commits. `tag` is the value that it passed when it began to wait.
class CommitWaiter {
 public:
  virtual ~CommitWaiter() = default;
  virtual io::Loop& loop() = 0;
  /// Called on loop(). `outcome`: none when everything below the awaited offset is committed, otherwise the
  /// error.
  virtual void on_commit(uint64_t tag, ErrorCode outcome) = 0;
};

/// A fetch request that waits for data. After each on_data(), its watch must be re-armed (DataWatches::rearm)
/// to get another call.
class DataWaiter {
 public:
  virtual ~DataWaiter() = default;
  virtual io::Loop& loop() = 0;
  virtual void on_data(uint64_t tag) = 0;
};

/// Commit waits in offset order. Guarded by the partition's lock; the callbacks run outside it.
class CommitWaits {
 public:
  struct Fired {
    std::shared_ptr<CommitWaiter> waiter;
    uint64_t tag = 0;
    ErrorCode outcome = ErrorCode::none;
  };

  void add(Offset committed_at, std::shared_ptr<CommitWaiter> waiter, uint64_t tag) {
    waits_.emplace(committed_at, Fired{std::move(waiter), tag, ErrorCode::none});
  }
  /// Moves every wait for an offset <= `reached` to `out`.
  void take_up_to(Offset reached, std::vector<Fired>& out, ErrorCode outcome = ErrorCode::none) {
    auto end = waits_.upper_bound(reached);
    for (auto it = waits_.begin(); it != end; ++it) {
      it->second.outcome = outcome;
      out.push_back(std::move(it->second));
    }
    waits_.erase(waits_.begin(), end);
  }
  /// Moves one wait to `next`. False if there is no such wait.
  bool move_one(Offset committed_at, const CommitWaiter& waiter, uint64_t tag, CommitWaits& next) {
    const auto [begin, end] = waits_.equal_range(committed_at);
    for (auto it = begin; it != end; ++it) {
      if (it->second.waiter.get() != &waiter || it->second.tag != tag) continue;
      next.waits_.insert(waits_.extract(it));
      return true;
    }
    return false;
  }
  /// Moves every wait for an offset <= `reached` to `next`.
  void move_up_to(Offset reached, CommitWaits& next) {
    const auto end = waits_.upper_bound(reached);
    next.waits_.insert(waits_.begin(), end);
    waits_.erase(waits_.begin(), end);
  }
  void take_all(ErrorCode outcome, std::vector<Fired>& out) {
    for (auto& [offset, fired] : waits_) {
      fired.outcome = outcome;
      out.push_back(std::move(fired));
    }
    waits_.clear();
  }
  bool empty() const { return waits_.empty(); }
  size_t size() const { return waits_.size(); }

 private:
  std::multimap<Offset, Fired> waits_;
};

/// Fetches that watch a partition. Guarded by the partition's lock.
class DataWatches {
 public:
  using Id = uint64_t;
  struct Watch {
    std::shared_ptr<DataWaiter> waiter;
    uint64_t tag = 0;
    bool armed = true;
  };

  /// `odd`: ids are odd; otherwise they are even.
  explicit DataWatches(bool odd = false) : last_id_(odd ? 1 : 0) {}

  Id add(std::shared_ptr<DataWaiter> waiter, uint64_t tag) {
    last_id_ += 2;
    watches_.emplace(last_id_, Watch{std::move(waiter), tag, true});
    return last_id_;
  }
  void rearm(Id id) {
    if (auto it = watches_.find(id); it != watches_.end()) it->second.armed = true;
  }
  void remove(Id id) { watches_.erase(id); }
  /// Appends the armed watches to `out` and disarms them until rearm().
  void take_armed(std::vector<Watch>& out) {
    for (auto& [id, w] : watches_) {
      if (!w.armed) continue;
      w.armed = false;
      out.push_back(w);
    }
  }
  size_t size() const { return watches_.size(); }
  bool empty() const { return watches_.empty(); }

 private:
  std::map<Id, Watch> watches_;
  Id last_id_;
};

}  // namespace millrace::partition
