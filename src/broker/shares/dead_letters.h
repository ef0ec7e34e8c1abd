// Writes records that a share group has given up to the group's dead letter topic (KIP-1191).
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "broker/request/view.h"
#include "broker/shares/share_settings.h"

namespace millrace::broker {

struct LoopState;

using DeadLettersDone = std::function<void(Result<std::vector<share::DeadRange>>)>;

/// Produces one batch with acks=all: a letter for each of the first records of `dead`, as many as fit. The
/// partition is that of `source`, modulo the topic's partitions. `done` gets the records that were written,
/// at once or later, on the loop of `state`. After an error some may have been written nevertheless.
void send_dead_letters(LoopState& state, const std::string& group, const PartitionRef& source,
                       const ShareSettings& settings, const std::vector<share::DeadRange>& dead,
                       DeadLettersDone done);

}  // namespace millrace::broker
