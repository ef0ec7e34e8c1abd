// A source and a target cluster of three simulated nodes each, with faults, and sessions whose calls run the simulation until they end.
// A violated rule throws std::runtime_error.
#pragma once

#include "client/session.h"
#include "sim/cluster/node.h"

namespace millrace::sim {

class TwoClusters final : private TraceSink {
 public:
  class Cluster final : public client::Session {
   public:
    Cluster(TwoClusters& world, int32_t first_id);
    client::Client& client() const override { return *client_; }
    std::unique_ptr<client::Client> new_client() const;
    bool is_healthy() const;

    std::vector<std::unique_ptr<SimNode>> nodes;

   private:
    Status block(const std::function<void(std::function<void()>)>& start, bool interruptible) override;

    TwoClusters& world_;
    std::unique_ptr<client::Client> client_;
  };

  TwoClusters(uint64_t seed, bool verbose) : seed_(seed), verbose_(verbose) {}
  ~TwoClusters() override;

  void say(std::string_view text) { write(TraceLevel::info, "scenario", text); }
  void pass(int64_t ms);
  void await(std::string_view what, const std::function<bool()>& is_done);
  /// From now on nodes of both clusters are killed, paused, cut off or lose their power, one of each cluster at a time.
  void begin_faults() { has_faults_ = true; }
  /// Also waits until all replicas are in sync.
  void end_faults();
  /// Cuts or repairs all links between the two clusters.
  void separate(bool apart);

 private:
  struct Fault {
    int64_t next_us = 0;
    std::function<void()> repair{};
  };

  void write(TraceLevel level, std::string_view component, std::string_view message) override;
  void step();
  std::function<void()> harm(Cluster& cluster);
  void cut(SimNode& node, const Cluster& from, bool apart);

  const uint64_t seed_;
  const bool verbose_;
  Dice dice_{seed_, "faults"};
  Scheduler scheduler_;
  SimNetwork network_{scheduler_, Dice(seed_, "network")};
  NodeClock clock_{scheduler_};
  NodeLoop loop_{scheduler_};
  SimHost& host_ = network_.add_host("clients", loop_);
  bool has_faults_ = false;
  bool are_apart_ = false;
  std::array<Fault, 2> faults_;

 public:
  Cluster source{*this, 1};
  Cluster target{*this, 4};
};

void expect(bool holds, const std::string& rule);

}  // namespace millrace::sim
