// How a node with an empty directory gets into a metadata quorum, without a format step.
//
// A node either creates ("founds") a new quorum or follows an existing one. It sends a hello request to the
// addresses of controller.quorum.voters, or else of controller.quorum.bootstrap.servers:
// - A controller whose settings name no other node founds a quorum alone.
// - Several controllers found a quorum if each of them is empty, and all would found it with the same voters.
//   The quorum records the id of each voter's directory.
// - A node whose data directories hold partitions founds nothing: the partitions would belong to no topic.
// - A voter that the existing quorum lists with another directory id has lost its data. It follows, and does
//   not vote until the operator runs `millrace cluster replace`.
// - Any other node follows the quorum that an existing member reports. It waits while the answers name
//   different quorums, or a single answer may come from another cluster.
//
// Runs on the control loop.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/quorum/peers.h"
#include "broker/request/broker_config.h"
#include "ledger/quorum_messages.h"

namespace millrace::broker {

/// The addresses at which a node without a quorum looks for one. Empty: the node founds a quorum alone.
std::vector<io::Endpoint> addresses_to_ask(const BrokerConfig& config);
/// Whether this node is a controller that its own list of voters, or of bootstrap servers, names with its address.
/// A second process with the same id and another address is not.
bool is_named_as_voter(const BrokerConfig& config);
/// The setting that names the other nodes.
std::string_view quorum_key(const BrokerConfig& config);
/// The end of a message about nodes that do not answer: with an authorizer, one more possible reason.
std::string_view authorizer_hint(const BrokerConfig& config);
/// Why a node does not found a quorum if the directory `data` holds partitions.
std::string refusal_to_found(const BrokerConfig& config, const std::string& data);

class QuorumFounding {
 public:
  struct Params {
    Uuid directory;           // id of the data directory that holds the metadata log
    Uuid configured_cluster;  // zero: none
    Uuid proposed_cluster;    // the cluster id to use if this node founds the quorum
    std::string data;         // a data directory that holds partitions; empty: there is none
  };
  using Found = std::function<void(Result<ledger::Founding>)>;

  QuorumFounding(const BrokerEnvironment& env, const BrokerConfig& config, Peers& peers, Params params);
  ~QuorumFounding();

  /// Finds or founds the quorum; `found` is called once, unless stopped. Errors: inconsistent_cluster_id.
  /// Writes nothing to disk.
  void begin(Found found);
  void stop();
  /// Call it when this node's membership in the quorum is stored on disk. hello() then reports `founding`.
  void settled(ledger::Founding founding) { settled_ = std::move(founding); }
  ledger::HelloReply hello(BrokerId leader) const;
  /// Why the last round of requests did not end the search, as text for the operator; empty before the first.
  const std::string& obstacle() const { return obstacle_; }

 private:
  struct Answer {
    io::Endpoint from;
    ledger::HelloReply reply;
  };

  void round();
  void on_answer(const io::Endpoint& from, const Result<MutableByteView>& answer);
  // These three call finish(), or return the obstacle.
  std::string decide();
  std::string follow(const std::vector<const Answer*>& members);
  std::string found_with_all();
  void found_alone();
  void finish(Result<ledger::Founding> result);
  std::vector<BrokerId> founders() const;
  bool may_be_foreign(const std::vector<const Answer*>& members) const;
  std::string no_answers() const;

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const Trace trace_ = env_.trace.named("broker");
  Peers& peers_;
  const Params params_;
  const std::vector<io::Endpoint> asked_ = addresses_to_ask(config_);
  Found found_;
  std::optional<ledger::Founding> settled_;
  // Of this round:
  std::vector<Answer> answers_;      // of other processes
  std::vector<std::string> silent_;  // each: an address, and why it gave no answer
  size_t echoes_ = 0;                // answers that came from this process
  int64_t rounds_ = 0;
  std::vector<BrokerId> founders_;  // see HelloReply::founders
  std::string obstacle_;
  io::TimerId timer_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace millrace::broker
