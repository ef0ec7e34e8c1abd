// The transactions of one Producer: their state, and the requests to the coordinators (KIP-98). Partitions
// are added explicitly, which works with every transaction.version.
//
// After a record or an offset has failed, the transaction can only be aborted; everything else returns that
// first error. The abort then gets a new producer epoch (KIP-360), so that a delayed request cannot become part
// of the next transaction. If the abort fails with producer_fenced, a newer producer has the id.
//
// A commit that fails with timed_out may have taken effect. Only repeating it is allowed then. A producer that is
// fenced during a commit cannot learn the outcome; its successor continues from the committed offsets.
// Calls in the wrong state fail with invalid_txn_state.
#pragma once

#include "client/offsets.h"

namespace millrace::client {

class Transactions {
 public:
  Transactions(Client& client, std::string transactional_id, int32_t timeout_ms)
      : client_(client), id_(std::move(transactional_id)), timeout_ms_(timeout_ms) {}

  void init(Done<void> done);
  int64_t producer_id() const { return producer_id_; }
  int16_t producer_epoch() const { return producer_epoch_; }

  /// Whether records and offsets may be sent now.
  Status writable() const;
  bool contains(const TopicPartition& where) const { return partitions_.contains(where); }
  /// `added` is sorted. On failure writable() has the error.
  void add_partitions(const Partitions& added, std::function<void()> done);
  /// The group's coordinator refuses the offsets of a member that has been removed (KIP-447).
  void send_offsets(const GroupIdentity& group, std::map<TopicPartition, int64_t> offsets,
                    const OffsetMetadata& metadata, Done<void> done);
  /// Keeps the transaction from being committed if `outcome` is an error.
  void note(const Status& outcome);

  // No other request of the transaction may be in flight.
  void commit(Done<void> done);
  void abort(Done<void> done);

 private:
  enum class State : uint8_t { uninitialized, ready, busy, commit_in_doubt };

  /// Fills in the ids and sends the request. An error in the response becomes the result's error.
  template <class Request>
  void send(Target target, Request request, int16_t version_max, Done<typename Request::Response> done);
  void request_epoch(State after_failure, Done<void> done);
  void request_end(bool committed, Done<void> done);
  void reset();
  Error wrong_state() const;

  Client& client_;
  const std::string id_;
  const int32_t timeout_ms_;
  State state_ = State::uninitialized;
  int64_t producer_id_ = -1;
  int16_t producer_epoch_ = -1;
  bool begun_ = false;  // the coordinator may have an open transaction
  std::set<TopicPartition> partitions_;
  Status failure_;
  std::shared_ptr<void> life_ = std::make_shared<char>();
};

}  // namespace millrace::client
