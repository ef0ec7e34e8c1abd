#include "record/delivery_time.h"

#include "record/builder.h"
#include "record/validate.h"
#include "support/catch.h"

namespace millrace::record {
namespace {

constexpr int64_t kMarchFirstMs = 1'803'891'600'000;  // 2027-03-01T09:00:00Z

TEST_CASE("delivery times are read as programs write them") {
  for (const char* text :
       {"1803891600000", "2027-03-01T09:00:00Z", "2027-03-01T09:00Z", "2027-03-01 10:00:00+01:00",
        "2027-03-01T03:30:00.000-0530", "2027-03-01T10:00+01:00[Europe/Paris]", "2027-03-01T11:00:00+02",
        "2027-03-01T08:59:59.999001Z"})
    CHECK(parse_delivery_time(text) == kMarchFirstMs);
  CHECK(parse_delivery_time("2027-03-01T09:00:00.5Z") == kMarchFirstMs + 500);
  CHECK(parse_delivery_time("0") == 0);
  for (const char* text :
       {"", "1803891600", "1803891600000000", "202703010900", "600000", "-1", "1803891600000.0",
        " 1803891600000", "2027-03-01", "2027-03-01T09:00:00", "2027-02-29T09:00Z", "2027-03-01T24:00Z",
        "2027-03-01T09:00:00.Z", "2027-03-01T09:00Z x", "2027-03-01T09:00+1", "tomorrow"})
    CHECK_FALSE(parse_delivery_time(text));
}

TEST_CASE("a record that could not be delivered at its time is rejected, also a long one") {
  Codecs codecs;
  for (const size_t size : {size_t{10}, size_t{2} << 20}) {
    const Bytes value(size);
    const auto accepts = [&](OptionalBytes time, int64_t age_ms, const ValidationRules& rules) {
      BatchBuilder builder({.codec = Codec::zstd});
      const Header headers[] = {{as_bytes(kDeliverAt), as_bytes("replaced")},
                                {as_bytes(kDeliverAt), time},
                                {as_bytes("deliver-at-2"), as_bytes("other")}};
      builder.append(kMarchFirstMs - age_ms, std::nullopt, ByteView(value), headers);
      Bytes batch = *builder.build(codecs);
      return validate(batch, rules, {.wall_ms = kMarchFirstMs}, codecs).ok();
    };
    const ByteView in_an_hour = as_bytes("2027-03-01T10:00Z");
    CHECK(accepts(in_an_hour, 0, {}));
    CHECK(accepts(in_an_hour, 0, {.retention_ms = 3'600'001}));
    CHECK_FALSE(accepts(in_an_hour, 0, {.retention_ms = 3'600'000}));
    CHECK_FALSE(accepts(in_an_hour, 2, {.retention_ms = 3'600'001}));
    CHECK(accepts(in_an_hour, 2,
                  {.timestamp_type = TimestampType::log_append_time, .retention_ms = 3'600'001}));
    CHECK(accepts(as_bytes("2027-03-01T09:00Z"), 5, {.retention_ms = 1}));
    CHECK_FALSE(accepts(as_bytes("soon"), 0, {}));
    CHECK_FALSE(accepts(std::nullopt, 0, {}));
    CHECK(accepts(as_bytes("soon"), 0, {.has_delivery_times = false}));
  }
}

}  // namespace
}  // namespace millrace::record
