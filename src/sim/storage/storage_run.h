// The internals of the storage simulation, shared by its source files. One object is one run; storage_sim.h
// describes what it is for.
//
//   storage_sim.cc      the run: random settings ("knobs"), steps, counts
//   storage_life.cc     starts, stops and crashes, and the checks after a start
//   storage_writes.cc   producers and transactions
//   storage_replica.cc  the partition as a follower
//   storage_reads.cc    consumers
//   storage_care.cc     retention, checkpoints, compaction, scrub, offline checks, configuration
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/storage/partition_host.h"
#include "sim/storage/storage_faults.h"
#include "sim/storage/storage_sim.h"
#include "sim/world/log_files.h"

namespace millrace::sim {

using broker::DataDirectories;
using broker::OpenPlan;
using broker::PartitionHost;
using broker::PartitionRef;
using broker::PartitionSpec;
using partition::Partition;

enum class Policy : uint8_t { remove, compact, both };
enum class Stop : uint8_t { power_cut, process_kill, clean };

inline constexpr const char* kClusterId = "AAAAAAAAAAAAAAAAAAAAAQ";
inline constexpr size_t kRetryWindow = 5;

class StorageSim;

struct Acks final : partition::CommitWaiter {
  explicit Acks(StorageSim& s) : sim(s) {}
  io::Loop& loop() override;
  void on_commit(uint64_t tag, ErrorCode outcome) override;
  StorageSim& sim;
};

class StorageSim {
 public:
  explicit StorageSim(const StorageSimOptions& options)
      : options_(options),
        disk_(scheduler_, Dice(options.seed, "disk")),
        dice_(options.seed, "workload"),
        random_(Dice(options.seed, "ids")) {
    disk_.bugs = options.bugs.disk;
  }

  StorageSimOutcome run();

 private:
  friend struct Acks;
  struct Wait {
    size_t slot = 0;
    uint64_t incarnation = 0;
    int64_t end = 0;
  };

  // --- the run ---
  void choose_knobs();
  void add_topic(const std::string& name, int32_t partitions);
  Policy random_policy();
  /// The configuration passed to the real partition: `slot.config`, unless a deliberate bug changes it.
  std::shared_ptr<const partition::PartitionConfig> given_config(const Slot& slot) const;
  void take_config(Slot& slot, const std::shared_ptr<const partition::PartitionConfig>& config);
  std::shared_ptr<const partition::PartitionConfig> random_config(bool fsync, Policy policy);
  void start(Stop after);
  bool start_once(Stop after);
  void verify(Slot& slot, int64_t planned_start, const std::optional<FoundLog>& found);
  void crash(Stop how);
  void clean_stop();
  void promise(Slot& slot, int64_t end);
  void probe();
  void step();
  void damage(Slot& slot);
  void let_pass(int64_t us);
  void check_power();

  void open_slot(Slot& slot);
  void verify_offline(const std::vector<bool>& was_open);
  void tamper(bool crashed);
  void forget_swaps(const std::string& directory);

  // --- operations ---
  Status wake(Slot& slot);
  void follow(Slot& slot);
  void lead(Slot& slot);
  void replicate(Slot& slot);
  void extend_leader(Slot& slot);
  Bytes leader_records(Slot& slot, int64_t from, std::vector<ModelBatch>& given);
  log::EpochEnd leader_epoch_end(const Slot& slot, int32_t epoch) const;
  void keep_for_leader(Slot& slot, int64_t end);
  void cut_as_told(Slot& slot, const partition::ReplicaAnswer& answer, const std::vector<ModelBatch>& given);
  void compact(Slot& slot);
  void scrub(Slot& slot);
  void verify_live(Slot& slot);
  void append(Slot& slot);
  void send(Slot& slot, Producer* producer, Sent sent, bool retry);
  ModelBatch make_batch(Slot& slot, Producer* producer);
  void end_transaction(Slot& slot, Producer& producer);
  ModelBatch make_marker(const Slot& slot, const Producer& producer);
  void fetch(Slot& slot);
  bool read_all(Slot& slot, bool adopt);
  void look_up(Slot& slot);
  void delete_records(Slot& slot);
  void keep_house();
  void checkpoint();
  void configure(Slot& slot);
  void recreate_topic(Slot& slot);
  void settle();
  void on_storage_failure(const std::string& path, const Error& why);

  Slot& any_slot() { return *slots_[dice_.index(slots_.size())]; }
  size_t index_of(const Slot& slot) const {
    size_t i = 0;
    while (slots_[i].get() != &slot) ++i;
    return i;
  }

  const StorageSimOptions& options_;
  Scheduler scheduler_;
  SimDisk disk_;
  Dice dice_;
  NodeRandom random_;
  NodeClock clock_{scheduler_};
  NodeLoop loop_{scheduler_};
  StorageReport report_{options_, scheduler_};
  std::shared_ptr<Acks> acks_ = std::make_shared<Acks>(*this);
  std::vector<std::string> roots_;
  std::unique_ptr<PartitionHost> host_;
  std::vector<std::unique_ptr<Slot>> slots_;
  StorageFaults faults_{disk_, dice_, report_, roots_, slots_};
  std::map<uint64_t, Wait> waits_;
  uint64_t last_tag_ = 0;
  uint64_t last_value_ = 0;
  int64_t last_producer_ = 0;
  uint64_t last_incarnation_ = 0;
  BrokerEpoch broker_epoch_{0};  // of the last clean stop
  bool may_damage_ = false;
  broker::WritePathOptions write_path_;
  bool may_fault_ = false;
  bool checkpointing_ = false;
  std::vector<Uuid> registered_;  // ids of the data directories registered in the cluster
};

}  // namespace millrace::sim
