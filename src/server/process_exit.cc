#include "server/process_exit.h"

#include <fmt/core.h>

namespace millrace::server {

int exit_code_of(const Error& error) {
  switch (error.code) {
    case ErrorCode::invalid_config:
    case ErrorCode::parse_error:
      return kExitConfig;
    case ErrorCode::inconsistent_cluster_id:
    case ErrorCode::already_exists:
      return kExitDirectory;
    case ErrorCode::address_in_use:
      return kExitPort;
    default:
      return kExitFailed;
  }
}

int complain(const Error& error) {
  fmt::print(stderr, "millrace: {}\n", error.message);
  return exit_code_of(error);
}

}  // namespace millrace::server
