// How an ACL with a host applies to the caller of a service, although the broker sees only the service's address.
//
// Each service appends the address of its peer to a list, and the last one sends that list to the broker:
//
//   192.0.2.7,10.0.0.5/SIGNATURE
//
// Anybody can write such a list, so an address in it can only take rights away: an operation must be allowed at every
// listed address and at the broker's peer. A service that has forwarded.address.secret signs its entry. That proves
// that everything behind this entry is the address of a service, and those addresses do not count.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace millrace::security {

/// `received` is the list that `peer` has sent, which may be that of X-Forwarded-For. The result has only entries that
/// are addresses, and at most the last eight. `secret` can be empty.
std::string forward_address(std::string_view received, const std::string& peer, std::string_view secret);

/// The addresses at each of which an operation must be allowed. Never empty.
std::vector<std::string> deciding_addresses(std::string_view received, const std::string& peer,
                                            std::string_view secret);

}  // namespace millrace::security
