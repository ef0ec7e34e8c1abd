// Simulated clusters that share one object store. Each has a network of its own, so a copy of a cluster keeps its host names.
// The calls of a session run the simulation until they end. A violated rule throws std::runtime_error.
#pragma once

#include <fmt/format.h>

#include <deque>

#include "client/session.h"
#include "sim/cluster/node.h"
#include "sim/world/object_store.h"

namespace millrace::sim {

inline void require(bool holds, const std::string& rule) {
  if (!holds) throw std::runtime_error(rule);
}

class StoreWorld;

class Site final : public client::Session, private TraceSink {
 public:
  struct Source {
    Site* original = nullptr;  ///< the site whose disks the new one gets, as they are now
    bool is_noticed = false;   ///< by the machines (io/copied_directory.h)
  };

  Site(StoreWorld& world, std::string name, NodePlan plan, int32_t count, Source source);
  client::Client& client() const override { return *clients_.front(); }
  /// Has its own connections. It ends with the site.
  client::Client& new_client();
  const std::string& name() const { return name_; }
  std::shared_ptr<const meta::Image> image() const { return newest_image(nodes); }
  bool is_healthy() const;
  /// Kills the node, starts it again, and waits until the cluster is healthy.
  void restart(size_t node);
  void kill();
  /// The clients stay.
  void stop_nodes();
  /// Waits until the cluster is healthy.
  void start_nodes();

  std::vector<std::unique_ptr<SimNode>> nodes;

 private:
  Status block(const std::function<void(std::function<void()>)>& start, bool interruptible) override;
  void write(TraceLevel level, std::string_view component, std::string_view message) override;

  StoreWorld& world_;
  const std::string name_;
  NodeClock clock_;
  NodeLoop loop_;
  SimNetwork& network_;
  SimHost& host_;
  client::ClientOptions options_;
  std::vector<std::unique_ptr<client::Client>> clients_;
};

class StoreWorld {
 public:
  StoreWorld(uint64_t seed, bool verbose) : seed_(seed), verbose_(verbose) {}
  ~StoreWorld();

  /// Returns when it is healthy.
  Site& add_site(std::string name, const NodePlan& plan, int32_t nodes, Site::Source source = {});
  void say(std::string_view text) const {
    if (verbose_) fmt::print("{:7} ms {}\n", scheduler.now_us() / 1'000, text);
  }
  void step();
  void pass(int64_t ms);
  void await(std::string_view what, const std::function<bool()>& is_done);
  /// Repeats `attempt` until it succeeds.
  template <class Attempt>
  std::invoke_result_t<Attempt> insist(std::string_view what, const Attempt& attempt) {
    std::invoke_result_t<Attempt> result = ErrorCode::timed_out;
    await(what, [&] {
      result = attempt();
      if (!result) say(fmt::format("{}: {} {}", what, error_name(result.code()), result.error().message));
      return result.ok();
    });
    return result;
  }

 private:
  friend class Site;
  const uint64_t seed_;
  const bool verbose_;

 public:
  Scheduler scheduler;
  SimObjectStore store{scheduler, Dice(seed_, "store")};

 private:
  std::deque<SimNetwork> networks_;
  std::deque<Site> sites_;
};

}  // namespace millrace::sim
