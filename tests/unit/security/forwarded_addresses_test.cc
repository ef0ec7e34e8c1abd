#include "security/acls/forwarded_addresses.h"

#include "support/catch.h"

using millrace::security::deciding_addresses;
using millrace::security::forward_address;
using Addresses = std::vector<std::string>;

TEST_CASE("forwarded addresses: a signed entry ends the list, and all others count") {
  const std::string at_console = forward_address("", "10.0.0.1", "secret");
  const std::string at_sql = forward_address(at_console, "10.0.0.2", "secret");
  CHECK(deciding_addresses(at_sql, "10.0.0.3", "secret") == Addresses{"10.0.0.1"});
  for (const char* other : {"", "another secret"})
    CHECK(deciding_addresses(at_sql, "10.0.0.3", other) == Addresses{"10.0.0.1", "10.0.0.2", "10.0.0.3"});
  CHECK(deciding_addresses("10.0.0.1/", "10.0.0.3", "") == Addresses{"10.0.0.1", "10.0.0.3"});
}

TEST_CASE("forwarded addresses: those of proxies") {
  const std::string list = forward_address("unknown, 10.0.0.1:80, [::1]:80, 0::2", "10.0.0.2", "secret");
  CHECK(deciding_addresses(list, "10.0.0.3", "secret") == Addresses{"10.0.0.1", "::1", "::2", "10.0.0.2"});
  std::string long_list;
  for (int i = 0; i < 100; ++i) long_list += "10.0.0.9,";
  const Addresses kept =
      deciding_addresses(forward_address(long_list + "10.0.0.1", "10.0.0.2", ""), "10.0.0.3", "");
  REQUIRE(kept.size() == 9);
  CHECK(kept[6] == "10.0.0.1");
}
