#include "meta/options.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>

#include "base/strings/java_number.h"
#include "base/strings/text.h"

namespace millrace::meta {
namespace {

bool is_allowed(std::string_view allowed, std::string_view item) {
  return allowed.empty() || std::ranges::contains(split_list(allowed), item);
}

const OptionDef* find_option(std::span<const OptionDef> table, std::string_view name) {
  const auto at = std::ranges::lower_bound(table, name, {}, &OptionDef::name);
  return at != table.end() && at->name == name ? &*at : nullptr;
}

Error bad_value(const OptionDef& option, std::string_view value, std::string_view why) {
  return Error(ErrorCode::invalid_config,
               fmt::format("Invalid value {} for configuration {}: {}", option.sensitive ? "[hidden]" : value,
                           option.name, why));
}

int64_t type_max(ConfigType type) {
  if (type == ConfigType::int32) return std::numeric_limits<int32_t>::max();
  if (type == ConfigType::int16) return std::numeric_limits<int16_t>::max();
  return std::numeric_limits<int64_t>::max();
}

Status check_number(const OptionDef& option, std::string_view value) {
  const Result<int64_t> n = parse_config_int(value);
  if (!n.ok()) {
    return bad_value(option, value, fmt::format("not a number of type {}", config_type_name(option.type)));
  }
  const int64_t low = std::max(option.min, -type_max(option.type) - 1);
  const int64_t high = std::min(option.max, type_max(option.type));
  if (*n < low) return bad_value(option, value, fmt::format("must be at least {}", low));
  if (*n > high) return bad_value(option, value, fmt::format("must be at most {}", high));
  return {};
}

Status check_real(const OptionDef& option, std::string_view value) {
  const Result<double> d = parse_config_double(value);
  if (!d.ok()) return bad_value(option, value, "not a number of type DOUBLE");
  if (*d < static_cast<double>(option.min))
    return bad_value(option, value, fmt::format("must be at least {}", option.min));
  const bool limited = option.max != std::numeric_limits<int64_t>::max();
  if (limited && *d > static_cast<double>(option.max))
    return bad_value(option, value, fmt::format("must be at most {}", option.max));
  return {};
}

// A repeated item counts once. A key with its own check validates its items there.
Status check_list(const OptionDef& option, std::string_view value) {
  if (option.check != nullptr) return {};
  for (const std::string& item : parse_config_list(value)) {
    if (item.empty()) return bad_value(option, value, "an item is empty");
    if (!is_allowed(option.allowed, item))
      return bad_value(option, value, fmt::format("each item must be one of: {}", option.allowed));
  }
  return {};
}

}  // namespace

const OptionDef* find_topic_option(std::string_view name) {
  return find_option(topic_options(), name);
}

const OptionDef* find_broker_option(std::string_view name) {
  return find_option(broker_options(), name);
}

const OptionDef* find_group_option(std::string_view name) {
  return find_option(group_options(), name);
}

const OptionDef* find_client_metrics_option(std::string_view name) {
  return find_option(client_metrics_options(), name);
}

Status check_option_value(const OptionDef& option, std::string_view value) {
  switch (option.type) {
    case ConfigType::boolean:
      if (!parse_config_bool(value).ok()) return bad_value(option, value, "must be true or false");
      break;
    case ConfigType::int16:
    case ConfigType::int32:
    case ConfigType::int64:
      TRY(check_number(option, value));
      break;
    case ConfigType::float64:
      TRY(check_real(option, value));
      break;
    case ConfigType::list:
      TRY(check_list(option, value));
      break;
    case ConfigType::unknown:
    case ConfigType::string:
    case ConfigType::class_name:
    case ConfigType::password:
      if (!is_allowed(option.allowed, trim(value)))
        return bad_value(option, value, fmt::format("must be one of: {}", option.allowed));
      break;
  }
  if (option.check != nullptr) {
    const std::string why = option.check(trim(value));
    if (!why.empty()) return bad_value(option, value, why);
  }
  return {};
}

Result<bool> parse_config_bool(std::string_view text) {
  const std::string word = lower_case(trim(text));
  if (word == "true") return true;
  if (word == "false") return false;
  return Error(ErrorCode::invalid_config, "must be true or false");
}

Result<int64_t> parse_config_int(std::string_view text) {
  std::string_view t = trim(text);
  if (t.size() > 1 && t.front() == '+' && t[1] != '-') t.remove_prefix(1);
  if (const std::optional<int64_t> n = parse_integer(t)) return *n;
  return Error(ErrorCode::invalid_config, "not a whole number");
}

Result<double> parse_config_double(std::string_view text) {
  const std::optional<double> number = parse_real(trim(text));
  if (!number || !std::isfinite(*number)) return Error(ErrorCode::invalid_config, "not a number");
  return *number;
}

std::vector<std::string> parse_config_list(std::string_view text) {
  std::vector<std::string> items;
  std::string_view rest = trim(text);
  if (rest.empty()) return items;
  while (true) {
    const size_t comma = rest.find(',');
    items.emplace_back(trim(rest.substr(0, comma)));
    if (comma == std::string_view::npos) return items;
    rest.remove_prefix(comma + 1);
  }
}

std::string plain_config_value(const OptionDef& option, std::string_view value) {
  if (!check_option_value(option, value).ok()) return std::string(value);  // perhaps set by an older version
  switch (option.type) {
    case ConfigType::boolean:
      return *parse_config_bool(value) ? "true" : "false";
    case ConfigType::int16:
    case ConfigType::int32:
    case ConfigType::int64:
      return std::to_string(*parse_config_int(value));
    case ConfigType::float64: {
      std::string text;
      append_java_number(*parse_config_double(value), text);
      return text;
    }
    case ConfigType::list: {
      std::vector<std::string> items;
      for (std::string& item : parse_config_list(value)) {
        const bool again = std::ranges::contains(items, item);
        if (!again || option.check != nullptr) items.push_back(std::move(item));
      }
      return fmt::format("{}", fmt::join(items, ","));
    }
    case ConfigType::unknown:
    case ConfigType::password:
      break;
    case ConfigType::string:
    case ConfigType::class_name:
      return std::string(trim(value));
  }
  return std::string(value);
}

std::string_view config_type_name(ConfigType type) {
  static constexpr std::array kNames{"UNKNOWN", "BOOLEAN", "STRING", "INT",   "SHORT",
                                     "LONG",    "DOUBLE",  "LIST",   "CLASS", "PASSWORD"};
  static_assert(kNames.size() == static_cast<size_t>(ConfigType::password) + 1);
  return kNames[static_cast<size_t>(type)];
}

}  // namespace millrace::meta
