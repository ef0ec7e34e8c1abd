// A member of a share group (KIP-932) that works like Kafka's Java share consumer with implicit
// acknowledgement: one ShareFetch at a time to each leader, which also accepts the records that the previous
// one acquired. At the end the member accepts its last records, closes its share sessions and leaves.
//
// The tally counts acquired offsets as records, at their first delivery; batches are not parsed. The run ends
// with an error if a share session is lost or the member's assignment changes.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cli/perf/frames.h"
#include "cli/perf/request_channel.h"

namespace millrace::wire {
struct ShareFetchResponse;
struct ShareGroupHeartbeatRequest;
struct ShareGroupHeartbeatResponse;
}  // namespace millrace::wire

namespace millrace::cli::perf {

/// The membership of a consumer that subscribes to one topic.
struct ShareMembership {
  std::string group;
  std::string topic;
  std::string member_id;
  int32_t epoch = 0;  // 0: joining; -1: leaving
  int32_t heartbeat_interval_ms = 0;
  std::set<int32_t> partitions;

  wire::ShareGroupHeartbeatRequest heartbeat() const;
  /// Errors: the response's error code.
  Status update(const wire::ShareGroupHeartbeatResponse& response);
};

class ShareConsumer final : public LoadClient {
 public:
  /// Of ShareGroupHeartbeat, ShareFetch and ShareAcknowledge.
  static constexpr int16_t kVersion = 1;

  /// The member must have joined the group.
  ShareConsumer(const SocketPtr& coordinator_socket, ShareMembership member, Uuid topic_id,
                FetchLimits limits, Tally& tally);
  /// `partitions`: those of the member's assignment that the broker leads.
  void add_leader(const SocketPtr& socket, const std::vector<int32_t>& partitions);
  void begin() override;

 private:
  struct ShareSession {
    RequestChannel* channel = nullptr;
    int32_t epoch = 0;
    int64_t asked_ns = 0;
    /// The partitions for the next request, each with the first and last offsets of the ranges to accept.
    std::map<int32_t, std::vector<std::pair<int64_t, int64_t>>> pending;
  };

  /// A ShareFetch or ShareAcknowledge request; empties session.pending.
  template <class Request>
  Request next_request(ShareSession& session) const;
  void fetch(ShareSession& session);
  Status on_fetched(ShareSession& session, const wire::ShareFetchResponse& response);
  void close(ShareSession& session);
  void heartbeat(int64_t delay_ms);
  void leave_if_closed();

  RequestChannel& coordinator_;
  ShareMembership member_;
  const Uuid topic_id_;
  const FetchLimits limits_;
  Tally& tally_;
  std::deque<ShareSession> sessions_;
};

}  // namespace millrace::cli::perf
