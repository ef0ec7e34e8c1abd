#include "platform/serde/protobuf/json_well_known.h"

#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver_util.h>

#include "base/strings/text.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/protobuf/datum.h"
#include "platform/serde/time/iso_time.h"

namespace millrace::serde::protobuf {
namespace {

constexpr const char* kTypeHost = "type.googleapis.com";

// Calls one of libprotobuf's JSON converters as convert(resolver, type URL).
template <class Convert>
Status run_converter(const pb::Descriptor& type, Convert convert) try {
  const pb::LogSilencer silence;
  const std::unique_ptr<pb::util::TypeResolver> resolver(
      pb::util::NewTypeResolverForDescriptorPool(kTypeHost, type.file()->pool()));
  const pb::util::Status status = convert(resolver.get(), kTypeHost + ('/' + type.full_name()));
  if (status.ok()) return {};
  std::string_view why(status.message().data(), status.message().size());
  take_prefix(why, ": ");
  return bad_datum(take_until(why, '\n'));
} catch (const pb::FatalException& failure) {
  return bad_datum(failure.message());
}

bool fits_timestamp(Time time) {
  constexpr int64_t kFirstSecond = -62'135'596'800;  // of the year 1
  constexpr int64_t kLastSecond = 253'402'300'799;   // of the year 9999
  return time.seconds >= kFirstSecond && time.seconds <= kLastSecond && time.nanos >= 0 &&
         time.nanos < kSecondNanos;
}

constexpr int64_t kDurationSecondsMax = 315'576'000'000;

int fraction_digits(int64_t nanos) {
  int digits = 9;
  for (; digits > 0 && nanos % 1000 == 0; nanos /= 1000) digits -= 3;
  return digits;
}

}  // namespace

Status well_known_to_json(const pb::Descriptor& type, ByteView data, std::string& out) {
  pb::util::JsonPrintOptions options;
  options.always_print_primitive_fields = true;
  std::string json;
  TRY(run_converter(type, [&](pb::util::TypeResolver* resolver, const std::string& url) {
    return pb::util::BinaryToJsonString(resolver, url, std::string(as_text(data)), &json, options);
  }));
  if (json.empty()) return bad_datum("the message cannot be represented in JSON");
  out += json;
  return {};
}

Status well_known_from_json(const pb::Descriptor& type, Value json, Bytes& out) {
  std::string text;
  std::string binary;
  TRY(append_json(json, text));
  TRY(run_converter(type, [&](pb::util::TypeResolver* resolver, const std::string& url) {
    return pb::util::JsonToBinaryString(resolver, url, text, &binary);
  }));
  out.insert(out.end(), binary.begin(), binary.end());
  return {};
}

bool append_timestamp_json(Time time, std::string& out) {
  if (!fits_timestamp(time)) return false;
  out += TimeText().add('"').timestamp(time, fraction_digits(time.nanos)).add('Z').add('"').view();
  return true;
}

std::optional<Time> usual_timestamp(std::string_view text) {
  const auto has_shape = [](std::string_view part, std::string_view shape) {
    return std::ranges::equal(
        part, shape, [](char c, char wanted) { return wanted == '0' ? c >= '0' && c <= '9' : c == wanted; });
  };
  constexpr std::string_view kLocal = "0000-00-00T00:00:00";
  if (!has_shape(text.substr(0, kLocal.size()), kLocal) || text.starts_with("0000") ||
      text.substr(11, 2) > "23")
    return std::nullopt;
  const std::string_view zone =
      text.substr(std::min(text.find_first_not_of(".0123456789", kLocal.size()), text.size()));
  if (zone != "Z" && !has_shape(zone, "+00:00") && !has_shape(zone, "-00:00")) return std::nullopt;
  const std::optional<ParsedTime> parsed = parse_timestamp(text);
  return parsed && fits_timestamp(parsed->time) ? std::optional(parsed->time) : std::nullopt;
}

bool append_duration_json(Time length, std::string& out) {
  const bool is_negative = length.seconds < 0 || length.nanos < 0;
  if (length.seconds < -kDurationSecondsMax || length.seconds > kDurationSecondsMax ||
      std::abs(length.nanos) >= kSecondNanos || (is_negative && (length.seconds > 0 || length.nanos > 0)))
    return false;
  out += is_negative ? "\"-" : "\"";
  out += TimeText().number(std::abs(length.seconds), 1).view();
  if (const auto digits = static_cast<size_t>(fraction_digits(length.nanos)); digits > 0)
    out += TimeText().add('.').number(std::abs(length.nanos), 9).view().substr(0, 1 + digits);
  out += "s\"";
  return true;
}

std::optional<Time> usual_duration(std::string_view text) {
  if (!text.ends_with('s')) return std::nullopt;
  text.remove_suffix(1);
  const int64_t sign = take_prefix(text, "-") ? -1 : 1;
  const size_t point = text.find('.');
  const std::string_view fraction = point == text.npos ? "0" : text.substr(point + 1);
  const auto seconds = parse_integer<uint64_t>(text.substr(0, point), 0, kDurationSecondsMax);
  auto nanos = parse_integer<uint32_t>(fraction);
  if (!seconds || !nanos || fraction.size() > 9) return std::nullopt;
  for (size_t digits = fraction.size(); digits < 9; ++digits) *nanos *= 10;
  return Time{sign * static_cast<int64_t>(*seconds), sign * *nanos};
}

}  // namespace millrace::serde::protobuf
