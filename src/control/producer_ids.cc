// Allocates blocks of producer ids. If an id were given out twice, a partition would take the second producer's
// batches for retries, and acknowledge them without storing them. The counter in the metadata cannot prevent
// that, because a restore sets it back and every cluster has its own. So a block begins no lower than
//
//   a number below 2^52 from the cluster id  +  1,024 for each millisecond since 2020 (below 2^51 until 2089).
#include <algorithm>

#include "base/binary/crc32c.h"
#include "control/broker_epoch.h"
#include "control/controller.h"

namespace millrace::control {
namespace {

constexpr int64_t kProducerIdsEnd = int64_t{1} << 53;  // JavaScript clients hold ids in doubles
constexpr int64_t kYear2020Ms = 1'577'836'800'000;
constexpr int64_t kClockRangeMs = int64_t{1} << 41;
constexpr int64_t kIdsPerMs = 1'024;
static_assert(Controller::kProducerIdBlock <= kIdsPerMs);

ProducerId lowest_producer_id(const Uuid& cluster, int64_t wall_ms) {
  const bool plausible = wall_ms > kYear2020Ms && wall_ms < kYear2020Ms + kClockRangeMs;
  return ProducerId((int64_t{crc32c(cluster.bytes)} << 20) +
                    (plausible ? (wall_ms - kYear2020Ms) * kIdsPerMs : 0));
}

// Below 2^34, and different for each process and moment.
int64_t random_gap(const Uuid& incarnation, Now now) {
  constexpr uint64_t kGoldenRatio = 0x9E3779B97F4A7C15U;  // Knuth's multiplicative hash
  return static_cast<int64_t>(
      ((crc32c(incarnation.bytes) + static_cast<uint64_t>(now.mono_ms)) * kGoldenRatio) >> 30);
}

}  // namespace

Decision<AllocateProducerIdsReply> Controller::handle(const AllocateProducerIds& request, Now now) {
  Decision<AllocateProducerIdsReply> decision;
  decision.reply.outcome = check_broker_epoch(image_, request.broker, request.broker_epoch);
  if (!decision.reply.outcome.ok()) return decision;

  const ProducerId next = std::min(image_.next_producer_id(), ProducerId(kProducerIdsEnd));
  ProducerId first = std::max(next, lowest_producer_id(image_.cluster_id(), now.wall_ms));
  // The counter is ahead of the clock if a clock is or was wrong. A new controller, which may have been
  // restored, then leaves a gap.
  if (!gave_producer_ids_ && first == next)
    first = next + random_gap(image_.broker(request.broker)->incarnation, now);
  if (first.v > kProducerIdsEnd - kProducerIdBlock) {
    decision.reply.outcome = {ErrorCode::unknown_server_error, "All producer ids have been allocated"};
    return decision;
  }
  decision.reply.first = first;
  decision.reply.count = kProducerIdBlock;
  decision.records.push_back(
      meta::ProducerIdsRecord{request.broker, request.broker_epoch, first + kProducerIdBlock});
  return decision;
}

}  // namespace millrace::control
