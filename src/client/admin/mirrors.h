// Mirrors (docs/operating/mirrors.md). Only Millrace has them; other brokers give unsupported_version.
#pragma once

#include "client/session.h"
#include "wire/messages/mirror.h"
#include "wire/mirror_action.h"

namespace millrace::client {

/// wire/mirror_action.h describes the actions. Errors carry the broker's message. A change is not repeated after a lost connection.
Result<wire::MirrorResponse> ask_mirror(Session& session, MirrorAction action, wire::MirrorRequest request);

}  // namespace millrace::client
