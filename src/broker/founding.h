// How a node with an empty directory gets into a metadata quorum, without a format step.
//
// A node either creates ("founds") a new quorum or follows an existing one:
// - The only configured voter founds a quorum alone. So does a controller whose bootstrap servers all point
//   to itself.
// - One of several configured voters queries all the others. It founds a quorum only if they all report an
//   empty directory, too. The quorum records the id of each voter's directory.
// - A voter that the existing quorum lists with another directory id has lost its data. It follows, and does
//   not vote until the operator runs `millrace cluster replace`.
// - Any other node follows the quorum that an existing member reports.
//
// Runs on the control loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/trace.h"
#include "broker/peers.h"
#include "ledger/quorum_messages.h"

namespace millrace::broker {

/// The file in the first data directory that says how the quorum of this node began (ledger::QuorumSeat).
constexpr std::string_view kFoundingFile = "quorum-founding";

class QuorumFounding {
 public:
  struct Params {
    BrokerId self;
    Uuid directory;           // id of the data directory that holds the metadata log
    Uuid configured_cluster;  // zero: none
    Uuid proposed_cluster;    // the cluster id to use if this node founds the quorum
    std::vector<ledger::NodeAddress> voters;
    std::vector<io::Endpoint> bootstrap;
    bool may_found = true;  // this node is a controller
  };
  using Found = std::function<void(Result<ledger::Founding>)>;

  QuorumFounding(Peers& peers, io::Loop& loop, const io::Clock& clock, Trace trace, Params params);
  ~QuorumFounding();

  /// Finds or founds the quorum; `found` is called once, unless stopped. Errors: inconsistent_cluster_id.
  /// Writes nothing to disk.
  void begin(Found found);
  void stop();
  /// Call it when this node's membership in the quorum is stored on disk. hello() then reports `founding`.
  void settled(ledger::Founding founding) { settled_ = std::move(founding); }
  ledger::HelloReply hello(BrokerId leader) const;

 private:
  void round();
  void decide();
  void found_alone();
  void finish(Result<ledger::Founding> result);
  bool is_listed() const;
  Result<ledger::Founding> found_with_all() const;

  Peers& peers_;
  io::Loop& loop_;
  const io::Clock& clock_;
  Trace trace_;
  const Params params_;
  Found found_;
  std::optional<ledger::Founding> settled_;
  std::map<BrokerId, ledger::HelloReply> replies_;  // of this round
  size_t outstanding_ = 0;
  size_t echoes_ = 0;  // answers of this round that came from this node itself
  io::TimerId timer_ = 0;
  int64_t told_ms_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace millrace::broker
