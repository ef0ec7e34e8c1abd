#include "platform/sql/functions/date_pattern.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "base/floor_division.h"
#include "base/strings/text.h"
#include "platform/sql/expression/temporal.h"
#include "platform/sql/functions/time_pattern.h"

namespace millrace::sql {
namespace {

constexpr size_t kDatePatternBytesMax = 256;

Error date_error(std::string message) {
  return {ErrorCode::invalid_argument, std::move(message)};
}

/// Days since 1970 of the first day of a month. The thirteenth is the next January.
int64_t start_of_month(int64_t year, int64_t month) {
  return cctz::civil_day(year, month) - cctz::civil_day();
}

/// The first day from `day` on that is the weekday; 1 is Sunday.
int64_t next_weekday(int64_t day, int64_t weekday) {
  return day + floor_mod(weekday - 1 - (day + 4), 7);
}

/// The fields are named by their letters. As in java.util.Calendar, the last ones that name a day decide.
class DateReader {
 public:
  DateReader(std::string_view text, int64_t first_year) : rest_(text), first_year_(first_year) {}

  size_t unread() const { return rest_.size(); }

  /// `fixed` if another number follows directly.
  bool read(const serde::DateElement& element, bool fixed) {
    if (element.is_number()) return read_number(element, fixed);
    switch (element.letter) {
      case 0:
        return take_prefix(rest_, element.text);
      case 'G':
        return read_name('G', TimeField::era);
      case 'E':
        return read_name('E', TimeField::day_of_week);
      case 'a':
        return read_name('a', TimeField::half_day);
      case 'M':
      case 'L':
        return read_name('M', TimeField::month);
      default:
        return read_offset(element);
    }
  }

  Result<int64_t> days() const {
    const int64_t hours =
        order('H') >= std::max(order('K'), order('a')) ? get('H') : get('K') + 12 * get('a');
    const int64_t ms = ((hours * 60 + get('m')) * 60 + get('s') - get('Z')) * 1000 + get('S');
    if (ms != 0) return date_error("the text has a time of day: use PARSE_TIMESTAMP");
    const int64_t year = get('G', 1) == 1 ? get('y', 1970) : 1 - get('y', 1970);
    const int64_t found = day(year);
    if (!std::in_range<int32_t>(found)) return date_error("the year is out of range");
    if (!agrees(found, year)) return date_error("there is no such day");
    return found;
  }

 private:
  struct Field {
    int64_t value = 0;
    size_t order = 0;  // 0 if the text lacks it
  };

  size_t order(char letter) const { return fields_[static_cast<size_t>(letter - 'A')].order; }
  int64_t get(char letter, int64_t otherwise = 0) const {
    return order(letter) > 0 ? fields_[static_cast<size_t>(letter - 'A')].value : otherwise;
  }
  bool set(char letter, int64_t value) {
    fields_[static_cast<size_t>(letter - 'A')] = {value, ++count_};
    return true;
  }

  /// A field that is out of range has carried into another, as the 31st of April does into May.
  bool agrees(int64_t found, int64_t year) const {
    const cctz::civil_day date = cctz::civil_day() + found;
    const auto is = [&](char letter, int64_t value) { return get(letter, value) == value; };
    // The first and the last week of a year have days of another.
    const bool in_year = deciding_letter() == 'w'
                             ? (cctz::civil_day() + next_weekday(found, 7)).year() == year
                             : date.year() == year;
    return in_year && is('M', date.month()) && is('d', date.day()) && is('D', cctz::get_yearday(date)) &&
           next_weekday(found, get('E', floor_mod(found + 4, 7) + 1)) == found;
  }

  int64_t day(int64_t year) const {
    const int64_t january = start_of_month(year, 1), first = start_of_month(year, get('M', 1));
    const char rule = deciding_letter();
    const int64_t weekday = get('E', 1);
    if (rule == 'd') return first + get('d', 1) - 1;
    if (rule == 'D') return january + get('D') - 1;
    if (rule == 'F') return next_weekday(first + 7 * (get('F', 1) - 1), weekday);
    // Week 1 contains the first day of the year or month.
    return next_weekday(next_weekday((rule == 'w' ? january : first) - 6, 1), weekday) + 7 * (get(rule) - 1);
  }

