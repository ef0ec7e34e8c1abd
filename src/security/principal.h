// The identity of the peer of a connection.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace millrace::security {

/// The principal of a connection without a SASL login and without a client certificate.
inline constexpr std::string_view kAnonymous = "User:ANONYMOUS";

struct Principal {
  std::string text{kAnonymous};  // "TYPE:NAME", as in ACLs and super.users
  bool by_token = false;         // logged in with a delegation token (KIP-48); `text` is the token's owner
  std::vector<std::string>
      groups{};  // from an OAuth token, each as "Group:NAME"; they give roles (acls/roles.h)

  static Principal user(std::string_view user_name) { return {"User:" + std::string(user_name)}; }
  std::string_view type() const { return std::string_view(text).substr(0, text.find(':')); }
  std::string_view name() const { return std::string_view(text).substr(text.find(':') + 1); }
  bool anonymous() const { return text == kAnonymous; }
  bool operator==(const Principal&) const = default;
};

}  // namespace millrace::security
