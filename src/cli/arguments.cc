#include "cli/arguments.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <limits>

#include "base/strings/text.h"
#include "cli/units.h"
#include "io/text_file.h"
#include "platform/serde/time/iso_time.h"

namespace millrace::cli {
namespace {

constexpr size_t kPartitionsMax = 100'000;
constexpr int64_t kNearTimeMs = int64_t{366} * 86'400'000;

/// As "20270101" or "20270101180000".
bool is_compact_date(std::string_view digits) {
  return digits.size() >= 8 && digits.size() % 2 == 0 && digits.starts_with("20") &&
         serde::parse_iso_time(
             fmt::format("{}-{}-{}", digits.substr(0, 4), digits.substr(4, 2), digits.substr(6, 2)));
}

}  // namespace

Result<int64_t> parse_time(std::string_view text, int64_t wall_now_ms) {
  if (text == "now") return wall_now_ms;
  if (!text.empty() && text.front() == '-') {
    const Result<int64_t> ago = parse_duration(text.substr(1));
    if (ago.ok() && *ago <= wall_now_ms) return wall_now_ms - *ago;
  } else if (const auto ms = parse_integer(text); ms && text.size() != 4) {
    // As milliseconds, nine or ten digits would be early in 1970, and more than 15 beyond the year 30000.
    const int64_t time_ms = text.size() == 9 || text.size() == 10 ? *ms * 1000 : *ms;
    if (text.size() <= 15 && (!is_compact_date(text) || std::abs(time_ms - wall_now_ms) < kNearTimeMs))
      return time_ms;
  } else if (const auto calendar = serde::parse_iso_time(text)) {
    return *calendar;
  }
  return Error(ErrorCode::invalid_argument,
               "\"" + std::string(text) +
                   "\" is not a time: use Unix seconds or milliseconds, 2026-11-21, "
                   "2026-11-21T13:45:00Z, or -15m (s, m, h, d, w)");
}

Result<OffsetSpec> parse_offset_spec(std::string_view text, int64_t wall_now_ms) {
  if (text == "beginning" || text == "earliest" || text == "start")
    return OffsetSpec{OffsetSpec::Kind::beginning, 0};
  if (text == "end" || text == "latest" || text == "-0") return OffsetSpec{OffsetSpec::Kind::end, 0};
  // kcat writes s@ and e@. A date cannot be taken for an offset, so it needs no mark.
  if (take_prefix(text, "@") || take_prefix(text, "s@") || take_prefix(text, "e@") || text.find('-') == 4) {
    TRY_ASSIGN(const int64_t ms, parse_time(text, wall_now_ms));
    return OffsetSpec{OffsetSpec::Kind::timestamp, ms};
  }
  const auto number = parse_integer(plain_number(text));
  if (!number || *number == std::numeric_limits<int64_t>::min()) {
    return Error(ErrorCode::invalid_argument,
                 "\"" + std::string(text) +
                     "\" is not an offset: use beginning, end, a number, -N (N before the end) or @TIME");
  }
  if (*number < 0) return OffsetSpec{OffsetSpec::Kind::before_end, -*number};
  return OffsetSpec{OffsetSpec::Kind::offset, *number};
}

Result<std::pair<std::string, std::string>> parse_pair(std::string_view text) {
  const size_t equals = text.find('=');
  if (equals == std::string_view::npos || equals == 0) {
    // The rest can be a secret, as in "password:...".
    const std::string start(text.substr(0, text.find_first_of("=: ")));
    return Error(ErrorCode::invalid_argument,
                 "the argument that starts with \"" + start + "\" is not of the form key=value");
  }
  return std::pair<std::string, std::string>(text.substr(0, equals), text.substr(equals + 1));
}

Result<std::pair<std::string, std::string>> parse_setting(std::string_view text) {
  TRY_ASSIGN(auto setting, parse_pair(text));
  TRY_ASSIGN(setting.second, without_unit(setting.first, setting.second));
  return setting;
}

Result<std::vector<int32_t>> parse_partitions(std::string_view text) {
  const Error wrong(ErrorCode::invalid_argument,
                    "\"" + std::string(text) + "\" is not a list of partitions such as 0,3,5-7");
  std::vector<int32_t> out;
  while (!text.empty()) {
    const std::string_view one = take_until(text, ',');
    const size_t dash = one.find('-');
    const auto first = parse_integer(one.substr(0, dash));
    const auto last = dash == std::string_view::npos ? first : parse_integer(one.substr(dash + 1));
    if (!first || !last || *first < 0 || *last < *first || *last > std::numeric_limits<int32_t>::max() ||
        static_cast<size_t>(*last - *first) >= kPartitionsMax - out.size()) {
      return Error(wrong.code, wrong.message);
    }
    for (int64_t p = *first; p <= *last; ++p) out.push_back(static_cast<int32_t>(p));
  }
  if (out.empty()) return Error(wrong.code, wrong.message);
  return out;
}

Result<std::pair<std::string, std::vector<int32_t>>> parse_topic_partitions(std::string_view text) {
  const size_t colon = text.find(':');
  if (colon == 0 || text.empty()) {
    return Error(ErrorCode::invalid_argument, "\"" + std::string(text) + "\" has no topic name");
  }
  std::pair<std::string, std::vector<int32_t>> out(std::string(text.substr(0, colon)),
                                                   std::vector<int32_t>{});
  if (colon != std::string_view::npos) {
    TRY_ASSIGN(out.second, parse_partitions(text.substr(colon + 1)));
  }
  return out;
}

Result<ReassignmentSpec> parse_reassignment(std::string_view text) {
  const auto wrong = [&text](std::string_view why) {
    return Error(ErrorCode::invalid_argument, "\"" + std::string(text) + "\": " + std::string(why) +
                                                  "; say TOPIC:PARTITION=BROKER,BROKER,...");
  };
  const size_t equals = text.find('=');
  if (equals == std::string_view::npos) return wrong("the brokers are missing");
  TRY_ASSIGN(auto where, parse_topic_partitions(text.substr(0, equals)));
  if (where.second.empty()) return wrong("the partition is missing");
  TRY_ASSIGN(std::vector<int32_t> replicas, parse_partitions(text.substr(equals + 1)));
  for (size_t i = 0; i < replicas.size(); ++i) {
    if (std::find(replicas.begin(), replicas.begin() + static_cast<std::ptrdiff_t>(i), replicas[i]) !=
        replicas.begin() + static_cast<std::ptrdiff_t>(i)) {
      return wrong("a broker is named twice");
    }
  }
  return ReassignmentSpec{std::move(where.first), std::move(where.second), std::move(replicas)};
}

Result<int16_t> parse_acks(std::string_view text) {
  if (text == "all" || text == "-1") return int16_t{-1};
  if (text == "0" || text == "1") return static_cast<int16_t>(text == "1" ? 1 : 0);
  return Error(ErrorCode::invalid_argument, "--acks must be 0, 1 or all");
}

Result<std::string> read_file_argument(const std::string& path) {
  constexpr size_t kInputBytesMax = 1 << 20;
  if (path != "-") return io::read_text_file(path);
  std::string text(kInputBytesMax + 1, '\0');
  text.resize(std::fread(text.data(), 1, text.size(), stdin));
  if (std::ferror(stdin) != 0) return Error(ErrorCode::io_error, "cannot read standard input");
  if (text.size() > kInputBytesMax) return Error(ErrorCode::limit_exceeded, "the input is larger than 1 MiB");
  return decode_text(text, "standard input");
}

}  // namespace millrace::cli
