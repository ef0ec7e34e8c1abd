#include "platform/registry/client/kept_json.h"

#include <fmt/core.h>

#include <cstdlib>
#include <nlohmann/json.hpp>

#include "platform/serde/json/document.h"

namespace millrace::registry {
namespace {

using serde::Json;

constexpr const char* kNumberMember = "\x01number";
constexpr size_t kDoubleDigits = 17;

/// A decimal has more digits than the parser keeps, so each number becomes {kNumberMember: TEXT}.
Result<Json> parse_with_number_texts(std::string_view json) {
  std::string marked;
  for (size_t at = 0, end = 0; at < json.size(); at = end) {
    end = at + 1;
    if (json[at] == '-' || (json[at] >= '0' && json[at] <= '9')) {
      end = std::min(json.find_first_not_of("0123456789+-.eE", at), json.size());
      marked += fmt::format(R"({{"\u0001number":"{}"}})", json.substr(at, end - at));
      continue;
    }
    for (bool is_open = json[at] == '"'; is_open && end < json.size(); ++end) {
      is_open = json[end] != '"';
      if (json[end] == '\\') ++end;
    }
    marked += json.substr(at, end - at);
  }
  return serde::parse_json(marked, {.bytes_max = marked.size(), .values_max = 2'000'000});
}

std::string significant_digits(std::string_view number) {
  std::string digits(number.substr(0, number.find_first_of("eE")));
  std::erase_if(digits, [](char c) { return c == '-' || c == '.'; });
  digits.erase(digits.find_last_not_of('0') + 1);
  return digits.erase(0, digits.find_first_not_of('0'));
}

bool is_same_number(const std::string& typed, const std::string& stored) {
  const double as_double = std::strtod(stored.c_str(), nullptr);
  const auto as_float = static_cast<double>(std::strtof(stored.c_str(), nullptr));
  const std::string digits = significant_digits(typed);
  // Programs print floats and doubles with up to 17 digits. A whole number is meant as it stands.
  const bool is_printed_double = digits.size() <= kDoubleDigits && typed.find_first_of(".eE") != typed.npos;
  const long double meant = is_printed_double || digits == significant_digits(stored)
                                ? static_cast<long double>(std::strtod(typed.c_str(), nullptr))
                                : std::strtold(typed.c_str(), nullptr);
  return meant == static_cast<long double>(as_double) || meant == static_cast<long double>(as_float);
}

Status compare(const Json& typed, const Json& stored, const std::string& name, MissingMembers missing) {
  const std::optional<std::string> stored_number = serde::string_member(stored, kNumberMember);
  if (const std::optional<std::string> number = serde::string_member(typed, kNumberMember)) {
    if (stored_number ? is_same_number(*number, *stored_number)
                      : stored != "Infinity" && stored != "-Infinity")
      return {};
    return Error(ErrorCode::invalid_record, fmt::format("{} would be stored as {}", name,
                                                        stored_number.value_or(serde::dump_json(stored))));
  }
  if (typed.is_array() && stored.is_array()) {
    if (typed.size() > stored.size()) return Error(ErrorCode::invalid_record, name + " would lose an item");
    for (size_t i = 0; i < typed.size(); ++i) TRY(compare(typed[i], stored[i], name, missing));
  }
  if (!typed.is_object()) return {};
  for (const auto& member : typed.items()) {
    const Json* found = serde::find_member(stored, member.key());
    if (found == nullptr && !member.value().is_null() && missing == MissingMembers::reject)
      return Error(ErrorCode::invalid_record, "it has no field " + member.key());
    if (found != nullptr) TRY(compare(member.value(), *found, member.key(), missing));
  }
  return {};
}

}  // namespace

Status check_kept(std::string_view typed, std::string_view stored, MissingMembers missing) {
  TRY_ASSIGN(const Json typed_json, parse_with_number_texts(typed));
  TRY_ASSIGN(const Json stored_json, parse_with_number_texts(stored));
  return compare(typed_json, stored_json, "the value", missing);
}

}  // namespace millrace::registry
