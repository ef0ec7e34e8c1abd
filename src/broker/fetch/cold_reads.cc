#include "broker/fetch/cold_reads.h"

#include <algorithm>

namespace millrace::broker {
namespace {

// Most bytes of one answer that a consumer gets from the medium: they are in memory until the consumer has
// read them.
constexpr size_t kColdAnswerMax = 4 << 20;
// ... or this much, if slow consumers have used up the budget, so that every consumer makes progress.
constexpr size_t kColdAnswerLeast = 64 * 1024;
// Each read may have to open a log, so this limits the time that one answer takes.
constexpr size_t kReadsPerAnswerMax = 500;

}  // namespace

ColdReads ColdReads::plan_on_disk(const FetchState& fetch, bool would_answer) {
  ColdReads planned(fetch, would_answer, false, [](const Read& read) { return read.what.bytes_max; });
  if (planned.empty()) return planned;
  // How much a partition has is not known before it is read, so those behind get what the planned reads leave.
  for (size_t i = planned.reads_.back().entry + 1;
       i < fetch.entries.size() && planned.reads_.size() < kReadsPerAnswerMax; ++i) {
    const FetchEntry& e = fetch.entries[i];
    if (e.cold_limit <= e.cold_in_vain || e.is_remote) continue;
    planned.reads_.push_back({.entry = i,
                              .what = {e.partition, e.from, e.cold_limit, false, fetch.isolation, e.check},
                              .share = planned.reads_.front().share.another(),
                              .takes_rest = true});
  }
  return planned;
}

ColdReads ColdReads::take_from_store(const FetchState& fetch, bool would_answer,
                                     const tier::WaiterRef& waiter) {
  return ColdReads(fetch, would_answer, true, [&](Read& read) -> std::optional<size_t> {
    read.offsets = fetch.entries[read.entry].offsets;
    read.result = read_remote(fetch.call.broker().environment(), read.what, waiter, read.offsets);
    if (read.result.code() == tier::kPending) return std::nullopt;
    if (!read.result) return 0;
    // Without a copy, a slow consumer holds the whole block. So that is done only while the budget has plenty of room.
    tier::Batches& batches = *read.result;
    const size_t used = fetch.call.broker().cold_reads(false)->used();
    if (batches.bytes.empty() || used + batches.block_bytes > kColdReadBytesMax / 2)
      batches = {Slice::copy_of(batches.bytes.view()), std::move(batches.aborted)};
    read.share.resize(std::max(batches.bytes.size(), batches.block_bytes));
    return batches.bytes.size();
  });
}

ColdReads::ColdReads(const FetchState& fetch, bool would_answer, bool is_remote, const Begin& begin) {
  size_t room = fetch.bytes_max > fetch.found_bytes ? fetch.bytes_max - fetch.found_bytes : 0;
  if (fetch.replica < 0) room = std::min(room, kColdAnswerMax);
  bool has_first = false;
  for (size_t i = 0; i < fetch.entries.size(); ++i) {
    const FetchEntry& e = fetch.entries[i];
    const bool first = e.cold_exceeds && !has_first;
    if (e.cold_limit == 0 || e.is_remote != is_remote || (room == 0 && !first)) continue;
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
    Read read{i, {e.partition, e.from, limit, first, fetch.isolation, e.check}, std::move(share)};
    const std::optional<size_t> taken = begin(read);
    if (!taken) continue;
    room -= std::min(room, *taken);
    has_first = has_first || *taken > 0;
    reads_.push_back(std::move(read));
  }
}

void ColdReads::run() {
  size_t rest = 0;
  size_t done = 0;
  for (Read& r : reads_) {
    if (!r.takes_rest) rest += r.what.bytes_max;
    if (rest == 0) break;
    ++done;
    r.what.bytes_max = std::min(r.what.bytes_max, r.takes_rest ? rest : SIZE_MAX);
    Result<partition::Fetched> fetched = r.what.from_disk(r.offsets);
    if (!fetched) {
      r.result = fetched.error();
      continue;
    }
    rest -= r.takes_rest && fetched->bytes == 0 ? rest : std::min(rest, fetched->bytes);
    r.share.resize(fetched->bytes);
    r.result = tier::Batches{Slice(std::move(fetched->verified)), std::move(fetched->aborted)};
  }
  reads_.resize(done);
}

size_t ColdReads::deliver(FetchState& fetch) {
  size_t bytes = 0;
  for (Read& r : reads_) {
    FetchEntry& e = fetch.entries[r.entry];
    e.cold_limit = 0;
    // Retention was faster than the read. The next look finds the records in the object store.
    if (r.result.code() == ErrorCode::offset_moved_to_tiered_storage) continue;
    e.settled = true;
    e.offsets = r.offsets;
    e.known_offsets = e.offsets.log_end > Offset(0) || r.result.ok();
    e.error = r.result.code();
    e.found = {};
    if (!r.result.ok()) continue;
    e.found.bytes = r.result->bytes.size();
    bytes += e.found.bytes;
    e.found.aborted = std::move(r.result->aborted);
    e.verified = r.share.keep(std::move(r.result->bytes));
    // Nothing was read. Either there is nothing, and the partition is watched like any other; or the next
    // batch is larger than what was left of the answer.
    e.settled = e.found.bytes > 0;
    if (!e.settled && !r.what.at_least_one) e.cold_in_vain = r.what.bytes_max;
  }
  return bytes;
}

}  // namespace millrace::broker
