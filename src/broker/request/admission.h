// Finds the limits for a new connection in the configuration and in the quotas.
#pragma once

#include "broker/request/broker_config.h"
#include "link/connection_context.h"
#include "security/quotas/connection_counts.h"

namespace millrace::broker {

/// How many connections the process has file descriptors for, whatever the configuration allows.
struct ConnectionCapacity {
  size_t clients = INT32_MAX;
  size_t nodes = INT32_MAX;
};

/// The limits for `connection` that are in force in `image`.
security::AdmissionRules admission_rules(const BrokerConfig& config, const meta::Image& image,
                                         ConnectionCapacity capacity,
                                         const link::ConnectionContext& connection);

}  // namespace millrace::broker
