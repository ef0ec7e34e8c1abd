// Indexes over a history, built once for all rules: each value's partition, offset and outcome, each
// partition's offsets, and each transaction's outcome. Evidence refers to the history and must not outlive
// it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <unordered_map>
#include <vector>

#include "check/rules.h"

namespace millrace::check {

inline constexpr uint32_t kNoOperation = UINT32_MAX;

enum class Fate : uint8_t { unknown, certain, impossible };  // whether a write or a commit took effect

struct ValueFacts {
  Value value = kUnknown;
  int64_t offset = kUnknown;  // the first offset at which the value was seen
  int64_t txn = kUnknown;
  uint32_t partition = 0;
  uint32_t sent_by = kNoOperation;
  uint32_t read_by = kNoOperation;            // the first poll that saw it
  uint32_t read_committed_by = kNoOperation;  // the first read_committed poll that saw it
  int32_t key = -1;
  Outcome outcome = Outcome::info;
  bool several_places = false;
  bool tombstone = false;
};

/// One value at one partition and offset, as seen in the response to a send or in a poll.
struct Sighting {
  int64_t offset;
  Value value;
  uint32_t partition;
  uint32_t operation;
  int32_t epoch;
};

struct TxnFacts {
  Fate commit = Fate::impossible;        // stays `impossible` until a commit is requested
  uint32_t first_commit = kNoOperation;  // the first request to commit that did not fail
  int64_t committed_at = INT64_MAX;      // when a client first saw that the transaction had committed
  std::vector<uint32_t> sends;
  std::vector<uint32_t> polls;
};

struct PartitionEvidence {
  std::vector<int64_t>
      must_be_visible;  // sorted offsets of acknowledged records, except those of uncommitted transactions
  int64_t highest_read = kUnknown;
  int64_t highest_read_committed = kUnknown;
};

class Evidence {
 public:
  explicit Evidence(const History& history);

  const History& history() const { return history_; }
  const ValueFacts* find(Value value) const;
  const std::vector<ValueFacts>& values() const { return values_; }      // sorted by value
  const std::vector<Sighting>& sightings() const { return sightings_; }  // sorted by partition, offset, value
  const std::map<int64_t, TxnFacts>& transactions() const { return txns_; }
  const PartitionEvidence& partition(uint32_t p) const { return partitions_[p]; }
  const Operation& operation(uint32_t i) const { return history_.operations[i]; }
  /// Whether the transaction committed. Returns Fate::certain if `txn` is kUnknown (no transaction).
  Fate committed(int64_t txn) const;
  /// The partition's name, e.g. "t-0".
  const std::string& name_of(uint32_t partition) const { return history_.partitions.name(partition); }

 private:
  void gather_values();
  void gather_reads();
  void gather_transactions();
  void gather_seen_commits();
  void gather_partitions();

  const History& history_;
  std::vector<ValueFacts> values_;
  std::vector<Sighting> sightings_;
  std::map<int64_t, TxnFacts> txns_;
  std::vector<PartitionEvidence> partitions_;
};

/// Collects violations; keeps the first few of each rule.
class Findings {
 public:
  explicit Findings(Verdict& verdict) : verdict_(verdict) {}
  /// `make` is only called if the violation is kept.
  template <class Make>
  void add(Rule rule, Make make) {
    if (++verdict_.found[static_cast<size_t>(rule)] > kViolationsToldMax) return;
    Violation v = make();
    v.rule = rule;
    verdict_.violations.push_back(std::move(v));
  }

 private:
  Verdict& verdict_;
};

// The number after each function is the Rule (check/rules.h) that the function checks. Rules about records:
// rules_records.cc
void check_offsets(const Evidence& e, Findings& out);           // 1, 12 (epochs)
void check_duplicates(const Evidence& e, Findings& out);        // 2
void check_lost_writes(const Evidence& e, Findings& out);       // 3
void check_aborted_reads(const Evidence& e, Findings& out);     // 4
void check_poll_order(const Evidence& e, Findings& out);        // 5
void check_send_order(const Evidence& e, Findings& out);        // 6
void check_compacted_values(const Evidence& e, Findings& out);  // 10
void check_compacted_reads(const Evidence& e, Findings& out);   // 10
// Rules about transactions, groups and end offsets: rules_groups.cc
void check_circular_reads(const Evidence& e, Findings& out);     // 7
void check_torn_transactions(const Evidence& e, Findings& out);  // 8
void check_group_offsets(const Evidence& e, Findings& out);      // 9
void check_ownership(const Evidence& e, Findings& out);          // 9
void check_sums(const Evidence& e, Findings& out);               // 11
void check_ends(const Evidence& e, Findings& out);               // 12
// rules_fencing.cc
void check_fenced_transactions(const Evidence& e, Findings& out);  // 13
void check_member_epochs(const Evidence& e, Findings& out);        // 13
// rules_share.cc
void check_share_groups(const Evidence& e, Findings& out);  // 14

}  // namespace millrace::check
