// `millrace acl`: adds, lists and removes access control entries.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cli/context.h"
#include "cli/output/table.h"
#include "security/acls/acl.h"

namespace millrace::cli {

/// Stands for every combination of a user, a resource and an operation. For `list` and `remove`, a part that
/// is not given matches everything.
struct AclCommand {
  enum class Action : uint8_t { add, list, remove };
  Action action = Action::list;
  std::vector<std::string> users;
  std::vector<std::string> roles;
  std::string host;
  std::vector<std::string> topics;
  std::vector<std::string> groups;
  std::vector<std::string> transactional_ids;
  std::vector<std::string> tokens;
  std::vector<std::string> token_owners;
  bool cluster = false;
  bool prefix = false;
  std::vector<std::string> operations;
  bool producer = false;
  bool consumer = false;
  bool deny = false;
  bool dry_run = false;
  bool yes = false;
};

Status execute(const AclCommand& options, const CommandContext& context);

Table acl_table(const std::set<security::Acl>& acls);
/// Makes "describe-configs", "DescribeConfigs" and "DESCRIBE_CONFIGS" equal.
std::string lower_case_letters(std::string_view text);
/// Error: invalid_argument, if resources of this type have no such operation.
Result<security::Operation> parse_operation(const std::string& text, security::ResourceType type);
/// Error: invalid_argument, also for an entry that a broker would store although it can never match.
Status check_new_acl(const security::Acl& acl);

}  // namespace millrace::cli
