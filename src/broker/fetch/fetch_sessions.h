// Incremental fetch sessions (KIP-227) of one loop's connections. The broker keeps what a client or a
// follower asked for, so that the next request names only what changed, and the answer only has what is new.
// No clock is used: the time is a parameter. If a session is not found (it was evicted, or the client came
// back on another loop), the client has to send one full fetch.
//
// A session watches its partitions for changes. An answer examines only the partitions that the
// request names, that changed since the last answer, or that the last answer could not serve (because of an
// error, a throttle or the size limit, for example). Partitions without changes cost nothing, however many
// there are. A consumer's session also examines all its partitions now and then; see refresh().
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/uuid.h"
#include "partition/partition.h"
#include "wire/messages/fetch.h"

namespace millrace::meta {
class Image;
}

namespace millrace::broker {

struct FetchSession {
  struct Partition {
    wire::FetchRequest::FetchPartition asked;
    // The values last sent for this partition; unset if none was sent yet.
    std::optional<int64_t> high_watermark;
    std::optional<int64_t> log_start;
    bool had_error = false;
    bool fresh = true;  // named by the latest request
    std::shared_ptr<partition::Partition> watched;
    partition::DataWatches::Id watch = 0;
    uint64_t tag = 0;
    size_t entry = 0;  // its place in FetchState::entries, if the latest fetch has it
  };
  struct Key {
    Uuid topic_id;      // from Fetch version 13 on
    std::string topic;  // before it
    int32_t partition = 0;
    auto operator<=>(const Key&) const = default;
  };

  FetchSession() = default;
  ~FetchSession();
  FetchSession(const FetchSession&) = delete;
  FetchSession& operator=(const FetchSession&) = delete;
  using Kept = std::pair<const Key, Partition>;
  /// Watches `partition` for this entry: from now on `waiter` is notified of each change, with a tag for note_change().
  void watch(Kept& kept, const std::shared_ptr<partition::Partition>& partition);
  static void unwatch(Partition& p);
  /// Marks the entry with this tag as changed (see `due`) and returns it; nullptr if the entry was removed from the
  /// session.
  Kept* note_change(uint64_t tag);
  /// Makes all entries due if the metadata have changed, or if that was long ago. No partition reports a changed
  /// ACL, a new log start or a better replica to read from.
  void refresh(const std::shared_ptr<const meta::Image>& image, int64_t now_mono_ms);
  void forget(const Key& key);

  std::string principal;  // for other principals the session does not exist
  int32_t id = 0;
  int32_t epoch = 0;  // of the next request
  bool by_id = false;
  bool of_replica = false;
  int64_t created_ms = 0;
  int64_t used_ms = 0;
  std::map<Key, Partition> partitions;
  size_t name_bytes_max = 0;  // the longest topic name that it has had
  /// The partition with which the next answer begins, so that the byte limit does not always exclude the same
  /// partitions.
  Key first;
  std::set<Key> due;  // the entries that the next answer looks at
  std::shared_ptr<partition::DataWaiter> waiter;
  uint64_t looks = 0;  // total number of entries examined for responses

 private:
  std::unordered_map<uint64_t, Kept*> by_tag_;
  uint64_t last_tag_ = 0;
  std::weak_ptr<const meta::Image> refreshed_for_;
  int64_t refreshed_ms_ = 0;
};

class FetchSessions {
 public:
  struct Settings {
    size_t slots = 1'000;           // max.incremental.fetch.session.cache.slots, of this loop
    int64_t eviction_ms = 120'000;  // min.incremental.fetch.session.eviction.ms
  };
  /// The result of open(). If `session` is null, the request is a full fetch and no state is kept.
  struct Opened {
    /// fetch_session_id_not_found, invalid_fetch_session_epoch, fetch_session_topic_id_error.
    ErrorCode error = ErrorCode::none;
    std::shared_ptr<FetchSession> session;
    bool incremental = false;  // the answer only has what is new
  };

  /// `fresh_id`: a random number, for the id of a new session.
  Opened open(const wire::FetchRequest& request, int16_t version, uint64_t fresh_id, const Settings& settings,
              int64_t now_mono_ms, std::string_view principal = {});
  size_t size() const { return sessions_.size(); }
  size_t partitions() const;
  /// FetchSession::looks of a session; 0 if there is none.
  uint64_t looks(int32_t session) const;
  uint64_t evictions() const { return evictions_; }

 private:
  /// Whether the sessions of the client's user, with `added` if it is not null, are within that user's share.
  bool within_share(std::string_view principal, const FetchSession* added) const;
  bool make_room(const FetchSession& candidate, const Settings& settings, int64_t now_ms);

  std::map<int32_t, std::shared_ptr<FetchSession>> sessions_;
  uint64_t evictions_ = 0;
};

}  // namespace millrace::broker
