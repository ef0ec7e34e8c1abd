#include "platform/console/survey/survey.h"

#include "client/admin/groups/group_description.h"
#include "wire/messages/consumer_group_describe.h"
#include "wire/messages/describe_groups.h"
#include "wire/messages/offset_fetch.h"

namespace millrace::console {
namespace {

constexpr size_t kGroupsPerRequest = 1'000;
constexpr size_t kSingleGroupsMax = 200;   // share and streams groups, which are described one by one
constexpr int16_t kLastOffsetsByName = 9;  // since version 10, OffsetFetch has topic ids

class Surveying {
 public:
  Surveying(client::Session& session, const Survey& before) : session_(session), before_(before) {}

  Result<Survey> run() {
    TRY_ASSIGN(const client::ClusterView view, session_.metadata(std::nullopt));
    out_.wall_ms = session_.wall_ms();
    // The commits are read before the ends, so no lag is negative.
    read_groups(groups_of(session_, view));
    read_topics(view);
    for (auto& [name, group] : out_.groups) {
      std::erase_if(group.inputs, [&](const auto& input) { return !out_.topics.contains(input.first); });
      for (auto& [topic, input] : group.inputs) compare(name, topic, input);
    }
    return std::move(out_);
  }

 private:
  void read_topics(const client::ClusterView& view) {
    std::vector<const client::TopicInfo*> all;
    for (const auto& [name, topic] : view.topics()) all.push_back(&topic);
    for (auto& [name, ends] : offsets_of(session_, all, client::kLatest)) {
      Survey::Topic& topic = out_.topics[name];
      topic.ends = std::move(ends);
      for (size_t p = 0; p < topic.ends.size(); ++p) {
        if (topic.ends[p] < 0) topic.silent.insert(p);
      }
      const auto old = before_.topics.find(name);
      for (size_t p = 0;
           old != before_.topics.end() && p < std::min(topic.ends.size(), old->second.ends.size()); ++p) {
        const int64_t earlier = old->second.ends[p];
        if (topic.ends[p] < 0) topic.ends[p] = earlier;
        if (earlier >= 0) topic.produced += std::max<int64_t>(topic.ends[p] - earlier, 0);
      }
    }
    for (const auto& [name, sizes] : sizes_of(session_, view, all)) {
      Figure& sum = out_.topics[name].bytes = 0;
      for (const int64_t bytes : sizes) sum = add(sum, bytes < 0 ? Figure() : bytes);
    }
  }

  void read_groups(const GroupList& list) {
    std::map<int32_t, std::vector<std::string>> by_coordinator;
    size_t singles = 0;
    for (const auto& [name, entry] : list.groups) {
      Survey::Group& group = out_.groups[name];
      if (entry.state == "Empty") group.members = 0;
      if (entry.type != "share") by_coordinator[entry.coordinator].push_back(name);
      const bool single = entry.type == "share" || (entry.type == "streams" && !group.members);
      if (single && list.silent.empty() && ++singles <= kSingleGroupsMax) read_single(name, group);
    }
    for (size_t first = 0; read_batch(list, by_coordinator, first);) first += kGroupsPerRequest;
    if (list.silent.empty()) return;
    for (const auto& [name, group] : before_.groups) {
      if (!list.groups.contains(name)) out_.groups[name] = group;
    }
  }

  void read_single(const std::string& name, Survey::Group& group) {
    const Result<client::GroupDescription> found = client::describe_group(session_, name);
    if (!found.ok()) return;
    group.members = found->members.size();
    for (const auto& [where, at] : found->offsets) {
      if (at.offset >= 0) group.inputs[where.topic].committed[where.partition] = at.offset;
    }
    for (const auto& [where, lag] : found->lags) reported_lags_[{name, where.topic}] += lag;
  }

