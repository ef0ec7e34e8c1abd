// ssl.principal.mapping.rules (KIP-371): turns the subject of a client's certificate into a user name.
//
// Rules are separated by commas, and the first that matches the whole subject applies:
//   RULE:pattern/replacement/    $1 to $9 are the pattern's groups, `\/` is a slash; L or U at the end changes
//                                the ASCII letters of the result to lower or upper case
//   DEFAULT                      the subject itself
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace millrace::security {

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

}  // namespace millrace::security
