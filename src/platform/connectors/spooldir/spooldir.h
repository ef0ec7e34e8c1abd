// The sources that read the files of a folder, with the class names and the keys of kafka-connect-spooldir.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connectors::spooldir {

enum class Format : uint8_t { csv, json, schemaless_json, lines };

connect::ConnectorPlugin source_plugin(Format format);

}  // namespace millrace::connectors::spooldir
