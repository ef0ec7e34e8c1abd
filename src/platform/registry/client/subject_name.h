// A context is a namespace for subjects and ids. The subject "orders" of the context ".eu" is written
// ":.eu:orders", and ":.eu:" names the context itself. Subjects of the default context "." have no prefix.
#pragma once

#include <string>
#include <string_view>

namespace millrace::registry {

inline constexpr std::string_view kDefaultContext = ".";
/// As in ":*:", which selects all contexts in lists.
inline constexpr std::string_view kAnyContext = "*";

struct SubjectName {
  std::string_view context;
  std::string_view name;
};

SubjectName split_subject(std::string_view subject);
std::string qualified_subject(std::string_view context, std::string_view name);
/// The stored spelling of `subject`. If it names no context, it gets that of the subject `parent`.
std::string resolve_subject(std::string_view subject, std::string_view parent = "");
/// Whether schemas and settings may be stored under this name.
bool is_valid_subject(std::string_view subject);

}  // namespace millrace::registry
