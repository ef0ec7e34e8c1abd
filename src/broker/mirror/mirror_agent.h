// The work of a mirror that is done once for the cluster, by the live broker with the lowest id: it copies topics, settings and groups, and ends
// promotions and failovers. A second agent does no harm, because the controller and the coordinators compare revisions.
#pragma once

#include "broker/mirror/settings_copy.h"
#include "broker/mirror/topic_copy.h"
#include "broker/mirror/transaction_copy.h"

namespace millrace::broker {

class MirrorAgent : public MirrorPart {
 public:
  /// Gets the reports of all leaders about the topics that are still read-only.
  using Gather = std::function<void(std::function<void(const GroupCopy::Topics&)>)>;

  MirrorAgent(LoopState& state, std::string name, Gather gather)
      : MirrorPart(state),
        name_(std::move(name)),
        gather_(std::move(gather)),
        source_(state),
        topics_(state, name_, source_),
        settings_(state, name_, source_) {}

  /// Call it several times a second.
  void tick(const meta::MirrorRef& mirror);
  /// Adds the problems and notes of the last round.
  void report(MirrorStatus& out) const;
  bool was_rejected() const { return source_.was_rejected(); }

 private:
  using Ends = std::map<client::TopicPartition, client::OffsetAt>;

  void follow_view();
  void finish_failovers();
  bool is_active() const;
  void copy_acls();
  void copy_settings();
  void copy_groups();
  std::set<std::string> topics_to_renew(const GroupCopy::Topics& topics);
  void copy_transactions();
  void find_deleted_topics();
  void read_ends();
  /// What keeps the topic from being promoted; empty if nothing does.
  std::string obstacle(const MirroredTopicStatus& topic, const Ends& ends) const;
  void plan_promotion(const Ends& ends, control::ChangeMirror& request);
  void plan_alarms(const Ends& ends, control::ChangeMirror& request) const;
  void end_round(const Status& outcome);

  const std::string name_;
  const Gather gather_;
  MirrorSource source_;
  TopicCopy topics_;
  SettingsCopy settings_;
  std::unique_ptr<GroupCopy> groups_;
  std::unique_ptr<TransactionCopy> transactions_;

  std::weak_ptr<const View> seen_;
  std::set<meta::MirrorPhase> phases_;  // of the topics
  bool has_watched_topics_ = false;
  bool is_in_round_ = false;
  bool is_failing_over_ = false;
  int64_t round_ended_ms_ = INT64_MIN / 2;
  std::map<std::string, int64_t> renewed_ms_;  // by topic: when all its offsets were last committed here

  // Of the current or last round.
  meta::MirrorRef mirror_;
  GroupCopy::Topics reports_;
  Status acls_;
  Status settings_copied_;
  Status transactions_copied_;
  std::set<std::string> deleted_;  // the topics that are being promoted, and that the source no longer has
  GroupCopy::Outcome copied_;
  std::string problem_;
  std::string obstacle_;

  std::map<std::string, std::vector<int64_t>> quiet_ends_;  // of the topics that are being promoted
  int64_t quiet_since_ms_ = 0;
};

}  // namespace millrace::broker
