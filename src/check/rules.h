// The rules that a history of a Kafka-like log must obey, based on the anomalies in Jepsen's Kafka
// workload and on the log's own guarantees. Each rule depends only on the history, and takes linear time or
// one sort. Anomalies that Kafka allows are not reported: interleaved sends of transactions (G0), cycles that
// depend on the order of writes, duplicates of producers that are not idempotent, jumps of a reader's
// position after a rebalance.
//
// Assumptions: at least one reader reads every partition from its beginning, and retention removes nothing
// meanwhile. Partitions of compacted topics must be marked as compacted.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "check/history.h"

namespace millrace::check {

enum class Rule : uint8_t {
  inconsistent_offset = 1,  // one offset with two values
  duplicate,                // one value of an idempotent producer at two offsets
  lost_write,               // an acknowledged record was never read, though readers got past it
  aborted_read,             // a record was read though its send failed, was aborted, or was not committed yet
  poll_order,               // a reader goes back or skips
  send_order,               // record B was sent after A was acknowledged, but is stored before A
  circular_reads,           // transactions that read each other's writes in a cycle
  torn_transaction,         // part of a committed transaction is read, part is not there
  group_offsets,    // a committed offset is lost or stale, or a partition has two owners in one generation
  compacted_value,  // the last value of a key, or its tombstone, is gone, or a deleted value is back
  sum_changed,      // a sum that must stay constant (Kind::state) has changed
  end_offset,       // an end offset, or a leader epoch, goes back
  fencing,  // a commit succeeded although its producer was fenced, or its member had lost the partition
  share_delivery,  // a share group loses a record, or gets one that is locked or acknowledged
};
inline constexpr size_t kRuleCount = 14;
inline constexpr size_t kViolationsToldMax = 10;  // violations reported per rule; the rest are only counted

struct Violation {
  Rule rule = Rule::inconsistent_offset;
  std::string what;                 // a sentence with names and numbers
  uint32_t partition = UINT32_MAX;  // UINT32_MAX: no single partition
  int64_t offset = kUnknown;
  std::vector<uint32_t> operations;  // indices into History::operations, as evidence
};

struct Verdict {
  std::vector<Violation> violations;             // sorted by rule
  std::array<uint64_t, kRuleCount + 1> found{};  // number of all violations, by Rule's number
  uint64_t operations = 0;
  uint64_t values = 0;
  uint64_t transactions = 0;

  bool ok() const { return violations.empty(); }
  uint64_t count(Rule rule) const { return found[static_cast<size_t>(rule)]; }
};

/// "lost-write": how reports and programs name a rule.
std::string_view rule_name(Rule rule);

/// Checks all rules.
Verdict check(const History& history);

}  // namespace millrace::check
