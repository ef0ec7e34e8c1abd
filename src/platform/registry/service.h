// The schema registry as a service of a process. options.h has its keys.
#pragma once

#include "platform/service/service.h"

namespace millrace::registry {

/// A service::Factory.
Result<std::unique_ptr<service::Service>> make_service(const service::Settings& settings);

}  // namespace millrace::registry
