// The only member of a consumer group (KIP-848). It sends heartbeats, commits the positions of its fetchers at
// intervals and at the end, and then leaves the group. Any error of the coordinator ends the run.
#pragma once

#include <string>
#include <vector>

#include "cli/perf/fetch_channel.h"
#include "cli/perf/request_channel.h"

namespace millrace::cli::perf {

class GroupMember final : public LoadClient {
 public:
  static constexpr int16_t kHeartbeatVersion = 1;

  struct Options {
    std::string group;
    std::string member_id;
    std::string topic;
    int64_t commit_interval_ms = 0;             // also between heartbeats
    std::vector<const FetchChannel*> fetchers;  // they must outlive the member
  };

  GroupMember(const SocketPtr& coordinator, Options options)
      : coordinator_(add_channel(coordinator)), options_(std::move(options)) {}

  void begin() override { heartbeat(0); }

 private:
  void heartbeat(int64_t delay_ms);
  void commit();

  RequestChannel& coordinator_;
  const Options options_;
  int32_t epoch_ = 0;
};

}  // namespace millrace::cli::perf
