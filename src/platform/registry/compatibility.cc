#include "platform/registry/compatibility.h"

#include <fmt/core.h>

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::registry {
namespace {

constexpr Level kLevels[] = {
    {"NONE", false, false, false},
    {"BACKWARD", true, false, false},
    {"BACKWARD_TRANSITIVE", true, false, true},
    {"FORWARD", false, true, false},
    {"FORWARD_TRANSITIVE", false, true, true},
    {"FULL", true, true, false},
    {"FULL_TRANSITIVE", true, true, true},
};

void add_findings(const std::vector<serde::Incompatibility>& findings, std::string_view roles,
                  std::vector<std::string>& out) {
  constexpr size_t kMessagesMax = 100;
  for (const serde::Incompatibility& finding : findings) {
    if (out.size() == kMessagesMax) return;
    out.push_back(fmt::format("{{errorType:'{}', description:'{} ({})', additionalInfo:'{}'}}", finding.rule,
                              finding.message, roles, finding.path));
  }
}

}  // namespace

const Level* find_level(std::string_view name) {
  const Level* found = std::ranges::find(kLevels, upper_case(name), &Level::name);
  return found == std::end(kLevels) ? nullptr : found;
}

Verdict check_compatibility(const Store& store, const std::string& subject, const serde::ParsedSchema& schema,
                            std::span<const Version* const> earlier, const Level& level, bool lenient,
                            const serde::CpuBudget& budget) {
  Verdict verdict;
  if (!level.backward && !level.forward) return verdict;
  const auto compare = [&](const serde::ParsedSchema& reader, const serde::ParsedSchema& writer,
                           std::string_view roles) {
    add_findings(lenient ? reader.lenient_incompatibilities(writer) : reader.incompatibilities(writer), roles,
                 verdict.messages);
    add_findings(reader.warnings(writer), roles, verdict.warnings);
  };
  for (const Version* version : earlier) {
    const Result<serde::ParsedSchemaPtr> old = store.parse(*version->content, subject);
    if (!old.ok()) {
      verdict.messages.push_back("The earlier schema is not valid: " + old.error().message);
    } else if ((*old)->format() != schema.format()) {
      verdict.messages.push_back(fmt::format("The schema type changes from {} to {}",
                                             serde::format_name((*old)->format()),
                                             serde::format_name(schema.format())));
    } else {
      if (level.backward) compare(schema, **old, "the new schema reads data of the old schema");
      if (level.forward) compare(**old, schema, "the old schema reads data of the new schema");
    }
    if (!verdict.messages.empty()) {
      verdict.messages.push_back(fmt::format("{{oldSchemaVersion: {}}}", version->number));
      verdict.messages.push_back(fmt::format("{{oldSchema: '{}'}}", version->content->text));
    }
    if (!verdict.messages.empty() || !level.transitive || budget.exhausted()) break;
  }
  return verdict;
}

}  // namespace millrace::registry
