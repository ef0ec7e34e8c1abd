// Chooses the brokers of new replicas: round-robin over brokers, spread over racks. Deterministic: the same
// brokers and the same start give the same result.
#pragma once

#include <vector>

#include "control/requests.h"
#include "meta/image.h"

namespace millrace::control {

/// Whether `broker` may lead and be in the ISR: registered, not fenced, not shutting down.
bool is_usable(const meta::Image& image, BrokerId broker);

/// With the value "*" as a dynamic setting of one broker, that broker gets no new replicas (KIP-1066).
inline constexpr std::string_view kCordonKey = "cordoned.log.dirs";
bool is_cordoned(const meta::Image& image, BrokerId broker);
/// Error: invalid_replica_assignment, if the broker is cordoned.
Outcome check_not_cordoned(const meta::Image& image, BrokerId broker);

/// The data directory of a new replica on `broker` if the broker has only one; zero otherwise.
Uuid sole_directory(const meta::Image& image, BrokerId broker);

/// Whether the data directory of the broker's replica is online. True if the directory is not known.
bool directory_is_online(const meta::Partition& p, const meta::Broker& broker);

/// The state of a new partition on `replicas`: the usable brokers are in the ISR, and the first of them
/// leads. If they are fewer than `min_insync` (as configured) asks for, nothing can be committed without one of
/// the others, so those are eligible (KIP-966).
meta::Partition new_partition(const meta::Image& image, std::vector<BrokerId> replicas, size_t min_insync);

/// Chooses replicas for `partitions` new partitions. Consecutive partitions start on consecutive brokers. The
/// first replica and as many others as possible are on usable brokers. A rack gets a second replica only
/// after every rack with a usable broker has one. `start` rotates the order of the brokers. Error:
/// invalid_replication_factor.
Result<std::vector<std::vector<BrokerId>>> place(const meta::Image& image, size_t partitions,
                                                 int16_t replication_factor, size_t start,
                                                 bool with_cordoned = false);

/// A usable broker that takes new replicas and is not among `replicas`; kNoBroker if there is none. `start`
/// rotates the order of the brokers.
BrokerId substitute(const meta::Image& image, const std::vector<BrokerId>& replicas, size_t start);

/// Checks replicas that an operator has chosen: not empty, no broker twice, all registered, and none cordoned that
/// is not among the `current` ones. Error: invalid_replica_assignment.
Outcome check_replicas(const meta::Image& image, const std::vector<BrokerId>& replicas,
                       const std::vector<BrokerId>& current);
/// The same for a new partition, which also needs a usable broker, and `replication_factor` replicas if that is not 0.
Outcome check_assignment(const meta::Image& image, const std::vector<BrokerId>& replicas,
                         size_t replication_factor);

}  // namespace millrace::control
