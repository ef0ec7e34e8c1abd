// Writes the responses that the HTTP sink gets to a topic, one record for each record of the request.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connectors::web {

struct Reporter {
  std::string topic{};  ///< empty: nothing is written
  int32_t partitions = 1;
  int16_t replication_factor = -1;
  bool quotes_key = true;  ///< as a JSON string
  bool quotes_value = true;

  /// `kind` is "result" or "error". Error: wrong_setting().
  static Result<Reporter> of(const service::Options& options, std::string_view kind,
                             const connect::Context& context);

  /// A `text` that is too large for the topic is left out, and a header says so. Errors: those of SinkContext::report().
  Status report(connect::SinkContext& context, const connect::Record& record, int status,
                std::string_view text) const;
};

}  // namespace millrace::connectors::web
