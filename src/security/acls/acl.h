// Access control entries and filters for them (KIP-11, KIP-140, KIP-290). Enumerators have the numbers of
// Kafka's protocol. `any` and `match` are valid in filters only.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace millrace::security {

enum class ResourceType : int8_t {
  unknown,
  any,
  topic,
  group,
  cluster,
  transactional_id,
  delegation_token,
  user
};
enum class PatternType : int8_t { unknown, any, match, literal, prefixed };
enum class Permission : int8_t { unknown, any, deny, allow };
enum class Operation : int8_t {
  unknown,
  any,
  all,
  read,
  write,
  create,
  remove,  // Kafka's DELETE
  alter,
  describe,
  cluster_action,
  describe_configs,
  alter_configs,
  idempotent_write,
  create_tokens,
  describe_tokens,
  two_phase_commit,
};

/// Kafka's names, such as "TRANSACTIONAL_ID"; "UNKNOWN" for a number that is no enumerator.
std::string_view name_of(ResourceType type);
std::string_view name_of(PatternType type);
std::string_view name_of(Permission permission);
std::string_view name_of(Operation operation);

/// One bit for each Operation's number, as in the "authorized operations" of responses (KIP-430).
using Operations = int32_t;
constexpr Operations bit_of(Operation operation) {
  return Operations{1} << static_cast<int>(operation);
}
/// The operations that have a meaning for resources of this type.
Operations operations_of(ResourceType type);

inline constexpr std::string_view kClusterName = "kafka-cluster";  // of the only resource of type `cluster`
inline constexpr std::string_view kWildcard = "*";                 // every literal name, or every host
inline constexpr std::string_view kEveryPrincipal = "User:*";

/// The object of an operation. Does not own its name.
struct Resource {
  ResourceType type = ResourceType::unknown;
  std::string_view name{};

  static constexpr Resource cluster() { return {ResourceType::cluster, kClusterName}; }
  static constexpr Resource topic(std::string_view id) { return {ResourceType::topic, id}; }
  static constexpr Resource group(std::string_view id) { return {ResourceType::group, id}; }
  static constexpr Resource transactional_id(std::string_view id) {
    return {ResourceType::transactional_id, id};
  }
};

struct Acl {
  ResourceType resource_type = ResourceType::unknown;
  std::string resource_name{};
  PatternType pattern_type = PatternType::literal;
  std::string principal{};      // "TYPE:NAME" or kEveryPrincipal
  std::string host{kWildcard};  // an IP address or kWildcard
  Operation operation = Operation::unknown;
  Permission permission = Permission::allow;

  auto operator<=>(const Acl&) const = default;
};

/// Selects ACLs for DescribeAcls and DeleteAcls. A string that is not set selects every value.
/// PatternType::match selects the ACLs that apply to `resource_name`: literal, wildcard and prefixed ones.
struct AclFilter {
  ResourceType resource_type = ResourceType::any;
  std::optional<std::string> resource_name{};
  PatternType pattern_type = PatternType::any;
  std::optional<std::string> principal{};
  std::optional<std::string> host{};
  Operation operation = Operation::any;
  Permission permission = Permission::any;

  bool matches(const Acl& acl) const;
};

/// Checks values from outside, whose enumerations may hold any number. Error: invalid_request.
Status check(const Acl& acl);
Status check(const AclFilter& filter);

/// For example "ALLOW User:ann from * to READ TOPIC:PREFIXED:orders".
std::string to_string(const Acl& acl);

}  // namespace millrace::security
