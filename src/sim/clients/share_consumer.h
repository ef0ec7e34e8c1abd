// A simulated member of a share group (KIP-932). It fetches from the leaders of its partitions in turn, and
// accepts, rejects or releases each record, with ShareAcknowledge or with the next ShareFetch. Sometimes it lets
// locks expire, or leaves the group.
#pragma once

#include "sim/clients/client_process.h"

namespace millrace::wire {
struct ShareFetchResponse;
}

namespace millrace::sim {

/// What all members of the group have seen of one partition, in virtual time.
struct ShareActivity {
  int64_t delivered_us = 0;  // the last response with records or an error
  int64_t fetched_us = 0;    // the last fetch that was answered
  bool works = false;        // an acknowledgement has succeeded since the faults ended
};

class SimShareConsumer final : public ClientProcess {
 public:
  static constexpr const char* kGroup = "shared";
  static constexpr const char* kTopic = "t0";
  /// The leader epoch of a partition of kTopic on a broker; -1: the broker does not lead it. Responses do not
  /// have this epoch, but the rules need it.
  using EpochOf = std::function<int32_t(int32_t broker, int32_t partition)>;

  SimShareConsumer(World& world, std::string name, std::map<int32_t, ShareActivity>& activity,
                   EpochOf epoch_of)
      : ClientProcess(world, std::move(name)), activity_(activity), epoch_of_(std::move(epoch_of)) {}

  bool idle() const override { return true; }

 private:
  struct Session {
    int32_t epoch = 0;
    std::set<int32_t> partitions;
    /// The records of the last fetch by partition. An item without a value is an offset without a record.
    std::map<int32_t, std::vector<check::Item>> held;
    Recorder::Id fetch = 0;
  };
  /// The request that is waiting for its response.
  struct Exchange {
    int32_t broker = -1;
    int64_t sent_us = 0;
    std::map<int32_t, int32_t> epochs;  // leader epochs by partition, when the request was sent
    std::multimap<int32_t, Recorder::Id> acknowledgements;  // by partition
  };

  void begin() override;
  void drop() override;
  void heartbeat();
  /// Whether the producers have stopped, and the last fetch has brought records.
  bool is_draining() const;
  void next();
  void step();
  void begin_exchange(int32_t broker, const std::set<int32_t>& partitions);
  void fetch(const std::set<int32_t>& partitions);
  void fetched(Recorder::Id operation, const wire::ShareFetchResponse& response);
  void acknowledge();
  template <class Partition>
  void put_acknowledgements(Partition& partition);
  void acknowledged(int32_t partition, ErrorCode code);
  /// Advances the session, or forgets it after an error. Returns whether it continues.
  bool end_exchange(wire::ApiKey api, ErrorCode code);
  /// The leader epoch in which the request was handled; -1: unknown.
  int32_t exchange_epoch(int32_t partition) const;

  std::map<int32_t, ShareActivity>& activity_;
  const EpochOf epoch_of_;
  int32_t member_epoch_ = 0;
  std::string member_id_;
  int64_t heartbeat_at_ms_ = 0;
  std::vector<int32_t> assigned_;
  std::map<int32_t, Session> sessions_;  // by broker
  Exchange exchange_;
  size_t turn_ = 0;
};

}  // namespace millrace::sim
