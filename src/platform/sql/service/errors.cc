#include "platform/sql/service/errors.h"

#include <nlohmann/json.hpp>
#include "client/client.h"
#include "platform/sql/formats/schemas.h"

namespace millrace::sql {
namespace {

constexpr int kFirstRefusal = 2100;  // beyond the values of ErrorCode
constexpr int kRefusalCodes[] = {40000, 40002, 40003, 40005, 40400, 40600, 41700, 42900, 50000, 50302};
static_assert(std::size(kRefusalCodes) == static_cast<size_t>(Refusal::not_ready) + 1);

int code_for_clients(const Error& error) {
  const int index = static_cast<int>(error.code) - kFirstRefusal;
  if (index >= 0 && index < std::ssize(kRefusalCodes)) return kRefusalCodes[index];
  switch (error.code) {
    case ErrorCode::permission_denied:
      return 40300;
    case ErrorCode::topic_authorization_failed:
    case ErrorCode::group_authorization_failed:
    case ErrorCode::cluster_authorization_failed:
    case ErrorCode::sasl_authentication_failed:
      return 40301;
    case ErrorCode::invalid_config:
      return error.message.ends_with(no_registry().message) ? 42801 : 40001;
    case ErrorCode::invalid_argument:
    case ErrorCode::invalid_record:
    case ErrorCode::invalid_timestamp:
    case ErrorCode::invalid_topic_exception:
    case ErrorCode::invalid_partitions:
    case ErrorCode::invalid_replication_factor:
    case ErrorCode::unknown_topic_or_partition:
    case ErrorCode::message_too_large:
    case ErrorCode::policy_violation:
    case ErrorCode::limit_exceeded:
    case ErrorCode::parse_error:
    case ErrorCode::not_found:
      return 40001;
    case ErrorCode::timed_out:
      return 50301;
    case ErrorCode::cancelled:
      return 50303;
    default:
      return client::is_temporary(error.code) ? 50302 : 50000;
  }
}

Json generic_error(int code, std::string_view message) {
  return {{"@type", "generic_error"}, {"error_code", code}, {"message", message}};
}

}  // namespace

Error refusal(Refusal kind, std::string message) {
  return Error(static_cast<ErrorCode>(kFirstRefusal + static_cast<int>(kind)), std::move(message));
}

Error bad_statement(std::string message) {
  return Error(ErrorCode::invalid_argument, std::move(message));
}

Json error_entity(const Error& error) {
  return generic_error(code_for_clients(error),
                       error.message.empty() ? error_name(error.code) : error.message);
}

http::Response failure_response(const Json& entity) {
  return {static_cast<int>(*serde::integer_member(entity, "error_code") / 100), serde::dump_json(entity)};
}

http::Response http_refusal(int status, std::string_view message) {
  return failure_response(generic_error(status * 100, message));
}

}  // namespace millrace::sql
