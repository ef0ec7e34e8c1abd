// The server's settings and the user's rights that change data capture needs.
#pragma once

#include "platform/connectors/cdc/change_log.h"
#include "platform/connectors/cdc/mysql/server.h"

namespace millrace::connectors::cdc::mysql {

/// Product::test_connection.
Status validate_server(const service::Options& options, connect::Context& context, const Events& events);
/// For each start of a task, because the server may have been restarted or replaced since the validation: it must not
/// leave changes of these tables out of its log. Error: invalid_config, with what to do.
Status validate_logging(Server& server, const Events& events, const std::vector<TableName>& tables);

}  // namespace millrace::connectors::cdc::mysql
