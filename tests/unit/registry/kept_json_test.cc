#include "platform/registry/client/kept_json.h"

#include "support/catch.h"

namespace millrace::registry {

TEST_CASE("a number counts as kept if only its form differs") {
  for (const auto& [typed, stored] : {std::pair{"0.1", "0.1"},
                                      {"0.10000000149011612", "0.1"},
                                      {"1073741824", "1.0737418E9"},
                                      {"0", "0.00"},
                                      {"-5e2", "-500"},
                                      {"123456789012345678", "123456789012345678.00"},
                                      {R"({"a\"1": [1, "2\\"], "b": null})", R"({"a\"1": [1.0, "2\\"]})"}}) {
    CAPTURE(typed);
    CHECK(check_kept(typed, stored).ok());
  }
}

TEST_CASE("rounded numbers and dropped members are noticed") {
  for (const auto& [typed, stored] : {std::pair{"16777217", "1.6777216E7"},
                                      {"9007199254740993", "9.007199254740992E15"},
                                      {"123456789012345678.129", "123456789012345678.13"},
                                      {"1e39", R"("Infinity")"},
                                      {"1", "-1"},
                                      {"10", "1"},
                                      {R"([{"a": 1, "b": 2}])", R"([{"a": 1}])"}}) {
    CAPTURE(typed);
    CHECK(check_kept(typed, stored).code() == ErrorCode::invalid_record);
  }
}

}  // namespace millrace::registry
