// Reads and changes the quotas of users, client ids and addresses (KIP-546).
#pragma once

#include "client/session.h"
#include "security/quotas/quota.h"
#include "wire/messages/describe_client_quotas.h"

namespace millrace::client {

struct QuotaSetting {
  security::QuotaEntity entity;
  std::string key;  // such as producer_byte_rate
  double value = 0;
};

/// Keys with their new values; nullopt removes the quota.
using QuotaChanges = std::vector<std::pair<std::string, std::optional<double>>>;

/// The quotas of the entities that have all parts of `filter`. Errors: the broker's code.
Result<std::vector<QuotaSetting>> describe_quotas(Session& session, const security::QuotaEntity& filter);
/// For callers that cannot block.
Result<std::vector<QuotaSetting>> quotas_in(const wire::DescribeClientQuotasResponse& response);
/// Errors: invalid_request, and the controller's other codes.
Status change_quotas(Session& session, const security::QuotaEntity& entity, const QuotaChanges& changes,
                     bool validate_only = false);

}  // namespace millrace::client
