#include "platform/connectors/jdbc/comparable.h"

#include "support/catch.h"

namespace millrace::connectors::jdbc {
namespace {

TEST_CASE("a written value is compared as the column stores it") {
  using enum database::SqlType;
  const auto as = [](std::string_view value, database::Column column, bool rounds = true) {
    return comparable_text(value, column, rounds);
  };
  const database::Column money{.type = decimal, .precision = 9, .scale = 2};
  CHECK(as("99.995", money) == "100");
  CHECK(as("-0.004", money) == "0");
  CHECK(as("-1.2e-1", money) == "-0.12");
  CHECK(as("100.00", money) == as("1e2", money));
  CHECK(as("0.123456789", {.type = decimal}) == "0.123456789");
  CHECK(as("NaN", money) == "NaN");
  CHECK(as("007", {.type = int32}) == "7");
  CHECK(as("t", {.type = boolean}) == as("1", {.type = boolean}));
  CHECK(as("f", {.type = boolean}) != as("1", {.type = boolean}));
  CHECK(as("1e+16", {.type = float64}) == as("10000000000000000", {.type = float64}));
  CHECK(as("a ", {.type = text}) != as("a", {.type = text}));
  CHECK(as("a ", {.type = text, .is_padded = true}) == "a");
  CHECK(as(R"({"b":1.0,"a":[1,2]})", {.type = json}) == as(R"({"a": [1, 2], "b": 1})", {.type = json}));
  CHECK(as("1234567890123456789", {.type = json}) != as("1234567890123456700", {.type = json}));
  CHECK(as("[1,2]", {.type = json}) != as("[2,1]", {.type = json}));
  CHECK(as("16777216", {.type = float32}) != as("16777214", {.type = float32}));
  CHECK(as("0.1", {.type = float32}) == as("0.10000000149011612", {.type = float32}));
  const database::Column texts{.type = text, .is_array = true};
  CHECK(as(R"({"a","b,\"",NULL})", texts) == as(R"({a,"b,\"",NULL})", texts));
  CHECK(as(R"({"NULL"})", texts) != as("{NULL}", texts));
  CHECK(as("P1Y2M-3DT-4H-5M-6.5S", {.type = interval}) ==
        as("1 year 2 mons -3 days -04:05:06.5", {.type = interval}));
  CHECK(as("1500000 microseconds", {.type = interval}) == as("00:00:01.5", {.type = interval}));
  CHECK(as("P1M", {.type = interval}) != as("30 days", {.type = interval}));
  CHECK(as("2026-12-31T23:59:59.6", {.type = timestamp}) == "2027-01-01 00:00:00");
  CHECK(as("2026-12-31T23:59:59.6", {.type = timestamp}, false) == "2026-12-31 23:59:59");
  CHECK(as("2026-01-01 01:00:00+01", {.type = zoned_timestamp}) ==
        as("2026-01-01T00:00:00Z", {.type = zoned_timestamp}));
}

TEST_CASE("a value loses digits only if the column cannot hold them") {
  using enum database::SqlType;
  const database::Column money{.type = decimal, .precision = 9, .scale = 2};
  for (const char* kept : {"", "1", "-1.25", "1.2500", "0.000", "125e-2", "1.234e+1", "NaN"})
    CHECK(!loses_precision(kept, money));
  for (const char* lost : {"0.001", "1e-3", "1.25E-1"}) CHECK(loses_precision(lost, money));
  CHECK(loses_precision("150", {.type = decimal, .precision = 9, .scale = -2}));
  CHECK(!loses_precision("1500", {.type = decimal, .precision = 9, .scale = -2}));
  CHECK(loses_precision(R"({{"1.25"},{"1.255"}})",
                        {.type = decimal, .is_array = true, .precision = 9, .scale = 2}));
  for (const char* kept : {"1.1", "1.100000023841858", "16777216", "-0", "Infinity"})
    CHECK(!loses_precision(kept, {.type = float32}));
  for (const char* lost : {"16777217", "1.23456789", "1e-50"})
    CHECK(loses_precision(lost, {.type = float32}));
  CHECK(loses_precision("9007199254740993", {.type = float64}));
  CHECK(!loses_precision("2020-01-01T00:00:00.000+01:00", {.type = date}));
  CHECK(loses_precision("2020-01-01 10:00:00", {.type = date}));
  for (const char* kept : {"3:04 PM", "12:30:00+00", "12:30:00Z", "-838:59:59", "1 02:00:00"})
    CHECK(!loses_precision(kept, {.type = time}));
  for (const char* lost : {"2020-01-01 10:00:00", "Jan 5 2026 12:30", "12:30:00+02:00"})
    CHECK(loses_precision(lost, {.type = time}));
  for (const char* kept : {"05-JAN-2026", "Jan 5, 2026", "infinity", "0000-00-00"})
    CHECK(!loses_precision(kept, {.type = date}));
  for (const char* kept : {"1/5/2026 3:04:05 PM", "20260105T123000", "0000-00-00 00:00:00"})
    CHECK(!loses_precision(kept, {.type = timestamp}));
  CHECK(loses_precision("20260105T123000+02", {.type = timestamp}));
  CHECK(!loses_precision("2020-01-01 10:00:00.123000+01:00", {.type = zoned_timestamp, .scale = 3}));
  CHECK(loses_precision("2020-01-01 10:00:00.1234", {.type = timestamp, .scale = 3}));
}

TEST_CASE("an interval or a time of SQL Server must fit the step of its column") {
  using enum database::TimeStep;
  struct Case {
    database::TimeStep step;
    int16_t scale;
    std::vector<const char*> kept, lost;
  };
  const Case intervals[] = {
      {fraction, 6, {"1 fortnight", "PT0.123456S"}, {"PT0.1234567S"}},
      {fraction, 2, {"120000 microseconds", "1.5 days", "-infinity"}, {"-00:00:01.125", "1 millisecond"}},
      {minute, 6, {"2 hours 5 minutes", "P1DT2H3M0S"}, {"01:02:03"}},
      {hour, 6, {"120 minutes"}, {"PT90M"}},
      {day, 6, {"2 weeks", "P1Y2M3DT0H0M0S"}, {"24 hours", "1.5 days"}},
      {month, 6, {"1.5 years"}, {"P1M1D", "1.5 months"}},
      {year, 6, {"24 mons"}, {"P13M"}}};
  for (const Case& c : intervals) {
    const database::Column column{.type = database::SqlType::interval, .scale = c.scale, .step = c.step};
    for (const char* kept : c.kept) {
      CAPTURE(kept);
      CHECK(!loses_precision(kept, column));
    }
    for (const char* lost : c.lost) {
      CAPTURE(lost);
      CHECK(loses_precision(lost, column));
    }
  }
  const database::Column datetime{.type = database::SqlType::timestamp, .scale = 3, .step = three_hundredth};
  CHECK(!loses_precision("2026-01-02 03:04:05.127", datetime));
  CHECK(loses_precision("2026-01-02 03:04:05.128", datetime));
  const database::Column small{.type = database::SqlType::timestamp, .step = minute};
  CHECK(!loses_precision("2026-01-02 03:04:00", small));
  CHECK(loses_precision("2026-01-02 03:04:05", small));
}

}  // namespace
}  // namespace millrace::connectors::jdbc
