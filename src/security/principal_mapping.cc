#include "security/principal_mapping.h"

#include <re2/re2.h>

#include "base/strings/text.h"

namespace millrace::security {

struct PrincipalMapping::Rule {
  explicit Rule(const std::string& text) : pattern("^(?:" + text + ")$", RE2::Quiet) {}

  RE2 pattern;
  std::string rewrite;      // in RE2's notation
  std::string letter_case;  // "L", "U" or empty
};

namespace {

/// From Java's notation: `$1` is a group, and a backslash protects the next character. As in Kafka, the number
/// of a group that does not exist stays as text.
std::string rewrite_of(std::string_view replacement, int groups) {
  std::string rewrite;
  for (size_t i = 0; i < replacement.size(); ++i) {
    const char next = i + 1 < replacement.size() ? replacement[i + 1] : '\0';
    if (replacement[i] == '\\') {
      rewrite.append(next == '\\' ? 2 : 1, next);
      ++i;
    } else {
      const bool group = replacement[i] == '$' && next >= '0' && next <= '9' && next - '0' <= groups;
      rewrite += group ? '\\' : replacement[i];
    }
  }
  return rewrite;
}

}  // namespace

Result<PrincipalMapping> PrincipalMapping::parse(std::string_view text) {
  const auto invalid = [](const std::string& why) {
    return Error(ErrorCode::invalid_config, "ssl.principal.mapping.rules: " + why);
  };
  const RE2 syntax(R"(\s*(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))\s*(?:,\s*|$))");
  PrincipalMapping mapping;
  re2::StringPiece rest(text.data(), text.size());
  if (rest.empty()) rest = "DEFAULT";
  while (!rest.empty()) {
    std::string is_default, pattern, replacement, letter_case;
    if (!RE2::Consume(&rest, syntax, &is_default, &pattern, &replacement, &letter_case))
      return invalid("expected DEFAULT or RULE:pattern/replacement/ at: " + std::string(rest));
    std::shared_ptr<Rule> rule;
    if (is_default.empty()) {
      rule = std::make_shared<Rule>(pattern);
      // The pattern must also be valid without the parentheses around it.
      if (const RE2 alone(pattern, RE2::Quiet); !alone.ok() || !rule->pattern.ok())
        return invalid(pattern + " is not a pattern of RE2: " + alone.error());
      if (replacement.find("${") != std::string::npos) return invalid("refer to groups by number, as in $1");
      rule->rewrite = rewrite_of(replacement, rule->pattern.NumberOfCapturingGroups());
      rule->letter_case = letter_case;
    }
    mapping.rules_.push_back(std::move(rule));
  }
  return mapping;
}

std::optional<std::string> PrincipalMapping::name_of(const std::string& subject) const {
  for (const auto& rule : rules_) {
    std::string name = subject;
    if (rule != nullptr) {
      if (!RE2::Extract(subject, rule->pattern, rule->rewrite, &name)) continue;
      if (rule->letter_case == "L") name = lower_case(name);
      if (rule->letter_case == "U") name = upper_case(name);
    }
    if (name.empty()) break;
    return name;
  }
  return std::nullopt;
}

}  // namespace millrace::security
