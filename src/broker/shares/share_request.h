// A ShareFetch or a ShareAcknowledge on the loop of its group (share_sessions.h). The acknowledgements are
// applied and stored first. A fetch then acquires records, or waits for some. Records are acquired only at
// the moment of the answer, so no lock runs while a fetch waits. A fetch takes as many records as it can from
// one partition before it turns to the next: the acknowledgements that follow then need few writes.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "broker/shares/share_sessions.h"
#include "link/connection_context.h"

namespace millrace::broker {

struct ShareRequest {
  std::string group;
  std::string member;
  std::string principal;
  int32_t epoch = 0;
  ShareSession::Connection connection;
  std::shared_ptr<link::ConnectionContext> client;  // from copy_identity(); null: ACLs are not checked
  bool renews = false;                              // the acknowledgements may include renewals (KIP-1222)
  std::map<share::TopicIdPartition, std::vector<share::Acknowledgement>> partitions;

  bool is_fetch = false;  // `partitions` are added to the session, and the following members are used
  std::vector<share::TopicIdPartition> forgotten;
  share::Demand demand;
  size_t bytes_min = 0;
  size_t bytes_max = 0;
  int64_t deadline_mono_ms = 0;
};

struct ShareResponse {
  struct Partition {
    ErrorCode fetch_error = ErrorCode::none;
    ErrorCode acknowledge_error = ErrorCode::none;
    ShareDelivery delivery;
  };
  ErrorCode error = ErrorCode::none;
  int32_t lock_ms = 0;
  /// Those of the request, and those of the session that have records or an error.
  std::map<share::TopicIdPartition, Partition> partitions{};
};

/// Most partitions in one share session or request.
inline constexpr size_t kSharePartitionsMax = 20'000;

/// `done` is called once, at once or later, on the loop of `state`.
void run_share_request(LoopState& state, ShareRequest request, std::function<void(ShareResponse)> done);

}  // namespace millrace::broker
