#include "security/quotas/quota.h"

#include <fmt/core.h>

#include <array>
#include <cmath>

#include "security/ip_address.h"

namespace millrace::security {
namespace {

constexpr std::array<std::string_view, kQuotaKinds> kQuotaKeys = {
    "producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate",
    "connection_creation_rate"};

Error invalid_quota(std::string why) {
  return Error(ErrorCode::invalid_request, std::move(why));
}

enum class Naming : uint8_t { named, by_default, absent };  // in the order of precedence

void add_to_entity(QuotaEntity& entity, std::string_view type, Naming naming, std::string_view name) {
  if (naming == Naming::named) entity.emplace(type, name);
  if (naming == Naming::by_default) entity.emplace(type, std::nullopt);
}

std::optional<double> quota_of(const QuotaTable& table, const QuotaEntity& entity, QuotaKind kind) {
  const QuotaValues* values = table.find(entity);
  if (values == nullptr) return std::nullopt;
  const auto value = values->find(kind);
  return value == values->end() ? std::nullopt : std::optional(value->second);
}

}  // namespace

size_t HashQuotaEntity::operator()(const QuotaEntity& entity) const {
  size_t hash = 0;
  for (const auto& [type, name] : entity)
    hash = hash * 31 + std::hash<std::string>()(type + name.value_or(""));
  return hash;
}

std::string_view quota_key(QuotaKind kind) {
  return kQuotaKeys[static_cast<size_t>(kind)];
}

std::optional<QuotaKind> parse_quota_key(std::string_view key) {
  for (size_t i = 0; i < kQuotaKinds; ++i) {
    if (kQuotaKeys[i] == key) return static_cast<QuotaKind>(i);
  }
  return std::nullopt;
}

Result<QuotaEntity> check_quota_entity(QuotaEntity entity) {
  if (entity.empty()) return invalid_quota("A quota needs a user, a client-id or an ip.");
  for (auto& [type, name] : entity) {
    if (type != kQuotaUser && type != kQuotaClientId && type != kQuotaIp)
      return invalid_quota(fmt::format("Unknown entity type '{:.100}': use user, client-id or ip.", type));
    if (name && name->empty()) return invalid_quota(fmt::format("The {} of a quota is empty.", type));
    if (type != kQuotaIp) continue;
    if (entity.size() > 1) return invalid_quota("An ip cannot be combined with a user or a client-id.");
    if (!name) continue;
    std::optional<std::string> address = canonical_address(*name);
    if (!address) return invalid_quota(fmt::format("'{:.100}' is not an IP address.", *name));
    name = std::move(address);
  }
  return entity;
}

Result<QuotaKind> check_quota(const QuotaEntity& entity, std::string_view key, std::optional<double> value) {
  const std::optional<QuotaKind> kind = parse_quota_key(key);
  if (!kind || (*kind == QuotaKind::connections) != entity.contains(kQuotaIp))
    return invalid_quota(fmt::format("This type of entity has no quota '{:.100}'.", key));
  if (!value) return *kind;
  if (!std::isfinite(*value) || *value <= 0)
    return invalid_quota(fmt::format("{} must be a number greater than 0.", key));
  if (*kind == QuotaKind::request || *kind == QuotaKind::mutation) return *kind;
  const int64_t most = *kind == QuotaKind::connections ? INT32_MAX : INT64_MAX;
  if (*value != std::floor(*value) || *value > static_cast<double>(most))
    return invalid_quota(fmt::format("{} must be a whole number of at most {}.", key, most));
  return *kind;
}

std::optional<AppliedQuota> find_client_quota(const QuotaTable& table, QuotaKind kind, std::string_view user,
                                              std::string_view client_id) {
  for (const Naming of_user : {Naming::named, Naming::by_default, Naming::absent}) {
    for (const Naming of_client : {Naming::named, Naming::by_default, Naming::absent}) {
      QuotaEntity entity;
      add_to_entity(entity, kQuotaUser, of_user, user);
      add_to_entity(entity, kQuotaClientId, of_client, client_id);
      if (const std::optional<double> limit = quota_of(table, entity, kind))
        return AppliedQuota{*limit, of_user != Naming::absent, of_client != Naming::absent};
    }
  }
  return std::nullopt;
}

std::optional<double> find_address_quota(const QuotaTable& table, std::string_view address) {
  for (const Naming naming : {Naming::named, Naming::by_default}) {
    QuotaEntity entity;
    add_to_entity(entity, kQuotaIp, naming, address);
    if (const std::optional<double> limit = quota_of(table, entity, QuotaKind::connections)) return limit;
  }
  return std::nullopt;
}

}  // namespace millrace::security
