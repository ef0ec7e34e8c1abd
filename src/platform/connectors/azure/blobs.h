// A container of Azure Blob Storage, through its REST API. That also reaches an account with a hierarchical namespace.
#pragma once

#include "platform/connectors/azure/login.h"

namespace millrace::connectors::azure {

/// Does not connect. Error: invalid_config.
Result<std::unique_ptr<s3::CloudStore>> open_container(const Address& address,
                                                       connect::RequestContext& context);

}  // namespace millrace::connectors::azure
