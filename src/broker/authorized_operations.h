// The operations that the client may perform on a resource, as Metadata and Describe* responses report them:
// one bit for each of Kafka's AclOperation numbers (KIP-430). There is no authorizer, so every operation that
// the resource supports is allowed.
#pragma once

#include <cstdint>
#include <initializer_list>

namespace millrace::broker {

enum class AclOperation : uint8_t {
  read = 3,
  write = 4,
  create = 5,
  remove = 6,
  alter = 7,
  describe = 8,
  cluster_action = 9,
  describe_configs = 10,
  alter_configs = 11,
  idempotent_write = 12,
};

constexpr int32_t operation_bits(std::initializer_list<AclOperation> operations) {
  int32_t bits = 0;
  for (const AclOperation o : operations) bits |= 1 << static_cast<int>(o);
  return bits;
}

inline constexpr int32_t kTopicOperations = operation_bits(
    {AclOperation::read, AclOperation::write, AclOperation::create, AclOperation::remove, AclOperation::alter,
     AclOperation::describe, AclOperation::describe_configs, AclOperation::alter_configs});
inline constexpr int32_t kGroupOperations =
    operation_bits({AclOperation::read, AclOperation::remove, AclOperation::describe,
                    AclOperation::describe_configs, AclOperation::alter_configs});
inline constexpr int32_t kClusterOperations = operation_bits(
    {AclOperation::create, AclOperation::alter, AclOperation::describe, AclOperation::cluster_action,
     AclOperation::describe_configs, AclOperation::alter_configs, AclOperation::idempotent_write});

/// The value in the response if the client did not ask for the operations.
inline constexpr int32_t kOperationsNotAsked = INT32_MIN;
constexpr int32_t operations_if(bool asked, int32_t operations) {
  return asked ? operations : kOperationsNotAsked;
}

}  // namespace millrace::broker
