// The number of in-sync replicas that a write with acks=all needs (min.insync.replicas). The controller and
// the leaders both use these functions: elections of eligible replicas are correct only if both use the same
// number (KIP-966).
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "meta/records.h"

namespace millrace::meta {

inline constexpr std::string_view kMinInsyncReplicas = "min.insync.replicas";
/// The default of min.insync.replicas. It means that the minimum depends on the number of replicas.
inline constexpr size_t kMinInsyncByReplicas = 0;

/// The effective minimum for a partition with `replicas` replicas (one or more). By default 1, 1, 2, 2, 3 for
/// one to five replicas; a configured number is limited to `replicas`.
inline size_t min_insync_replicas(size_t configured, size_t replicas) {
  return configured == kMinInsyncByReplicas ? (replicas + 1) / 2 : std::min(configured, replicas);
}

/// The effective minimum for a partition that may be in a reassignment. By default, replicas that are being
/// added or removed do not count, so that adding replicas does not stop writes until the new ones have caught
/// up.
inline size_t min_insync_replicas(size_t configured, const Partition& p) {
  if (configured != kMinInsyncByReplicas) return std::min(configured, p.replicas.size());
  const size_t lasting = p.replicas.size() - std::max(p.adding_replicas.size(), p.removing_replicas.size());
  return min_insync_replicas(configured, std::max<size_t>(lasting, 1));
}

}  // namespace millrace::meta
