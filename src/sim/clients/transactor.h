// A simulated transactional producer. A transaction writes to several partitions, often commits offsets, too,
// and is committed or aborted. Some transactions are abandoned or exceed their timeout, and some requests are
// sent after their transaction has ended, as if the network had delayed them.
//
// With every InitProducerId the producer chooses between the protocol of KIP-890 (version 2) and the older one.
// In the older protocol a broker cannot distinguish a late request from one of the next transaction. The producer
// therefore gets a new epoch after each transaction of which a request may still arrive.
#pragma once

#include "sim/clients/group_offsets.h"
#include "sim/clients/sent_batch.h"

namespace millrace::sim {

class SimTransactor final : public ClientProcess {
 public:
  /// `id`: the transactional id, and the name of the group. A `rival` is a second instance with the id of
  /// another producer: it runs one transaction every few seconds, and thereby fences that producer.
  SimTransactor(World& world, std::string name, std::string id, bool rival)
      : ClientProcess(world, std::move(name)), id_(std::move(id)), rival_(rival) {}

  bool idle() const override { return !busy_; }
  /// Whether a transaction was committed after the faults had ended. A rival runs none then.
  bool recovered() const { return rival_ || recovered_; }

 private:
  struct Answer {
    ErrorCode code = ErrorCode::none;
    int64_t base_offset = -1;
    ProducerIdentity identity = {};
    bool doubtful = false;  // an attempt without success may have taken effect, or still may

    bool ok() const { return code == ErrorCode::none; }
    check::Outcome outcome() const {
      return ok() ? check::Outcome::ok : doubtful ? check::Outcome::info : check::Outcome::fail;
    }
  };
  using Answered = std::function<void(Answer)>;
  /// Sends a prepared request once.
  using Attempt = std::function<void(Answered)>;
  struct Transaction {
    int64_t number = check::kUnknown;
    int64_t rounds_left = 0;  // the writes of one round are sent together
    size_t pending = 0;       // writes of this round
    bool must_abort = false;
    bool doubtful = false;           // a request may still arrive
    int64_t expires_us = INT64_MAX;  // the timeout has certainly passed at this time
    std::vector<Attempt> late;       // to be sent after the end
  };

  void begin() override { next(); }
  void drop() override;
  void next();
  void init();
  void write_round();
  void produce(const client::TopicPartition& where);
  void commit_offsets(const Partitions& partitions);
  /// Sends `request`, in the older protocol after `add` has added its partition to the transaction.
  void write(const Attempt& add, const Attempt& request, const Answered& done);
  void written(const Answer& answer);
  void end(bool commit);
  void ended(bool commit, const Answer& answer);
  /// True with this chance, but never after the faults have ended.
  bool misbehaves(uint64_t percent) { return !world_.healed && dice_.percent(percent); }

  template <class Request>
  Request with_identity() const;
  template <class Request>
  Attempt prepare(client::Target target, Request request, int64_t version,
                  Answer (*read)(const typename Request::Response&));
  /// Repeats the request after retriable errors, a limited number of times.
  void repeat(const Attempt& attempt, const Answered& done, int attempts = 1, bool doubtful = false);

  const std::string id_;
  const bool rival_;
  ProducerIdentity identity_;
  bool needs_epoch_ = true;
  bool version2_ = false;
  int32_t timeout_ms_ = 0;
  std::map<client::TopicPartition, int32_t> sequences_;  // the next ones
  Transaction txn_;
  bool busy_ = false;
  bool recovered_ = false;
};

}  // namespace millrace::sim
