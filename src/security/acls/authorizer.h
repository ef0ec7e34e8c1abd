// Decides what a principal may do, by the rules of Kafka's StandardAuthorizer (KIP-801): a super user may do
// everything; otherwise an ACL must allow the operation, and no ACL may deny it.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "security/acls/acl_set.h"

namespace millrace::security {

struct AuthorizerConfig {
  bool enabled = false;                    // authorizer.class.name is set
  bool allow_if_no_acl = false;            // allow.everyone.if.no.acl.found
  std::vector<std::string> super_users{};  // each "TYPE:NAME"

  bool is_super_user(std::string_view principal) const;
};

/// Parses the values of authorizer.class.name and super.users; both may be empty. Error: invalid_config.
Result<AuthorizerConfig> parse_authorizer_config(std::string_view class_name, std::string_view super_users,
                                                 bool allow_if_no_acl);

/// The decisions for one principal. They are remembered until the ACLs change.
class Authorizer {
 public:
  /// Limits the memory for remembered decisions. All are forgotten when it is reached.
  static constexpr size_t kRememberedBytesMax = 16 * 1024;

  /// An operation must be allowed at each of the `hosts` (forwarded_addresses.h), of which there is at least one.
  /// `groups` are those of Principal.
  Authorizer(const AuthorizerConfig& config, std::string principal, std::vector<std::string> hosts,
             std::vector<std::string> groups = {});

  /// The operations that the principal may perform on `resource`.
  Operations permitted(const AclSet& acls, const Resource& resource);
  /// Whether there is a topic name that the principal may write to (KIP-679).
  bool may_write_some_topic(const AclSet& acls);

 private:
  struct Decision {
    ResourceType type;
    Operations permitted;
    std::string name;
  };
  void forget_if_changed(const AclSet& acls);
  void forget();
  /// Asks `acls`, and remembers the decision at `position`.
  [[gnu::noinline]] Operations decide(const AclSet& acls, const Resource& resource, size_t position);

  const std::string principal_;
  const std::vector<std::string> hosts_;
  const std::vector<std::string> groups_;
  const bool super_user_;
  const bool allow_if_no_acl_;
  std::weak_ptr<const AclSet::Index> version_;  // weak: an idle connection keeps no old ACLs in memory
  std::vector<Decision> remembered_;            // sorted
  size_t remembered_bytes_ = 0;
  std::optional<bool> writes_some_topic_;
};

}  // namespace millrace::security
