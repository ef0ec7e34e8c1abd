// Errors as ksqlDB's clients expect them. An error code is the HTTP status times 100, plus a number.
#pragma once

#include "platform/http/message.h"
#include "platform/serde/json/document.h"

namespace millrace::sql {

using serde::Json;

/// The failures for which ErrorCode has no name.
enum class Refusal : uint8_t {
  bad_request,
  wrong_endpoint,
  too_many_push_queries,
  internal_only,
  not_found,
  not_acceptable,
  assertion_failed,
  overloaded,
  degraded,
  not_ready
};

Error refusal(Refusal kind, std::string message);
Error bad_statement(std::string message);

/// The entity generic_error.
Json error_entity(const Error& error);
/// The response for an error entity.
http::Response failure_response(const Json& entity);
/// For http::Api::refusal.
http::Response http_refusal(int status, std::string_view message);

}  // namespace millrace::sql
