// The error codes of Confluent's REST API, and which of them reports an error of the client library.
#pragma once

#include <string>

#include "base/result.h"
#include "platform/http/message.h"

namespace millrace::rest {

/// The `error_code` of a response. Its first three digits are the HTTP status.
enum class Problem : uint16_t {
  bad_request = 400,
  not_found = 404,
  too_large = 413,
  unsupported_media_type = 415,
  unprocessable = 422,
  overloaded = 429,
  kafka_bad_request = 40002,
  authentication = 40101,
  authorization = 40301,
  topic_not_found = 40401,  ///< for a consumer instance, to which 40403 means that it has expired
  partition_not_found = 40402,
  instance_not_found = 40403,
  missing_topic = 40403,
  format_mismatch = 40601,
  registry = 40801,
  instance_exists = 40902,
  illegal_state = 40903,
  key_schema_missing = 42201,
  value_schema_missing = 42202,
  consumer_config = 42204,
  invalid_schema = 42205,
  invalid_payload = 42206,
  unusable_schema = 42207,
  invalid_batch = 42208,
  kafka = 50002,
  kafka_retriable = 50003,
};

enum class Version : uint8_t { v2, v3 };

inline constexpr char kV2Type[] = "application/vnd.kafka.v2+json";

/// An Error whose code holds the number of `what`; no enumerator of ErrorCode has such a number. It must not
/// leave this module.
Error problem(Problem what, std::string message);
/// The `error_code` for a result of problem(), or for an error of the client library.
int code_of(const Error& error, Version version);
int status_of(int code);
/// Never empty.
std::string message_of(const Error& error);
http::Response response_of(const Error& error, Version version);

}  // namespace millrace::rest
