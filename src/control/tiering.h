// The controller's rules for the topic settings of tiered storage (KIP-405, KIP-950).
#pragma once

#include "control/draft.h"
#include "meta/config_view.h"

namespace millrace::control {

/// Checks the new settings of `topic`, which `after` has, and which `view` reads. Error: invalid_config.
Status check_tiering(const meta::Image& before, const meta::Image& after, const meta::ConfigView& view,
                     const std::string& topic);
/// Gives up the topic's records in the object store, if `draft` has switched its tiering on or off. A backup cannot become the
/// tier, because it may still have records that were deleted, or lost in an unclean election.
void reset_switched_tier(const meta::Image& before, Draft& draft, const std::string& topic);

}  // namespace millrace::control
