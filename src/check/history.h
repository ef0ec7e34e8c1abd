// A history lists the requests of clients and their results, as operations. The rules in check/rules.h are
// checked against it, without a running broker. Histories are written by the simulator, the chaos harness, or
// any other program that produces unique values.
//
// Every produced value is a number that is used once in the whole history. All times come from one monotonic
// clock, in any unit: an operation that returned before another was invoked happened before it.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

namespace millrace::check {

using Value = int64_t;
inline constexpr int64_t kUnknown = -1;

enum class Kind : uint8_t {
  send,          // records produced, with their offsets if known
  poll,          // records read, and where the next poll would begin
  commit,        // group offsets written
  fetch_commit,  // group offsets read back
  txn_begin,     // begins a transaction; a client has at most one open
  txn_commit,    // TxnEnd with commit
  txn_abort,     // TxnEnd with abort
  list_end,      // ListOffsets latest / a fetch's high watermark
  assign,        // the partitions that a member owns from now on
  revoke,        // the partitions that a member no longer owns
  state,         // a sum that must never change, e.g. of all accounts in the bank test
  txn_init,      // InitProducerId; `group` is the transactional id
  // Share groups. Item::epoch is the leader epoch of the broker that answered.
  acquire,  // records delivered; without a response: the requested partitions, without offsets
  accept,   // records accepted or rejected
  release,  // records released for another delivery
  drained   // the group, which began at the start of these partitions, gets no more records from them
};

enum class Outcome : uint8_t {
  ok,
  fail,  // certainly not applied
  info   // may or may not have been applied
};

enum class Isolation : uint8_t { read_uncommitted, read_committed };

/// One record, one offset of a commit, or one partition of an assignment.
struct Item {
  uint32_t partition = 0;     // see History::partitions
  int64_t offset = kUnknown;  // record, group or end offset; in a commit, kUnknown deletes the group's offset
  Value value = kUnknown;     // the record's value; for Kind::state, the sum
  int32_t epoch = -1;         // leader epoch of the batch; list_end: of the leader that answered
  int32_t key = -1;           // for compacted topics: see History::keys; -1: none
  bool tombstone = false;     // the value deletes its key
  int16_t deliveries = 0;     // acquire, release: the delivery count; drained: its limit
};

struct Operation {
  Kind kind = Kind::send;
  Outcome outcome = Outcome::info;
  Isolation isolation = Isolation::read_uncommitted;
  bool idempotent = false;        // send: by an idempotent producer
  bool position_reset = false;    // poll: may jump, because it follows a seek, rebalance or (re)start
  bool member_epoch = false;      // assign, commit: `generation` is a member epoch (KIP-848)
  uint32_t client = 0;            // see History::clients; one operation at a time
  int64_t txn = kUnknown;         // the number of the transaction in which the operation was made
  int64_t generation = kUnknown;  // assign, commit: the group's generation
  int32_t group = -1;             // see History::groups; -1: none
  /// commit: the broker may delete the offsets from this time on. txn_commit: the transaction's timeout has
  /// passed at this time. acquire: the locks last at least until this time. INT64_MAX: there is no such time.
  int64_t expires = INT64_MAX;
  int64_t invoked = 0;
  int64_t returned = INT64_MAX;  // INT64_MAX: never
  uint32_t first_item = 0;       // into History::items
  uint32_t items = 0;
};

/// The properties of a partition that the rules need.
struct PartitionFacts {
  bool compacted = false;
  int64_t tombstones_kept = kUnknown;  // delete.retention.ms in the unit of the history; unknown: not checked
  /// DeleteRecords requests as (time, offset): from that time on, records below the offset may be gone.
  std::vector<std::pair<int64_t, int64_t>> deletions = {};
};

/// Assigns numbers to names, in order of first appearance.
class Names {
 public:
  uint32_t number(std::string_view name);
  /// "?" for an unknown number.
  const std::string& name(uint32_t number) const;
  size_t size() const { return names_.size(); }

 private:
  std::vector<std::string> names_;
  std::unordered_map<std::string, uint32_t> numbers_;
};

struct History {
  std::vector<Operation> operations;  // in order of invocation
  std::vector<Item> items;
  Names partitions;  // "topic-0"
  Names clients;
  Names groups;
  Names keys;
  std::vector<PartitionFacts> facts;  // indexed by partition; may be shorter than `partitions`
  bool final_reads_complete = false;  // readers have reached the end of every partition after the last send

  const Item* begin_of(const Operation& o) const { return items.data() + o.first_item; }
  const Item* end_of(const Operation& o) const { return items.data() + o.first_item + o.items; }
  std::span<const Item> items_of(const Operation& o) const { return {begin_of(o), o.items}; }
  /// Appends an operation with its items.
  void add(Operation o, const std::vector<Item>& its);
  bool compacted(uint32_t partition) const { return partition < facts.size() && facts[partition].compacted; }
  int64_t tombstones_kept(uint32_t partition) const {
    return partition < facts.size() ? facts[partition].tombstones_kept : kUnknown;
  }
  void set_compacted(uint32_t partition, int64_t tombstones_kept = kUnknown);
  void add_deletion(uint32_t partition, int64_t time, int64_t offset);
  /// Whether the record at `offset` may have been deleted before `time`.
  bool may_be_deleted(uint32_t partition, int64_t offset, int64_t time) const;
};

/// "send", "ok": the words used in files and reports.
std::string_view word(Kind kind);
std::string_view word(Outcome outcome);

}  // namespace millrace::check
