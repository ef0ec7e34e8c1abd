// Copies of the delayed records of one share-partition that are due next, each as a batch of one record.
//
// Records that are due together can lie in many different batches, and reading a batch for each of them costs far too much.
// So they are copied ahead of their time, many in one pass over the log. The copies always are those of the earliest records:
// when the memory is full, the latest ones go.
#pragma once

#include <map>
#include <memory>

#include "share/delayed_records.h"

namespace millrace::share {

/// The memory for copies, of which each DelayedCopies that uses it has an equal part.
struct CopyMemory {
  size_t bytes = 32u << 20;
  size_t users = 0;
};

class DelayedCopies {
 public:
  static constexpr size_t kOverheadBytes = 96;  // of each copy

  struct Delivery {
    std::vector<Acquired> acquired;
    Bytes batches;
  };

  /// `records` must outlive this object.
  DelayedCopies(DelayedRecords& records, std::shared_ptr<CopyMemory> memory);
  DelayedCopies(const DelayedCopies&) = delete;
  DelayedCopies& operator=(const DelayedCopies&) = delete;
  ~DelayedCopies() { --memory_->users; }

  size_t bytes_max() const { return memory_->bytes / memory_->users; }
  /// Only keep_due() exceeds the limit, so that no record is too large to be delivered.
  bool is_over_limit() const { return bytes_ > bytes_max(); }
  /// The caller copies all waiting records up to this one: those of plan_ahead(), and those that arrive later.
  Due covered() const { return covered_; }

  /// Extends covered() if half of its time or of the memory has passed. Returns the records to copy for that, by offset.
  std::vector<Due> plan_ahead(Now now);
  /// The records that can be acquired and have no copy, by offset.
  std::vector<Due> plan_due(Now now) const;
  /// Ignores a record beyond covered(), and lowers that if the memory is full.
  void keep_ahead(Due due, Bytes copy);
  void keep_due(Due due, Bytes copy, Now now);
  void drop(Due due);
  /// Lowers covered() below this record, and drops the copies from there on.
  void uncover(Due first);
  /// Drops copies that are not due until the limit holds, which falls when the memory gets another user.
  void trim(Now now) { trim_after(now.wall_ms); }

  /// Whether deliver() has a record.
  bool has_due(Now now) const;
  /// `bytes_max` may be exceeded by one record, if `demand.any` is false.
  Delivery deliver(Holder holder, Demand& demand, size_t bytes_max, Now now);

 private:
  using Copies = std::map<Due, Bytes>;

  void insert(Due due, Bytes copy);
  Copies::iterator erase(Copies::iterator copy);
  void trim_after(int64_t kept_ms);

  DelayedRecords& records_;
  const std::shared_ptr<CopyMemory> memory_;
  Copies copies_;
  size_t bytes_ = 0;
  size_t bytes_per_copy_ = 512;  // an estimate
  Due covered_{};
};

}  // namespace millrace::share
