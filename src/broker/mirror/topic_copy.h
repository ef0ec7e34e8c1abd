// Gives the local cluster the topics, partitions, settings and ACLs of a mirror's source.
#pragma once

#include "broker/mirror/group_copy.h"
#include "broker/mirror/log_comparison.h"

namespace millrace::broker {

class TopicCopy : public MirrorPart {
 public:
  TopicCopy(LoopState& state, std::string name, MirrorSource& source)
      : MirrorPart(state), name_(std::move(name)), source_(source) {}

  /// One pass, which begins with fresh metadata of the source. `reports` are those of the local leaders.
  void run(meta::MirrorRef mirror, const GroupCopy::Topics& reports, Done done);
  /// After a pass that has succeeded.
  void copy_acls(const Done& done);
  /// Whether the last pass has found nothing to change in this topic, or with an empty name in any topic.
  bool is_complete(const std::string& topic = "") const {
    return topic.empty() ? unfinished_.empty() : !unfinished_.contains(topic);
  }
  /// By topic, including those that could not be created.
  const std::map<std::string, std::string>& problems() const { return problems_; }
  /// The topics of the source in the last pass that the mirror wants or has.
  const std::map<std::string, client::TopicInfo>& topics() const { return topics_; }
  /// As of the last pass.
  const SourceMirrors& source_mirrors() const { return source_mirrors_; }

 private:
  void read_mirrors(const Done& done);
  Status choose_topics();
  void read_settings(const Done& done);
  void describe(std::span<const std::string> names, const Next& next);
  void read_initial_ends(const Done& done);
  /// kNoOffset if this pass has not found out.
  Offset initial_end_of(const client::TopicPartition& where) const;
  void compare_logs(const Done& done);
  void apply(const Done& done);
  /// Without topics if nothing is to be changed.
  Result<control::ChangeMirror> plan(const client::TopicInfo& topic) const;
  /// Why a topic whose logs have been compared cannot become a copy, or an empty text.
  Result<std::string> reason_against_reversal(const std::string& name, const meta::MirroredTopic& state,
                                              const meta::ConfigValues& theirs) const;
  void track_tombstones(const std::string& name, const meta::MirroredTopic& before,
                        meta::MirroredTopic& wanted) const;

  const std::string name_;
  MirrorSource& source_;
  meta::MirrorRef mirror_;
  SourceMirrors source_mirrors_;
  std::map<std::string, int64_t> followed_ms_;          // of each topic's slowest partition
  std::map<std::string, int64_t> earlier_followed_ms_;  // the same, when its settings were last compared
  std::map<client::TopicPartition, client::OffsetAt> initial_ends_;  // those that this pass has read
  std::map<Uuid, int64_t>
      settled_revisions_;  // the phase revision of each topic whose leaders have all settled
  std::map<std::string, client::TopicInfo> topics_;
  std::map<Uuid, Result<meta::ConfigValues>> settings_;  // by the topic id of the source
  std::unique_ptr<LogComparison> comparison_;
  LogComparison::Differences differences_;  // of this pass
  bool has_new_settings_ = false;
  size_t passes_ = 0;
  std::set<std::string> unfinished_;
  std::map<std::string, std::string> problems_;
};

}  // namespace millrace::broker
