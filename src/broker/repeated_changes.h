// A request for the controller is sent again if its answer is lost. If the first attempt has made the change, the second
// one fails: the topic exists already, or no longer. The client must still hear that its change was made.
#pragma once

#include "ledger/quorum_messages.h"
#include "meta/image.h"

namespace millrace::broker {

/// `response` without the errors about changes that lie between `before`, the metadata of the first attempt, and `after`.
Slice response_to_first_attempt(const ledger::ForwardRequest& request, const Slice& response,
                                const meta::Image& before, const meta::Image& after);

}  // namespace millrace::broker
