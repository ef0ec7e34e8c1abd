// Carries out one Backup request that is authorized. backup_job.cc lists and makes restore points, and the files restore.cc,
// verification.cc and branch.cc have the other actions. Runs on the control loop.
#pragma once

#include "broker/backup/deleted_topics.h"
#include "broker/backup/point_maker.h"
#include "wire/backup_action.h"
#include "wire/messages/backup.h"

namespace millrace::broker {

/// What the jobs of one broker share.
struct BackupService {
  const BackupContext& context;
  StorePeers& peers;
  TimelineKeeper& timelines;
  PointMaker& points;
  DeletedTopics deleted{};
  size_t running = 0;
};

class BackupJob {
 public:
  /// `done` runs on the control loop.
  static tier::Task<> serve(BackupService& service, wire::BackupRequest request,
                            std::function<void(wire::BackupResponse)> done);

 private:
  BackupJob(BackupService& service, wire::BackupRequest request)
      : service_(service), c_(service.context), request_(std::move(request)) {}

  tier::Task<> run();
  Status check() const;
  BackupAction action() const { return static_cast<BackupAction>(request_.action); }
  bool is_own_cluster() const;
  Uuid cluster() const;
  /// Leaders change now and then, and each change spoils a cut.
  tier::Task<> repeat(tier::Task<> (BackupJob::*attempt)());
  tier::Task<> make_point();
  tier::Task<> list_points();
  tier::Task<> list_clusters();
  tier::Task<> list_timelines();
  tier::Task<> list_deleted();
  tier::Task<> take_over();
  /// The points of the cluster, or of the chosen history in the folder of another one.
  tier::Task<tier::StoredPoints> find_points();
  void warn_of_borrowing(const meta::Image& image);

  // restore.cc
  /// Those up to the time of the request; at least one.
  tier::Task<tier::StoredPoints> find_candidates();
  tier::Task<meta::Image> load(tier::StoredPoint point);
  /// The topics that a restore of the cluster creates from the newest candidate.
  tier::Task<meta::Image> load_cluster();
  tier::Task<> restore_cluster();
  tier::Task<> restore_topic();
  tier::Task<> create(control::RestoreTopics request);
  tier::Task<> check_tiered_topics(const meta::Image& wanted);
  void describe(const meta::Image& image);

  // verification.cc
  tier::Task<> verify();
  tier::Task<> read_records(const meta::TierState& state, Offset& next);
  tier::Task<bool> renew_if_damaged(meta::TierKey key, Offset damaged);

  // branch.cc
  tier::Task<> try_branch();

  BackupService& service_;
  const BackupContext& c_;
  const wire::BackupRequest request_;
  const int64_t deadline_ms_ = c_.now_ms() + request_.timeout_ms;
  wire::BackupResponse response_;
  bool has_asked_controller_ = false;  // to create topics, and it has not said that another attempt can help
};

/// Null if the image does not have the partition's records.
meta::TierRef state_with_cut(const meta::Image& point, const meta::Topic& topic, size_t number);
/// An image with only a copy of `source`, which has another name and id.
Result<meta::Image> renamed_copy(const meta::Image& image, const meta::Topic& source, const std::string& name,
                                 const Uuid& id);

}  // namespace millrace::broker
