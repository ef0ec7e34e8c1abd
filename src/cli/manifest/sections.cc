#include "cli/manifest/sections.h"

#include <algorithm>

#include <fmt/format.h>

#include "meta/options.h"
#include "platform/serde/json/document.h"

namespace millrace::cli {

bool ManifestPlan::prunes(std::string_view what) const {
  return std::ranges::contains(options.prune, what);
}

Status check_fields(const Json& entry, FieldNames texts, FieldNames lists, FieldNames mappings) {
  std::vector<std::string_view> known;
  for (const FieldNames names : {texts, lists, mappings}) known.insert(known.end(), names);
  if (!entry.is_object())
    return Error(ErrorCode::invalid_argument,
                 fmt::format("expected a mapping with the fields {}", fmt::join(known, ", ")));
  for (const auto& field : entry.items()) {
    std::string problem;
    if (!std::ranges::contains(known, field.key()))
      problem = fmt::format("is not one of the fields {}", fmt::join(known, ", "));
    if (std::ranges::contains(texts, field.key()) && !field.value().is_string())
      problem = "must be a text or a number";
    if (std::ranges::contains(lists, field.key()) && !field.value().is_array()) problem = "must be a list";
    if (std::ranges::contains(mappings, field.key()) && !field.value().is_object())
      problem = "must be a mapping";
    if (!problem.empty()) return Error(ErrorCode::invalid_argument, field.key() + " " + problem);
  }
  return {};
}

Result<std::map<std::string, std::string>> text_mapping(const Json& mapping) {
  if (!mapping.is_object() && !mapping.is_null())
    return Error(ErrorCode::invalid_argument, "expected a mapping of keys to values");
  std::map<std::string, std::string> texts;
  for (const auto& entry : mapping.items()) {
    if (!entry.value().is_string())
      return Error(ErrorCode::invalid_argument, entry.key() + " must be a text or a number");
    texts[entry.key()] = entry.value().get<std::string>();
  }
  return texts;
}

Result<int32_t> positive_field(const Json& entry, std::string_view name, int32_t max) {
  const std::optional<std::string> text = serde::string_member(entry, name);
  if (!text) return -1;
  const Result<int64_t> number = meta::parse_config_int(*text);
  if (number.ok() && *number >= 1 && *number <= max) return static_cast<int32_t>(*number);
  return Error(ErrorCode::invalid_argument, fmt::format("{} must be a number from 1 to {}", name, max));
}

}  // namespace millrace::cli