  char deciding_letter() const {
    char best = 'd';
    size_t latest = 0;
    for (const char letter : std::string_view("dWFDw")) {
      const bool needs_weekday = letter != 'd' && letter != 'D';
      if (order(letter) == 0 || (needs_weekday && order('E') == 0)) continue;
      const size_t completed = std::max(order(letter), needs_weekday ? order('E') : 0);
      if (completed > latest || (completed == latest && order(letter) > order(best))) best = letter;
      latest = std::max(latest, completed);
    }
    if (latest > 0) return best;
    for (const char letter : std::string_view("WFw")) {
      if (order(letter) > order(best)) best = letter;
    }
    return best == 'd' && order('E') > 0 ? 'F' : best;
  }

  bool read_number(const serde::DateElement& element, bool fixed) {
    if (!fixed) rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t\n\v\f\r"), rest_.size()));
    const std::string_view field = fixed ? rest_.substr(0, element.count) : rest_;
    const std::string_view digits = field.substr(0, field.find_first_not_of("0123456789"));
    const std::optional<int32_t> number = parse_integer<int32_t>(digits);
    if (!number) return false;
    rest_.remove_prefix(digits.size());
    switch (element.letter) {
      case 'y':
      case 'Y':
        return set('y', element.count > 2 || *number >= 100
                            ? *number
                            : first_year_ + floor_mod(*number - first_year_, 100));
      case 'L':
        return set('M', *number);
      case 'u':
        return set('E', int64_t{*number} % 7 + 1);
      case 'k':
        return set('H', *number == 24 ? 0 : *number);
      case 'h':
        return set('K', *number == 12 ? 0 : *number);
      default:
        return set(element.letter, *number);
    }
  }

  /// The long or the short name, in any case.
  bool read_name(char letter, TimeField field) {
    const std::string start = lower_case(rest_.substr(0, sizeof("September")));
    for (const size_t letters : {size_t{4}, size_t{3}}) {
      for (int64_t value = 0; value <= 12; ++value) {
        const std::string name =
            lower_case(PatternElement{.field = field, .letters = letters}.name_of(value));
        if (name.empty() || !start.starts_with(name)) continue;
        rest_.remove_prefix(name.size());
        return set(letter, value);
      }
    }
    return false;
  }

  bool read_offset(const serde::DateElement& element) {
    const bool iso = element.letter == 'X' || (element.letter == 'Z' && element.count == 2);
    if (iso && take_prefix(rest_, "Z")) return set('Z', 0);
    const bool named = !iso && (take_prefix(rest_, "GMT") || take_prefix(rest_, "UTC"));
    const bool colon = named || (iso && element.count == (element.letter == 'X' ? 3 : 2));
    const uint8_t parts = iso && element.count == 1 ? 1 : 2;
    const std::optional<int32_t> offset = take_offset(rest_, {parts, parts, colon, named});
    return (offset || named) && set('Z', offset.value_or(0));
  }

  std::string_view rest_;
  const int64_t first_year_;  // of those with two digits
  std::array<Field, 'z' - 'A' + 1> fields_{};
  size_t count_ = 0;
};

}  // namespace

Result<DatePattern> DatePattern::compile(std::string_view pattern) {
  if (pattern.size() > kDatePatternBytesMax)
    return date_error(fmt::format("the time pattern is longer than {} bytes", kDatePatternBytesMax));
  DatePattern compiled;
  TRY_ASSIGN(compiled.elements_, serde::parse_date_pattern(pattern, serde::kSimpleDateFormatLetters, "''"));
  return compiled;
}

Result<int64_t> DatePattern::parse(std::string_view text, std::chrono::system_clock::time_point now) const {
  const auto today = std::chrono::floor<std::chrono::days>(now).time_since_epoch().count();
  DateReader reader(text, (cctz::civil_day() + today).year() - 80);
  for (size_t i = 0; i < elements_.size(); ++i) {
    if (!reader.read(elements_[i], i + 1 < elements_.size() && elements_[i + 1].is_number()))
      return date_error(
          fmt::format("the text does not match the pattern at index {}", text.size() - reader.unread()));
  }
  if (!trim(text.substr(text.size() - reader.unread())).empty())
    return date_error("the text continues after the date");
  return reader.days();
}

}  // namespace millrace::sql
