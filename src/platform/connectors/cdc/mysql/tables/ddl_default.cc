// The server converts the literal after DEFAULT to the column's type: '5.6' is 6 in an INT, and 5 is 00:00:05 in a TIME.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "base/binary/byte_reader.h"
#include "base/strings/hex.h"
#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/connectors/cdc/mysql/tables/ddl.h"

namespace millrace::connectors::cdc::mysql {
namespace {

using MaybeText = std::optional<std::string>;
constexpr std::string_view kDecimalDigits = "0123456789";

/// Rounds half away from zero, with any number of digits.
MaybeText rounded_numeral(std::string_view text, int32_t scale) {
  const std::string lower = lower_case(trim(text));
  text = lower;
  const bool is_negative = take_prefix(text, "-");
  take_prefix(text, "+");
  std::string_view fraction = take_until(text, 'e');
  take_prefix(text, "+");
  const std::optional<int64_t> exponent = text.empty() ? 0 : parse_integer(text, -400, 400);
  std::string digits(take_until(fraction, '.'));
  digits += fraction;
  if (!exponent || digits.empty() || digits.find_first_not_of(kDecimalDigits) != std::string::npos)
    return std::nullopt;

  // Makes `digits` the number times 10^(scale + 1), with a zero in front for the carry.
  const int64_t shift = *exponent - std::ssize(fraction) + scale + 1;
  digits.resize(static_cast<size_t>(std::max<int64_t>(0, std::ssize(digits) + shift)), '0');
  digits.insert(0, static_cast<size_t>(scale) + 2, '0');
  bool carries = digits.back() >= '5';
  digits.pop_back();
  for (size_t at = digits.size(); carries; carries = digits[at] == '0') {
    --at;
    digits[at] = digits[at] == '9' ? '0' : static_cast<char>(digits[at] + 1);
  }
  const size_t first = digits.find_first_not_of('0'), point = digits.size() - static_cast<size_t>(scale);
  if (scale > 0) digits.insert(point, ".");
  return (is_negative && first != std::string::npos ? "-" : "") + digits.substr(std::min(first, point - 1));
}

MaybeText real_numeral(const ColumnDefinition& column, std::string_view text) {
  const double number = parse_real(trim(text)).value_or(NAN);
  if (!std::isfinite(number)) return std::nullopt;
  if (column.scale) return fmt::format("{:.{}f}", number, *column.scale);
  // SHOW CREATE TABLE has six digits of a FLOAT.
  return column.type->kind == ColumnKind::float32 ? fmt::format("{:.6g}", number) : fmt::format("{}", number);
}

/// The groups of digits before the fraction. One long group is cut into pairs from the right.
std::vector<int32_t> time_parts(std::string_view text, size_t pairs) {
  std::vector<int32_t> parts;
  if (text.find_first_not_of(kDecimalDigits) == std::string_view::npos) {
    int64_t number = parse_integer(text, 0, 99'999'999'999'999).value_or(-1);
    if (number < 0 || (pairs < 5 && number > 99'999'999)) return {};
    for (size_t i = 0; i < pairs; ++i, number /= 100)
      parts.insert(parts.begin(), static_cast<int32_t>(number % 100));
    parts.insert(parts.begin(), static_cast<int32_t>(number));
    return parts;
  }
  while (!text.empty()) {
    const size_t size = std::min(text.size(), text.find_first_not_of(kDecimalDigits));
    const std::optional<int32_t> part = parse_integer<int32_t>(text.substr(0, size), 0, 9999);
    if (!part || parts.size() == 6) return {};
    parts.push_back(*part);
    text.remove_prefix(std::min(text.size(), size + 1));
  }
  return parts;
}

MaybeText temporal_text(const ColumnDefinition& column, std::string_view text, bool rounds) {
  text = trim(text);
  const bool is_negative = take_prefix(text, "-");
  std::string fraction;
  if (const size_t point = text.rfind('.'); point != std::string_view::npos && point == text.find('.')) {
    fraction = text.substr(point + 1);
    text = text.substr(0, point);
  }
  const int32_t digits = column.length.value_or(0);
  if (!rounds) fraction.resize(static_cast<size_t>(digits), '0');
  const MaybeText part_of_second = rounded_numeral("0." + fraction, digits);
  if (!part_of_second) return std::nullopt;
  const int32_t carry = (*part_of_second)[0] - '0';
  const auto clock = [&](int32_t seconds) {
    return fmt::format("{:02}:{:02}:{:02}{}", seconds / 3600, seconds / 60 % 60, seconds % 60,
                       part_of_second->substr(1));
  };

  if (column.type->kind == ColumnKind::time) {
    std::vector<int32_t> parts = time_parts(text, 2);
    if (!text.contains(' ')) parts.insert(parts.begin(), 0);  // days
    if (parts.size() < 2 || parts.size() > 4) return std::nullopt;
    parts.resize(4);
    return (is_negative ? "-" : "") +
           clock(((parts[0] * 24 + parts[1]) * 60 + parts[2]) * 60 + parts[3] + carry);
  }
  const bool is_packed = text.find_first_not_of(kDecimalDigits) == std::string_view::npos;
  std::vector<int32_t> parts = time_parts(text, text.size() > 8 ? 5 : 2);
  if (parts.size() < 3) return std::nullopt;
  parts.resize(6);
  const bool has_short_year =
      is_packed ? text.size() != 8 && text.size() != 14 : text.find_first_not_of(kDecimalDigits) == 2;
  if (has_short_year && parts[1] != 0) parts[0] += parts[0] < 70 ? 2000 : 1900;
  const std::string date = fmt::format("{:04}-{:02}-{:02}", parts[0], parts[1], parts[2]);
  if (column.type->kind == ColumnKind::date) return date;
  const int32_t seconds = (parts[3] * 60 + parts[4]) * 60 + parts[5] + carry;
  return seconds < 86'400 ? MaybeText(date + " " + clock(seconds)) : std::nullopt;
}

MaybeText labels_text(const ColumnDefinition& column, const ColumnDefault& literal) {
  const auto index_of = [&](std::string_view text) {
    text = text.substr(0, text.find_last_not_of(' ') + 1);
    auto found = std::ranges::find(column.labels, text);
    if (found == column.labels.end())
      found = std::ranges::find_if(column.labels,
                                   [&](const std::string& label) { return same_name(label, text); });
    return static_cast<size_t>(found - column.labels.begin());
  };
  std::vector<bool> chosen(column.labels.size() + 1);
  if (column.type->kind == ColumnKind::enumeration) {
    chosen[index_of(literal.value)] = true;
  } else {
    for (std::string_view rest = literal.value; !rest.empty();)
      chosen[index_of(take_until(rest, ','))] = true;
  }
  if (chosen.back()) return std::nullopt;
  std::vector<std::string_view> labels;
  for (size_t i = 0; i < column.labels.size(); ++i) {
    if (chosen[i]) labels.push_back(column.labels[i]);
  }
  return fmt::format("{}", fmt::join(labels, ","));
}

MaybeText uuid_text(std::string text) {
  std::erase(text, '-');
  if (text.size() != 32 || !bytes_of_hex(text)) return std::nullopt;
  for (const size_t at : {20u, 16u, 12u, 8u}) text.insert(at, "-");
  return lower_case(text);
}

}  // namespace

Result<ColumnDefault> stored_default(const ColumnDefinition& column, ColumnDefault literal,
                                     const DdlEnvironment& environment) {
  using Kind = ColumnDefault::Kind;
  const auto made = [](Kind kind, MaybeText value) {
    return value && (kind == Kind::bytes || is_utf8(as_bytes(*value)))
               ? ColumnDefault{kind, std::move(*value)}
               : ColumnDefault{Kind::expression};
  };
  if (literal.kind == Kind::none || literal.kind == Kind::now || literal.kind == Kind::expression)
    return literal;
  const ColumnKind kind = column.type->kind;
  if (literal.kind == Kind::bytes && !column.charset.empty()) {
    TRY_ASSIGN(literal.value, environment.to_utf8(column.charset, literal.value));
  } else if ((literal.kind == Kind::bytes && kind <= ColumnKind::year) ||
             (literal.kind == Kind::text && kind == ColumnKind::bit)) {
    literal = {Kind::number, std::to_string(big_endian(as_bytes(literal.value)))};
  } else if (literal.kind == Kind::number && column.is_string()) {
    const size_t point = literal.value.find('.');
    const size_t scale = point == std::string::npos ? 0 : literal.value.size() - point - 1;
    if (scale > 38 || literal.value.find_first_of("eE") != std::string::npos)
      return made(Kind::text, std::nullopt);
    literal.value = rounded_numeral(literal.value, static_cast<int32_t>(scale)).value_or("");
  }

  std::string& value = literal.value;
  switch (kind) {
    case ColumnKind::integer:
    case ColumnKind::bit:
      return made(Kind::number, rounded_numeral(value, 0));
    case ColumnKind::decimal:
      return made(Kind::number, rounded_numeral(value, column.scale.value_or(0)));
    case ColumnKind::float32:
    case ColumnKind::float64:
      return made(Kind::number, real_numeral(column, value));
    case ColumnKind::year: {
      const std::optional<int64_t> year = parse_integer(rounded_numeral(value, 0).value_or(""), 0, 2155);
      if (!year) break;
      const bool is_zero = *year == 0 && (literal.kind == Kind::number || value.size() == 4);
      if (is_zero || *year > 99) return made(Kind::number, std::to_string(*year));
      const int64_t century = *year < 70 ? 2000 : 1900;
      return made(Kind::number, std::to_string(century + *year));
    }
    case ColumnKind::date:
    case ColumnKind::time:
    case ColumnKind::datetime:
    case ColumnKind::timestamp: {
      MaybeText text = temporal_text(column, value, !environment.dialect.server.is_mariadb);
      if (text && kind == ColumnKind::timestamp && environment.to_utc && !text->starts_with("0000")) {
        TRY_ASSIGN(const std::string utc, environment.to_utc(*text));
        text = temporal_text(column, utc, false);
      }
      return made(Kind::text, text);
    }
    case ColumnKind::text:
      if (column.is("char")) value.erase(value.find_last_not_of(' ') + 1);
      return made(Kind::text, value);
    case ColumnKind::binary:
      if (column.is("binary")) value.resize(static_cast<size_t>(column.length.value_or(1)), '\0');
      return made(Kind::bytes, value);
    case ColumnKind::enumeration:
    case ColumnKind::set:
      return made(Kind::text, labels_text(column, literal));
    case ColumnKind::uuid:
      return made(Kind::text, uuid_text(value));
    case ColumnKind::inet4:
    case ColumnKind::inet6:
      if (literal.kind == Kind::text) return made(Kind::text, lower_case(value));
      break;
    case ColumnKind::json:
    case ColumnKind::geometry:
    case ColumnKind::vector:
      break;
  }
  return ColumnDefault{Kind::expression};
}

}  // namespace millrace::connectors::cdc::mysql
