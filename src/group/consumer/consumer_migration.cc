// Changes the type of a group that has members (KIP-848). A classic group becomes a consumer group when the first
// member with the consumer protocol joins, and classic again after the last one has left. The members keep their
// partitions, and generations and epochs continue each other.
#include <algorithm>
#include <array>

#include "group/classic/classic_protocol.h"
#include "group/classic/subscription.h"
#include "group/consumer/classic_consumer.h"
#include "group/consumer/consumer_protocol.h"
#include "group/consumer/consumer_records.h"

namespace millrace::group {
namespace {

/// Assignors that work without the user data of assignments, although some clients send such data.
constexpr std::array<std::string_view, 4> kStandardAssignors = {"range", "roundrobin", "sticky",
                                                                "cooperative-sticky"};

/// `record`: the group's last complete generation, if any. nullopt if the member cannot be converted.
std::optional<ConsumerMember> upgraded_member(const Member& classic, int32_t generation,
                                              const GroupMetadata* record, const meta::Image& image) {
  std::optional<ClassicSubscription> subscription = read_classic_subscription(classic, image);
  if (!subscription) return std::nullopt;
  ConsumerMember member;
  member.epoch = member.previous_epoch = generation;
  member.metadata = std::move(subscription->metadata);
  if (record != nullptr && record->members.contains(classic.member_id)) {
    const auto assignment = read_classic_assignment(record->members.at(classic.member_id).assignment, image);
    if (!assignment || (assignment->has_user_data &&
                        !std::ranges::contains(kStandardAssignors, record->protocol.value_or(""))))
      return std::nullopt;
    member.target = member.current.assigned = assignment->partitions;
  }
  // Between the two rounds of a cooperative rebalance the member may still be giving up partitions.
  for (const TopicIdPartition& partition : subscription->owned) {
    if (has_partition(member.target, partition)) continue;
    member.current.revoking.push_back(partition);
    member.current.state = Reconciliation::unrevoked;
  }
  member.current.update_held(generation);
  return member;
}

GroupMetadata::Member downgraded_member(const ConsumerMember& member, const std::string& protocol,
                                        const meta::Image& image) {
  const ConsumerMetadata& metadata = member.metadata;
  GroupMetadata::Member classic;
  classic.group_instance_id = metadata.instance_id;
  classic.client_id = metadata.client_id;
  classic.client_host = metadata.client_host;
  classic.rebalance_timeout_ms = metadata.rebalance_timeout_ms;
  classic.session_timeout_ms = metadata.classic_member_metadata->session_timeout_ms;
  for (const auto& each : metadata.classic_member_metadata->supported_protocols) {
    if (each.name == protocol) classic.subscription = each.metadata;
  }
  classic.assignment = write_classic_assignment(member.current.assigned, image);
  return classic;
}

}  // namespace

bool ConsumerProtocol::may_migrate(std::string_view direction) const {
  const std::string policy =
      shard_.cluster.config().broker_value("group.consumer.migration.policy").value_or("");
  return policy == "bidirectional" || policy == direction;
}

Status ConsumerProtocol::copy_classic_members(ConsumerGroup& group) const {
  const ClassicGroup* classic = shard_.protocol<ClassicProtocol>().live(group.id);
  if (classic == nullptr || classic->members().empty()) return {};
  const auto refuse = [](const std::string& why) {
    return Error(ErrorCode::group_id_not_found, "The classic group cannot become a consumer group: " + why);
  };
  if (!classic->is_consumer_group()) return refuse("its members are not consumers.");
  if (!may_migrate("upgrade")) return refuse("group.consumer.migration.policy does not permit it.");
  group.epoch = group.assignment_epoch = std::max(classic->generation, 1);
  for (const auto& [member_id, each] : classic->members()) {
    auto member = upgraded_member(each, classic->generation, shard_.store.record_of(group.id), image());
    if (!member) return refuse("its members use a custom assignor or an unknown format.");
    group.put(member_id, std::move(*member));
  }
  return {};
}

void ConsumerProtocol::upgrade(const ConsumerGroup& group, Output& out) {
  shard_.trace.info("group {} changes to the consumer protocol", group.id);
  shard_.protocol(GroupType::classic).remove(group.id, out);
  ConsumerRecords records(group, out);
  records.group_epoch(group.epoch, 0);  // the hash does not match, so a new target will be calculated
  records.assignment_epoch(group.assignment_epoch, 0);
  for (const auto& [member_id, member] : group.members) {
    records.metadata(member_id, member);
    records.target(member_id, member.target);
    records.current(member_id, member);
  }
}

bool ConsumerProtocol::try_downgrade(const ConsumerGroup& group, const std::vector<std::string>& leaving,
                                     Now now, Output& out) {
  const size_t staying = group.members.size() - leaving.size();
  const auto most =
      static_cast<size_t>(std::min(group.counts().classic_members, shard_.limits.group_size_max));
  if (staying == 0 || staying > most || !may_migrate("downgrade")) return false;
  const auto stays = [&](const std::string& id) {
    return !std::binary_search(leaving.begin(), leaving.end(), id);
  };
  // A classic group has one generation. A member with an older epoch would lose its partitions without a last
  // commit, so the downgrade waits for it, and is tried again with each Heartbeat.
  for (const auto& [member_id, member] : group.members) {
    if (stays(member_id) && (!member.is_classic() || member.epoch != group.epoch)) return false;
  }
  // The record has no timestamp, so a coordinator that loads it also starts the rebalance.
  GroupMetadata record;
  record.protocol_type = kConsumerProtocolType;
  record.generation = group.epoch;
  for (const auto& [name, count] : group.counts().classic_protocols) {
    if (group.counts().all_classic_members_support(name)) record.protocol = name;
  }
  if (!record.protocol) return false;
  for (const auto& [member_id, member] : group.members) {
    if (stays(member_id)) record.members[member_id] = downgraded_member(member, *record.protocol, image());
  }
  record.leader = record.members.begin()->first;
  Bytes value = encode_value(record);
  if (value.size() > shard_.limits.group_record_bytes_max) return false;

  shard_.trace.info("group {} changes to the classic protocol", group.id);
  ConsumerRecords(group, out).remove_group();
  out.records.push_back({encode_key(GroupKey{group.id}), std::move(value)});
  out.only_records = false;
  shard_.protocol<ClassicProtocol>().activate(group.id, record, now);
  return true;
}

}  // namespace millrace::group
