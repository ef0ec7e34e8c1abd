// Finds the transaction markers that were among the damaged bytes of a log. Without its marker, a transaction would
// get the outcome of its producer's next one: aborted records would appear, or committed ones disappear.
//
// The transaction indexes show which transactions were aborted, and the last producer snapshot shows which have ended.
#pragma once

#include "log/inspect/repair.h"

namespace millrace::log {

/// Fills in `markers` and `undecided` of a plan whose losses are known. Reads the whole log. Errors: io_error;
/// corrupt, if the gaps have too few offsets for the markers.
Status find_lost_markers(io::Disk& disk, Offset recovery_point, RepairPlan& plan);

}  // namespace millrace::log
