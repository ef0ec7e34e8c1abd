// Shared by all simulated clients: World, the state of one run, and ClientProcess, a process on its own
// machine with a client of the real protocol.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/client.h"
#include "sim/clients/knobs.h"
#include "sim/clients/rare_states.h"
#include "sim/clients/recorder.h"
#include "sim/world/network.h"
#include "sim/world/object_store.h"
#include "sim/world/scheduler.h"

namespace millrace::sim {

/// How often each event occurred, by name.
using Counts = std::map<std::string, uint64_t, std::less<>>;

/// How far partitions were written, read and deleted.
struct KnownOffsets {
  using Offsets = std::map<std::pair<std::string, int32_t>, int64_t>;  // by topic and partition
  Offsets ends;                                                        // log end offsets
  Offsets read_to;     // every offset below it was read by some reader
  Offsets deleted_to;  // DeleteRecords was requested up to this offset
  Offsets gone_to;     // DeleteRecords was acknowledged up to this offset
  Offsets starts;      // for topics with retention: the greatest log start offset of any replica
  std::map<std::string, Offsets>
      local_starts;  // for tiered topics: the greatest one so far, by the node's host
};

/// Nodes that lost stored data, by id.
struct NodeLosses {
  std::set<int32_t> emptied;    // nodes that lost their disks or metadata and have not recovered yet
  std::set<int32_t> forgetful;  // those of them that lost a disk, and so records they had acknowledged
  std::set<int32_t> voteless;   // nodes that lost their votes, until the first election after they recovered
  bool in_accident = false;  // a mistake of sim/cluster/accidents.h lasts: nothing else may be lost meanwhile
};

/// The compacted topics, and which records they must have.
struct CompactedTopics {
  std::set<std::string> names;
  struct LastRecord {
    int64_t offset = -1;
    bool tombstone = false;
  };
  /// For compacted partitions: the last acknowledged record of each key.
  std::map<std::pair<std::string, int32_t>, std::map<int32_t, LastRecord>> last_records;
};

/// What the restore points are compared with. Only runs with an object store keep it.
struct WrittenRecords {
  using Place = std::pair<std::string, int32_t>;
  struct Keyed {
    int32_t key = 0;
    bool tombstone = false;
    bool is_certain = false;  // it is in the log once, at a known offset, and in no transaction
    int64_t offset = -1;
  };
  std::map<Place, std::map<int64_t, int64_t>>
      transactions;  // their numbers, by the offsets of acknowledged batches
  std::map<Place, std::map<check::Value, Keyed>> keyed;  // all records that were sent to compacted topics
};

struct World {
  World(uint64_t seed_, Knobs knobs_)
      : seed(seed_),
        knobs(std::move(knobs_)),
        network(scheduler, Dice(seed_, "network")),
        recorder(scheduler) {}

  const uint64_t seed;
  const Knobs knobs;
  Scheduler scheduler;
  SimNetwork network;
  SimObjectStore object_store{scheduler, Dice(seed, "object store")};
  Recorder recorder;
  Counts counts;
  std::vector<io::Endpoint> bootstrap;
  /// The existing topics whose records the simulation checks.
  std::map<std::string, int32_t> topics;  // partition count, as far as the administrator knows
  /// Partitions are added to a topic up to this number.
  static constexpr int32_t kPartitionsMax = 8;
  std::set<std::string> doomed;           // topics whose deletion was requested
  std::map<std::string, Uuid> topic_ids;  // of `topics`
  RareCounts met{};
  // -- the run's own record of the cluster; no node has this information
  KnownOffsets offsets;
  CompactedTopics compacted;
  WrittenRecords written;
  NodeLosses losses;
  int64_t votes_in_doubt_until_us = 0;  // a requested change of voters may take effect until this time
  std::set<int32_t> kept_down;          // nodes that must not be started
  bool operator_waits = false;          // the voters are not changed
  int32_t draining = -1;                // the node that is being drained
  size_t blocked_links = 0;             // number of blocked links between nodes
  bool look_now = false;                // the nodes are checked right after the current event
  bool group_expired = false;           // a group of members was removed: its generations start at 1 again
  bool healed = false;                  // the faults have ended
  bool is_metadata_saturated = false;   // no further topics are copied
  bool producing = false;
  bool consuming = false;
  /// For each partition of the transaction log, the last time at which one of its leaders had an unconfirmed clock.
  std::vector<int64_t> unconfirmed_clock_us;
  /// Whether the partition's leader was started after `since_us`, and `offset` is not in its newest segment.
  std::function<bool(const std::string& topic, int32_t partition, int64_t offset, int64_t since_us)>
      recovered_since;
  /// Called with a line for every step, if set.
  std::function<void(const std::string&)> narrate;
  std::string violation;  // the first one found

  void say(const std::string& line) {
    if (narrate) narrate(line);
  }
  void count(std::string_view name, uint64_t n = 1) {
    const auto at = counts.find(name);
    if (at != counts.end()) {
      at->second += n;
    } else {
      counts.emplace(name, n);
    }
  }
  /// Counts one occurrence of a rare state (rare_states.h). Pass rare("name") as `state`.
  void meet(size_t state) { ++met[state]; }
  void fail(std::string what) {
    if (!violation.empty()) return;
    violation = std::move(what);
    say("VIOLATION " + violation);
  }
};

class ClientProcess {
 public:
  ClientProcess(World& world, std::string name);
  virtual ~ClientProcess() = default;
  ClientProcess(const ClientProcess&) = delete;
  ClientProcess& operator=(const ClientProcess&) = delete;

  /// Starts the process; can be called again after kill().
  void start();
  /// Ends the process at once: its pending calls never return.
  void kill();
  /// Stops the process, but not its machine: connections stay open and bytes still arrive.
  void pause() { loop_.pause(); }
  void resume() { loop_.resume(); }
  bool runs() const { return client_ != nullptr; }
  const std::string& name() const { return name_; }
  SimHost& host() { return host_; }
  /// Whether no call is pending.
  virtual bool idle() const = 0;

 protected:
  /// Called on the loop after start().
  virtual void begin() = 0;
  /// Called by kill(), while client() still exists: clears the state of the ended process.
  virtual void drop() = 0;
  virtual client::ClientOptions options() const;
  void later(int64_t ms, std::function<void()> f) { loop_.call_after(ms, std::move(f)); }
  client::Client& client() { return *client_; }
  /// Options for a request of this version that the client does not repeat once it was sent.
  static client::CallOptions one_attempt(int64_t version) {
    return {.timeout_ms = 3'000, .version_max = static_cast<int16_t>(version), .repeat_after_loss = false};
  }
  /// Counts the result of a request, and drops the metadata that an error shows to be outdated.
  void note_answer(const client::Target& target, wire::ApiKey api, ErrorCode code);

  World& world_;
  const std::string name_;
  Dice dice_;
  NodeClock clock_;
  NodeLoop loop_;
  SimHost& host_;
  std::unique_ptr<client::Client> client_;
};

/// Chooses a random partition among those that are checked; false: there is none yet.
bool pick_partition(World& world, Dice& dice, std::string& topic, int32_t& partition);

}  // namespace millrace::sim
