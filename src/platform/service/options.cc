#include "platform/service/options.h"

#include <fmt/core.h>

#include "base/strings/text.h"

namespace millrace::service {
namespace {

/// The value as the table spells it, or nothing if it does not fit.
std::optional<std::string> canonical_value(const Option& option, const std::string& value) {
  if (option.type == OptionType::text) return value;
  if (option.type == OptionType::number)
    return parse_integer(value, option.min, option.max) ? std::optional(value) : std::nullopt;
  for (const std::string_view word :
       split_list(option.type == OptionType::flag ? "true,false" : option.allowed)) {
    if (lower_case(word) == lower_case(value)) return std::string(word);
  }
  return std::nullopt;
}

std::string expected_value(const Option& option) {
  if (option.type == OptionType::number && option.name.ends_with(".char"))
    return "the number of a character, such as 59 for the semicolon or 9 for the tab";
  if (option.type == OptionType::number) return fmt::format("a number from {} to {}", option.min, option.max);
  if (option.type == OptionType::flag) return "true or false";
  if (!option.allowed.contains(',')) return fmt::format("supported; only {} is", option.allowed);
  return fmt::format("one of {}", option.allowed);
}

}  // namespace

std::vector<OptionProblem> validate(OptionTable table, const Settings::Values& values) {
  std::vector<OptionProblem> problems;
  for (const Option& option : table) {
    auto found = values.find(option.name);
    if (found == values.end() && !option.older_name.empty()) found = values.find(option.older_name);
    if (option.required && (found == values.end() || found->second.empty())) {
      problems.push_back({std::string(option.name), "a value is required"});
    } else if (found != values.end() && !canonical_value(option, found->second)) {
      const std::string shown =
          option.secret ? "the value" : fmt::format("'{}'", bounded_text(found->second));
      problems.push_back({found->first, fmt::format("{} is not {}", shown, expected_value(option))});
    }
  }
  return problems;
}

Result<Options> Options::read(OptionTable table, const Settings& settings) {
  std::string message;
  for (const OptionProblem& problem : validate(table, settings.values()))
    message += fmt::format("{}{}: {}", message.empty() ? "" : "; ", problem.key, problem.message);
  if (!message.empty()) return Error(ErrorCode::invalid_config, std::move(message));
  return Options(table, settings);
}

const Option& Options::row(std::string_view name) const {
  const Option* option = find_option(table_, name);
  ASSERT(option != nullptr);
  return *option;
}

std::optional<std::string> Options::given(const Option& option) const {
  // Both names are looked up, so that neither is reported as unknown.
  const std::optional<std::string> older =
      option.older_name.empty() ? std::nullopt : settings_->find(option.older_name);
  const std::optional<std::string> value = settings_->find(option.name);
  return value ? value : older;
}

bool Options::is_set(std::string_view name) const {
  return given(row(name)).has_value();
}

std::string Options::text(std::string_view name) const {
  const Option& option = row(name);
  const std::optional<std::string> value = given(option);
  return value ? canonical_value(option, *value).value_or("") : std::string(option.default_value);
}

std::vector<std::string> Options::list(std::string_view name) const {
  const std::string whole = text(name);
  const std::vector<std::string_view> items = split_list(whole);
  return {items.begin(), items.end()};
}

int64_t Options::number(std::string_view name) const {
  const std::optional<int64_t> value = parse_integer(text(name));
  ASSERT(row(name).type == OptionType::number && value);
  return *value;
}

bool Options::flag(std::string_view name) const {
  ASSERT(row(name).type == OptionType::flag);
  return text(name) == "true";
}

}  // namespace millrace::service
