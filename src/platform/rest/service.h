// The REST proxy: Confluent's REST API v2 and v3 in front of a Kafka cluster (docs/guides/rest-proxy.md).
#pragma once

#include "platform/service/service.h"

namespace millrace::rest {

/// A service::Factory.
Result<std::unique_ptr<service::Service>> make_service(const service::Settings& settings);

}  // namespace millrace::rest
