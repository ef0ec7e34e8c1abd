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

struct KerberosMapping::Rule {
  size_t components = 0;
  std::string format;
  std::optional<RE2> pattern;
  std::optional<RE2> from;
  std::string to;  // in RE2's notation
  bool replaces_all = false;
  std::string letter_case;

  /// `parts` are the realm and the components.
  std::optional<std::string> apply(const std::vector<std::string>& parts) const {
    if (parts.size() != components + 1) return std::nullopt;
    std::string name;
    for (size_t i = 0; i < format.size(); ++i)
      name += format[i] == '$' ? parts[static_cast<size_t>(format[++i] - '0')] : format.substr(i, 1);
    if (pattern && !RE2::FullMatch(name, *pattern)) return std::nullopt;
    if (from && replaces_all) RE2::GlobalReplace(&name, *from, to);
    if (from && !replaces_all) RE2::Replace(&name, *from, to);
    return name;
  }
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

std::string in_letter_case(const std::string& name, std::string_view letter_case) {
  return letter_case == "L" ? lower_case(name) : letter_case == "U" ? upper_case(name) : name;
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
      if (replacement.contains("${")) return invalid("refer to groups by number, as in $1");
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
      name = in_letter_case(name, rule->letter_case);
    }
    if (name.empty()) break;
    return name;
  }
  return std::nullopt;
}

Result<KerberosMapping> KerberosMapping::parse(std::string_view text) {
  const auto invalid = [](const std::string& why) {
    return Error(ErrorCode::invalid_config, "sasl.kerberos.principal.to.local.rules: " + why);
  };
  const RE2 syntax(
      R"(\s*(?:(DEFAULT)|RULE:\[([12]):([^\]]*)\](\([^)]*\))?(s/([^/]*)/([^/]*)/(g?))?/?([LU]?))\s*(?:,\s*|$))");
  KerberosMapping mapping;
  re2::StringPiece rest(text.data(), text.size());
  if (rest.empty()) rest = "DEFAULT";
  while (!rest.empty()) {
    const auto rule = std::make_shared<Rule>();
    std::string is_default, count, pattern, substitution, from, to, all;
    if (!RE2::Consume(&rest, syntax, &is_default, &count, &rule->format, &pattern, &substitution, &from, &to,
                      &all, &rule->letter_case))
      return invalid("expected DEFAULT or RULE:[1:format](pattern)s/from/to/ at: " + std::string(rest));
    mapping.rules_.push_back(is_default.empty() ? rule : nullptr);
    if (!is_default.empty()) continue;
    rule->components = count == "1" ? 1 : 2;
    if (!RE2::FullMatch(rule->format, R"((?:[^$]|\$[0-)" + count + "])*"))
      return invalid("the format " + rule->format + " may use only $0 to $" + count);
    if (!pattern.empty() && !rule->pattern.emplace(pattern, RE2::Quiet).ok())
      return invalid(pattern + " is not a pattern of RE2: " + rule->pattern->error());
    if (substitution.empty()) continue;
    if (!rule->from.emplace(from, RE2::Quiet).ok())
      return invalid(from + " is not a pattern of RE2: " + rule->from->error());
    rule->to = rewrite_of(to, rule->from->NumberOfCapturingGroups());
    rule->replaces_all = !all.empty();
  }
  return mapping;
}

std::optional<std::string> KerberosMapping::name_of(const std::string& principal,
                                                    std::string_view default_realm) const {
  // A backslash protects a separator inside a component, so splitting such a name could give that of another user.
  std::vector<std::string> parts(3);
  if (!RE2::FullMatch(principal, R"(([^/@\\]+)(?:/([^/@\\]+))?@([^/@\\]+))", &parts[1], &parts[2], &parts[0]))
    return std::nullopt;
  if (parts[2].empty()) parts.pop_back();
  for (const auto& rule : rules_) {
    if (rule == nullptr && parts[0] == default_realm) return parts[1];
    const std::optional<std::string> name = rule == nullptr ? std::nullopt : rule->apply(parts);
    if (!name) continue;
    if (name->empty() || name->find_first_of("/@") != std::string::npos) break;
    return in_letter_case(*name, rule->letter_case);
  }
  return std::nullopt;
}

}  // namespace millrace::security
