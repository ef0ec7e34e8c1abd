// Requests to the REST interface of a Connect worker.
#pragma once

#include "cli/context.h"
#include "platform/http/client.h"
#include "platform/serde/json/document.h"

namespace millrace::cli {

class WorkerClient {
 public:
  WorkerClient(std::string url, http::ClientConfig how) : url_(std::move(url)), http_(std::move(how)) {}
  /// Does not connect yet. Errors: those of read_client_properties().
  static Result<std::unique_ptr<WorkerClient>> open(const CommandContext& context);

  /// The body of a 2xx response. Errors: network_exception, not_found, already_exists, policy_violation (other
  /// refusals), io_error.
  Result<serde::Json> ask(const char* method, const std::string& path, std::string body = "") const;

 private:
  const std::string url_;
  const http::Client http_;
};

/// "/connectors/NAME"
std::string connector_path(const std::string& name);

}  // namespace millrace::cli
