// A produce request whose reply waits: until its records are committed (acks=all) or synced (flush.messages),
// and until each of its held batches has a result. A batch is "held" while its partition cannot append
// (broker/produce/append_queue.h). Runs on the loop of its connection.
//
// The request's timeout_ms limits the wait for the other replicas. The wait for the local disk may be longer:
// until the sync ends, it is not known whether the records are stored, and a producer that retries after a
// timeout could store them twice.
#pragma once

#include <vector>

#include "broker/produce/produce.h"
#include "partition/waiters.h"

namespace millrace::broker {

class PendingProduce final : public partition::CommitWaiter,
                             public std::enable_shared_from_this<PendingProduce> {
 public:
  /// `held`: how many calls of expect_held() follow.
  PendingProduce(Produce&& produce, size_t held);

  // The steps that begin the wait, in order. All batches are registered first; otherwise a batch that
  // completes immediately could look like the last one and trigger the reply.
  void expect_held(uint64_t tag, const BatchNumber& number) { waiting_.push_back({tag, number}); }
  void await_commits();
  void start_timeout();

  bool answered() const { return answered_; }
  Produce& produce() { return produce_; }
  /// Call it when a held batch has been appended, refused or dropped.
  void on_held_done(uint64_t tag);

  io::Loop& loop() override { return produce_.call().loop(); }
  void on_commit(uint64_t tag, ErrorCode outcome) override;

 private:
  struct Waiting {
    uint64_t tag = 0;
    BatchNumber number;
    PartitionRef partition{};  // null until the batch is appended
    Offset committed_at{};
    bool appended() const { return partition != nullptr; }
  };

  void await(const AwaitedCommit& a);
  std::vector<Waiting>::iterator find(uint64_t tag);
  Waiting& settle(uint64_t tag);
  void answer_if_settled();
  void start_timer(int64_t after_ms);
  void on_timer();
  void stop_waiting_for_replicas();
  void time_out(uint64_t tag);

  Produce produce_;
  std::vector<Waiting> waiting_;  // the first settled_ entries have their result
  size_t settled_ = 0;
  io::TimerId timer_ = 0;
  bool replicas_late_ = false;  // timeout_ms has passed
  bool answered_ = false;
};

}  // namespace millrace::broker
