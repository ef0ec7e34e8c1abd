// What the user has agreed to lose. Every command that can delete a topic's records asks here.
#pragma once

#include "cli/session.h"
#include "client/admin/topics/configs.h"

namespace millrace::cli {

struct DeletionConsent {
  bool yes = false;
  bool destroys_service_state = false;

  /// `what` completes the message if --yes is missing. Errors: invalid_argument, policy_violation.
  Status check(Session& session, const std::string& topic, std::string_view what) const;
  /// Checks a change of a topic's settings, or of the brokers' defaults for them. A dry run only says how many records
  /// it would delete. Errors: as check().
  Status check_settings(Session& session, const client::ConfigResource& resource,
                        const client::ConfigChanges& changes, bool dry_run) const;
};

}  // namespace millrace::cli
