// Carries out a Handover. It writes what the new query would have left if it had done ksqlDB's work itself: its
// changelogs, its repartition topic and its committed offsets. The query then starts like any other after a restart.
#pragma once

#include "platform/sql/migration/handover.h"
#include "platform/streams/runtime/application_options.h"
#include "platform/streams/state/state_directory.h"

namespace millrace::sql {

/// The topics and the group of Succession::topology must not exist; `writer` creates them, and they remain after an
/// error. `directory` holds the state while records are replayed. Errors: invalid_record (a record of ksqlDB's
/// internal topics cannot be read), and those of the requests and of the state.
Status transfer_state(const Succession& succession, Handover& handover, blocking::Session& writer,
                      streams::StateDirectory& directory, const streams::ApplicationOptions& options);

}  // namespace millrace::sql
