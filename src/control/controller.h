// The active controller as a pure state machine: it turns a request into a reply and the records that carry
// it out.
//
// handle() and tick() change only in-memory state (sessions). The owner (the runner of the metadata log)
// appends the records, calls apply() for each in order and set_applied() after each entry, sends the reply
// once they are committed, and discards the controller if the append fails. Requests are handled one after
// the other; each sees the changes of the earlier ones. The owner refuses a request if meta::check_writable()
// refuses one of its records.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "control/broker_requests.h"
#include "control/defaults_check.h"
#include "control/features.h"
#include "control/partitions/partition_change.h"
#include "control/partitions/partition_index.h"
#include "control/partitions/partition_requests.h"
#include "control/partitions/unclean_recovery.h"
#include "control/requests.h"
#include "control/security_requests.h"
#include "meta/image.h"

namespace millrace::control {

class Draft;

struct Limits {
  size_t topics_per_request = 10'000;
  size_t partitions_per_request = 10'000;  // created, altered, elected or moved by one request
  size_t partitions_per_topic = 100'000;
  size_t partitions_total = 1'000'000;
  size_t resources_per_request = 10'000;
  size_t config_value_bytes = 32'767;
  size_t configs_per_resource = 1'000;  // needed because unknown broker keys are accepted
  size_t brokers_total = 10'000;
  size_t endpoints_per_broker = 64;
  size_t log_dirs_per_broker = 1'000;
  size_t features_per_broker = 1'000;
  size_t listed_partitions_per_broker = 1'000'000;  // damaged or unsynced, at registration
  size_t text_bytes = 255;                          // names of listeners, hosts, racks, features
  size_t elections_per_tick = 1'000;
  size_t fenced_replicas_per_tick = 2'000;  // further brokers are fenced in the next tick
  size_t metrics_subscriptions = 100;
  size_t acls_total = 1'000'000;
  size_t acl_bytes_per_deletion = 8 << 20;           // keeps the log entry small enough for one message
  size_t acl_comparisons_per_deletion = 10'000'000;  // filters times ACLs; limits the time of a request
  size_t users_total = 100'000;
  size_t quota_entities_total = 100'000;
  size_t name_bytes = 4'096;  // of a user or a quota entity, and of all principals of a token together
  size_t restore_points = 100'000;
  size_t tokens_total = 50'000;
  size_t tokens_per_requester = 5'000;  // needed because every user may create tokens
};

/// The reply to a request, and the records that carry it out (none if nothing changes).
template <class Reply>
struct Decision {
  Reply reply;
  std::vector<meta::Record> records;
  /// True: the records must be appended as one log entry. False: they may be split at any point into several
  /// entries, appended in order. If the last entries are lost, a repeated request or a later tick() produces
  /// their records again.
  bool atomic = true;
};

struct Ticked {
  std::vector<BrokerId> fenced;  // brokers that this tick() fenced because their session expired
  size_t elections = 0;
  int64_t next_mono_ms = 0;  // when the next tick may have something to do
};

class Controller {
 public:
  /// Number of producer ids that a broker gets at a time.
  static constexpr int32_t kProducerIdBlock = 1000;

  /// Returns new uuids; the controller does not generate random numbers itself.
  using UuidSource = std::function<Uuid()>;

  /// `self` and `settings`: this broker and its properties, for the defaults of new topics. `features`: the
  /// supported levels. Costs O(image).
  Controller(BrokerId self, std::shared_ptr<const meta::ConfigValues> settings, meta::Image image = {},
             Limits limits = {}, FeatureRanges features = supported_features());

  const meta::Image& image() const { return image_; }
  const PartitionIndex& index() const { return index_; }

  // --- topics and configurations ---

  Decision<CreateTopicsReply> handle(const CreateTopics& request, const UuidSource& uuids, Now now);
  Decision<DeleteTopicsReply> handle(const DeleteTopics& request, Now now);
  Decision<CreatePartitionsReply> handle(const CreatePartitions& request, Now now);
  Decision<AlterConfigsReply> handle(const IncrementalAlterConfigs& request, Now now);
  Decision<AlterConfigsReply> handle(const ReplaceConfigs& request, Now now);

