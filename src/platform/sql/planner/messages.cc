#include "platform/sql/planner/messages.h"

#include "base/strings/edit_distance.h"
#include "base/strings/text.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {

std::string comma_list(const std::vector<std::string>& items) {
  std::string text;
  for (const std::string& item : items) text.append(text.empty() ? "" : ", ").append(item);
  return text;
}

const std::string* similar_name(std::string_view wrong, const std::vector<std::string>& names) {
  constexpr size_t kComparedBytesMax = 64;
  if (wrong.size() > kComparedBytesMax) return nullptr;
  const std::string wanted = upper_case(wrong);
  const size_t edits_max = wanted.size() / 3;
  size_t fewest = edits_max + 1;
  const std::string* similar = nullptr;
  for (const std::string& name : names) {
    if (name.size() > kComparedBytesMax) continue;
    const std::string candidate = upper_case(name);
    size_t edits = edit_distance(wanted, candidate);
    if (edits_max > 0 && candidate.contains(wanted)) edits = std::min(edits, edits_max);
    if (edits >= fewest) continue;
    fewest = edits;
    similar = &name;
  }
  return similar;
}

std::string suggest_name(std::string_view wrong, const std::vector<std::string>& names) {
  const std::string* similar = similar_name(wrong, names);
  return similar != nullptr ? fmt::format(" Did you mean {}?", quote_name(*similar)) : "";
}

}  // namespace millrace::sql
