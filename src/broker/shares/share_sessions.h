// The share sessions (KIP-932) of this broker, and the share-partitions that they use. Everything of one
// group runs on one data loop, chosen by the hash of the group id, so no locks are needed. Requests are posted
// there; their responses are encoded and sent by the loop of the connection.
//
// A session belongs to a member, and ends with epoch -1 or with the connection that opened it. The member's
// records are then released.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "broker/shares/share_leader.h"
#include "share/delayed_copies.h"

namespace millrace::broker {

/// A ShareFetch that may still acquire records.
class PendingShareFetch {
 public:
  virtual ~PendingShareFetch() = default;
  /// The partition `at` may have records, or an error.
  virtual void on_ready(const share::TopicIdPartition& at) = 0;
  /// The fetch must acquire nothing more and must not use its session again.
  virtual void detach() = 0;
};

struct ShareSession {
  /// The index of a loop, and the id of a connection on it.
  using Connection = std::pair<size_t, uint64_t>;

  std::string principal;  // for other principals the session does not exist
  share::Holder holder;
  Connection connection;
  int32_t next_epoch = 0;
  /// Null until LocalShareGroup::leader_for() succeeds.
  std::map<share::TopicIdPartition, std::shared_ptr<ShareLeader>> partitions;
  share::TopicIdPartition first;  // the next fetch begins here, so that the partitions take turns
  std::shared_ptr<PendingShareFetch> fetch;
};

/// The part of one share group that is on this broker.
class LocalShareGroup final : public std::enable_shared_from_this<LocalShareGroup> {
 public:
  LocalShareGroup(LoopState& state, std::string id) : state_(state), id_(std::move(id)) {}

  /// As the loop's metadata say now.
  const ShareSettings& settings();
  /// The share-partition, or null if it is not loaded. Errors: unknown_topic_id, unknown_topic_or_partition,
  /// not_leader_or_follower, kafka_storage_error.
  Result<std::shared_ptr<ShareLeader>> find_leader(const share::TopicIdPartition& at);
  /// Like find_leader(), for a session that begins to use the share-partition. Loads it if necessary.
  Result<std::shared_ptr<ShareLeader>> leader_for(const share::TopicIdPartition& at);

  /// The fetches that wait for records, the oldest first.
  using Waiting = std::list<PendingShareFetch*>;
  Waiting& waiting() { return waiting_; }

 private:
  friend class ShareSessions;
  void on_ready(ShareLeader& leader);

  LoopState& state_;
  const std::string id_;
  std::shared_ptr<const meta::Image> image_;  // the source of settings_
  std::shared_ptr<const ShareSettings> settings_;
  std::map<share::TopicIdPartition, std::shared_ptr<ShareLeader>> leaders_;
  std::map<std::string, ShareSession> sessions_;  // by member id
  Waiting waiting_;
};

class ShareSessions final : public std::enable_shared_from_this<ShareSessions> {
 public:
  /// The sessions of one loop. The object is created at the first call.
  static ShareSessions& of(LoopState& state);
  explicit ShareSessions(LoopState& state) : state_(state) {}

  // On the loop of a connection.
  /// The state of the loop that has the sessions of `group`. Only its member `loop` may be used from here.
  LoopState& route(uint64_t connection, const std::string& group);
  void on_connection_closed(uint64_t connection);

  // On the loop of the group.
  struct Entered {
    LocalShareGroup* group = nullptr;  // both are valid until the session ends
    ShareSession* session = nullptr;
  };
  /// Begins a request: opens the session (epoch 0), or checks and advances its epoch. Detaches the session's
  /// previous fetch. Errors: share_session_not_found, invalid_share_session_epoch,
  /// share_session_limit_reached.
  Result<Entered> enter(const std::string& group, const std::string& member, int32_t epoch,
                        ShareSession::Connection connection, std::string_view principal);
  /// Ends an existing session.
  void close(LocalShareGroup& group, const std::string& member);
  /// Whether the memory of the user's sessions is within that user's share (base/user_budget.h).
  bool within_share(std::string_view principal) const;
  const std::shared_ptr<share::CopyMemory>& copy_memory() const { return copy_memory_; }

 private:
  /// Ends a session of the user who has most, for a user who has fewer. False if there is no such user.
  bool evict_for(std::string_view principal);
  void close_all(ShareSession::Connection connection);
  void sweep_later();
  void sweep();

  LoopState& state_;
  std::map<uint64_t, std::set<size_t>> routes_;  // for each connection, the loops that got its requests
  std::map<std::string, std::shared_ptr<LocalShareGroup>> groups_;
  int64_t session_count_ = 0;
  share::Holder last_holder_;
  const std::shared_ptr<share::CopyMemory> copy_memory_ = std::make_shared<share::CopyMemory>();
};

}  // namespace millrace::broker
