// The syslog source, with the class name, the keys and the record of Confluent's.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connectors::syslog {

connect::ConnectorPlugin source_plugin();

}  // namespace millrace::connectors::syslog
