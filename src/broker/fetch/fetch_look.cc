#include "broker/fetch/fetch_look.h"

#include <algorithm>

#include "partition/replication/replication_throttle.h"

namespace millrace::broker {
namespace {

// KIP-320: the client's log may have another history than this one. Also true if that is not known yet.
bool diverges(const FetchState& fetch, FetchEntry& e) {
  // A follower may be behind the leader: epochs that it lacks are no divergence.
  if (e.partition->role() == partition::Partition::Role::follower) return false;
  const auto known = e.partition->lookup().end_offset_for_epoch(e.last_fetched_epoch, e.check);
  if (!known.ok()) {
    e.error = known.code();
    return true;
  }
  e.at_rest = !*known;
  if (e.at_rest) return true;
  const log::EpochEnd& end = **known;
  if (end.epoch == kNoLeaderEpoch) {
    e.error = ErrorCode::offset_out_of_range;
    return true;
  }
  if (end.epoch < e.last_fetched_epoch || end.end_offset < e.from) {
    e.error = ErrorCode::none;
    e.diverging = end;
    (void)e.partition->fetch(e.from, 0, false, fetch.isolation, e.check, e.offsets);  // for the offsets alone
    e.known_offsets = true;
    return true;
  }
  return false;
}

// `may_exceed`: the first batch is taken even if it is larger than `budget` (KIP-74).
void look_at(const FetchState& fetch, FetchEntry& e, size_t budget, bool may_exceed) {
  if (!e.partition || e.settled || e.refused || e.preferred != kNoBroker) return;
  e.found = {};
  e.ready = 0;
  e.cold_limit = 0;
  e.diverging.reset();
  if (e.last_fetched_epoch != kNoLeaderEpoch && diverges(fetch, e)) return;
  // With a fetch for no bytes a replica only reports its durable end.
  if (fetch.replica >= 0 && e.bytes_max == 0) may_exceed = false;
  size_t limit = std::min(budget, e.bytes_max);
  const bool held_back =
      e.throttled && !fetch.call.broker().leader_throttle().is_open(fetch.call.now().mono_ms);
  if (held_back) {
    limit = 0;
    may_exceed = false;
  }
  Result<partition::Fetched> fetched = e.partition->fetch(e.from, std::max<size_t>(limit, may_exceed ? 1 : 0),
                                                          may_exceed, fetch.isolation, e.check, e.offsets);
  e.known_offsets = e.offsets.log_end > Offset(0) || fetched.ok();
  e.is_remote = fetched.code() == ErrorCode::offset_moved_to_tiered_storage;
  if (e.is_remote) {
    fetched = partition::Fetched();
    fetched->cold = true;
  }
  e.error = fetched.code();
  if (!fetched.ok()) return;
  // The broker's own request has no socket to send file regions to, so its records are read into memory.
  if (fetched->bytes > 0 && fetch.call.connection().listener == kOwnListener) [[unlikely]] {
    *fetched = {};
    fetched->cold = true;
  }
  if (fetched->cold && !held_back) {
    e.cold_limit = std::max<size_t>(limit, 1);
    e.cold_exceeds = may_exceed;
  }
  e.found = std::move(*fetched);
  // Whole batches seldom fill a limit. If a batch ends the answer, waiting would add nothing. Nor does a
  // reader wait that is still in an older segment.
  e.ready = e.found.closed_segment ? std::max(fetch.bytes_min, e.found.bytes)
            : e.found.more         ? std::max(limit, e.found.bytes)
                                   : e.found.bytes;
}

}  // namespace

void look_at_all(FetchState& fetch) {
  fetch.found_bytes = fetch.ready_bytes = 0;
  for (FetchEntry& e : fetch.entries) {
    look_at(fetch, e, fetch.bytes_max > fetch.found_bytes ? fetch.bytes_max - fetch.found_bytes : 0,
            fetch.found_bytes == 0);
    fetch.found_bytes += e.found.bytes;
    fetch.ready_bytes += e.ready;
  }
}

void look_again(FetchState& fetch, FetchEntry& e) {
  fetch.found_bytes -= e.found.bytes;
  fetch.ready_bytes -= e.ready;
  look_at(fetch, e, fetch.bytes_max, true);
  fetch.found_bytes += e.found.bytes;
  fetch.ready_bytes += e.ready;
}

}  // namespace millrace::broker
