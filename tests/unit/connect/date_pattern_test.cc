// tests/differential/connect compares the dialect of SimpleDateFormat with Java, in UTC.
#include "platform/connect/api/date_pattern.h"

#include "support/catch.h"

namespace millrace::connect {
namespace {

TEST_CASE("the dialects of date patterns differ in years, weeks and fractions") {
  constexpr int64_t kSunday = 1'735'511'400'050;  // 2024-12-29T22:30:00.050Z
  const auto zone = cctz::fixed_time_zone(cctz::seconds(-3600));
  CHECK(DatePattern::compile("YYYY ww HH SS Z")->format(kSunday, zone) == "2025 01 21 50 -0100");
  CHECK(DatePattern::compile("'y'=YYYY xxxx ww e SS ZZ", DatePattern::Dialect::joda)->format(kSunday, zone) ==
        "y=2024 2024 52 7 05 -01:00");
}

TEST_CASE("a year of two digits is at most 80 years ago") {
  const DatePattern pattern = *DatePattern::compile("dd.MM.yy"), year = *DatePattern::compile("y");
  constexpr int64_t kNow = 1'700'000'000'000;  // 2023-11-14
  CHECK(year.format(*pattern.parse("15.11.43", kNow)) == "1943");
  CHECK(year.format(*pattern.parse("13.11.43", kNow)) == "2043");
}

TEST_CASE("a fraction of a second is not read as a count of milliseconds") {
  const auto parse = [](const char* pattern, const char* text) {
    return DatePattern::compile(pattern)->parse(text, 0);
  };
  CHECK(!parse("ss.SSSSSS", "00.000999").ok());
  CHECK(!parse("ss.S", "00.5").ok());
  CHECK(!parse("ss,SSS", "00,05").ok());
  CHECK(parse("ss.S", "01.0").value() == 1000);
  CHECK(parse("ss.S", "00.050").value() == 50);
  CHECK(parse("ss S", "00 5").value() == 5);
  CHECK(parse("ss.'000'SSS", "00.000999").value() == 999);
  CHECK(!parse("ssSSSSSS", "00000123").ok());
  CHECK(!parse("ss:SSSSSS", "00:000123").ok());
  CHECK(parse("ssSSS", "01023").value() == 1023);
}

TEST_CASE("the hour 12 is not read as midnight without AM") {
  CHECK(!DatePattern::compile("hh:mm")->parse("12:30", 0).ok());
  CHECK(!DatePattern::compile("HH:mm a")->parse("01:30 PM", 0).ok());
  CHECK(DatePattern::compile("HH:mm a")->parse("13:30 PM", 0).ok());
  CHECK(DatePattern::compile("hh:mm a")->parse("12:00 AM", 0).value() == 0);
  CHECK(DatePattern::compile("hh:mm a")->parse("12:00 PM", 0).value() == 12 * 3'600'000);
}

}  // namespace
}  // namespace millrace::connect
