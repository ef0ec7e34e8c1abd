// `millrace user`: users who log in with a password (KIP-554). The password itself is never sent to a broker.
#pragma once

#include <string>

#include "cli/context.h"

namespace millrace::cli {

/// `user create` and `user password`.
struct UserPassword {
  bool create = false;
  std::string name;
  std::string password_file;  // "-": standard input; empty: a random password
  std::string client_dir;     // gets client properties, if set
  bool keeps_old = false;
};
struct UserRetirePassword {
  std::string name;
  bool force = false;
};
struct UserDelete {
  std::string name;
  bool yes = false;
};
struct UserList {};
struct UserImport {
  std::string directory;  // of Kafka's metadata log
  bool replace = false;
  bool dry_run = false;
};

Status execute(const UserPassword& options, const CommandContext& context);
Status execute(const UserRetirePassword& options, const CommandContext& context);
Status execute(const UserDelete& options, const CommandContext& context);
Status execute(const UserList& options, const CommandContext& context);
Status execute(const UserImport& options, const CommandContext& context);

}  // namespace millrace::cli
