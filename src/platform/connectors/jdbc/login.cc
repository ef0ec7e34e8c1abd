#include "platform/connectors/jdbc/login.h"

namespace millrace::connectors::jdbc {

Result<Login> read_login(const service::Options& options, const connect::Context& context) {
  Result<database::Address> address = database::parse_jdbc_url(options.text("connection.url"), context);
  if (!address.ok()) return connect::wrong_setting("connection.url", address.error().message);
  if (address->user.empty()) address->user = options.text("connection.user");
  if (address->password.empty()) address->password = options.text("connection.password");

  const std::optional<std::string> zone_name = options.is_set("db.timezone")
                                                   ? options.text("db.timezone")
                                                   : options.settings().find("database.time_zone");
  const Result<serde::Zone> zone = serde::Zone::named(zone_name.value_or("UTC"));
  if (!zone.ok()) return connect::wrong_setting("db.timezone", zone.error().message);
  if (zone_name && address->product == database::Product::postgresql)
    address->variables["TimeZone"] = *zone_name;
  if (zone_name) address->time_zone = *zone_name;
  return Login{std::move(*address), *zone, zone_name.has_value()};
}

void limit_for_test(database::Address& address) {
  constexpr int64_t kTimeoutMs = 5000;
  if (address.connect_timeout_ms == 0 || address.connect_timeout_ms > kTimeoutMs)
    address.connect_timeout_ms = kTimeoutMs;
  address.socket_timeout_ms = kTimeoutMs;
  address.only_reads = true;
}

}  // namespace millrace::connectors::jdbc
