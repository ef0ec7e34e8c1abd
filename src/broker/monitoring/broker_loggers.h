// IncrementalAlterConfigs for this broker's loggers (KIP-412). Log levels are not metadata: the broker that
// receives the request changes its own levels, and the controller gets the rest of the request.
#pragma once

#include <functional>

#include "base/bytes.h"
#include "base/result.h"
#include "broker/request/call.h"

namespace millrace::broker {

/// Sets the log levels that the request names, lets `run` handle its other resources, if there are any, and
/// sends one response for both. Error: the body cannot be decoded, and nothing was answered.
Status alter_loggers_first(Call&& call, MutableByteView body,
                           const std::function<Status(Call&&, MutableByteView)>& run);

}  // namespace millrace::broker
