// Settings of groups: which resources and values AlterConfigs accepts. A group need not exist: its settings
// may be created first.
#pragma once

#include "control/requests.h"
#include "meta/config_view.h"

namespace millrace::control {

/// Errors: invalid_request for a group without a name, policy_violation if too many groups have settings.
Outcome check_group_resource(const meta::Image& image, const std::string& group);
/// Whether `name` is a key for groups. Error: invalid_config.
Outcome check_group_key(std::string_view name);
/// Checks `value`, which is already valid by itself, against the limits in the broker's settings. Error:
/// invalid_config.
Outcome check_group_bounds(const meta::ConfigView& view, const meta::OptionDef& option,
                           std::string_view value);

}  // namespace millrace::control
