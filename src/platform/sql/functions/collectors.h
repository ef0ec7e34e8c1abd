// The Collectors of the aggregates whose state grows with the rows. collecting_aggregates.cc has the same functions
// for a state that is a Value.
#pragma once

#include "platform/sql/functions/call.h"

namespace millrace::sql {

std::unique_ptr<Collector> collect_list(const Binding& binding, Value state);
std::unique_ptr<Collector> collect_set(const Binding& binding, Value state);
/// The counts of a key that the state repeats are added.
std::unique_ptr<Collector> collect_histogram(const Binding& binding, Value state);
std::unique_ptr<Collector> collect_hashes(const Binding& binding, Value state);

/// Equal values of one type have equal hashes. They are part of the stored state, so they must never change.
uint64_t stable_hash(Value value);

}  // namespace millrace::sql
