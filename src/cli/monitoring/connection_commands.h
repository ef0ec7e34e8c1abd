// `millrace connections`: who is connected, and what each client does.
#pragma once

#include <string>

#include "cli/context.h"

namespace millrace::cli {

/// A filter that is empty matches everything.
struct ConnectionsCommand {
  bool closes = false;
  std::string user;
  std::string client_id;
  std::string address;  // HOST, HOST:PORT or a range
  std::string topic;
  bool only_old_passwords = false;
  int32_t limit = 100;
  bool dry_run = false;
  bool yes = false;
};

Status execute(const ConnectionsCommand& options, const CommandContext& context);

}  // namespace millrace::cli
