#include "platform/serde/json_schema/formats.h"

#include <fmt/format.h>
#include <re2/re2.h>

namespace millrace::serde::json_schema {
namespace {

constexpr int64_t kOneRegexBytesMax = 8 << 20;

struct StringFormat {
  std::string_view name;
  Draft since;
  std::shared_ptr<const RE2> expression;
};

std::vector<StringFormat> string_formats() {
  const std::string day = R"(\d{4}-(0[1-9]|1[0-2])-(0[1-9]|[12]\d|3[01]))";
  const std::string time =
      R"((([01]\d|2[0-3]):[0-5]\d:[0-5]\d|24:00:00)(\.\d{1,9})?(Z|[+-](0\d|1[0-8]):[0-5]\d))";
  const std::string leap_year = R"((\d\d(0[48]|[2468][048]|[13579][26])|([02468][048]|[13579][26])00))";
  const std::string date = fmt::format(
      R"(\d{{4}}-((0[1-9]|1[0-2])-(0[1-9]|1\d|2[0-8])|(0[13-9]|1[0-2])-(29|30)|(0[13578]|1[02])-31)|{}-02-29)",
      leap_year);
  const std::string byte = R"((25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d))";
  const std::string ipv4 = fmt::format(R"({0}(\.{0}){{3}})", byte);
  std::string ipv6 =
      fmt::format("([[:xdigit:]]{{1,4}}:){{6}}([[:xdigit:]]{{1,4}}:[[:xdigit:]]{{1,4}}|{})", ipv4);
  for (int before = 0; before <= 7; ++before) {
    const std::string group = "[[:xdigit:]]{1,4}";
    ipv6 += before == 0 ? "|::" : fmt::format("|({}:){{{}}}:", group, before);
    if (before <= 6) ipv6 += fmt::format("(({0}:){{0,{1}}}{0}", group, 6 - before);
    if (before <= 5) ipv6 += fmt::format("|({}:){{0,{}}}{}", group, 5 - before, ipv4);
    if (before <= 6) ipv6 += ")?";
  }
  const std::string letter = R"([A-Za-z\x{80}-\x{10ffff}])", sign = R"([0-9A-Za-z\x{80}-\x{10ffff}])";
  const std::string label_end = fmt::format("(-*{})*", sign);
  const std::string label = sign + label_end, last_label = letter + label_end;
  const std::string atom = R"(([^\s\x00-\x1f\x7f()<>@,;:\\".\[\]]|\\.)+)";
  const std::string uri_part = R"(([^\x00-\x20\x7f"<>\\^`{|}%#]|%[[:xdigit:]]{2}))";
  const std::string fragment = fmt::format("(#{}*)?", uri_part);
  const std::string pointer = "(/([^/~]|~[01])*)*";
  const auto entry = [](std::string_view name, Draft since, const std::string& expression) {
    return StringFormat{name, since, std::make_shared<const RE2>(expression)};
  };
  return {
      entry("date-time", Draft::v4, day + 'T' + time),
      entry("email", Draft::v4,
            fmt::format(R"(({0}|"([^"\\]|\\.)*")(\.{0})*@(({1}\.)+{2}{3}|\[{4}\]))", atom, label, letter,
                        label, ipv4)),
      entry("hostname", Draft::v4, fmt::format(R"(({}\.)*{})", label, last_label)),
      entry("ipv4", Draft::v4, ipv4),
      entry("ipv6", Draft::v4, ipv6),
      entry("uri", Draft::v6, fmt::format("[A-Za-z][A-Za-z0-9+.-]*:{}+{}", uri_part, fragment)),
      entry("uri", Draft::v4, uri_part + '*' + fragment),
      entry("uri-reference", Draft::v6, uri_part + '*' + fragment),
      entry("uri-template", Draft::v6, R"(([^{}]|\{[^{}]+\})*)"),
      entry("json-pointer", Draft::v6, pointer),
      entry("relative-json-pointer", Draft::v7, fmt::format(R"((0|[1-9]\d*)(#|{}))", pointer)),
      entry("date", Draft::v7, date),
      entry("time", Draft::v7, time),
  };
}

}  // namespace

bool has_format(std::string_view text, std::string_view format, Draft draft, int64_t& regex_bytes_left) {
  if (format.empty() || draft > Draft::v7) return true;
  static const std::vector<StringFormat> kFormats = string_formats();
  for (const StringFormat& known : kFormats) {
    if (known.name == format && draft >= known.since)
      return RE2::FullMatch(re2::StringPiece(text.data(), text.size()), *known.expression);
  }
  if (format != "regex" || draft != Draft::v7) return true;
  int64_t bytes_left = kOneRegexBytesMax;
  const bool valid = Pattern::compile(text, bytes_left).code() != ErrorCode::parse_error;
  regex_bytes_left -= kOneRegexBytesMax - bytes_left;
  return valid;
}

}  // namespace millrace::serde::json_schema
