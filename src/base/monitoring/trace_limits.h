// One TraceLimit for each kind of message, so that a frequent one does not suppress the others.
#pragma once

#include <cstdint>
#include <map>

#include "base/monitoring/trace.h"

namespace millrace {

class TraceLimits {
 public:
  TraceLimits(uint32_t burst, int64_t period_ms) : fresh_(burst, period_ms) {}

  /// Like TraceLimit::admit, with a separate limit for each `kind`. Kinds may come from clients: those after
  /// the first kKindsMax share one limit.
  bool admit(uint64_t kind, int64_t mono_ms, uint64_t& held_back) {
    const auto known = by_kind_.find(kind);
    if (known != by_kind_.end()) return known->second.admit(mono_ms, held_back);
    if (by_kind_.size() >= kKindsMax) return others_.admit(mono_ms, held_back);
    return by_kind_.emplace(kind, fresh_).first->second.admit(mono_ms, held_back);
  }

 private:
  static constexpr size_t kKindsMax = 64;

  const TraceLimit fresh_;
  TraceLimit others_ = fresh_;
  std::map<uint64_t, TraceLimit> by_kind_;
};

}  // namespace millrace
