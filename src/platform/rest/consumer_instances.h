// The table of consumer instances. An instance is visible only to the user who created it, and expires when it
// is not used. Thread-safe, but not for the loop.
#pragma once

#include "platform/rest/consumer_instance.h"

namespace millrace::rest {

struct InstanceName {
  std::string principal;
  std::string group;
  std::string name;

  auto operator<=>(const InstanceName&) const = default;
};

class ConsumerInstances {
 public:
  using Ptr = std::shared_ptr<ConsumerInstance>;

  ConsumerInstances(const ProxyConfig& config, blocking::Session& root) : config_(config), root_(root) {}
  /// Gives the instances a second to leave their groups. No request may be running.
  ~ConsumerInstances();

  Status add(const InstanceName& name, Ptr instance);
  /// Counts as a use.
  Result<Ptr> find(const InstanceName& name);
  void remove(const InstanceName& name);
  /// Call it regularly. Does not wait for a broker.
  void expire();
  /// Ends all blocking calls of instances.
  void cancel();

 private:
  struct Slot {
    Ptr instance;
    int64_t used_ms = 0;
  };
  using Slots = std::map<InstanceName, Slot>;

  Slots::iterator abandon(Slots::iterator slot);
  void drop_closed();

  const ProxyConfig& config_;
  blocking::Session& root_;
  std::mutex mutex_;  // guards the members below
  Slots slots_;
  std::vector<Ptr> leaving_;
};

}  // namespace millrace::rest
