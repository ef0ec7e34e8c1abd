// Finds the transaction markers that were among the damaged bytes of a log. Without its marker, a transaction would
// get the outcome of its producer's next one: aborted records would appear, or committed ones disappear.
//
// The transaction indexes show which transactions were aborted, and the last producer snapshot shows which were still
// open. No file proves a commit, because an index can have lost entries, so the operator has to confirm it.
#pragma once

#include "log/inspect/repair.h"

namespace millrace::log {

/// Fills in `markers` and `undecided` of a plan whose end is known. `damage`: ascending, also beyond that end. Reads
/// the whole log. Errors: io_error; corrupt, if the gaps have too few offsets for the markers; invalid_argument, if
/// a decision is for a transaction that is not undecided.
Status find_lost_markers(io::Disk& disk, Offset recovery_point, const std::vector<Loss>& damage,
                         const TxnDecisions& decisions, RepairPlan& plan);

}  // namespace millrace::log
