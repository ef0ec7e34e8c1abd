// Proves that brokers use the same object store: each writes a small object with a random name, and asks the others whether they
// find it in theirs. Without this, a leader with a wrong bucket, a folder on its own disk or a copy of the store would make all
// replicas delete records that they could never read again. Runs on the control loop.
#pragma once

#include <map>

#include "broker/request/broker_config.h"
#include "io/object_store.h"
#include "meta/image.h"
#include "tier/find_messages.h"

namespace millrace::broker {

class Peers;

class StorePeers {
 public:
  StorePeers(const BrokerEnvironment& env, io::ObjectStore& store, Peers& nodes, BrokerId self)
      : env_(env), store_(store), nodes_(nodes), self_(self) {}

  /// Writes a new object now and then and when a broker has started, and asks the live brokers that have not judged it yet.
  /// Call it about once a second.
  void step(const meta::Image& image);
  /// The first request for an object only starts the search, because a slow store must not delay the other replies on that
  /// connection. `is_copy`: this broker's own disks may belong to a copy of the cluster, so it cannot tell that another has rejoined.
  tier::FindReply on_request(const meta::Image& image, const tier::FindRequest& request, bool is_copy);

  /// Fails unless each other live broker has found an object of this one since both have started, and has missed none since. If
  /// all others are down, one of them must have.
  Status check(const meta::Image& image) const;
  /// Whether a live broker has also met an earlier process of this one. No process survives the copying of a cluster.
  bool has_rejoined(const meta::Image& image) const;
  /// Why this broker cannot write to the store, or which live broker has another store or none; empty if neither is the case.
  std::string problem(const meta::Image& image) const;
  /// Why this broker cannot delete its earlier objects; empty if it can. That shows long before the first collection.
  std::string removal_problem() const;
  /// Whether this broker does the work that concerns no single partition: it has the lowest id of those that are not fenced.
  bool is_first_of_live(const meta::Image& image) const;

 private:
  /// What another broker has said about the objects of this one.
  struct Witness {
    Uuid incarnation{};  // at its last verdict
    std::string key{};   // of that verdict
    bool has_found = false;
    bool knows_earlier_process = false;
    std::string failure{};  // its reason for giving none since
    bool is_silent = false;
    bool is_asked = false;
  };
  /// The search for an object of another broker.
  struct Search {
    std::string key;
    std::optional<Status> result;
    bool is_running = false;
  };

  void forget_decommissioned(const meta::Image& image);
  void write(const meta::Image& image);
  void remove_earlier(const std::string& prefix, const std::string& folder);
  void ask(const meta::Broker& broker);
  const Witness* witness_of(const meta::Image& image, BrokerId id) const;
  Error unproven(const meta::Image& image, BrokerId id) const;

  const BrokerEnvironment& env_;
  io::ObjectStore& store_;
  Peers& nodes_;
  const BrokerId self_;
  std::string own_key_;                 // the last one that was written
  BrokerEpoch next_epoch_at_write_{0};  // brokers with lower epochs had started before that
  Status written_;
  int64_t steps_until_write_ = 0;
  bool is_writing_ = false;
  int failed_removals_ = 0;  // writes in a row whose earlier objects have stayed
  std::string removal_failure_;
  std::map<BrokerId, Witness> witnesses_;
  std::map<BrokerId, Search> searches_;
  std::map<BrokerId, Uuid>
      first_met_;  // the first incarnation of each broker that has found an object of this process
};

}  // namespace millrace::broker
