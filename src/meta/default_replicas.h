// How many replicas a topic gets if its creator names no number (default.replication.factor).
#pragma once

#include "meta/config_view.h"

namespace millrace::meta {

inline constexpr std::string_view kDefaultReplicationFactor = "default.replication.factor";

struct DefaultReplicas {
  int64_t configured = 0;     ///< the highest value that a node has set; 0 if none has
  bool is_automatic = false;  ///< a broker has set none

  /// The number for a cluster with so many registered brokers. Brokers that are down count, or a topic that is created
  /// during a restart would keep too few replicas.
  int64_t among(size_t brokers) const;
};

/// The safest of the values of `own` and of the registered brokers.
DefaultReplicas default_replicas(const ConfigView& own);

}  // namespace millrace::meta
