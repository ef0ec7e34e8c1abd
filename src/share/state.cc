#include "share/state.h"

#include <algorithm>
#include <queue>
#include <tuple>

#include "wire/reader.h"
#include "wire/writer.h"

namespace millrace::share {
namespace {

struct LessAdvanced {
  static auto rank(const StateBatch& b) {
    return std::tuple(is_complete(b.state), b.state == RecordState::archiving, b.deliveries, b.state);
  }
  bool operator()(const StateBatch& a, const StateBatch& b) const { return rank(a) < rank(b); }
};

constexpr int8_t kDelayFormat = 0;
constexpr int8_t kDelayFormatWithAside = 1;

}  // namespace

// format i8 | sequence, first, scanned end, released time, released offset, count: each i64
// in format 1, the span that is set aside: first, end, released time, released offset: each i64
// to the end, for each record: offset i64 | due time i64 | state i8 | deliveries i16
Bytes DelayState::encode() const {
  if (sequence == 0) return {};
  wire::Writer out;
  const AsideSpan& aside = waiting.aside;
  out.write_i8(aside.empty() ? kDelayFormat : kDelayFormatWithAside);
  for (const int64_t number : {sequence, waiting.first.v, waiting.scanned_end.v, waiting.released.time_ms,
                               waiting.released.offset.v, waiting.count})
    out.write_i64(number);
  if (!aside.empty()) {
    for (const int64_t number : {aside.first.v, aside.end.v, aside.released.time_ms, aside.released.offset.v})
      out.write_i64(number);
  }
  for (const DelayedRecord& r : records) {
    out.write_i64(r.offset.v);
    out.write_i64(r.due_ms);
    out.write_i8(static_cast<int8_t>(r.state));
    out.write_i16(r.deliveries);
  }
  return out.take_bytes();
}

DelayState DelayState::decode(ByteView bytes) {
  if (bytes.empty()) return {};
  wire::Reader in(bytes);
  const int8_t format = in.read_i8();
  DelayState state{
      in.read_i64(),
      {Offset(in.read_i64()), Offset(in.read_i64()), {in.read_i64(), Offset(in.read_i64())}, in.read_i64()}};
  if (format == kDelayFormatWithAside)
    state.waiting.aside = {
        Offset(in.read_i64()), Offset(in.read_i64()), {in.read_i64(), Offset(in.read_i64())}};
  while (in.remaining() > 0)
    state.records.push_back(
        {Offset(in.read_i64()), in.read_i64(), static_cast<RecordState>(in.read_i8()), in.read_i16()});
  return in.ok() && (format == kDelayFormat || format == kDelayFormatWithAside) ? state : DelayState{-1};
}

void DelayState::merge(const DelayState& changes) {
  if (changes.sequence <= sequence) return;
  sequence = changes.sequence;
  waiting = changes.waiting;
  std::vector<DelayedRecord> merged;
  std::ranges::set_union(changes.records, records, std::back_inserter(merged), {}, &DelayedRecord::offset,
                         &DelayedRecord::offset);
  std::erase_if(merged, [](const DelayedRecord& r) { return is_complete(r.state); });
  records = std::move(merged);
}

bool DelayState::valid() const {
  const auto is_possible = [](const DelayedRecord& r) {
    return r.offset.v >= 0 && r.offset.v < INT64_MAX && r.due_ms >= 0 && r.deliveries >= 0 &&
           r.deliveries < INT16_MAX && r.state >= RecordState::available && r.state <= RecordState::archived;
  };
  const AsideSpan& aside = waiting.aside;
  if (!aside.empty() && (aside.first < waiting.first || aside.end > waiting.scanned_end)) return false;
  return sequence >= 0 && sequence < INT64_MAX && waiting.first.v >= 0 &&
         waiting.first <= waiting.scanned_end && waiting.count >= 0 && waiting.count < INT64_MAX / 2 &&
         records.size() <= kStateBatchesMax && std::ranges::all_of(records, is_possible) &&
         std::ranges::adjacent_find(records, std::greater_equal(), &DelayedRecord::offset) == records.end();
}

Offset State::first_incomplete() const {
  Offset first = start;
  if (delays.waiting.first < delays.waiting.scanned_end) first = std::min(first, delays.waiting.first);
  return delays.records.empty() ? first : std::min(first, delays.records.front().offset);
}

void State::merge(const State& changes) {
  delays.merge(changes.delays);
  start = std::max(start, changes.start);
  std::vector<StateBatch> all;
  all.swap(batches);
  all.insert(all.end(), changes.batches.begin(), changes.batches.end());
  std::ranges::sort(all, [](const auto& a, const auto& b) { return a.first < b.first; });

  // Sweeps over the offsets. `begun` has the batches that begin at or before `at`.
  std::priority_queue<StateBatch, std::vector<StateBatch>, LessAdvanced> begun;
  Offset at = start;
  for (auto next = all.begin(); next != all.end() || !begun.empty();) {
    if (begun.empty()) at = std::max(at, next->first);
    for (; next != all.end() && next->first <= at; ++next) begun.push(*next);
    StateBatch piece = begun.top();
    if (piece.last < at) {
      begun.pop();
      continue;
    }
    piece.first = at;
    if (next != all.end()) piece.last = std::min(piece.last, next->first - 1);
    if (!batches.empty() && batches.back().last + 1 == at && batches.back().state == piece.state &&
        batches.back().deliveries == piece.deliveries) {
      batches.back().last = piece.last;
    } else {
      batches.push_back(piece);
    }
    at = piece.last + 1;
  }
}

bool State::valid() const {
  return start >= kNoOffset && delays.valid() && batches.size() <= kStateBatchesMax &&
         std::ranges::all_of(batches, [](const StateBatch& b) {
           return b.first.v >= 0 && b.first <= b.last && b.last.v < INT64_MAX && b.deliveries >= 0 &&
                  b.deliveries < INT16_MAX && b.state >= RecordState::available &&
                  b.state <= RecordState::archived;
         });
}

int32_t State::complete_count() const {
  int64_t count = 0;
  for (const StateBatch& b : batches) {
    if (is_complete(b.state)) count += b.last - b.first + 1;
  }
  return static_cast<int32_t>(std::min<int64_t>(count, INT32_MAX));
}

}  // namespace millrace::share
