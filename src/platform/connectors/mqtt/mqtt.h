// The MQTT source and sink, with the class names and the keys of Confluent's.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connectors::mqtt {

connect::ConnectorPlugin source_plugin();
connect::ConnectorPlugin sink_plugin();

}  // namespace millrace::connectors::mqtt
