#include "platform/registry/client/kept_json.h"

#include <fmt/core.h>

#include <cstdlib>
#include <nlohmann/json.hpp>
#include <unordered_map>

#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/document.h"

namespace millrace::registry {
namespace {

using serde::Json;

constexpr size_t kDoubleDigits = 17;
constexpr size_t kValuesMax = 2'000'000;

bool is_number(const Json& exact) {
  return exact.is_number() || exact.is_binary();
}

bool is_same_number(const std::string& typed, const std::string& stored) {
  const double as_double = std::strtod(stored.c_str(), nullptr);
  const auto as_float = static_cast<double>(std::strtof(stored.c_str(), nullptr));
  const std::string digits = serde::significant_digits(typed).text;
  // Programs print floats and doubles with up to 17 digits. A whole number is meant as it stands.
  const bool is_printed_double = digits.size() <= kDoubleDigits && typed.find_first_of(".eE") != typed.npos;
  const long double meant = is_printed_double || digits == serde::significant_digits(stored).text
                                ? static_cast<long double>(std::strtod(typed.c_str(), nullptr))
                                : std::strtold(typed.c_str(), nullptr);
  return meant == static_cast<long double>(as_double) || meant == static_cast<long double>(as_float);
}

Status compare(const Json& typed, const Json& stored, const std::string& name, MissingMembers missing) {
  // Protobuf quotes its 64-bit integers.
  const bool is_quoted = typed.is_string() && is_number(stored) && parse_real(typed.get<std::string>());
  if (is_number(typed) || is_quoted) {
    const std::string text = is_quoted ? typed.get<std::string>() : serde::dump_exact(typed);
    const bool is_kept = is_number(stored) ? is_same_number(text, serde::dump_exact(stored))
                                           : stored != "Infinity" && stored != "-Infinity";
    if (!is_kept)
      return Error(ErrorCode::invalid_record,
                   fmt::format("{} would be stored as {}", name, serde::dump_exact(stored)));
  }
  if (typed.is_array() && stored.is_array()) {
    if (typed.size() > stored.size()) return Error(ErrorCode::invalid_record, name + " would lose an item");
    for (size_t i = 0; i < typed.size(); ++i) TRY(compare(typed[i], stored[i], name, missing));
  }
  if (!typed.is_object()) return {};
  const Json::object_t none;
  const Json::object_t& kept = stored.is_object() ? stored.get_ref<const Json::object_t&>() : none;
  // A search in the object itself is linear.
  std::unordered_map<std::string_view, const Json*> by_name(kept.size());
  for (const auto& [key, value] : kept) by_name[key] = &value;
  for (const auto& member : typed.items()) {
    const Json* found = by_name[member.key()];
    if (found == nullptr && !member.value().is_null() && missing == MissingMembers::reject)
      return Error(ErrorCode::invalid_record, "it has no field " + member.key());
    if (found != nullptr) TRY(compare(member.value(), *found, member.key(), missing));
  }
  return {};
}

}  // namespace

Status check_kept(std::string_view typed, std::string_view stored, MissingMembers missing) {
  if (typed == stored) return {};
  TRY_ASSIGN(const Json typed_json,
             serde::parse_exact(typed, {.bytes_max = typed.size(), .values_max = kValuesMax}));
  TRY_ASSIGN(const Json stored_json,
             serde::parse_exact(stored, {.bytes_max = stored.size(), .values_max = kValuesMax}));
  return compare(typed_json, stored_json, "the value", missing);
}

}  // namespace millrace::registry
