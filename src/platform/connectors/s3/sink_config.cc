#include "platform/connectors/s3/sink_config.h"

namespace millrace::connectors::s3 {

Result<SinkConfig> SinkConfig::of(const service::Options& options, const std::string& prefix) {
  TRY_ASSIGN(Partitioner partitioner, Partitioner::of(options));
  SinkConfig config{.partitioner = std::move(partitioner),
                    .round_records = options.number("flush.size"),
                    .interval_ms = options.number("rotate.interval.ms"),
                    .schedule_ms = options.number("rotate.schedule.interval.ms"),
                    .part_bytes = static_cast<size_t>(options.number(prefix + "part.size")),
                    .compatibility = options.text("schema.compatibility"),
                    .tombstones = options.text("behavior.on.null.values")};
  TRY_ASSIGN(config.formats[0], make_format(options, prefix, "format.class", "value"));
  if (options.flag("store.kafka.keys")) {
    TRY_ASSIGN(config.formats[1], make_format(options, prefix, "keys.format.class", "key"));
  } else if (config.tombstones == "write") {
    return connect::wrong_setting("behavior.on.null.values", "'write' needs store.kafka.keys=true");
  }
  if (options.flag("store.kafka.headers")) {
    TRY_ASSIGN(config.formats[2], make_format(options, prefix, "headers.format.class", "headers"));
  }
  return config;
}

}  // namespace millrace::connectors::s3
