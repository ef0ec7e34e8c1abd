// Compiling patterns, and formatting. Parsing is in time_parsing.cc.
#include "platform/sql/functions/time_pattern.h"

#include <fmt/core.h>

#include <charconv>
#include <span>

#include "base/floor_division.h"
#include "base/strings/text.h"
#include "platform/serde/time/date_elements.h"
#include "platform/sql/expression/temporal.h"

namespace millrace::sql {
namespace {

constexpr size_t kTimePatternBytesMax = 256;
constexpr size_t kFieldDigitsMax = 19;

// Short numbers have one letter for any width and two for exactly two digits; from three on they are names.
enum class LetterForm : uint8_t { short_number, name, year, unsigned_number, signed_number, fraction };

struct PatternLetter {
  char letter;
  TimeField field;
  LetterForm form;
  uint8_t count_max;
};

constexpr PatternLetter kPatternLetters[] = {
    {'G', TimeField::era, LetterForm::name, 5},
    {'u', TimeField::year, LetterForm::year, kFieldDigitsMax},
    {'y', TimeField::year_of_era, LetterForm::year, kFieldDigitsMax},
    {'Y', TimeField::week_based_year, LetterForm::year, kFieldDigitsMax},
    {'Q', TimeField::quarter, LetterForm::short_number, 5},
    {'q', TimeField::quarter, LetterForm::short_number, 5},
    {'M', TimeField::month, LetterForm::short_number, 5},
    {'L', TimeField::month, LetterForm::short_number, 5},
    {'w', TimeField::week_of_year, LetterForm::unsigned_number, 2},
    {'W', TimeField::week_of_month, LetterForm::unsigned_number, 1},
    {'F', TimeField::weekday_in_month, LetterForm::short_number, 1},
    {'D', TimeField::day_of_year, LetterForm::unsigned_number, 3},
    {'d', TimeField::day_of_month, LetterForm::short_number, 2},
    {'E', TimeField::day_of_week, LetterForm::name, 5},
    {'e', TimeField::day_of_week, LetterForm::short_number, 5},
    {'c', TimeField::day_of_week, LetterForm::short_number, 5},
    {'g', TimeField::modified_julian_day, LetterForm::signed_number, kFieldDigitsMax},
    {'a', TimeField::half_day, LetterForm::name, 1},
    {'H', TimeField::hour, LetterForm::short_number, 2},
    {'k', TimeField::clock_hour, LetterForm::short_number, 2},
    {'K', TimeField::hour_of_half_day, LetterForm::short_number, 2},
    {'h', TimeField::clock_hour_of_half_day, LetterForm::short_number, 2},
    {'m', TimeField::minute, LetterForm::short_number, 2},
    {'s', TimeField::second, LetterForm::short_number, 2},
    {'S', TimeField::nano_of_second, LetterForm::fraction, 9},
    {'n', TimeField::nano_of_second, LetterForm::unsigned_number, kFieldDigitsMax},
    {'A', TimeField::milli_of_day, LetterForm::unsigned_number, kFieldDigitsMax},
    {'N', TimeField::nano_of_day, LetterForm::unsigned_number, kFieldDigitsMax},
};

// The widths and signs for each count of letters are those of Java's DateTimeFormatter, whose patterns ksqlDB
// uses.
PatternElement field_element(const PatternLetter& entry, size_t count) {
  using enum PatternElement::Kind;
  using enum PatternElement::Sign;
  switch (entry.form) {
    case LetterForm::short_number:
      if (count > 2) return {name, entry.field, count};
      if (count == 2 || entry.field == TimeField::day_of_week) return {number, entry.field, count, count};
      break;
    case LetterForm::year:
      if (count == 2) return {short_year, entry.field, count, count};
      if (count >= 4) return {number, entry.field, count, kFieldDigitsMax, if_negative_or_wide};
      break;
    case LetterForm::name:
      return {name, entry.field, count};
    case LetterForm::unsigned_number:
      if (count == 1 && entry.field == TimeField::day_of_year) break;
      return {number, entry.field, count, entry.count_max};
    case LetterForm::fraction:
      return {fraction, entry.field, count, count};
    case LetterForm::signed_number:
      break;
  }
  return {number, entry.field, count, kFieldDigitsMax, if_negative};
}

std::optional<PatternElement> element_of(char letter, size_t count) {
  using enum PatternElement::Kind;
  if (letter == 'c' && count == 2) return std::nullopt;
  for (const PatternLetter& entry : kPatternLetters) {
    if (entry.letter == letter && count <= entry.count_max) return field_element(entry, count);
  }
  if (letter == 'V' && count == 2) return PatternElement{zone_id};
  if (letter == 'z' && count <= 3) return PatternElement{zone_name};
  // Z to ZZZ are +HHMM, ZZZZ is the form with GMT, and ZZZZZ is +HH:MM with Z for zero.
  if (letter == 'Z') return count <= 3 ? element_of('x', 2) : element_of(count == 4 ? 'O' : 'X', count);
  if (letter == 'O' && count == 1)
    return PatternElement{.kind = offset, .text = "GMT", .style = {1, 3, true, true}};
  if (letter == 'O' && count == 4) return PatternElement{.kind = offset, .text = "GMT"};
  if ((letter != 'X' && letter != 'x') || count > 5) return std::nullopt;
  constexpr OffsetStyle kStyles[] = {{1, 2, false}, {2, 2, false}, {2, 2, true}, {2, 3, false}, {2, 3, true}};
  return PatternElement{.kind = offset, .text = letter == 'X' ? "Z" : "", .style = kStyles[count - 1]};
}

class PatternCompiler {
 public:
  PatternCompiler(std::string_view pattern, std::vector<PatternElement>& out) : rest_(pattern), out_(out) {}

