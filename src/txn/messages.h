// What goes into a transaction coordinator and what comes out of it. The broker's handlers translate between
// these types and the versions of Kafka's requests.
#pragma once

#include <functional>
#include <variant>
#include <vector>

#include "txn/transaction.h"

namespace millrace::txn {

/// InitProducerId: aborts the ongoing transaction, and fences all earlier producers with a new epoch.
struct Init {
  int32_t timeout_ms = 0;
  Producer producer{};  // set by a producer that wants a new epoch for itself (KIP-360)
};

/// AddPartitionsToTxn and AddOffsetsToTxn.
struct Add {
  Producer producer;
  Partitions partitions;
  bool version2 = false;  // sent by a partition's leader for the producer
};

/// Asks whether the ongoing transaction includes the partitions.
struct Verify {
  Producer producer;
  Partitions partitions;
};

/// EndTxn.
struct End {
  Producer producer;
  bool commit = false;
  bool version2 = false;
};

struct Describe {};

/// The state of an id in a mirror's source, whose transaction is finished. Flink repeats its last commit when a job is restored, and
/// fails if the id is unknown. Nothing changes if a producer of this cluster has the id.
struct Adopt {
  Producer producer;
  State state = State::empty;
  int32_t timeout_ms = 0;
  /// For the way back to a cluster: its own id is replaced if it has been unused since this wall time.
  int64_t replaces_before_ms = 0;
};

/// A request about one transactional id.
struct Request {
  std::string id;
  std::variant<Init, Add, Verify, End, Describe, Adopt> what;
  ProducerId fresh_id = kNoProducerId;  // never used before; see Response::needs_fresh_id
};

/// ListTransactions. The response has the transactions that `wanted` accepts, without their partitions.
struct List {
  std::function<bool(const std::string& id, const Transaction&)> wanted;
  bool with_unmarked = false;  // they do have the partitions whose markers are not known to be written
};

struct Response {
  ErrorCode error = ErrorCode::none;
  Producer producer{};          // Init, End: the id and epoch for the next transaction
  bool needs_fresh_id = false;  // nothing was done: the request must be repeated with Request::fresh_id
  Partitions missing{};         // Verify: those that the transaction does not include
  std::vector<std::pair<std::string, Transaction>> transactions{};  // Describe, List
};

/// A message from the coordinator: write these markers. It must be answered with exactly one MarkersWritten.
struct WriteMarkers {
  std::string id;
  Producer producer;
  bool commit = false;
  bool raises_epoch = false;
  Partitions partitions;
};

struct MarkersWritten {
  std::string id;
  Partitions failed{};  // where the marker is not known to be committed
};

/// Whether a partition that has answered a marker with `error` needs it no more. A higher producer epoch in
/// the partition means that the transaction is not open there. A policy violation comes from a mirror, which has only the
/// transactions of its source.
inline bool marker_is_done(ErrorCode error) {
  return error == ErrorCode::none || error == ErrorCode::invalid_producer_epoch ||
         error == ErrorCode::policy_violation;
}

// The remaining types are those that ledger/machine_runner.h asks for.
using Token = Strong<struct TokenTag, uint64_t>;
struct RequestContext {
  std::optional<std::string>
      user{};  // whose share of the coordinator pays; nullopt: the request is not limited
};

struct Output {
  struct Reply {
    Token token;
    Response response;
  };
  struct Record {
    Bytes key;
    std::optional<Bytes> value;  // nullopt: tombstone
  };
  std::vector<Reply> replies;
  std::vector<Record> records;
  std::vector<WriteMarkers> messages;
  bool only_records = false;
  bool needs_barrier = false;
};

}  // namespace millrace::txn
