#include "platform/registry/client/subject_name.h"

#include <algorithm>

#include "base/strings/text.h"
#include "base/strings/utf8.h"

namespace millrace::registry {

SubjectName split_subject(std::string_view subject) {
  if (!subject.starts_with(":.") && !subject.starts_with(":*:")) return {kDefaultContext, subject};
  subject.remove_prefix(1);
  const std::string_view context = take_until(subject, ':');
  return {context, subject};
}

std::string qualified_subject(std::string_view context, std::string_view name) {
  if (context == kDefaultContext) return std::string(name);
  return std::string(":").append(context).append(":").append(name);
}

std::string resolve_subject(std::string_view subject, std::string_view parent) {
  const SubjectName parts = split_subject(subject);
  return qualified_subject(
      parts.name.size() == subject.size() ? split_subject(parent).context : parts.context, parts.name);
}

bool is_valid_subject(std::string_view subject) {
  constexpr size_t kBytesMax = 1024;
  const SubjectName parts = split_subject(subject);
  return subject.size() <= kBytesMax && parts.context != kAnyContext && parts.name != "__GLOBAL" &&
         parts.name != "__EMPTY" && resolve_subject(subject) == subject && is_utf8(as_bytes(subject)) &&
         std::ranges::none_of(subject, [](unsigned char c) { return c < 0x20 || c == 0x7f; });
}

}  // namespace millrace::registry
