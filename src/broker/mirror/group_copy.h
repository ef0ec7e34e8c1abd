// Copies the committed offsets of the source's groups, and the start offsets of its share groups, once. Each offset is limited to the end of the copy, and gets no leader epoch.
// A coordinator takes it only while the group has no members here, and only in the phase of the topic in which it was read.
#pragma once

#include "broker/mirror/mirror_part.h"
#include "client/offsets.h"
#include "group/consumer/regex.h"
#include "wire/messages/offset_fetch.h"

namespace millrace::broker {

class GroupCopy : public MirrorPart {
 public:
  struct Outcome {
    std::string problem{};  ///< why some offsets may not have been copied
    std::vector<std::string> notes{};
    std::map<std::string, std::string> changed{};  ///< by topic: a group whose offsets there have differed
  };
  using Topics = std::map<std::string, MirroredTopicStatus>;

  /// `source` must have fresh metadata of all topics, and outlive this object. In the topics of `to_renew`,
  /// equal offsets are committed too, so that their retention begins again.
  GroupCopy(LoopState& state, client::Client& source, group::Regex wanted, Topics topics,
            std::set<std::string> to_renew)
      : MirrorPart(state),
        source_(source),
        wanted_(std::move(wanted)),
        topics_(std::move(topics)),
        to_renew_(std::move(to_renew)) {}

  void run(std::function<void(const Outcome&)> done);

 private:
  using Offsets = std::map<client::TopicPartition, client::CommittedOffset>;

  void list_groups(int32_t broker, const Next& next);
  void copy(const std::string& group, const Offsets& of_source, const Next& next);
  void commit(const std::string& group, BrokerId coordinator, Offsets wanted,
              const wire::OffsetFetchResponse& local, const Next& next);
  void read_share_group(const std::string& group, const Next& next);
  void start_unread_partitions(const std::string& group, Offsets& of_source);
  void compare_share_group(const std::string& group, const Offsets& wanted, const Next& next);
  void move_share_group(const std::string& group, BrokerId coordinator, const Offsets& differing,
                        const Next& next);
  void fail(const std::string& subject, const Error& why, const Next& next);
  void note(std::string text);

  client::Client& source_;
  const group::Regex wanted_;
  const Topics topics_;
  const std::set<std::string> to_renew_;
  std::vector<std::string> groups_;
  std::set<std::string> share_groups_;  // some of groups_
  std::set<std::pair<std::string, client::TopicPartition>>
      unread_;  // by share groups: a start offset here stays
  Outcome outcome_;
};

}  // namespace millrace::broker
