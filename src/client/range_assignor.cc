#include "client/range_assignor.h"

#include <algorithm>
#include <set>

#include "wire/records/consumer_protocol.h"
#include "wire/versioned.h"

namespace millrace::client {
namespace {

void add_by_topic(const Partitions& partitions, auto& out) {
  std::map<std::string, std::vector<int32_t>> by_topic;
  for (const TopicPartition& p : partitions) by_topic[p.topic].push_back(p.partition);
  for (auto& [topic, numbers] : by_topic) out.push_back({topic, std::move(numbers)});
}

Partitions flattened(const auto& topics) {
  Partitions out;
  for (const auto& topic : topics) {
    for (const int32_t p : topic.partitions) out.push_back({topic.topic, p});
  }
  return out;
}

}  // namespace

Assignment assign_range(std::vector<MemberSubscription> members,
                        const std::map<std::string, int32_t>& partition_counts) {
  Assignment out;
  // Static members come first, ordered by their permanent instance id, so that a restart moves no partitions.
  std::ranges::sort(members, [](const MemberSubscription& a, const MemberSubscription& b) {
    if (a.instance_id.has_value() != b.instance_id.has_value()) return a.instance_id.has_value();
    if (a.instance_id && *a.instance_id != *b.instance_id) return *a.instance_id < *b.instance_id;
    return a.member_id < b.member_id;
  });
  std::map<std::string, std::vector<const MemberSubscription*>> interested;
  for (const MemberSubscription& m : members) {
    out[m.member_id];
    for (const std::string& topic : std::set<std::string>(m.topics.begin(), m.topics.end())) {
      interested[topic].push_back(&m);
    }
  }
  for (const auto& [topic, subscribers] : interested) {
    const auto count = partition_counts.find(topic);
    if (count == partition_counts.end()) continue;
    const auto many = static_cast<int32_t>(subscribers.size());
    const int32_t share = count->second / many;
    const int32_t larger = count->second % many;  // the number of members that get one more
    int32_t next = 0;
    for (int32_t i = 0; i < many; ++i) {
      const int32_t end = next + share + (i < larger ? 1 : 0);
      std::vector<TopicPartition>& to = out[subscribers[static_cast<size_t>(i)]->member_id];
      for (; next < end; ++next) to.push_back({topic, next});
    }
  }
  return out;
}

Bytes encode_subscription(const std::vector<std::string>& topics, const Partitions& owned, int32_t generation,
                          std::optional<Bytes> user_data) {
  wire::ConsumerProtocolSubscription s;
  s.topics = topics;
  s.user_data = std::move(user_data);
  add_by_topic(owned, s.owned_partitions);
  s.generation_id = generation;
  return wire::encode_versioned(s, owned.empty() ? int16_t{1} : int16_t{2});
}

Result<MemberSubscription> decode_subscription(ByteView blob) {
  TRY_ASSIGN(wire::ConsumerProtocolSubscription s, wire::decode_versioned<wire::ConsumerProtocolSubscription>(
                                                       blob, wire::NewerVersion::read_as_newest));
  return MemberSubscription{"",
                            std::nullopt,
                            std::move(s.topics),
                            flattened(s.owned_partitions),
                            s.generation_id,
                            s.user_data.value_or(Bytes{})};
}

Bytes encode_assignment(const std::vector<TopicPartition>& partitions, std::optional<Bytes> user_data) {
  wire::ConsumerProtocolAssignment a;
  a.user_data = std::move(user_data);
  add_by_topic(partitions, a.assigned_partitions);
  return wire::encode_versioned(a, 1);
}

Result<std::vector<TopicPartition>> decode_assignment(ByteView blob, Bytes* user_data) {
  if (blob.empty()) return Partitions{};
  TRY_ASSIGN(wire::ConsumerProtocolAssignment a, wire::decode_versioned<wire::ConsumerProtocolAssignment>(
                                                     blob, wire::NewerVersion::read_as_newest));
  if (user_data != nullptr) *user_data = a.user_data.value_or(Bytes{});
  return flattened(a.assigned_partitions);
}

}  // namespace millrace::client
