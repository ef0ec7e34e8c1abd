// Sizes, durations and similar names.
#include "cli/units.h"

#include "base/strings/similar_names.h"
#include "support/catch.h"

namespace millrace::cli {

TEST_CASE("cli units: sizes") {
  CHECK(*parse_size("4096") == 4096);
  CHECK(*parse_size("10mb/s") == 10'000'000);
  CHECK(*parse_size("1.5 GiB") == 1'610'612'736);
  for (const char* bad : {"", "MB", "10M", "-1kB", "1e3", "1kB2", "9999999TiB", "1.1234567TB"})
    CHECK(parse_size(bad).code() == ErrorCode::invalid_argument);
  CHECK(size_text(1023) == "1023 B");
  CHECK(size_text(1536) == "1.5 KiB");
  CHECK(size_text((1 << 20) - 1) == "1.0 MiB");
  CHECK(size_text(199'160'025'088) == "185 GiB");
  CHECK(size_text(INT64_MAX) == "8.0 EiB");
}

TEST_CASE("cli units: durations") {
  CHECK(*parse_duration("250ms") == 250);
  CHECK(*parse_duration("1h30m") == *parse_duration("1.5h"));
  CHECK(*parse_duration("2w") == 1'209'600'000);
  for (const char* bad : {"", "7", "d", "1h30", "1M", "1y", "-1s", "999999999999w", "9999999999w9999999999w"})
    CHECK(parse_duration(bad).code() == ErrorCode::invalid_argument);
  CHECK(duration_text(999) == "999ms");
  CHECK(duration_text(5'400'999) == "1h30m");
  CHECK(duration_text(604'800'000) == "7d");
}

TEST_CASE("cli units: the name of a key says its unit") {
  CHECK(*without_unit("log.retention.hours", "7d") == "168");
  CHECK(*without_unit("log.cleaner.dedupe.buffer.size", "1MiB") == "1048576");
  CHECK(*without_unit("retention.ms", "-1") == "-1");
  CHECK(*without_unit("group.max.size", "5kB") == "5kB");
  CHECK(without_unit("log.retention.hours", "90m").code() == ErrorCode::invalid_argument);
  CHECK(without_unit("retention.bytes", "7d").code() == ErrorCode::invalid_argument);
  CHECK(with_unit("offsets.retention.minutes", "10080") == "10080 (7d)");
  CHECK(with_unit("retention.bytes", "10000000000") == "10000000000 (10 GB)");
  CHECK(with_unit("flush.ms", "9223372036854775807") == "9223372036854775807");
}

TEST_CASE("cli: similar names") {
  const std::vector<std::string> names = {"-b", "--list", "--delete", "--delete-records"};
  CHECK(did_you_mean(similar_names("--delte", names)) == "; did you mean --delete?");
  CHECK(did_you_mean(similar_names("--del", names)) == "; did you mean --delete or --delete-records?");
  CHECK(similar_names("-x", names).empty());
  CHECK(similar_names("--create", names).empty());
}

}  // namespace millrace::cli