  // --- brokers ---

  /// Gives a new incarnation of a broker a new broker epoch. The broker stays fenced until a heartbeat shows
  /// that it has caught up. Its replicas that may lack records can no longer be elected: damaged ones, those
  /// whose directory is missing and, after an unclean stop, those that were not always fsynced. Errors:
  /// invalid_request, inconsistent_cluster_id, invalid_registration, duplicate_broker_registration,
  /// unsupported_version.
  Decision<RegisterBrokerReply> handle(const RegisterBroker& request, Now now);
  /// Renews the session. Also unfences or fences the broker, advances its controlled shutdown, and takes
  /// replicas out of the ISR that are in offline directories, or that are damaged and can be replaced by
  /// others. Errors: broker_id_not_registered, stale_broker_epoch.
  Decision<BrokerHeartbeatReply> handle(const BrokerHeartbeat& request, Now now);
  /// Fences the broker at once and ends its session. Errors: broker_id_not_registered, stale_broker_epoch;
  /// both the unreachable and the reporting broker are checked.
  Decision<BrokerUnreachableReply> handle(const BrokerUnreachable& request, Now now);
  Decision<AssignDirectoriesReply> handle(const AssignDirectories& request, Now now);
  Decision<UnregisterBrokerReply> handle(const UnregisterBroker& request, Now now);
  /// The ids are below 2^53, and are not repeated after a restore (see producer_ids.cc).
  /// Errors: broker_id_not_registered, stale_broker_epoch.
  Decision<AllocateProducerIdsReply> handle(const AllocateProducerIds& request, Now now);
  Decision<CommitTierReply> handle(const CommitTier& request, Now now);
  Decision<CommitPointsReply> handle(const CommitPoints& request, Now now);
  Decision<RestoreTopicsReply> handle(const RestoreTopics& request, Now now);
  Decision<ChangeMirrorReply> handle(const ChangeMirror& request, Now now);

  // --- the cluster ---

  /// Sets the id of a new cluster. Changes nothing if the cluster already has this id. Error:
  /// inconsistent_cluster_id if it has another id.
  Decision<FoundClusterReply> handle(const FoundCluster& request, Now now);
  /// Errors: invalid_update_version, invalid_request.
  Decision<UpdateFeaturesReply> handle(const UpdateFeatures& request, Now now);

  // --- ACLs, users, quotas and delegation tokens ---

  Decision<Outcomes> handle(const CreateAcls& request, Now now);
  Decision<std::vector<DeletedAcls>> handle(const DeleteAcls& request, Now now);
  Decision<Outcomes> handle(const AlterCredentials& request, Now now);
  Decision<Outcomes> handle(const AlterQuotas& request, Now now);
  Decision<TokenReply> handle(const CreateToken& request, Now now);
  Decision<TokenReply> handle(const ChangeTokenExpiry& request, Now now);

  // --- partitions ---

  /// Errors per partition: unknown_topic_id, unknown_topic_or_partition, not_controller (epochs that this
  /// controller does not have yet), fenced_leader_epoch, invalid_update_version, invalid_request,
  /// ineligible_replica, new_leader_elected (the change was made, and another broker leads now),
  /// operation_not_attempted (too many partitions).
  Decision<AlterPartitionReply> handle(const AlterPartition& request, Now now);
  /// Errors per partition: unknown_topic_or_partition, preferred_leader_not_available, those of UncleanRecovery.
  Decision<ElectLeadersReply> handle(const ElectLeaders& request, Now now);
  Decision<AlterReassignmentsReply> handle(const AlterReassignments& request, Now now);

  /// Runs the timed work that is due: expires sessions and tokens, elects leaders, restores preferred leaders.
  /// Tokens are removed only if `clock_trusted`.
  Decision<Ticked> tick(Now now, bool clock_trusted = true);

  /// The only function that changes replicated state. Error: corrupt (the record contradicts the current
  /// state; discard the controller).
  Status apply(const meta::Record& record, meta::Delta* delta = nullptr);
  /// Call it after the records of each entry.
  void set_applied(LogIndex index, Term term);

