#include "client/addresses.h"

#include "base/strings/text.h"

namespace millrace::client {
namespace {

Result<io::Endpoint> parse_address(std::string_view text) {
  const auto wrong = [&](const char* why) {
    return Error(ErrorCode::invalid_argument,
                 "\"" + std::string(text) + "\" is not a broker address (host:port): " + why);
  };
  // As in Kafka's clients, a listener's name may precede the address, and has no effect.
  if (const size_t scheme = text.find("://"); scheme != std::string_view::npos)
    text.remove_prefix(scheme + 3);
  std::string_view host = text;
  std::string_view port;
  if (text.starts_with('[')) {
    const size_t close = text.find(']');
    if (close == std::string_view::npos) return wrong("']' is missing");
    host = text.substr(1, close - 1);
    const std::string_view rest = text.substr(close + 1);
    if (!rest.empty()) {
      if (rest.front() != ':') return wrong("':' expected after ']'");
      port = rest.substr(1);
      if (port.empty()) return wrong("the port is missing");
    }
  } else if (const size_t colon = text.rfind(':'); colon != std::string_view::npos) {
    if (text.find(':') != colon) return wrong("an IPv6 address must be in brackets");
    host = text.substr(0, colon);
    port = text.substr(colon + 1);
    if (port.empty()) return wrong("the port is missing");
  }
  if (host.empty()) return wrong("the host is missing");
  uint16_t number = kDefaultPort;
  if (!port.empty()) {
    number = parse_integer<uint16_t>(port).value_or(0);
    if (number == 0) return wrong("the port must be 1 to 65535");
  }
  return io::Endpoint{std::string(host), number};
}

}  // namespace

Result<std::vector<io::Endpoint>> parse_bootstrap(std::string_view text) {
  std::vector<io::Endpoint> out;
  while (!text.empty()) {
    const size_t comma = text.find(',');
    const std::string_view one = trim(text.substr(0, comma));
    text = comma == std::string_view::npos ? std::string_view() : text.substr(comma + 1);
    if (one.empty()) continue;
    if (out.size() == kBootstrapMax) return Error(ErrorCode::invalid_argument, "too many broker addresses");
    TRY_ASSIGN(io::Endpoint endpoint, parse_address(one));
    out.push_back(std::move(endpoint));
  }
  if (out.empty()) return Error(ErrorCode::invalid_argument, "no broker address given (host:port)");
  return out;
}

}  // namespace millrace::client
