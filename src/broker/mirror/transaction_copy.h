// Copies the source's transactional ids once, for a promotion (txn::Adopt). A failover gets none: the copy may lack the marker of a
// transaction, and a producer that repeats its commit must not be told that it has succeeded.
#pragma once

#include "broker/mirror/mirror_part.h"

namespace millrace::broker {

class TransactionCopy : public MirrorPart {
 public:
  /// `source` must have fresh metadata of all topics, and outlive this object. `topics` are being promoted.
  TransactionCopy(LoopState& state, client::Client& source, meta::MirrorRef mirror,
                  std::set<std::string> topics)
      : MirrorPart(state), source_(source), mirror_(std::move(mirror)), topics_(std::move(topics)) {}

  /// Fails if an id may be missing, or its transaction includes one of the topics and is not finished.
  void run(const Done& done);

 private:
  using Finished = wire::MirrorRequest::FinishedTransaction;
  struct Part {
    int32_t broker = -1;
    std::vector<std::string> ids;
  };

  void read(const Next& then);
  void list(int32_t broker, const Next& next);
  void describe(const Part& part, const Next& next);
  void hand_over(int attempt, const Done& done);

  client::Client& source_;
  const meta::MirrorRef mirror_;
  const std::set<std::string> topics_;
  std::vector<Part> parts_;
  std::vector<Finished> finished_;
  Status outcome_;
};

}  // namespace millrace::broker
