// Finds the transaction markers that were among the damaged bytes of a log. Without its marker, a transaction would
// get the outcome of its producer's next one: aborted records would appear, or committed ones disappear.
//
// The transaction indexes show which transactions were aborted, and the last producer snapshot shows which have ended.
// An index file can be lost or cut short, too. So a commit is inferred only where an index has an entry after the
// damage, which proves that it covers the damaged part. Everything else is left to the operator.
#pragma once

#include "log/inspect/repair.h"

namespace millrace::log {

/// Fills in `markers` and `undecided` of a plan whose end is known. `damage`: ascending, also beyond that end. Reads
/// the whole log. Errors: io_error; corrupt, if the gaps have too few offsets for the markers; invalid_argument, if
/// a decision is for a transaction that is not undecided.
Status find_lost_markers(io::Disk& disk, Offset recovery_point, const std::vector<Loss>& damage,
                         const TxnDecisions& decisions, RepairPlan& plan);

}  // namespace millrace::log
