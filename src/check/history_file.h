// Histories as text: one JSON object per line, so that a program can append while it runs, and any tool can
// read it.
//
//   {"history":1}                                          first line: the version
//   {"compacted":["topic-0"],"tombstones_kept":5000}       facts, anywhere; the second may be absent
//   {"final_reads":true}                                   readers have reached every end after the last send
//   {"op":"send","result":"ok","client":"p1","from":10,"to":20,"idempotent":true,"txn":3,
//    "items":[["topic-0",5,101],["topic-0",null,102]]}
//
//   op           send poll commit fetch_commit txn_begin txn_commit txn_abort list_end assign revoke state
//                txn_init acquire accept release drained
//   result       ok; fail: certainly not applied; info: unknown. With less than acks=all a send is info
//   from, to     times of one clock; `to` absent: never returned
//   items        [partition, offset, value, leader epoch, key, tombstone, delivery count]; the last ones may
//                be absent, null: unknown
//   group        commit, fetch_commit, assign, revoke, operations of share groups; txn_init: transactional id
//   generation   commit, fetch_commit, assign, revoke
//   member_epoch commit, assign: the generation is a member epoch (KIP-848)
//   txn          a number, unique in the history
//   idempotent   send
//   committed    poll, list_end, acquire: read_committed
//   reset        poll: the position may have jumped
//   expires      commit, txn_commit, acquire: see Operation::expires
//
// A commit item without an offset deletes the group's committed offset.
//
// An incomplete last line (from a killed writer) is ignored. Any other malformed line is an error.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "check/history.h"

namespace millrace::check {

inline constexpr size_t kHistoryLineBytesMax = size_t{16} << 20;
inline constexpr size_t kHistoryOperationsMax = 50'000'000;
inline constexpr size_t kHistoryItemsMax = 400'000'000;

/// Reads the text in pieces of any size.
class HistoryReader {
 public:
  /// Errors: parse_error (with the line), limit_exceeded, unsupported_version.
  Status feed(std::string_view text);
  /// Returns the history, with the operations in order of invocation. Errors: parse_error (no history at
  /// all).
  Result<History> finish();

 private:
  Status line(std::string_view text);

  History history_;
  std::string rest_;  // a line whose end has not arrived
  uint64_t lines_ = 0;
};

}  // namespace millrace::check
