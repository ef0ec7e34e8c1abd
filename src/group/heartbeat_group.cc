#include "group/heartbeat_group.h"

#include <fmt/format.h>

namespace millrace::group {
namespace {

// FNV-1a. The result is stored, so it must not depend on the standard library.
constexpr uint64_t kFnvBasis = 0xcbf29ce484222325;
constexpr uint64_t kFnvPrime = 0x100000001b3;

template <class Range>
uint64_t fnv_hash(const Range& bytes) {
  uint64_t hash = kFnvBasis;
  for (const auto byte : bytes) hash = (hash ^ static_cast<uint8_t>(byte)) * kFnvPrime;
  return hash;
}

}  // namespace

Status HeartbeatMember::check_epoch(int32_t sent_epoch, bool within_assignment) const {
  if (sent_epoch == epoch || sent_epoch == kJoinEpoch) return {};
  if (sent_epoch < epoch && sent_epoch == previous_epoch && within_assignment) return {};
  return Error(ErrorCode::fenced_member_epoch,
               fmt::format("The member's epoch is {}, not {}. It must give up its assignment and join again.",
                           epoch, sent_epoch));
}

bool HeartbeatGroup::may_assign(Now now) const {
  // A timestamp in the future is from a coordinator with another clock.
  return assignment_timestamp_ms == 0 || assignment_timestamp_ms > now.wall_ms ||
         assignment_timestamp_ms <= now.wall_ms - config.assignment_interval_ms;
}

int32_t HeartbeatGroup::heartbeat_interval_ms(size_t member_count, bool waiting) const {
  constexpr size_t kShortestMs = 1'000;
  constexpr size_t kMsPerMember = 10;
  if (config.heartbeat_interval_is_fixed) return config.heartbeat_interval_ms;
  const auto interval = static_cast<int32_t>(std::min(std::max(kShortestMs, member_count * kMsPerMember),
                                                      static_cast<size_t>(config.heartbeat_interval_ms)));
  return waiting ? std::max(interval / 4, 1) : interval;
}

int64_t topic_hash(const meta::Image& image, std::string_view topic_name) {
  const meta::Topic* topic = image.topic(topic_name);
  if (topic == nullptr) return 0;
  uint64_t hash = fnv_hash(topic->id.bytes);
  for (const meta::Partition& partition : topic->partitions) {
    uint64_t racks = 1;  // a sum, so that the order of the replicas does not matter
    for (const BrokerId replica : partition.replicas) {
      const meta::Broker* broker = image.broker(replica);
      if (broker != nullptr && broker->rack) racks += fnv_hash(*broker->rack);
    }
    hash = (hash ^ racks) * kFnvPrime;
  }
  return static_cast<int64_t>(hash);
}

}  // namespace millrace::group
