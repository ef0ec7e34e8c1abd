// Who may change subjects when the listeners have a login. The rights follow the cluster's ACLs: the registry
// logs in to a broker as the caller and asks for the caller's operations on two topics (KIP-430).
//
//   any change                        Write on `_schemas`, with which the caller could write the record itself
//   TOPIC-key and TOPIC-value         on TOPIC: Write to register, Delete to delete, AlterConfigs for the config
//
// The key subject.writers grants further subjects.
#pragma once

#include "platform/registry/endpoints.h"
#include "platform/service/callers.h"

namespace millrace::registry {

struct Grant {
  std::string principal;  ///< "User:alice", or "User:*"
  std::string subjects;  ///< a subject, or a prefix followed by '*'; "*" alone also grants Action::administer

  bool allows(const security::Principal& caller, Action action, const std::string& subject) const;
};

/// Reads "PRINCIPAL=SUBJECTS,SUBJECTS;PRINCIPAL=SUBJECTS". Error: invalid_config.
Result<std::vector<Grant>> parse_grants(std::string_view text);

/// Blocks. Errors: permission_denied, and those of the request to the broker.
Status check_access(service::Callers<>& callers, const std::string& schemas_topic,
                    std::span<const Grant> grants, const http::Request& request, Action action,
                    const std::string& subject);

}  // namespace millrace::registry
