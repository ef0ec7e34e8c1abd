// The limits of the group coordinators, from the configuration.
#pragma once

#include "group/limits.h"
#include "meta/config_view.h"

namespace millrace::broker {

group::GroupLimits group_limits(const meta::ConfigView& view);

}  // namespace millrace::broker
