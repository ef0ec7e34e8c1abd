// The HTTP interface of the SQL server, and its metrics.
#pragma once

#include <atomic>
#include "platform/http/routes.h"

namespace millrace::sql {

class Engine;

/// Null while the server starts. It must outlive the routes and the metrics.
using EngineSource = std::atomic<Engine*>;

/// A headless server has only the routes about its health.
http::Api sql_api(const EngineSource& engine, bool headless);
void add_sql_metrics(MetricsRegistry& metrics, const EngineSource& engine);

}  // namespace millrace::sql
