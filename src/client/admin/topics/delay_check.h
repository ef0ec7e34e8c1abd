// Keeps a program from sending records with a delay to a topic that would deliver them at once, as all of Kafka's do.
#pragma once

#include "client/session.h"

namespace millrace::client {

/// Passes if the topic does not exist yet, or its settings may not be read. Errors: invalid_argument, with the reason; those of
/// describe_configs().
Status check_delays(Session& session, const std::string& topic);

}  // namespace millrace::client
