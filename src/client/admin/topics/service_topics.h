// The topics in which the registry, Connect and SQL keep their state.
#pragma once

#include <string_view>

#include "client/session.h"

namespace millrace::client {

/// Judges by the name alone. Also true for the names that the common images and charts give Connect's topics, such as docker-connect-offsets.
bool is_service_topic(std::string_view name);

/// For a change that would delete records of the topic. Error: policy_violation, if its name or its
/// first record shows that it belongs to a service.
Status check_not_service_topic(Session& session, const std::string& name);

}  // namespace millrace::client
