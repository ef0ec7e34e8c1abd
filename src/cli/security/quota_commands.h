// `millrace quota`: limits for users, client ids and addresses (KIP-546).
#pragma once

#include <string>
#include <vector>

#include "cli/context.h"
#include "security/quotas/quota.h"

namespace millrace::cli {

struct QuotaChange {
  security::QuotaEntity entity;
  std::vector<std::string> set;  // KEY=VALUE
  std::vector<std::string> unset;
  bool dry_run = false;
};
struct QuotaList {
  security::QuotaEntity entity;  // selects the entities that have all of these parts
};

Status execute(const QuotaChange& options, const CommandContext& context);
Status execute(const QuotaList& options, const CommandContext& context);

}  // namespace millrace::cli