 private:
  struct Session {
    int64_t heard_mono_ms = 0;
    LogIndex applied{0};
    bool told_damage = false;  // true once a heartbeat has filled in `damaged`
    std::set<PartitionKey> damaged = {};
    bool awaits_fencing = false;  // the broker is lost, and expire_sessions() fences it in a later turn
  };
  /// The log entries of a broker's registration and of the start of its shutdown.
  struct Milestones {
    LogIndex registered{0};
    LogIndex shutting_down{0};
  };

  meta::ConfigView view(const meta::Image& image) const { return {image, self_, *settings_}; }

  // Sessions (sessions.cc). A broker that has not yet sent a heartbeat to this controller gets a full session
  // timeout.
  bool has_session(BrokerId broker, Now now);
  /// Whether a replica is on a lost broker that the image still shows as alive. Elections wait for its fencing.
  bool awaits_fencing(const PartitionKey& key) const;
  Outcome check_registration(const RegisterBroker& request, Now now);
  void expire_sessions(Draft& draft, TopicRules& rules, Now now, Ticked& out);
  void elect_in_time(Draft& draft, TopicRules& rules, Now now, Ticked& out);
  void elect_by_logs(Draft& draft, TopicRules& rules, BrokerId reporter) const;
  Outcome elect(Draft& draft, TopicRules& rules, const PartitionKey& key, ElectionType type) const;
  void remove_expired_tokens(Draft& draft, Now now);

  void leave(Draft& draft, TopicRules& rules, BrokerId broker, std::span<const BrokerId> others = {}) const;
  void fence(Draft& draft, TopicRules& rules, BrokerId broker, std::span<const BrokerId> others = {});
  void unfence(Draft& draft, TopicRules& rules, BrokerId broker) const;
  void lose_directories(Draft& draft, TopicRules& rules, BrokerId broker,
                        const std::vector<Uuid>& gone) const;
  bool is_healthy(BrokerId broker, const PartitionKey& key) const;
  void give_up_damaged(Draft& draft, TopicRules& rules, BrokerId broker,
                       const std::vector<DamagedReplica>& damaged) const;
  void step_shutdown(Draft& draft, TopicRules& rules, const meta::Broker& broker,
                     BrokerHeartbeatReply& reply);
  template <class Request, class Collect>
  Decision<AlterConfigsReply> alter_each(const Request& request, const Collect& collect) const;
  void settle_min_isr(Draft& draft, const meta::ConfigResource& resource) const;
  AlteredPartition alter_partition(Draft& draft, TopicRules& rules, const AlterPartition& request,
                                   const PartitionKey& key, const AlterPartitionItem& item) const;
  /// Call it when `joined` has registered for the first time.
  void extend_replicas(Draft& draft, BrokerId joined) const;
  Outcome reassign(Draft& draft, TopicRules& rules, const Reassignment& item, bool factor_may_change) const;

  BrokerId self_;
  std::shared_ptr<const meta::ConfigValues> settings_;
  meta::Image image_;
  Limits limits_;
  FeatureRanges features_;
  PartitionIndex index_;

  // The following state is not replicated: a new controller starts without it.
  std::map<BrokerId, Session> sessions_;
  std::map<BrokerId, ReportedLogs> reported_logs_;
  std::map<BrokerId, Milestones> milestones_;  // only from entries that this controller has applied
  std::vector<BrokerId> registering_;          // brokers that register in the entry being applied
  std::vector<BrokerId> shutting_down_;        // brokers whose shutdown starts in that entry
  std::set<BrokerId> alone_;                   // registered with RegisterBroker::alone: need no session
  DefaultsCheck defaults_;
  LogIndex began_at_{0};
  size_t fenced_replicas_ = 0;  // of the brokers that were fenced in the last tick or since
  bool ticked_ = false;
  bool gave_producer_ids_ = false;
  bool rebalance_pending_ = false;
  int64_t next_rebalance_mono_ms_ = 0;
  int64_t next_unclean_mono_ms_ = 0;
  int64_t next_token_check_mono_ms_ = 0;
};

}  // namespace millrace::control
