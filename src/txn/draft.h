// The rules of the transaction protocol (KIP-98, KIP-360, KIP-890). A Draft is a working copy of one
// transactional id's state. Each change adds a record to the output, so several requests can build on each
// other before their records are applied.
//
//   Empty, Complete* --Add--> Ongoing --End, Init, timeout--> Prepare* --markers--> Complete* --Init--> Empty
#pragma once

#include "base/time.h"
#include "txn/messages.h"

namespace millrace::txn {

/// The last Init of an id, to recognize its retry. In memory only, as in Kafka: a retry that reaches another
/// coordinator is fenced.
struct LastInit {
  Producer from;
  Producer to;
};

class Draft {
 public:
  static constexpr size_t kPartitionsMax = 20'000;  // in one transaction

  /// For a new id, `current` has no producer. The references must outlive the draft.
  Draft(const std::string& id, Transaction current, LastInit& last_init, Now now, Output& out)
      : id_(id), t_(std::move(current)), last_init_(last_init), now_(now), out_(out) {}

  /// Nullopt: the request has to wait until the markers are written.
  std::optional<Response> answer(const Request& request);
  /// Aborts the ongoing transaction and raises the epoch, so that its producer cannot continue it.
  void fence();
  /// Call it when all markers are written.
  void complete();

 private:
  std::optional<Response> answer(const Init& init, ProducerId fresh_id);
  std::optional<Response> answer(const Add& add, ProducerId);
  std::optional<Response> answer(const Verify& verify, ProducerId) const;
  std::optional<Response> answer(const End& end, ProducerId fresh_id);
  std::optional<Response> answer(const Describe&, ProducerId) const;
  std::optional<Response> answer(const Adopt& adopt, ProducerId);
  std::optional<Response> repeat_end(const End& end, ProducerId fresh_id);

  /// Errors: invalid_producer_id_mapping, producer_fenced.
  ErrorCode check(Producer producer) const;
  /// Whether the end of this producer's transaction has raised the epoch, and nothing has happened since.
  bool raised_from(Producer producer) const;
  Producer next_producer() const;
  void decide(bool commit, bool raise_epoch);
  void replace_id(ProducerId fresh_id);
  void write(State state);

  const std::string& id_;
  Transaction t_;
  LastInit& last_init_;
  const Now now_;
  Output& out_;
};

}  // namespace millrace::txn
