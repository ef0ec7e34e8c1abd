// Client quotas (KIP-13, KIP-55, KIP-546): what they limit, whom they apply to, and which of several applies.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/persistent_map.h"
#include "base/result.h"

namespace millrace::security {

enum class QuotaKind : uint8_t {
  produce,      // bytes per second
  fetch,        // bytes per second
  request,      // percent of the time of one thread (KIP-124)
  mutation,     // partitions created or deleted per second (KIP-599)
  connections,  // new connections per second (KIP-612); the only quota of addresses
};
inline constexpr size_t kQuotaKinds = 5;

/// The key in AlterClientQuotas, for example "producer_byte_rate".
std::string_view quota_key(QuotaKind kind);
std::optional<QuotaKind> parse_quota_key(std::string_view key);

// The entity types.
inline constexpr std::string_view kQuotaUser = "user";
inline constexpr std::string_view kQuotaClientId = "client-id";
inline constexpr std::string_view kQuotaIp = "ip";

/// Whom a quota applies to: entity types with their names. nullopt is the default of that type.
using QuotaEntity = std::map<std::string, std::optional<std::string>, std::less<>>;
using QuotaValues = std::map<QuotaKind, double>;
struct HashQuotaEntity {
  size_t operator()(const QuotaEntity& entity) const;
};
/// All quotas of a cluster.
using QuotaTable = PersistentMap<QuotaEntity, QuotaValues, HashQuotaEntity>;

/// Returns the entity as it is stored: an address is written as a connection reports it.
/// Errors: invalid_request (no type, an unknown type, an empty name, an address together with another type, a
/// host name instead of an address).
Result<QuotaEntity> check_quota_entity(QuotaEntity entity);
/// Checks that `key` may be set to `value`, or removed (nullopt). Errors: invalid_request.
Result<QuotaKind> check_quota(const QuotaEntity& entity, std::string_view key, std::optional<double> value);

/// The quota that applies to a client, and which clients share it.
struct AppliedQuota {
  double limit = 0;
  bool by_user = false;       // each user has the limit for itself
  bool by_client_id = false;  // each client id has the limit for itself
};

/// The most specific quota of this kind: the user's, then the default user's, then one without a user; within
/// each of these the client id's, then the default client id's, then one without a client id.
std::optional<AppliedQuota> find_client_quota(const QuotaTable& table, QuotaKind kind, std::string_view user,
                                              std::string_view client_id);
/// Connections per second: the quota of the address, else the default of addresses.
std::optional<double> find_address_quota(const QuotaTable& table, std::string_view address);

}  // namespace millrace::security
