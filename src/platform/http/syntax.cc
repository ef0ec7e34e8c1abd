#include "platform/http/syntax.h"

#include <cstdlib>

#include "base/strings/text.h"

namespace millrace::http {
namespace {

/// How exactly the `range` of an Accept header names `type`; 0: not at all.
int exactness(std::string_view range, std::string_view type) {
  if (range == type) return 3;
  if (range.ends_with("/*") && type.starts_with(range.substr(0, range.size() - 1))) return 2;
  return range == "*/*" || range == "*" ? 1 : 0;
}

}  // namespace

Preference preference_for(std::string_view accepted, std::string_view offered) {
  Preference found;
  for (std::string_view item : split_list(accepted)) {
    const int exact = exactness(lower_case(trim(take_until(item, ';'))), offered);
    if (exact <= found.exactness) continue;
    found = {1, exact};
    while (!item.empty()) {
      std::string_view parameter = trim(take_until(item, ';'));
      if (take_prefix(parameter, "q=")) found.weight = std::strtod(std::string(parameter).c_str(), nullptr);
    }
  }
  return found;
}

}  // namespace millrace::http
