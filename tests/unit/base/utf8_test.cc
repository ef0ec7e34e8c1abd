#include "base/strings/utf8.h"

#include "support/catch.h"

namespace millrace {
namespace {

TEST_CASE("what is UTF-8 and what is not") {
  for (const char* text : {"", "plain", "\xc2\x80", "\xc3\xa4", "\xe0\xa0\x80", "\xed\x9f\xbf",
                           "\xee\x80\x80", "\xf0\x90\x80\x80", "\xf4\x8f\xbf\xbf", "a\xe2\x82\xac-"}) {
    CAPTURE(text);
    CHECK(is_utf8(as_bytes(text)));
  }
  for (const char* text : {"\x80", "\xbf", "\xc0\x80", "\xc1\xbf", "\xc3", "\xc3(", "\xe0\x9f\xbf",
                           "\xe2\x82", "\xe2\x82(", "\xed\xa0\x80", "\xf0\x8f\xbf\xbf", "\xf0\x90\x80",
                           "\xf4\x90\x80\x80", "\xf5\x80\x80\x80", "\xff", "a\xfe"}) {
    CAPTURE(text);
    CHECK_FALSE(is_utf8(as_bytes(text)));
  }
}

}  // namespace
}  // namespace millrace