  Status compile() {
    if (rest_.size() > kTimePatternBytesMax)
      return refuse(fmt::format("is longer than {} bytes", kTimePatternBytesMax));
    TRY(section());
    return rest_.empty() ? Status() : refuse("has a ] without a [");
  }

 private:
  static Error refuse(std::string_view what) {
    return {ErrorCode::invalid_argument, fmt::format("the time pattern {}", what)};
  }

  bool at_letter() const { return !rest_.empty() && (rest_[0] | 0x20) >= 'a' && (rest_[0] | 0x20) <= 'z'; }

  size_t take_run(char letter) {
    const size_t count = std::min(rest_.find_first_not_of(letter), rest_.size());
    rest_.remove_prefix(count);
    return count;
  }

  Status section() {
    first_number_.reset();
    while (!rest_.empty() && rest_[0] != ']') {
      if (at_letter()) {
        TRY(letters());
        continue;
      }
      TRY(take_prefix(rest_, "[") ? optional_section() : literal());
      first_number_.reset();
    }
    return {};
  }

  Status optional_section() {
    const size_t start = out_.size();
    out_.push_back({PatternElement::Kind::optional});
    TRY(section());
    // As in Java, a section that is still open ends with the pattern.
    take_prefix(rest_, "]");
    out_[start].children = out_.size() - start - 1;
    return {};
  }

  Status literal() {
    std::string& text = out_.emplace_back().text;
    const char first = rest_[0];
    rest_.remove_prefix(1);
    if (first == '{' || first == '}' || first == '#')
      return refuse(fmt::format("needs quotes around {}", first));
    while (first == '\'') {
      if (!rest_.contains('\'')) return refuse("has a quote that is not closed");
      text += take_until(rest_, '\'');
      if (!take_prefix(rest_, "'")) break;
      text += '\'';
    }
    // Any other character stands for itself, and two quotes in a row for one quote.
    if (text.empty()) text += first;
    return {};
  }

  Status letters() {
    const size_t padding = take_run('p');
    if (!at_letter()) return refuse("needs a field after the padding letter p");
    const char letter = rest_[0];
    const size_t count = take_run(letter);
    std::optional<PatternElement> element = element_of(letter, count);
    if (!element) {
      return refuse(fmt::format("has no field {0}. For literal text in an SQL string write ''{0}''",
                                std::string(count, letter)));
    }
    element->padding = padding;
    // Java's "adjacent value parsing": in yyyyMMdd the year has no fixed width, so it must leave the digits
    // of the fixed-width numbers that follow it.
    if (element->digits_max == 0 || padding > 0) {
      first_number_.reset();
    } else if (first_number_ && element->letters == element->digits_max) {
      out_[*first_number_].digits_after += element->digits_max;
    } else {
      first_number_ = out_.size();
    }
    out_.push_back(std::move(*element));
    return {};
  }

  std::string_view rest_;
  std::vector<PatternElement>& out_;
  std::optional<size_t> first_number_;  // of the current run of numbers
};

struct TimeWriter {
  std::string& out;
  LocalTime time;
  bool has_date = true;
  bool has_time = true;
  const TimeZone* zone = nullptr;
  int32_t zone_offset = 0;

