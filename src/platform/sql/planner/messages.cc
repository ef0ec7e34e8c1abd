#include "platform/sql/planner/messages.h"

#include "base/edit_distance.h"
#include "base/text.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {

std::string comma_list(const std::vector<std::string>& items) {
  std::string text;
  for (const std::string& item : items) text.append(text.empty() ? "" : ", ").append(item);
  return text;
}

std::string suggest_name(std::string_view wrong, const std::vector<std::string>& names) {
  constexpr size_t kComparedBytesMax = 64;
  if (wrong.size() > kComparedBytesMax) return "";
  const std::string wanted = upper_case(wrong);
  const size_t edits_max = wanted.size() / 3;
  size_t fewest = edits_max + 1;
  std::string suggestion;
  for (const std::string& name : names) {
    if (name.size() > kComparedBytesMax) continue;
    const std::string candidate = upper_case(name);
    size_t edits = edit_distance(wanted, candidate);
    if (edits_max > 0 && candidate.find(wanted) != candidate.npos) edits = std::min(edits, edits_max);
    if (edits >= fewest) continue;
    fewest = edits;
    suggestion = fmt::format(" Did you mean {}?", quote_name(name));
  }
  return suggestion;
}

}  // namespace millrace::sql
