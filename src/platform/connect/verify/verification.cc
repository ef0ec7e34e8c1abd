#include "platform/connect/verify/verification.h"

#include "platform/connect/verify/verify_run.h"

namespace millrace::connect {

Status check_verifiable(const ConnectorConfig& config) {
  for (const TransformStep& step : config.transforms) {
    if (step.transform.plugin->info.class_name.ends_with(".EventRouter"))
      return Error(
          ErrorCode::invalid_argument,
          "The records of an outbox are events, not a copy of its table, so they cannot be verified.");
  }
  const ConnectorPlugin& plugin = *config.connector.plugin;
  if (plugin.make_source_verifier || plugin.make_sink_verifier) return {};
  return Error(
      ErrorCode::invalid_argument,
      "Only change data capture, the JDBC source, the JDBC sink and the Iceberg sink can be verified.");
}

Result<VerifyResult> verify(const WorkerParts& worker, const ConnectorConfig& config,
                            blocking::Session& session, const VerifyOptions& options, TaskSignals& signals,
                            const std::function<Status(const VerifyProgress&)>& report) {
  TRY(check_verifiable(config));
  if (config.is_sink()) return verify_sink(worker, config, session, options, signals, report);
  return verify_source(worker, config, session, options, signals, report);
}

}  // namespace millrace::connect
