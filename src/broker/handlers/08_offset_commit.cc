// OffsetCommit (8), versions 2-10. Unknown topics are answered here; the rules of groups are in group/.
//   2-4 retention time (ignored) | 6 leader epoch | 7 group instance id | 8 flexible
//   9 member epoch (KIP-848) | 10 topic ids instead of names
#include <map>
#include <string>

#include "broker/group_shards.h"
#include "broker/handlers/handlers.h"
#include "wire/messages/offset_commit.h"

namespace millrace::broker {
namespace {

using CommitTopics = std::vector<wire::OffsetCommitRequest::OffsetCommitRequestTopic>;

wire::OffsetCommitResponse commit_refused(const CommitTopics& topics, ErrorCode code) {
  wire::OffsetCommitResponse r;
  for (const auto& t : topics) {
    auto& out = r.topics.emplace_back();
    out.name = t.name;
    out.topic_id = t.topic_id;
    for (const auto& p : t.partitions)
      out.partitions.push_back({p.partition_index, static_cast<int16_t>(code)});
  }
  return r;
}

// Removes the partitions that do not exist. They are answered with error 3 (UNKNOWN_TOPIC_OR_PARTITION),
// without asking the group's coordinator.
CommitTopics take_unknown(const meta::Image& image, CommitTopics& topics) {
  CommitTopics unknown;
  for (auto& t : topics) {
    const meta::Topic* known = image.topic(t.name);
    if (known != nullptr) t.topic_id = known->id;
    auto& bad = unknown.emplace_back();
    bad.name = t.name;
    bad.topic_id = t.topic_id;
    std::erase_if(t.partitions, [&](const auto& p) {
      const bool exists = known != nullptr && p.partition_index >= 0 &&
                          static_cast<size_t>(p.partition_index) < known->partitions.size();
      if (!exists) bad.partitions.push_back(p);
      return !exists;
    });
    if (bad.partitions.empty()) unknown.pop_back();
  }
  std::erase_if(topics, [](const auto& t) { return t.partitions.empty(); });
  return unknown;
}

// The coordinator stores offsets by topic name. Removes and returns the topics whose ids are unknown.
CommitTopics name_committed_topics(const meta::Image& image, CommitTopics& topics) {
  CommitTopics unknown;
  for (auto& t : topics) {
    if (const meta::Topic* known = image.topic(t.topic_id)) {
      t.name = known->name;
    } else {
      unknown.push_back(t);
    }
  }
  std::erase_if(topics, [](const auto& t) { return t.name.empty(); });
  return unknown;
}

void merge_commit(wire::OffsetCommitResponse& into, wire::OffsetCommitResponse more) {
  std::map<std::string, size_t> known;
  for (size_t i = 0; i < into.topics.size(); ++i) known.emplace(into.topics[i].name, i);
  for (auto& t : more.topics) {
    const auto it = known.find(t.name);
    if (it == known.end()) {
      into.topics.push_back(std::move(t));
    } else {
      auto& partitions = into.topics[it->second].partitions;
      partitions.insert(partitions.end(), t.partitions.begin(), t.partitions.end());
    }
  }
}

}  // namespace

void handle(Call call, wire::OffsetCommitRequest& request) {
  constexpr int16_t kTopicIdsFrom = 10;
  CommitTopics unknown_ids;
  if (call.version() >= kTopicIdsFrom)
    unknown_ids = name_committed_topics(*call.view().image, request.topics);
  const CommitTopics unknown = take_unknown(*call.view().image, request.topics);
  wire::OffsetCommitResponse refused = commit_refused(unknown, ErrorCode::unknown_topic_or_partition);
  if (!unknown_ids.empty()) merge_commit(refused, commit_refused(unknown_ids, ErrorCode::unknown_topic_id));
  if (request.topics.empty()) {
    call.reply(refused);
    return;
  }
  const Result<std::shared_ptr<GroupRunner>> runner = find_group_runner(call, request.group_id);
  if (!runner.ok()) {
    merge_commit(refused, commit_refused(request.topics, wire_code(runner.code())));
    call.reply(refused);
    return;
  }
  const SharedCall shared = share(std::move(call));
  const CommitTopics topics = request.topics;
  ask_runner(shared, *runner, std::move(request),
             [shared, topics, refused = std::move(refused)](Result<group::Response> answer) mutable {
               merge_commit(refused, answer.ok() ? std::get<wire::OffsetCommitResponse>(std::move(*answer))
                                                 : commit_refused(topics, wire_code(answer.code())));
               shared->reply(refused);
             });
}

}  // namespace millrace::broker
