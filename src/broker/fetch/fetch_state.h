// One Fetch request while it is served: its terms, and what was found for each of its partitions. The other files
// of this folder work on it, all on the loop of the request's connection; fetch_run.h calls them.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/fetch/fetch_sessions.h"
#include "broker/request/call.h"
#include "broker/request/handler_context.h"

namespace millrace::broker {

/// One partition of a fetch.
struct FetchEntry {
  size_t topic = 0;                            // index into FetchState::topics
  FetchSession::Key key;                       // of its session
  std::optional<int64_t> told_high_watermark;  // in the session's last answer
  std::optional<int64_t> told_log_start;
  bool told_error = false;
  bool refused = false;            // a replica's fetch was refused: see `error`, `diverging`
  BrokerId preferred = kNoBroker;  // the replica from which the consumer should read
  PartitionRef partition;
  int32_t index = 0;
  Offset from;
  size_t bytes_max = 0;
  partition::EpochCheck check;
  LeaderEpoch last_fetched_epoch = kNoLeaderEpoch;
  partition::DataWatches::Id watch = 0;
  // Results of the last look.
  ErrorCode error = ErrorCode::none;
  partition::Offsets offsets{};
  bool known_offsets = false;
  std::optional<log::EpochEnd> diverging;
  partition::Fetched found;
  size_t ready = 0;       // bytes that count towards min_bytes
  size_t cold_limit = 0;  // bytes to read from the medium; 0: none
  // ... or one batch that is larger, as in the page cache: otherwise the read would find nothing, and the
  // next look would ask for it again.
  bool cold_exceeds = false;
  bool is_remote = false;   // the medium is the object store
  size_t cold_in_vain = 0;  // a read of this many bytes had no whole batch
  Slice verified;           // the bytes read from the medium
  bool settled = false;     // the result is final: not looked at again
  bool at_rest = false;     // the log must be opened before the next look
  bool throttled = false;   // a replica that is not in sync, held to leader.replication.throttled.rate
};

struct FetchState {
  struct Topic {
    std::string name;
    Uuid id;
    const meta::Topic* known = nullptr;  // in `image`, which changes only during a replica's fetch
    bool denied = false;
  };

  Call call;
  int32_t replica = -1;  // the broker that fetches; negative for a consumer
  BrokerEpoch replica_epoch;
  std::shared_ptr<FetchSession> session;  // may be null
  bool incremental = false;               // KIP-227: only partitions with news are answered
  partition::Isolation isolation{};
  size_t bytes_max = 0;
  size_t bytes_min = 0;
  std::string rack{};  // of the consumer, if it may read from another replica

  std::shared_ptr<const meta::Image> image{};  // of the last topic
  std::vector<Topic> topics{};
  std::vector<FetchEntry> entries{};
  size_t found_bytes = 0;  // the sums of FetchEntry::found.bytes and FetchEntry::ready
  size_t ready_bytes = 0;
};

}  // namespace millrace::broker
