// Where a database is and how to log in, from a `jdbc:` URL.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "platform/connect/api/context.h"

namespace millrace::connectors::database {

enum class Product : uint8_t { postgresql, mysql, sqlite, odbc };
enum class TlsMode : uint8_t { disable, prefer, require, verify_ca, verify_full };

struct Host {
  std::string name;
  uint16_t port = 0;
};

struct Address {
  Product product = Product::postgresql;
  std::vector<Host> hosts{};  ///< are tried in this order
  std::string database{};     ///< also SQLite's file and ODBC's data source
  std::string user{};
  std::string password{};

  TlsMode tls = TlsMode::prefer;
  // PEM files. Without `ca_file`, the system's authorities apply.
  std::string ca_file{};
  std::string certificate_file{};
  std::string key_file{};
  std::string key_password{};

  int64_t connect_timeout_ms = 10'000;
  int64_t socket_timeout_ms = 0;  ///< the longest silence of the server during a statement; 0 is unlimited
  bool zero_date_is_null = false;
  std::string time_zone = "UTC";  ///< of a session with Oracle or Snowflake; a name that Zone has accepted
  /// PostgreSQL: further keywords of libpq. Both servers: the values of session variables.
  std::map<std::string, std::string> keywords{};
  std::map<std::string, std::string> variables{};
  /// The connection will not write. SQLite's file is then not created.
  bool only_reads = false;
  /// PostgreSQL: calls go on while the task stops, each wait for up to `connect_timeout_ms`. For cleaning up.
  bool outlasts_stop = false;
};

/// All paths in the result have passed Context::allowed_path(). A parameter is applied, is known to be only tuning of
/// a Java driver, or is refused. Error: invalid_config; its message repeats no value of a parameter.
Result<Address> parse_jdbc_url(std::string_view url, const connect::Context& context);

}  // namespace millrace::connectors::database