  Status write(std::span<const PatternElement> elements, bool optional = false) const {
    const size_t section_start = out.size();
    for (size_t i = 0; i < elements.size(); i += 1 + elements[i].children) {
      const PatternElement& element = elements[i];
      if (element.children > 0) TRY(write(elements.subspan(i + 1, element.children), true));
      // An optional section is left out as a whole if the value lacks one of its fields.
      if (!available(element)) {
        out.resize(section_start);
        if (optional) return {};
        return Error(
            ErrorCode::invalid_argument,
            fmt::format("the pattern has a field that a {} does not have", has_date ? "DATE" : "TIME"));
      }
      const size_t start = out.size();
      append(element);
      if (element.padding == 0) continue;
      if (out.size() - start > element.padding)
        return Error(ErrorCode::invalid_argument, "a field is wider than its padding");
      out.insert(start, element.padding - (out.size() - start), ' ');
    }
    return {};
  }

  bool available(const PatternElement& element) const {
    if (element.kind >= PatternElement::Kind::offset) return zone != nullptr;
    return element.kind < PatternElement::Kind::number ||
           (is_date_field(element.field) ? has_date : has_time);
  }

  void append(const PatternElement& element) const {
    using enum PatternElement::Kind;
    switch (element.kind) {
      case literal:
      case optional:
        out += element.text;
        break;
      case number:
        append_number(time.get(element.field), element.letters, element.sign);
        break;
      case short_year:
        append_number(std::abs(time.get(element.field)) % 100, 2, element.sign);
        break;
      case fraction:
        append_number(time.nanos, 9, element.sign);
        out.resize(out.size() - 9 + element.letters);
        break;
      case name:
        out += element.name_of(time.get(element.field));
        break;
      case offset:
        // "GMT" is a prefix of every offset. "Z" replaces an offset of zero.
        if (zone_offset == 0 || element.text == "GMT") out += element.text;
        if (zone_offset != 0 || element.text.empty()) append_offset(zone_offset, element.style, out);
        break;
      case zone_id:
        out += zone->id();
        break;
      case zone_name:
        out += zone->abbreviation_at(time.seconds() - zone_offset);
        break;
    }
  }

  void append_number(int64_t value, size_t width, PatternElement::Sign sign) const {
    char digits[kFieldDigitsMax + 1];
    const auto size =
        static_cast<size_t>(std::to_chars(digits, std::end(digits), std::abs(value)).ptr - digits);
    if (value < 0) out += '-';
    if (value > 0 && size > width && sign == PatternElement::Sign::if_negative_or_wide) out += '+';
    if (size < width) out.append(width - size, '0');
    out.append(digits, size);
  }
};

}  // namespace

std::string_view PatternElement::name_of(int64_t value) const {
  static constexpr char kQuarters[][12] = {"1st quarter", "2nd quarter", "3rd quarter", "4th quarter"};
  static constexpr char kShortQuarters[][3] = {"Q1", "Q2", "Q3", "Q4"};
  static constexpr char kEras[][14] = {"Before Christ", "Anno Domini"};
  const auto pick = [&](const auto& names, int64_t first) {
    if (value < first || value - first >= std::ssize(names)) return std::string_view();
    const std::string_view full = names[value - first];
    // Four letters give the full name, five its first character, and fewer its first three.
    return letters == 4 ? full : full.substr(0, letters == 5 ? 1 : 3);
  };
  switch (field) {
    case TimeField::month:
      return pick(serde::kMonthNames, 1);
    case TimeField::day_of_week:
      return pick(serde::kDayNames, 1);
    case TimeField::quarter:
      return letters > 3 ? pick(kQuarters, 1) : pick(kShortQuarters, 1);
    case TimeField::era:
      return letters > 3 ? pick(kEras, 0) : pick(serde::kEraNames, 0);
    default:
      return pick(serde::kHalfDayNames, 0);
  }
}

Result<TimePattern> TimePattern::compile(std::string_view pattern) {
  TimePattern compiled;
  TRY(PatternCompiler(pattern, compiled.elements_).compile());
  return compiled;
}

Status TimePattern::format_timestamp(int64_t unix_ms, const TimeZone& zone, std::string& out) const {
  const int32_t offset = zone.offset_at(floor_div(unix_ms, 1000));
  return TimeWriter{.out = out, .time = LocalTime::of(unix_ms, offset), .zone = &zone, .zone_offset = offset}
      .write(elements_);
}

Status TimePattern::format_date(int32_t days, std::string& out) const {
  return TimeWriter{.out = out, .time = LocalTime::of(days * kDayMs), .has_time = false}.write(elements_);
}

Status TimePattern::format_time(int64_t ms_of_day, std::string& out) const {
  return TimeWriter{.out = out, .time = LocalTime::of(ms_of_day), .has_date = false}.write(elements_);
}

}  // namespace millrace::sql
