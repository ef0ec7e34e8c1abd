// Draws a violation as text: the operations around it, one line each, in order of time, with a column of bars
// that shows which of them overlap.
#pragma once

#include <string>

#include "check/rules.h"

namespace millrace::check {

/// Draws at most `lines_max` operations: those in `violation` (marked), and those on nearby offsets.
std::string timeline(const History& history, const Violation& violation, size_t lines_max = 40);
/// One operation as text, e.g. "c1 send ok 10..20 t-0@5=101": client, kind, outcome, times, and each item as
/// partition@offset=value.
std::string describe(const History& history, const Operation& operation, size_t items_max = 8);

}  // namespace millrace::check
