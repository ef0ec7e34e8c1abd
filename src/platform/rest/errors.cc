#include "platform/rest/errors.h"

namespace millrace::rest {
namespace {

Problem classify(ErrorCode code, Version version) {
  const auto number = static_cast<uint16_t>(code);
  if (const int status = status_of(number); status >= 400 && status < 600)
    return static_cast<Problem>(number);
  switch (code) {
    case ErrorCode::sasl_authentication_failed:
    case ErrorCode::unsupported_sasl_mechanism:
      return Problem::authentication;
    case ErrorCode::topic_authorization_failed:
    case ErrorCode::group_authorization_failed:
    case ErrorCode::cluster_authorization_failed:
      return Problem::authorization;
    case ErrorCode::unknown_topic_or_partition:
    case ErrorCode::unknown_topic_id:
      return version == Version::v2 ? Problem::topic_not_found : Problem::missing_topic;
    case ErrorCode::group_id_not_found:
      return Problem::not_found;
    case ErrorCode::message_too_large:
    case ErrorCode::record_list_too_large:
      return Problem::too_large;
    case ErrorCode::throttling_quota_exceeded:
      return Problem::overloaded;
    case ErrorCode::closed:
    case ErrorCode::timed_out:
    case ErrorCode::io_error:
    case ErrorCode::cancelled:
    case ErrorCode::broker_not_available:
    case ErrorCode::rebalance_in_progress:
      return Problem::kafka_retriable;
    case ErrorCode::illegal_generation:
    case ErrorCode::unknown_member_id:
    case ErrorCode::offset_out_of_range:
    case ErrorCode::out_of_order_sequence_number:
    case ErrorCode::unknown_producer_id:
    case ErrorCode::unknown_server_error:
      return Problem::kafka;
    default:
      if (wire_code(code) != code) return Problem::kafka;
      return is_retriable(code) ? Problem::kafka_retriable : Problem::kafka_bad_request;
  }
}

}  // namespace

Error problem(Problem what, std::string message) {
  ASSERT(!message.empty());
  return Error(static_cast<ErrorCode>(static_cast<int16_t>(what)), std::move(message));
}

int code_of(const Error& error, Version version) {
  return static_cast<int>(classify(error.code, version));
}

int status_of(int code) {
  return code < 1000 ? code : code / 100;
}

std::string message_of(const Error& error) {
  return error.message.empty() ? std::string(error_name(error.code)) : error.message;
}

http::Response response_of(const Error& error, Version version) {
  const int code = code_of(error, version);
  http::Response response = http::error_response(status_of(code), code, message_of(error));
  if (version == Version::v2) response.content_type = kV2Type;
  if (response.status == 429) response.headers.emplace_back("retry-after", "1");
  return response;
}

}  // namespace millrace::rest
