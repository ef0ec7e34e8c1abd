// The sink for HDFS, by WebHDFS. Its task is that of the S3 sink.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connectors {

connect::ConnectorPlugin hdfs_sink();

}  // namespace millrace::connectors
