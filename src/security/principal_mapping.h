// Rules that turn the subject of a certificate, or a Kerberos principal, into a user name. They are separated by commas, and the
// first that matches applies. L or U at the end of a rule changes the ASCII letters of the result to lower or upper case.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace millrace::security {

/// ssl.principal.mapping.rules (KIP-371):
///   RULE:pattern/replacement/    the pattern matches the whole subject; $1 to $9 are its groups, and `\/` is a slash
///   DEFAULT                      the subject itself
class PrincipalMapping {
 public:
  /// Patterns have the syntax of RE2. An empty text means DEFAULT. Error: invalid_config.
  static Result<PrincipalMapping> parse(std::string_view text);
  /// `subject` is written as in RFC 2253. nullopt if no rule matches or the name would be empty. Thread-safe.
  std::optional<std::string> name_of(const std::string& subject) const;

 private:
  struct Rule;
  std::vector<std::shared_ptr<const Rule>> rules_;  // null stands for DEFAULT
};

/// sasl.kerberos.principal.to.local.rules, in Kafka's dialect of auth_to_local:
///   RULE:[N:format](pattern)s/from/to/g    for principals with N components. In the format, $0 is the realm, and $1 and $2 are the
///                                          components. The pattern must match all of its result. The pattern, the substitution and
///                                          the g are optional
///   DEFAULT                                the first component of a principal in the default realm
class KerberosMapping {
 public:
  /// Like PrincipalMapping::parse().
  static Result<KerberosMapping> parse(std::string_view text);
  /// `principal` is "NAME@REALM" or "NAME/HOST@REALM". nullopt if it has another form, if no rule matches, or if the result
  /// is empty or contains '/' or '@'. Thread-safe.
  std::optional<std::string> name_of(const std::string& principal, std::string_view default_realm) const;

 private:
  struct Rule;
  std::vector<std::shared_ptr<const Rule>> rules_;  // null stands for DEFAULT
};

}  // namespace millrace::security
