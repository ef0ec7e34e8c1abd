// The sink for Google Cloud Storage, by its S3 interface. Its task is that of the S3 sink.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connectors {

connect::ConnectorPlugin gcs_sink();

}  // namespace millrace::connectors
