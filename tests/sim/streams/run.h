// One run of the simulation of the streams runtime: docs/internals/testing.md.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

namespace millrace::sim {

struct StreamsSimOutcome {
  std::string failure;  ///< empty: the run passed
  uint64_t hash = 0;    ///< of all events; equal for equal seeds
  std::map<std::string, uint64_t> counts;
};

/// `narrate`, if set, gets a line for each step and for what the servers log.
StreamsSimOutcome run_streams_sim(uint64_t seed, const std::function<void(const std::string&)>& narrate = {});

/// The steps of the seed's query, such as "stream(a) rekey tumbling ".
std::string query_of(uint64_t seed);

}  // namespace millrace::sim
