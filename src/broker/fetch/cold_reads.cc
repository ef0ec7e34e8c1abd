#include "broker/fetch/cold_reads.h"

#include <algorithm>

namespace millrace::broker {
namespace {

// Most bytes of one answer that a consumer gets from the medium: they are in memory until the consumer has
// read them.
constexpr size_t kColdAnswerMax = 4 << 20;
// ... or this much, if slow consumers have used up the budget, so that every consumer makes progress.
constexpr size_t kColdAnswerLeast = 64 * 1024;

}  // namespace

ColdReads::ColdReads(const FetchState& fetch, bool would_answer) {
  size_t room = fetch.bytes_max > fetch.found_bytes ? fetch.bytes_max - fetch.found_bytes : 0;
  if (fetch.replica < 0) room = std::min(room, kColdAnswerMax);
  for (size_t i = 0; i < fetch.entries.size(); ++i) {
    const FetchEntry& e = fetch.entries[i];
    const bool first = e.cold_exceeds && reads_.empty();
    if (e.cold_limit == 0 || (room == 0 && !first)) continue;
    size_t limit = std::max<size_t>(std::min(e.cold_limit, room), first ? 1 : 0);
    if (!first && limit <= e.cold_in_vain) continue;
    ColdReadBudget::Share share =
        ColdReadBudget::take(fetch.call.broker().cold_reads(fetch.replica >= 0), limit);
    if (!share) {
      lacks_budget_ = true;
      if (fetch.replica >= 0 || !would_answer || !first || fetch.found_bytes > 0) continue;
      limit = std::min(limit, kColdAnswerLeast);
      share = ColdReadBudget::take(fetch.call.broker().last_cold_reads(), limit);
      if (!share) continue;
      room = limit;
    }
    room -= std::min(room, limit);
    Read& r = reads_.emplace_back();
    r.entry = i;
    r.partition = e.partition;
    r.from = e.from;
    r.limit = limit;
    r.may_exceed = first;
    r.isolation = fetch.isolation;
    r.check = e.check;
    r.share = std::move(share);
  }
}

void ColdReads::run() {
  for (Read& r : reads_)
    r.result = r.partition->fetch_cold(r.from, r.limit, r.may_exceed, r.isolation, r.check, r.offsets);
}

size_t ColdReads::deliver(FetchState& fetch) {
  size_t bytes = 0;
  for (Read& r : reads_) {
    FetchEntry& e = fetch.entries[r.entry];
    e.cold_limit = 0;
    e.settled = true;
    e.offsets = r.offsets;
    e.known_offsets = e.offsets.log_end > Offset(0) || r.result.ok();
    e.error = r.result.code();
    e.found = {};
    if (!r.result.ok()) continue;
    e.found.bytes = r.result->bytes;
    bytes += r.result->bytes;
    e.found.aborted = std::move(r.result->aborted);
    r.share.resize(r.result->bytes);
    e.verified = r.share.keep(std::move(r.result->verified));
    // Nothing was read. Either there is nothing, and the partition is watched like any other; or the next
    // batch is larger than what was left of the answer.
    e.settled = e.found.bytes > 0;
    if (!e.settled && !r.may_exceed) e.cold_in_vain = r.limit;
  }
  return bytes;
}

}  // namespace millrace::broker
