// The sink for Azure Blob Storage: the task of s3/sink.cc on a container.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connectors {

connect::ConnectorPlugin azure_blob_sink();

}  // namespace millrace::connectors
