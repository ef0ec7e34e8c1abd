// Records the history of a run: every call of a simulated client, with the times of its invocation and
// return.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "check/history.h"
#include "sim/world/scheduler.h"

namespace millrace::sim {

class Recorder {
 public:
  using Id = size_t;
  explicit Recorder(const Scheduler& scheduler) : scheduler_(scheduler) {}

  /// An operation of a client in a group, for invoke().
  check::Operation make(check::Kind kind, const std::string& by, const std::string& in_group) {
    return {.kind = kind, .client = client(by), .group = group(in_group)};
  }
  /// Records a call that is made now. `o` has its kind and what is known so far.
  Id invoke(check::Operation o, std::vector<check::Item> items = {});
  /// Records that the call returned now. A call that never returns keeps Outcome::info (result unknown).
  void finish(Id id, check::Outcome outcome);
  void finish(Id id, check::Outcome outcome, std::vector<check::Item> items);
  std::vector<check::Item>& items(Id id) { return all_[id].items; }
  check::Operation& operation(Id id) { return all_[id].operation; }

  uint32_t partition(const std::string& topic, int32_t number) {
    return history_.partitions.number(topic + "-" + std::to_string(number));
  }
  uint32_t client(const std::string& name) { return history_.clients.number(name); }
  int32_t group(const std::string& name) { return static_cast<int32_t>(history_.groups.number(name)); }
  int32_t key(const std::string& name) { return static_cast<int32_t>(history_.keys.number(name)); }
  /// `tombstones_kept_us`: delete.retention.ms; check::kUnknown: tombstones of the partition are not checked.
  void set_compacted(const std::string& topic, int32_t number, int64_t tombstones_kept_us) {
    history_.set_compacted(partition(topic, number), tombstones_kept_us);
  }
  /// Records that DeleteRecords is being sent: records below `offset` may disappear from now on.
  void add_deletion(const std::string& topic, int32_t number, int64_t offset) {
    history_.add_deletion(partition(topic, number), stamp(), offset);
  }
  check::Value next_value() { return ++last_value_; }
  /// A timestamp greater than all before, as near as possible to the virtual time in microseconds.
  int64_t stamp();

  size_t operations() const { return all_.size(); }
  uint64_t acknowledged_writes() const { return acknowledged_; }
  /// Returns all operations, in order of invocation. The recorder must not be used afterwards.
  check::History take(bool final_reads_complete);

 private:
  struct Noted {
    check::Operation operation;
    std::vector<check::Item> items;
  };
  const Scheduler& scheduler_;
  check::History history_;
  std::vector<Noted> all_;
  int64_t last_stamp_ = 0;
  check::Value last_value_ = 0;
  uint64_t acknowledged_ = 0;
};

}  // namespace millrace::sim
