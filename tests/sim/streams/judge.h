// Compares what a query has written with the batch computation. The functions return what is wrong, or nothing.
#pragma once

#include "program.h"

namespace millrace::sim {

enum class Guarantee : uint8_t {
  exactly_once,
  at_least_once,  ///< and Program::replay
  /// At least once, and a server has hung beyond its session: its queued writes may have replaced newer ones.
  unfenced,
};

/// For the committed records of the result topic, after the query has processed all `inputs`.
std::string judge_results(const Program& program, const Inputs& inputs, const Rows& results,
                          Guarantee guarantee);
/// For those of a query that has failed for good: results may be missing, but none may be wrong.
std::string judge_partial_results(const Program& program, const Inputs& inputs, const Rows& results,
                                  Guarantee guarantee);

}  // namespace millrace::sim
