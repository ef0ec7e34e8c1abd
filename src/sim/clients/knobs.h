// Knobs are the settings that differ between runs of the cluster simulation. Each is drawn independently from
// the seed, so that every run is likely to have a few extreme values.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "meta/config_view.h"

#include "sim/world/write_path_knobs.h"
#include "tier/sizes.h"

namespace millrace::sim {

/// Kinds of faults; a run has some of them.
struct FaultKinds {
  bool absence = false;  // a node is down for longer than every retention
  bool kill = false, power = false, pause = false, partition = false, one_way = false, isolate = false,
       clog = false, cut = false, disk_error = false, disk_full = false, clock = false, drift = false,
       stop = false, slow_disk = false, client_kill = false, dead_disk = false, empty_disk = false,
       rot = false, client_pause = false, outage = false, accidents = false;
  bool one_clock = false, other_defaults = false, other_store = false;  // sim/cluster/wrong_node.h
};

/// How the nodes find their metadata quorum.
enum class QuorumSetup : uint8_t {
  voters,     // controller.quorum.voters
  bootstrap,  // controller.quorum.bootstrap.servers names all voters
  grown,      // it names the first voter, which begins alone; the operator gives the others their votes
};

/// How brokers store and maintain the logs of partitions.
struct LogKnobs {
  int32_t segment_bytes = 65'536;
  WritePathKnobs write_path{};
  int32_t index_interval = 4'096;
  int64_t checkpoint_ms = 60'000;
  int64_t scrub_interval_ms = 0;  // interval of the background check of segments; 0: off
  int64_t retention_check_ms = 300'000;
  int64_t free_bytes_min = 0;  // with less free space, writes of clients are refused
  int64_t delete_retention_ms = 86'400'000;
  int64_t cleaner_backoff_ms = 15'000;
};

/// The metadata quorum, its log (see broker::MetadataLogSizes) and the sessions of brokers.
struct MetadataKnobs {
  int64_t election_timeout_ms = 1'000;
  size_t append_bytes = 1 << 20;       // 1: one entry per message
  int64_t session_timeout_ms = 4'000;  // of brokers
  int64_t heartbeat_ms = 500;
  int64_t snapshot_every_bytes = 20 << 20;
  int64_t trailing_entries = 1'000;
  int64_t snapshot_chunk_bytes = 1 << 20;
};

/// How followers fetch.
struct ReplicaKnobs {
  int64_t lag_ms = 10'000;
  int32_t fetch_bytes = 1 << 20;
  int64_t fetch_wait_ms = 500;
};

/// The clients of a run and what they do.
struct WorkloadKnobs {
  size_t producers = 4;
  size_t idempotent_percent = 60;
  size_t readers = 2;
  size_t group_members = 2;
  int32_t group_session_ms = 6'000;
  bool compacted = false;   // the last topic is compacted
  bool retained = false;    // a client writes to a topic with a retention
  bool committers = false;  // clients commit and delete offsets of groups without members
  bool by_topic_id = true;
  bool fetch_sessions = true;
  int32_t fetch_bytes = 1 << 20;
  int32_t records_max = 5;
  int32_t value_bytes_max = 200;
  int64_t think_ms_max = 100;
  bool deletes_records = false;
  bool voter_changes = false;  // voters are removed from the quorum and added again
  bool drains = false;         // brokers are drained
};

/// The clients of coordinated_clients.h.
struct CoordinatedKnobs {
  bool transactions = false;
  bool consumer_group = false;  // KIP-848
  bool share_group = false;
  bool share_read_committed = false;
  int64_t share_lock_ms = 2'000;
  int16_t share_delivery_limit = 10;
  int64_t share_delay_ms_max = 0;  // of the header deliver-at; 0: no record has one
  int64_t share_redelivery_delay_ms = 0;

  bool any() const { return transactions || consumer_group || share_group; }
};

/// An object store: for tiered storage of all topics that are not compacted, for restore points, or for both.
struct TierKnobs {
  bool enabled = false;
  bool tiers_topics = false;
  int64_t backup_interval_ms = -1;
  int64_t backup_retention_ms = 0;
  tier::Sizes sizes{};
  int64_t local_retention_ms = 0;
  int64_t local_retention_bytes = 0;
  int64_t upload_interval_ms = 0;
  int64_t collect_ms = 0;

  meta::ConfigValues topic_settings() const {
    return tiers_topics ? meta::ConfigValues{{"remote.storage.enable", "true"}} : meta::ConfigValues();
  }
};

/// How often faults occur and how long they last.
struct FaultPace {
  int64_t safety_ms = 50'000;
  int64_t fault_gap_ms = 1'000;      // mean time between faults
  int64_t fault_ms_max = 8'000;      // longest duration of a fault
  int32_t down_max = 1;              // how many nodes may be down at the same time
  uint64_t second_blow_percent = 0;  // how often one fault is followed by another at once
  uint64_t hunt_percent = 0;         // how often a new leader of the metadata log is isolated at once
};

struct Knobs {
  int32_t nodes = 3;
  int32_t voters = 3;        // of the metadata quorum; the other nodes are observers
  int32_t first_broker = 1;  // the nodes before it are only controllers
  QuorumSetup setup = QuorumSetup::voters;
  size_t data_loops = 1;
  size_t directories = 1;
  size_t recovery_threads = 1;
  int32_t topics = 2;
  int32_t partitions = 2;
  int16_t replication_factor = 3;
  int32_t min_insync = 2;
  bool fsync = true;
  int32_t offsets_partitions = 2;
  int64_t latency_us_max = 500;
  int32_t fetch_session_slots = 1'000;

  bool racks = false;  // the nodes are in two racks, and readers may read from followers (KIP-392)

  LogKnobs log;
  TierKnobs tier;
  MetadataKnobs metadata;
  ReplicaKnobs replica;
  WorkloadKnobs workload;
  CoordinatedKnobs coordinated;
  FaultPace pace;
  FaultKinds faults;

  int32_t brokers() const { return nodes - first_broker + 1; }
  /// Whether other nodes have everything that is lost with the disks of one.
  bool survives_loss_of_a_disk() const {
    return fsync && voters > 2 && replication_factor > 1 && min_insync > 1;
  }
  /// Whether no clock jumps or drifts. Only then can the clients' clocks tell whether brokers acted at the
  /// right time.
  bool clocks_agree() const { return !faults.clock && !faults.drift; }
  int64_t offsets_retention_minutes() const { return workload.committers && clocks_agree() ? 1 : INT32_MAX; }
};

/// The name of a rack. A run with Knobs::racks has two racks.
inline std::string rack_name(size_t number) {
  return "rack" + std::to_string(number);
}

/// The random numbers of a run come from the last ten digits of its seed. An eleventh digit chooses the clients
/// of CoordinatedKnobs, which are drawn otherwise: the sum of 1 (transactions), 2 (consumer group) and 4 (share
/// group), or 8 for none of them. A twelfth digit makes sure that the run has an object store.
inline constexpr uint64_t kRandomSeeds = 10'000'000'000;

Knobs draw_knobs(uint64_t full_seed);
std::string describe(const Knobs& knobs);
/// The properties of every broker in the run.
std::shared_ptr<const meta::ConfigValues> broker_settings(const Knobs& knobs);

}  // namespace millrace::sim
