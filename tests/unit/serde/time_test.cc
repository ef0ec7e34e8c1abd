#include <cctz/civil_time.h>
#include <fmt/core.h>

#include "platform/serde/time/iso_time.h"
#include "platform/serde/time/zone.h"
#include "support/catch.h"

namespace millrace::serde {
namespace {

TEST_CASE("times: the calendar is that of cctz, also far from today") {
  for (int64_t days = -3'000'000'000; days < 3'000'000'000; days += std::abs(days) / 500 + 1) {
    const cctz::civil_day day = cctz::civil_day() + days;
    REQUIRE(days_of_date(day.year(), day.month(), day.day()) == days);
    const std::string date = fmt::format("{:04}-{:02}-{:02}", std::abs(day.year()), day.month(), day.day());
    const std::string sign = day.year() < 0 ? "-" : day.year() > 9999 ? "+" : "";
    REQUIRE(TimeText().date(days).view() == sign + date);
  }
  CHECK(days_of_date(2000, 2, 29));
  CHECK_FALSE(days_of_date(1900, 2, 29));
  CHECK_FALSE(days_of_date(2026, 4, 31));
  CHECK_FALSE(days_of_date(2026, 257, 1));
}

TEST_CASE("times: ISO 8601") {
  CHECK(parse_iso_time("1970-01-02") == 86'400'000);
  CHECK(parse_iso_time("1970-01-01 01:00+01:00") == 0);
  CHECK(parse_iso_time("1969-12-31T23:59:59.999999999999Z") == -1);
  for (const char* text : {"", "1970", "19700-01-01", "1970-01-01Z", "1970-01-01T24:00", "1970-01-01T00:00.5",
                           "1970-01-01T00:00:001", "1970-01-01T00:00:00.", "1970-01-01T00:00+0100",
                           "1970-01-01T00:00+15:00", "1970-01-01T00:00Z+01:00"}) {
    INFO(text);
    CHECK_FALSE(parse_iso_time(text));
  }
  CHECK(iso_time(1'500) == "1970-01-01T00:00:01.500Z");
  CHECK(iso_time(INT64_MAX) == std::to_string(INT64_MAX));
  CHECK(TimeText().timestamp(Time::of(-1'000, 1'000'000), TimeText::kFewestDigits).view() ==
        "1969-12-31T23:59:59.999");
  CHECK(TimeText().time({600, 0}, TimeText::kFewestDigits).view() == "00:10:00");
  CHECK(TimeText().timestamp({INT64_MIN, 1}, 9).view() == "-292277022657-01-27T08:29:52.000000001");
}

TEST_CASE("times: as SQL writes them") {
  for (const std::string text :
       {"2026-11-21 13:45:00", "0044-03-15 00:00:00.000100 BC", "12345-01-01 23:59:59.120"}) {
    std::string again;
    append_timestamp(parse_timestamp(text).value().time, "", again);
    CHECK(again == text);
  }
  std::string hours;
  append_time_of_day({838 * 3600 + 59, 1}, hours);
  CHECK(hours == "838:00:59.000000001");
  CHECK(parse_timestamp("1970-01-01 24:00-01").value().time == Time{25 * 3600, 0});
}

TEST_CASE("times: only the name of a region opens a file") {
  CHECK(load_zone("UTC"));
  for (const char* name :
       {"", "Europe", "Europe//London", "Etc/../UTC", "/etc/localtime", "file:UTC", "Mars/Olympus"})
    CHECK_FALSE(load_zone(name));
}

}  // namespace
}  // namespace millrace::serde
