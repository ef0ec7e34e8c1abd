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

TEST_CASE("a Unicode escape takes the next one only if the two are a surrogate pair") {
  const std::tuple<std::string_view, int64_t, std::string_view> cases[] = {
      // the text, its code point or -1, and what remains
      {R"(\u00e4\u00e4)", 0xe4, R"(\u00e4)"},
      {R"(\uD800\udc00x)", 0x10000, "x"},
      {R"(\udbff\udfff)", 0x10ffff, ""},
      {R"(\ud800\u0041)", 0xd800, R"(\u0041)"},
      {R"(\udc00\udc00)", 0xdc00, R"(\udc00)"},
      {R"(\ud800\udc0)", 0xd800, R"(\udc0)"},
      {R"(\u-041)", -1, R"(\u-041)"},
      {R"(\u041)", -1, R"(\u041)"},
      {"", -1, ""}};
  for (const auto& [text, expected, remains] : cases) {
    CAPTURE(text);
    std::string_view rest = text;
    const std::optional<char32_t> code = take_unicode_escape(rest);
    CHECK((code ? int64_t{*code} : -1) == expected);
    CHECK(rest == remains);
  }
}

}  // namespace
}  // namespace millrace