  /// False if no coordinator has so many groups.
  bool read_batch(const GroupList& list, const std::map<int32_t, std::vector<std::string>>& by_coordinator,
                  size_t first) {
    std::map<int32_t, wire::OffsetFetchRequest> offsets;
    std::map<int32_t, wire::DescribeGroupsRequest> classic;
    std::map<int32_t, wire::ConsumerGroupDescribeRequest> consumer;
    for (const auto& [broker, names] : by_coordinator) {
      for (size_t i = first; i < std::min(names.size(), first + kGroupsPerRequest); ++i) {
        auto& asked = offsets[broker].groups.emplace_back();
        asked.group_id = names[i];
        asked.topics.reset();
        const GroupEntry& entry = list.groups.at(names[i]);
        if (entry.state != "Empty" && entry.type == "classic") classic[broker].groups.push_back(names[i]);
        if (entry.state != "Empty" && entry.type == "consumer")
          consumer[broker].group_ids.push_back(names[i]);
      }
    }
    if (offsets.empty()) return false;
    for (const auto& [broker, response] : answers_of(session_, std::move(offsets), kLastOffsetsByName)) {
      for (const auto& group : response.groups) {
        for (const auto& topic : group.topics) {
          for (const auto& p : topic.partitions) {
            if (p.error_code != 0 || p.committed_offset < 0) continue;
            Survey::Input& input = out_.groups[group.group_id].inputs[topic.name];
            input.committed[p.partition_index] = p.committed_offset;
            if (p.committed_leader_epoch >= 0)
              with_epoch_.insert({group.group_id, topic.name, p.partition_index});
          }
        }
      }
    }
    count_members(answers_of(session_, std::move(classic)));
    count_members(answers_of(session_, std::move(consumer)));
    return true;
  }

  void count_members(const auto& responses) {
    for (const auto& [broker, response] : responses) {
      for (const auto& group : response.groups) {
        if (group.error_code == 0) out_.groups[group.group_id].members = group.members.size();
      }
    }
  }

  void compare(const std::string& group, const std::string& name, Survey::Input& input) {
    Survey::Topic& topic = out_.topics[name];
    ++topic.readers;
    const auto old = before_.groups.find(group);
    const bool known = old != before_.groups.end() && old->second.inputs.contains(name);
    input.lag = input.consumed = 0;
    int64_t unexplained = 0;  // offsets that a reset may have passed
    for (const auto& [partition, committed] : input.committed) {
      const auto index = static_cast<size_t>(partition);
      const int64_t end = index < topic.ends.size() ? topic.ends[index] : -1;
      if (topic.silent.contains(index)) input.lag.reset();
      if (end < committed) continue;  // any number can be committed
      input.lag = add(input.lag, end - committed);
      if (!known) continue;
      const auto& earlier = old->second.inputs.at(name).committed;
      const bool is_read = old->second.members != 0 || out_.groups.at(group).members != 0 ||
                           with_epoch_.contains({group, name, partition});
      if (const auto at = earlier.find(partition); at != earlier.end())
        (is_read ? input.consumed : unexplained) += std::max<int64_t>(committed - at->second, 0);
    }
    if (known) count_if_regular(old->second.inputs.at(name), unexplained, input);
    if (const auto lag = reported_lags_.find({group, name}); input.lag && lag != reported_lags_.end())
      input.lag = lag->second;
  }

  /// A consumer that chooses its own partitions is no member either. Unlike a reset, it commits again and again.
  void count_if_regular(const Survey::Input& earlier, int64_t offsets, Survey::Input& input) const {
    constexpr int64_t kCommitGapMsMax = 300'000, kMovesMin = 3;
    input.moves = out_.wall_ms - earlier.moved_ms <= kCommitGapMsMax ? earlier.moves : 0;
    input.moved_ms = offsets > 0 ? out_.wall_ms : earlier.moved_ms;
    if (offsets > 0 && ++input.moves >= kMovesMin) input.consumed += offsets;
  }

  client::Session& session_;
  const Survey& before_;
  Survey out_;
  // By group, topic and partition. A consumer commits the leader epoch of its last record, and a reset none.
  std::set<std::tuple<std::string, std::string, int32_t>> with_epoch_;
  std::map<std::pair<std::string, std::string>, int64_t>
      reported_lags_;  // of share groups, by group and topic
};

}  // namespace

Figure Survey::Group::lag() const {
  Figure sum = inputs.empty() ? Figure() : 0;
  for (const auto& [topic, input] : inputs) sum = add(sum, input.lag);
  return sum;
}

Result<Survey> take_survey(client::Session& session, const Survey& before) {
  return Surveying(session, before).run();
}

}  // namespace millrace::console
