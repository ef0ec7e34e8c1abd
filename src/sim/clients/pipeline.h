// A simulated producer that works like client libraries: idempotent, with up to five batches for one
// partition in flight on one connection. When all of them have been answered, those that were not
// acknowledged are sent again, in order.
//
// Such a producer never leaves a gap in its sequence numbers, so it must never get
// OUT_OF_ORDER_SEQUENCE_NUMBER. After that error, client libraries begin a new producer epoch and resend all
// batches with unknown results, which may store them twice.
#pragma once

#include <memory>
#include <vector>

#include "sim/clients/client_process.h"
#include "sim/clients/sent_batch.h"
#include "wire/messages/produce.h"

namespace millrace::sim {

class SimPipeline final : public ClientProcess {
 public:
  static constexpr int64_t kUnderWayMax = 5;

  SimPipeline(World& world, std::string name) : ClientProcess(world, std::move(name)) {}

  bool idle() const override { return batches_.empty(); }

 private:
  struct Batch : SentBatch {
    ErrorCode answer = ErrorCode::none;  // result of the last attempt
    int64_t base_offset = -1;
    int64_t lowest_offset = 0;  // at which an attempt can have been stored
    bool acknowledged() const {
      return answer == ErrorCode::none || answer == ErrorCode::duplicate_sequence_number;
    }
  };
  void begin() override { next(); }
  void drop() override;
  void next();
  void make_batches();
  void send_all();
  void send(link::BrokerLink& link, Batch& batch, int32_t timeout_ms);
  void answered(Batch& batch, const Result<wire::ProduceResponse>& response);
  void settle(Batch& batch, ErrorCode answer);
  void all_answered();
  void give_up();

  ProducerIdentity identity_;
  std::map<std::pair<std::string, int32_t>, int32_t> sequences_;  // the next sequence number
  int32_t first_sequence_ = 0;                                    // where each partition's numbers begin
  std::vector<std::unique_ptr<Batch>> batches_;                   // all for one partition, in order
  std::string leader_host_;                                       // of the last attempt
  size_t unanswered_ = 0;
  int64_t deadline_ms_ = 0;
};

}  // namespace millrace::sim
