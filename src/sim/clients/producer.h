// A simulated producer: sends one batch at a time, to one partition; each value is used once in the whole
// run. An idempotent one repeats a batch, with the same sequence number, until its outcome is known or its
// time is up.
#pragma once

#include "sim/clients/client_process.h"
#include "sim/clients/sent_batch.h"
#include "wire/messages/produce.h"

namespace millrace::sim {

class SimProducer final : public ClientProcess {
 public:
  SimProducer(World& world, std::string name, bool idempotent, int16_t acks)
      : ClientProcess(world, std::move(name)), idempotent_(idempotent), acks_(acks) {}

  bool idle() const override { return batch_ == nullptr; }

 private:
  struct Batch : SentBatch {
    int64_t deadline_ms = 0;
    bool gap = false;            // leaves a gap in the sequence numbers on purpose
    int32_t first_broker = -1;   // the known leader at the first attempt
    int64_t end_at_attempt = 0;  // log end offset when this attempt began
  };
  struct Next {
    int32_t sequence = 0;
    int64_t offset = 0;   // after this producer's last batch
    int32_t broker = -1;  // that acknowledged it
  };
  void begin() override { next(); }
  void drop() override;
  void next();
  void make_batch();
  void attempt();
  void answered(Result<wire::ProduceResponse> response);
  /// Whether the partition of `batch_` has a new leader, and DeleteRecords has covered all batches of this producer.
  bool may_be_unknown();
  int32_t known_leader();
  void note_rare(ErrorCode code, int64_t base_offset);
  void end(check::Outcome outcome, int64_t base_offset = -1);

  const bool idempotent_;
  const int16_t acks_;
  ProducerIdentity identity_;
  /// For partitions that have stored a batch.
  std::map<std::pair<std::string, int32_t>, Next> sequences_;
  int32_t first_sequence_ = 0;  // sequence number to use in all other partitions
  std::unique_ptr<Batch> batch_;
};

}  // namespace millrace::sim
