// The ACLs of a cluster, indexed for decisions. A copy costs O(1) and shares structure, like the metadata
// image that contains the set. A change costs O(log n). An ACL has no id: it is identified by its fields.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "security/acls/acl.h"

namespace millrace::security {

/// What the ACLs that apply to one resource say about one principal at one address.
struct Grants {
  Operations allowed = 0;  // with the implied operations; `denied` is not subtracted
  Operations denied = 0;
  bool has_acls = false;  // an ACL of any principal applies to the resource
};

class AclSet {
 public:
  /// `acl` must have passed check(). False if the set contains it already.
  bool insert(const Acl& acl);
  /// False if the set does not contain `acl`.
  bool erase(const Acl& acl);
  bool contains(const Acl& acl) const;
  size_t size() const;
  bool empty() const { return size() == 0; }

  /// The order depends only on the contents. ACLs with the same resource pattern are adjacent.
  void for_each(const std::function<void(const Acl&)>& visit) const;
  /// In the order of for_each().
  std::vector<Acl> matching(const AclFilter& filter) const;
  bool operator==(const AclSet& other) const;

  /// Principals of the form "Role:NAME", sorted. They are valid until the set changes.
  using Roles = std::vector<std::string_view>;
  /// The roles (roles.h) of a user who is in these groups.
  Roles roles_of(std::string_view principal, std::span<const std::string> groups = {}) const;

  /// `host` is the client's IP address.
  Grants grants(std::string_view principal, std::string_view host, Resource resource,
                const Roles& roles = {}) const;
  /// Whether ACLs allow `operation` on at least one name of this type (KIP-679). Costs O(n).
  bool allows_some(std::string_view principal, std::string_view host, Operation operation, ResourceType type,
                   const Roles& roles = {}) const;

  struct Index;
  /// Every change makes a new Index, so equal pointers mean equal sets.
  const std::shared_ptr<const Index>& version() const { return index_; }

 private:
  std::shared_ptr<const Index> index_;  // null until the first insert()
};

}  // namespace millrace::security
