#include "share/state.h"

#include <algorithm>
#include <queue>
#include <tuple>

namespace millrace::share {
namespace {

struct LessAdvanced {
  static auto rank(const StateBatch& b) {
    return std::tuple(is_complete(b.state), b.state == RecordState::archiving, b.deliveries, b.state);
  }
  bool operator()(const StateBatch& a, const StateBatch& b) const { return rank(a) < rank(b); }
};

}  // namespace

void State::merge(const State& changes) {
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
  return start >= kNoOffset && batches.size() <= kStateBatchesMax &&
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
