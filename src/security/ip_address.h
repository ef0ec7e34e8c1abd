// IP addresses, and ranges of them, as text.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace millrace::security {

/// The one spelling of an address, which is also how a connection reports its peer: IPv6 as in RFC 5952 and
/// without brackets, an IPv4-mapped address as IPv4. nullopt if `text` is not an IP address.
std::optional<std::string> canonical_address(std::string_view text);

/// A range in CIDR notation, as an ACL can have it (KIP-1276).
class AddressRange {
 public:
  /// Reads "10.0.0.0/8" or "2001:db8::/32". As in Kafka, the bits after the prefix need not be zero. An address
  /// without a prefix is a range of one. nullopt for any other text.
  static std::optional<AddressRange> parse(std::string_view text);

  /// No range of IPv6 contains an address of IPv4, and an IPv4-mapped address counts as IPv4.
  bool contains(const AddressRange& other) const;
  auto operator<=>(const AddressRange&) const = default;

 private:
  std::array<unsigned, 8> groups_{};  // of 16 bits each; an IPv4 address is in its mapped form
  unsigned prefix_bits_ = 0;          // of `groups_`
  bool is_ipv4_ = false;
};

}  // namespace millrace::security
