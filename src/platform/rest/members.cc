#include "platform/rest/members.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/strings/text.h"
#include "platform/rest/errors.h"

namespace millrace::rest {
namespace {

Error unfit_member(std::string_view name, std::string_view expected) {
  return problem(Problem::bad_request, fmt::format("{} must be {}", name, expected));
}

}  // namespace

bool has_member(const serde::Json& object, std::string_view name) {
  const serde::Json* member = serde::find_member(object, name);
  return member != nullptr && !member->is_null();
}

Status check_members(const serde::Json& object, std::string_view names) {
  for (const auto& member : object.items()) {
    if (!std::ranges::contains(split_list(names), member.key()))
      return problem(Problem::unprocessable, "Unrecognized field: " + bounded_text(member.key()));
  }
  return {};
}

Result<std::string> text_in(const serde::Json& object, std::string_view name,
                            std::optional<std::string> otherwise) {
  if (!has_member(object, name))
    return otherwise ? Result<std::string>(*otherwise) : unfit_member(name, "set");
  const serde::Json& member = *serde::find_member(object, name);
  if (member.is_structured()) return unfit_member(name, "a single value");
  std::string text = member.is_string() ? member.get<std::string>() : serde::dump_json(member);
  if (text.size() > INT16_MAX) return unfit_member(name, "shorter than 32768 bytes");
  return text;
}

Result<int64_t> integer_in(const serde::Json& object, std::string_view name, int64_t least, int64_t most,
                           std::optional<int64_t> otherwise) {
  if (otherwise && !has_member(object, name)) return *otherwise;
  TRY_ASSIGN(const std::string text, text_in(object, name));
  if (const auto number = parse_integer(text, least, most)) return *number;
  return unfit_member(name, fmt::format("an integer from {} to {}", least, most));
}

Result<bool> flag_in(const serde::Json& object, std::string_view name, bool otherwise) {
  TRY_ASSIGN(std::string text, text_in(object, name, otherwise ? "true" : "false"));
  text = lower_case(text);
  if (text != "true" && text != "false") return unfit_member(name, "true or false");
  return text == "true";
}

Result<std::span<const serde::Json>> list_in(const serde::Json& object, std::string_view name) {
  if (!has_member(object, name)) return std::span<const serde::Json>();
  const auto* list = serde::find_member(object, name)->get_ptr<const serde::Json::array_t*>();
  if (list == nullptr) return unfit_member(name, "a list");
  return std::span<const serde::Json>(*list);
}

}  // namespace millrace::rest
