// What an error code means for a write: part of the contract between a broker and its clients.
#pragma once

#include "base/error.h"

namespace millrace::check {

/// Whether a produce request with this error has certainly stored nothing. If false, the result is unknown
/// (Outcome::info in check/history.h): the records may have been stored, or may still be stored later.
bool says_nothing_stored(ErrorCode code);
/// Whether a commit or deletion of a group's offsets that got this error has certainly changed nothing.
bool says_nothing_committed(ErrorCode code);
/// Whether a request of a transaction that got this error has certainly stored no record or offset, and has not committed the transaction.
bool says_transaction_unchanged(ErrorCode code);

}  // namespace millrace::check
