#include "security/ip_address.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/strings/text.h"

namespace millrace::security {
namespace {

using AddressGroups = std::vector<unsigned>;  // of 16 bits each
constexpr size_t kIpv6Groups = 8;

/// Appends the numbers between the separators. False if one is empty, malformed or above `most`.
bool read_address_numbers(std::string_view text, char separator, int base, unsigned most,
                          AddressGroups& out) {
  while (true) {
    const std::string_view piece = text.substr(0, text.find(separator));
    const auto value = parse_integer<unsigned>(piece, 0, most, base);
    if (!value) return false;
    out.push_back(*value);
    if (piece.size() == text.size()) return true;
    text.remove_prefix(piece.size() + 1);
  }
}

bool read_ipv4(std::string_view text, AddressGroups& out) {
  AddressGroups bytes;
  if (!read_address_numbers(text, '.', 10, 0xff, bytes) || bytes.size() != 4) return false;
  out.push_back(bytes[0] << 8 | bytes[1]);
  out.push_back(bytes[2] << 8 | bytes[3]);
  return true;
}

bool read_hex_groups(std::string_view text, AddressGroups& out) {
  return text.empty() || read_address_numbers(text, ':', 16, 0xffff, out);
}

/// The end of an IPv6 address, whose last two groups may be written as IPv4.
bool read_last_groups(std::string_view text, AddressGroups& out) {
  if (!text.contains('.')) return read_hex_groups(text, out);
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return read_ipv4(text, out);
  return colon > 0 && read_hex_groups(text.substr(0, colon), out) && read_ipv4(text.substr(colon + 1), out);
}

bool read_ipv6(std::string_view text, AddressGroups& out) {
  const size_t gap = text.find("::");
  if (gap == std::string_view::npos) return read_last_groups(text, out) && out.size() == kIpv6Groups;
  AddressGroups last;
  if (!read_hex_groups(text.substr(0, gap), out) || !read_last_groups(text.substr(gap + 2), last))
    return false;
  if (out.size() + last.size() >= kIpv6Groups) return false;
  out.resize(kIpv6Groups - last.size());
  out.insert(out.end(), last.begin(), last.end());
  return true;
}

std::string ipv4_text(unsigned high, unsigned low) {
  return fmt::format("{}.{}.{}.{}", high >> 8, high & 0xff, low >> 8, low & 0xff);
}

std::string ipv6_text(const AddressGroups& groups) {
  size_t gap = kIpv6Groups;  // the first of the longest runs of at least two zeros
  size_t gap_size = 1;
  for (size_t i = 0, run = 0; i < kIpv6Groups; ++i) {
    run = groups[i] == 0 ? run + 1 : 0;
    if (run <= gap_size) continue;
    gap = i + 1 - run;
    gap_size = run;
  }
  if (gap == 0 && gap_size == 5 && groups[5] == 0xffff) return ipv4_text(groups[6], groups[7]);
  std::string text;
  for (size_t i = 0; i < kIpv6Groups; i += i == gap ? gap_size : 1)
    text += i == gap ? "::" : fmt::format("{}{:x}", text.empty() || text.back() == ':' ? "" : ":", groups[i]);
  return text;
}

}  // namespace

std::optional<std::string> canonical_address(std::string_view text) {
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  AddressGroups groups;
  if (read_ipv4(text, groups)) return ipv4_text(groups[0], groups[1]);
  if (read_ipv6(text, groups)) return ipv6_text(groups);
  return std::nullopt;
}

std::optional<AddressRange> AddressRange::parse(std::string_view text) {
  constexpr unsigned kAllBits = 128;
  constexpr unsigned kMappingBits = 96;
  const AddressGroups mapping{0, 0, 0, 0, 0, 0xffff};
  const bool has_prefix = text.contains('/');
  std::string_view address = take_until(text, '/');
  if (address.starts_with('[') && address.ends_with(']')) address = address.substr(1, address.size() - 2);
  const bool is_dotted = !address.contains(':');
  AddressGroups groups = is_dotted ? mapping : AddressGroups();
  // The zone of a link-local address, as in fe80::1%eth0, names an interface of this machine.
  if (!(is_dotted ? read_ipv4(address, groups) : read_ipv6(take_until(address, '%'), groups)))
    return std::nullopt;
  const unsigned bits_max = is_dotted ? kAllBits - kMappingBits : kAllBits;
  const std::optional<unsigned> bits = has_prefix ? parse_integer<unsigned>(text, 0, bits_max) : bits_max;
  if (!bits) return std::nullopt;
  AddressRange range;
  std::ranges::copy(groups, range.groups_.begin());
  range.prefix_bits_ = kAllBits - bits_max + *bits;
  range.is_ipv4_ =
      range.prefix_bits_ >= kMappingBits && std::equal(mapping.begin(), mapping.end(), groups.begin());
  return range;
}

bool AddressRange::contains(const AddressRange& other) const {
  if (is_ipv4_ != other.is_ipv4_ || prefix_bits_ > other.prefix_bits_) return false;
  const unsigned whole = prefix_bits_ / 16;
  const unsigned rest = prefix_bits_ % 16;
  return std::equal(groups_.begin(), groups_.begin() + whole, other.groups_.begin()) &&
         (rest == 0 || (groups_[whole] ^ other.groups_[whole]) >> (16 - rest) == 0);
}

}  // namespace millrace::security
