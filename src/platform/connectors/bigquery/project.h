// The REST interface (v2) of the datasets of one project, with the login of a service account.
#pragma once

#include "platform/connectors/transport/http_caller.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::bigquery {

/// The URL of each request is then "DATASET/tables/...". Reads the key file. Error: wrong_setting().
Result<HttpCaller::Config> project_config(const service::Options& options, connect::Context& context);

/// Whether this `reason` of an error, of a request or of a row, passes with time.
bool is_transient_reason(std::string_view reason);

/// The body of a success. Otherwise unavailable() or another error of status_error(); `subject` begins its message.
Result<serde::Json> answer_of(const http::Response& response, std::string_view subject);

}  // namespace millrace::connectors::bigquery
