#include "security/quotas/client_match.h"

#include <fmt/core.h>
#include <re2/re2.h>

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::security {
namespace {

constexpr size_t kSelectorsMax = 16;
constexpr int64_t kSelectorBytesMax = 256 << 10;  // of a compiled pattern

std::string ClientProperties::* client_property(std::string_view name) {
  if (name == "client_instance_id") return &ClientProperties::instance_id;
  if (name == "client_id") return &ClientProperties::id;
  if (name == "client_software_name") return &ClientProperties::software_name;
  if (name == "client_software_version") return &ClientProperties::software_version;
  if (name == "client_source_address") return &ClientProperties::source_address;
  if (name == "client_source_port") return &ClientProperties::source_port;
  return nullptr;
}

}  // namespace

Result<ClientMatch> ClientMatch::parse(std::string_view text) {
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(kSelectorBytesMax);
  ClientMatch match;
  for (const std::string_view item : split_list(text)) {
    const auto invalid = [item](std::string_view why) {
      return Error(ErrorCode::invalid_config, fmt::format("match '{:.100}': {:.200}", item, why));
    };
    if (match.selectors_.size() == kSelectorsMax) return invalid("too many patterns");
    const size_t equals = item.find('=');
    const auto property = client_property(trim(item.substr(0, equals)));
    if (equals == std::string_view::npos || property == nullptr)
      return invalid("expected a property such as client_id, '=' and a pattern");
    auto pattern = std::make_shared<const RE2>(std::string(trim(item.substr(equals + 1))), options);
    if (!pattern->ok()) return invalid(pattern->error());
    match.selectors_.push_back({property, std::move(pattern)});
  }
  return match;
}

bool ClientMatch::matches(const ClientProperties& client) const {
  return std::ranges::all_of(
      selectors_, [&client](const Selector& s) { return RE2::FullMatch(client.*s.property, *s.pattern); });
}

}  // namespace millrace::security
