// A simulated client that keeps offsets in groups without members, like a tool that assigns partitions
// itself. It commits offsets (some of which expire), reads and deletes offsets, and deletes groups. Each
// committed offset is a unique number.
//
// Several of these clients use the same groups, so that offsets are read while commits are pending. The
// history is checked by the rule about offsets of groups.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "client/topic_partition.h"
#include "sim/clients/client_process.h"

namespace millrace::sim {

class SimCommitter final : public ClientProcess {
 public:
  SimCommitter(World& world, std::string name) : ClientProcess(world, std::move(name)) {}

  bool idle() const override { return !busy_; }

 private:
  using Place = client::TopicPartition;
  void begin() override { next(); }
  void drop() override { busy_ = false; }
  void next();
  void act();
  std::vector<Place> draw_places();
  /// `codes`: the error codes of all partitions or groups in the answer; empty: there was no answer.
  void end_write(Recorder::Id operation, const std::vector<ErrorCode>& codes);
  Recorder::Id begin_write(const std::string& group, const std::vector<Place>& places, bool deletes,
                           int64_t expires_us);
  void commit(const std::string& group, bool expires);
  void read(const std::string& group);
  void delete_offsets(const std::string& group);
  void delete_group(const std::string& group);
  template <class Request>
  void call(const std::string& group, Request request, int16_t version_max,
            std::function<void(const Result<typename Request::Response>&)> done);

  bool busy_ = false;
  /// When the last acknowledged commit of each partition expires. Only for the group with expiring offsets,
  /// which no other client uses.
  std::map<Place, int64_t> expires_us_;
  std::map<std::pair<std::string, Place>, int64_t> in_doubt_;  // offsets of commits without an answer
};

}  // namespace millrace::sim
