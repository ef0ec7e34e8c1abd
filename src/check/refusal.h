// What an error code means for a write: part of the contract between a broker and its clients.
#pragma once

#include "base/error.h"

namespace millrace::check {

/// Whether a produce request with this error has certainly stored nothing: its operation is then
/// Outcome::fail. After any other error the records may be stored, now or later: Outcome::info.
bool says_nothing_stored(ErrorCode code);
/// Whether a commit or deletion of a group's offsets that got this error has certainly changed nothing.
bool says_nothing_committed(ErrorCode code);

}  // namespace millrace::check
