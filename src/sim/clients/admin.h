// The simulated administrator: creates the topics whose records the simulation checks, then does what
// administrators do: creates and deletes other topics, adds partitions, changes settings, moves replicas,
// elects leaders.
#pragma once

#include <optional>

#include "sim/clients/client_process.h"

namespace millrace::sim {

class SimAdmin final : public ClientProcess {
 public:
  SimAdmin(World& world, std::string name) : ClientProcess(world, std::move(name)) {}

  bool idle() const override { return !busy_; }
  /// Whether all checked topics exist.
  bool prepared() const { return prepared_; }
  /// Starts no more operations. Reassignments that still run are cancelled or finished by the cluster.
  void rest() { resting_ = true; }
  /// Describes a topic setting that has a wrong value in `image`; empty if there is none. A value is right if
  /// it was the last one acknowledged, or was sent in a request that got no answer.
  std::string lost_setting(const meta::Image& image) const;

 private:
  void begin() override;
  void drop() override { busy_ = false; }
  void create_next();
  void configure_share_group();
  void create(const std::string& topic, int32_t partitions, const meta::ConfigValues& settings,
              std::function<void(ErrorCode)> done);
  void next();
  void act();
  void create_scratch();
  void write_to(const std::string& topic);
  void delete_scratch();
  void add_partitions();
  void change_settings();
  void delete_records();
  void reassign();
  void elect();
  /// Sends the request and then continues with next(), whatever the result.
  template <class Request>
  void call(Request request, std::function<void(const typename Request::Response&)> then = nullptr,
            bool repeated = true, client::Target target = client::Target::controller());

  struct Setting {
    std::optional<std::string> acknowledged;
    std::set<std::string> in_doubt;  // sent without an answer: may have been applied, or may be later
  };
  std::map<std::pair<std::string, std::string>, Setting> settings_;  // by topic and key
  bool prepared_ = false;
  bool busy_ = false;
  bool resting_ = false;
  int32_t created_ = 0;
  uint64_t scratch_made_ = 0;
  std::vector<std::string> scratch_;
};

}  // namespace millrace::sim
