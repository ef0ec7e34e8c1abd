// The topics in which the registry, Connect and SQL keep their state, judging by their names.
#pragma once

#include <string_view>

#include "base/result.h"

namespace millrace::client {

/// Also true for the names that the common images and charts give Connect's topics, such as docker-connect-offsets.
bool is_service_topic(std::string_view name);

/// For a change that would delete records of the topic. Error: policy_violation, if it belongs to a service.
Status check_not_service_topic(std::string_view name);

}  // namespace millrace::client
