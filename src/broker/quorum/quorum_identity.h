// This node's identity in the metadata quorum: to which quorum it belongs, whether it may vote, and with which
// directory id. The identity is stored in a file beside the metadata log; a node without that file finds a quorum
// or creates one (broker/quorum/founding.h). Used on the control loop; "blocking" functions run on the disk's thread
// pool.
#pragma once

#include <atomic>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/request/broker_config.h"
#include "ledger/quorum_messages.h"

namespace millrace::broker {

class MetadataLedger;
class PartitionHost;
class Peers;
class QuorumFounding;

class QuorumIdentity {
 public:
  /// What the data directory says about earlier starts.
  struct Stored {
    std::optional<ledger::StoredIdentity> identity;
    bool has_served = false;
    std::string data;  // without an identity: a data directory that holds partitions, if there is one
    std::vector<ledger::NodeAddress> addresses;  // see broker/quorum/discovery.h
  };

  QuorumIdentity(const BrokerEnvironment& env, const BrokerConfig& config, PartitionHost& host, Peers& peers,
                 MetadataLedger& metadata);
  ~QuorumIdentity();

  // The steps of the start, in order.
  /// Refuses a log.dirs whose metadata log is not in the first directory, or that has partitions over which
  /// this node would found a new cluster. Blocking; changes nothing on disk. Error: inconsistent_cluster_id.
  Status check(Stored& stored) const;
  /// Fills in the rest of `stored` and opens the metadata log. Blocking. Errors: corrupt (also if the only
  /// copy of the metadata is lost), those of the disk.
  Status load(Stored& stored);
  /// Stores the result of load() in this object. Call it even if load() failed.
  void adopt(Stored stored);
  /// Prepares the search for the quorum. If this node has lost its metadata log, the node stops voting.
  /// Error: invalid_config.
  Status prepare();
  /// Calls `done` when the quorum is known, at once if the identity file names the quorum. Errors: corrupt,
  /// invalid_config, inconsistent_cluster_id.
  void find(const std::function<void(const Status&)>& done);
  /// Whether the identity is already stored on disk. If false after find(), record() must succeed before
  /// settle().
  bool recorded() const { return identity_->begun; }
  /// Writes the identity to disk. Blocking.
  Status record() const;
  /// From now on hello() names the quorum, and Raft messages carry its id.
  void settle();
  /// The id of the quorum as of the last settle(). From any thread.
  Uuid settled_quorum() const;
  /// Ends a running find() without calling its `done`.
  void stop();

  bool known() const { return identity_.has_value(); }
  /// Requires known().
  const ledger::Founding& founding() const { return identity_->founding; }
  /// The directory id with which this node votes and follows.
  Uuid directory() const;
  /// Identifies this run of the process.
  const Uuid& process() const { return process_; }
  /// The addresses of the nodes, this one included, as an earlier process stored them.
  const std::vector<ledger::NodeAddress>& stored_addresses() const { return stored_addresses_; }
  /// The path of a file beside the metadata log.
  std::string path_of(std::string_view name) const;
  /// Why find() has not ended, as text for the operator; empty if no reason is known.
  std::string obstacle() const;
  /// The answer to a node that looks for the quorum. `leader`: of the metadata log, or kNoBroker.
  ledger::HelloReply hello(BrokerId leader) const;
  /// See ledger::StoredIdentity::restored. Requires known().
  bool restored() const { return identity_->restored && !registered_; }
  /// Call it when the broker has registered.
  void note_registered() {
    registered_as_restored_ = registered_as_restored_ || restored();
    registered_ = true;
  }
  /// Whether this process was the first to start from a restored backup.
  bool started_from_backup() const { return registered_as_restored_ || restored(); }
  /// Updates the file if this node became, or ceased to be, the only voter, or if restored() has changed. Call it
  /// regularly.
  void update_file();
  /// Makes this node a follower of `recovered`, a quorum that has replaced its own. The node stops voting at
  /// once, and takes part in the new quorum when the file is written. Call it again until founding() shows it.
  void move_to(const ledger::Founding& recovered);

 private:
  std::string file_path() const { return path_of(ledger::kFoundingFile); }
  /// Writes `identity` to disk, and then makes it the current one.
  void rewrite(const ledger::StoredIdentity& identity);
  Status open_metadata_log(const std::optional<ledger::StoredIdentity>& identity);
  void leave_lost_identity();

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const Trace trace_ = env_.trace.named("broker");
  PartitionHost& host_;
  Peers& peers_;
  MetadataLedger& ledger_;
  std::optional<ledger::StoredIdentity> identity_;
  // A new directory id, used if the identity file is lost. The directory's own id must not be used then, because
  // the quorum may still count it as a voter.
  Uuid new_directory_;
  Uuid process_;
  std::string data_;  // as in Stored
  std::vector<ledger::NodeAddress> stored_addresses_;
  std::unique_ptr<QuorumFounding> finding_;
  bool rewriting_ = false;
  // Each recovery adds an id. The earlier ones stay, because another thread may be reading them.
  std::list<Uuid> quorum_ids_{Uuid()};
  std::atomic<const Uuid*> settled_quorum_{&quorum_ids_.back()};
  bool registered_ = false;
  bool registered_as_restored_ = false;
  TraceLimit not_noted_;
};

}  // namespace millrace::broker
