#include "platform/connectors/transport/http_caller.h"

#include "support/catch.h"

TEST_CASE("an origin is the same with and without its default port") {
  using millrace::connectors::origin_of;
  CHECK(origin_of("HTTPS://user@Example.com:443/page?2") == "https://example.com");
  CHECK(origin_of("http://[::1]:80") == "http://[::1]");
  CHECK(origin_of("http://example.com:443") == "http://example.com:443");
}
