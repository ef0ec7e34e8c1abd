// This node's "seat" in the metadata quorum: to which quorum it belongs, whether it may vote, and with which
// directory id. The seat is stored in a file beside the metadata log; a node without that file finds a quorum
// or creates one (broker/founding.h). Used on the control loop; "blocking" functions run on the disk's thread
// pool.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "broker/broker_config.h"
#include "ledger/quorum_messages.h"

namespace millrace::broker {

class MetadataLedger;
class PartitionHost;
class Peers;
class QuorumFounding;

class Seat {
 public:
  /// What the data directory says about earlier starts.
  struct Stored {
    std::optional<ledger::QuorumSeat> seat;
    bool has_served = false;
  };

  Seat(const BrokerEnvironment& env, const BrokerConfig& config, PartitionHost& host, Peers& peers,
       MetadataLedger& metadata);
  ~Seat();

  // The steps of the start, in order.
  /// Fills in `stored` and opens the metadata log. Blocking. Errors: corrupt, those of the disk.
  Status load(Stored& stored);
  /// Stores the result of load() in this object. Call it even if load() failed.
  void adopt(Stored stored);
  /// Prepares the search for the quorum. If this node has lost its metadata log, the node stops voting.
  /// Errors: corrupt (the only copy of the metadata is lost), invalid_config.
  Status prepare();
  /// Calls `done` when the quorum is known, at once if the seat file names the quorum. Errors: corrupt,
  /// invalid_config, inconsistent_cluster_id.
  void find(const std::function<void(const Status&)>& done);
  /// Whether the seat is already stored on disk. If false after find(), record() must succeed before
  /// settle().
  bool recorded() const { return seat_->begun; }
  /// Writes the seat to disk. Blocking.
  Status record() const;
  /// From now on hello() names the quorum, and Raft messages carry its id.
  void settle();
  /// Ends a running find() without calling its `done`.
  void stop();

  bool known() const { return seat_.has_value(); }
  /// Requires known().
  const ledger::Founding& founding() const { return seat_->founding; }
  /// The directory id with which this node votes and follows.
  Uuid directory() const;
  /// The answer to a node that looks for the quorum. `leader`: of the metadata log, or kNoBroker.
  ledger::HelloReply hello(BrokerId leader) const;
  /// Updates the file if this node became, or ceased to be, the only voter. Call it regularly.
  void note_others_vote();

 private:
  std::string file_path() const;
  Result<std::optional<ledger::QuorumSeat>> read_seat() const;
  Status open_metadata_log(const std::optional<ledger::QuorumSeat>& seat);
  Status leave_lost_seat();
  bool knows_others() const;
  void find_others(const std::function<void(const Status&)>& done);

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const Trace trace_ = env_.trace.named("broker");
  PartitionHost& host_;
  Peers& peers_;
  MetadataLedger& ledger_;
  std::optional<ledger::QuorumSeat> seat_;
  // A new directory id, used if the seat file is lost. The directory's own id must not be used then, because
  // the quorum may still count it as a voter.
  Uuid new_directory_;
  std::unique_ptr<QuorumFounding> finding_;
  bool noting_voters_ = false;
  TraceLimit not_noted_;
};

}  // namespace millrace::broker
