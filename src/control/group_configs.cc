#include "control/group_configs.h"

#include <fmt/format.h>

#include "base/assert.h"

namespace millrace::control {
namespace {

constexpr size_t kGroupNameMax = 32'767 - 64;  // the same limit as in the coordinators
constexpr size_t kResourcesMax = 1'000'000;    // resources of every kind that have settings
// Limits the bytes of the names: beyond this number of resources, only groups with short names are added.
constexpr size_t kResourcesWithLongNamesMax = 10'000;
constexpr size_t kShortNameBytes = 255;

}  // namespace

Outcome check_group_resource(const meta::Image& image, const std::string& group) {
  if (group.empty()) return {ErrorCode::invalid_request, "Default group resources are not allowed."};
  if (group.size() > kGroupNameMax) return {ErrorCode::invalid_request, "The name of the group is too long."};
  const size_t resources_max = group.size() > kShortNameBytes ? kResourcesWithLongNamesMax : kResourcesMax;
  if (image.config({meta::ResourceType::group, group}) == nullptr && image.configs().size() >= resources_max)
    return {ErrorCode::policy_violation, "Too many groups and topics have settings of their own."};
  return {};
}

Outcome check_group_key(std::string_view name) {
  if (meta::find_group_option(name) != nullptr) return {};
  return {ErrorCode::invalid_config, fmt::format("Unknown group config name: {}", name)};
}

Outcome check_group_bounds(const meta::ConfigView& view, const meta::OptionDef& option,
                           std::string_view value) {
  ASSERT(option.scope == meta::OptionScope::group);
  if (option.max_key.empty()) return {};
  const int64_t number = meta::parse_config_int(value).value();
  if (!option.min_key.empty() && number < view.broker_number(option.min_key)) {
    return {ErrorCode::invalid_config,
            fmt::format("{} must be greater than or equal to {}", option.name, option.min_key)};
  }
  if (number > view.broker_number(option.max_key)) {
    return {ErrorCode::invalid_config,
            fmt::format("{} must be less than or equal to {}", option.name, option.max_key)};
  }
  return {};
}

}  // namespace millrace::control
