// IP addresses as text.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace millrace::security {

/// The one spelling of an address, which is also how a connection reports its peer: IPv6 as in RFC 5952 and
/// without brackets, an IPv4-mapped address as IPv4. nullopt if `text` is not an IP address.
std::optional<std::string> canonical_address(std::string_view text);

}  // namespace millrace::security
