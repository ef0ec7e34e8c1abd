#include "security/acls/acl.h"

#include <fmt/core.h>

#include <initializer_list>

namespace millrace::security {
namespace {

constexpr size_t kAclTextBytesMax = 4'096;
constexpr std::string_view kUnknownName = "UNKNOWN";

// `names` begins with the enumerator 1.
template <class Enum>
std::string_view enumerator_name(Enum value, std::initializer_list<std::string_view> names) {
  const size_t index = static_cast<size_t>(value) - 1;
  return index < names.size() ? names.begin()[index] : kUnknownName;
}

template <class Fields>
Status check_enumerators(const Fields& f) {
  for (const std::string_view name :
       {name_of(f.resource_type), name_of(f.pattern_type), name_of(f.operation), name_of(f.permission)}) {
    if (name == kUnknownName)
      return Error(ErrorCode::invalid_request,
                   "The resource type, pattern type, operation or permission is unknown.");
  }
  return {};
}

template <class... T>
constexpr Operations bits_of(T... operations) {
  return (bit_of(operations) | ...);
}

}  // namespace

std::string_view name_of(ResourceType type) {
  return enumerator_name(
      type, {"ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"});
}

std::string_view name_of(PatternType type) {
  return enumerator_name(type, {"ANY", "MATCH", "LITERAL", "PREFIXED"});
}

std::string_view name_of(Permission permission) {
  return enumerator_name(permission, {"ANY", "DENY", "ALLOW"});
}

std::string_view name_of(Operation operation) {
  return enumerator_name(
      operation, {"ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "CLUSTER_ACTION",
                  "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS",
                  "TWO_PHASE_COMMIT"});
}

Operations operations_of(ResourceType type) {
  using O = Operation;
  constexpr Operations kConfigs = bits_of(O::describe_configs, O::alter_configs);
  switch (type) {
    case ResourceType::topic:
      return kConfigs | bits_of(O::read, O::write, O::create, O::remove, O::alter, O::describe);
    case ResourceType::group:
      return kConfigs | bits_of(O::read, O::remove, O::describe);
    case ResourceType::cluster:
      return kConfigs | bits_of(O::create, O::alter, O::describe, O::cluster_action, O::idempotent_write);
    case ResourceType::transactional_id:
      return bits_of(O::write, O::describe, O::two_phase_commit);
    case ResourceType::delegation_token:
      return bits_of(O::describe);
    case ResourceType::user:
      return bits_of(O::create_tokens, O::describe_tokens);
    default:
      return 0;
  }
}

bool AclFilter::matches(const Acl& acl) const {
  if (resource_type != ResourceType::any && resource_type != acl.resource_type) return false;
  if (operation != Operation::any && operation != acl.operation) return false;
  if (permission != Permission::any && permission != acl.permission) return false;
  if ((principal && *principal != acl.principal) || (host && *host != acl.host)) return false;
  const bool same_name = !resource_name || *resource_name == acl.resource_name;
  if (pattern_type != PatternType::match)
    return same_name && (pattern_type == PatternType::any || pattern_type == acl.pattern_type);
  return same_name ||
         (acl.pattern_type == PatternType::literal ? acl.resource_name == kWildcard
                                                   : resource_name->starts_with(acl.resource_name));
}

Status check(const Acl& acl) {
  const auto invalid = [](const char* why) { return Error(ErrorCode::invalid_request, why); };
  TRY(check_enumerators(acl));
  if (acl.resource_type == ResourceType::any || acl.pattern_type < PatternType::literal ||
      acl.operation == Operation::any || acl.permission == Permission::any) {
    return invalid("ANY and MATCH are valid only in filters.");
  }
  if (acl.resource_name.empty()) return invalid("The resource name is empty.");
  if (acl.resource_type == ResourceType::cluster && acl.resource_name != kClusterName)
    return invalid("The name of the cluster resource must be kafka-cluster.");
  if (!acl.principal.contains(':')) return invalid("A principal has the form User:NAME.");
  if (acl.resource_name.size() + acl.principal.size() + acl.host.size() > kAclTextBytesMax)
    return invalid("The ACL is too long.");
  return {};
}

Status check(const AclFilter& filter) {
  return check_enumerators(filter);
}

std::string to_string(const Acl& acl) {
  return fmt::format("{} {} from {} to {} {}:{}:{}", name_of(acl.permission), acl.principal, acl.host,
                     name_of(acl.operation), name_of(acl.resource_type), name_of(acl.pattern_type),
                     acl.resource_name);
}

}  // namespace millrace::security
