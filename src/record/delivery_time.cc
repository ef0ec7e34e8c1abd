#include "record/delivery_time.h"

#include <algorithm>
#include <chrono>

#include "base/strings/text.h"

namespace millrace::record {
namespace {

constexpr int64_t kDeliveryMsMin =
    1'000'000'000'000;  // 2001; less is Unix seconds, or a date such as 202703010900
constexpr int64_t kDeliveryMsMax = 253'402'300'799'999;  // the end of 9999

class TimeFields {
 public:
  explicit TimeFields(std::string_view text) : rest_(text) {}

  bool ok() const { return ok_; }
  std::string_view rest() const { return rest_; }
  bool skip(std::string_view mark) { return take_prefix(rest_, mark); }
  void expect(std::string_view mark) { ok_ = skip(mark) && ok_; }
  int number(size_t digits, unsigned most) {
    const auto value = parse_integer<unsigned>(rest_.substr(0, digits), 0, most);
    ok_ = ok_ && value && rest_.size() >= digits;
    rest_.remove_prefix(std::min(digits, rest_.size()));
    return static_cast<int>(value.value_or(0));
  }
  /// Rounded up, so that nothing is early.
  int fraction_ms() {
    const std::string_view digits = rest_.substr(0, rest_.find_first_not_of("0123456789"));
    rest_.remove_prefix(digits.size());
    ok_ = ok_ && !digits.empty();
    int ms = 0;
    for (size_t i = 0; i < 3; ++i) ms = ms * 10 + (i < digits.size() ? digits[i] - '0' : 0);
    return ms + (digits.find_first_not_of('0', 3) != std::string_view::npos ? 1 : 0);
  }
  int zone_minutes() {
    if (skip("Z") || skip("z")) return 0;
    const bool is_west = skip("-");
    if (!is_west) expect("+");
    int minutes = number(2, 23) * 60;
    if (skip(":") || (!rest_.empty() && rest_.front() != '[')) minutes += number(2, 59);
    return is_west ? -minutes : minutes;
  }

 private:
  std::string_view rest_;
  bool ok_ = true;
};

std::optional<int64_t> parse_zoned_time(std::string_view text) {
  TimeFields in(text);
  const std::chrono::year year(in.number(4, 9999));
  in.expect("-");
  const int month = in.number(2, 12);
  in.expect("-");
  const std::chrono::year_month_day date = year / month / in.number(2, 31);
  if (!in.skip(" ") && !in.skip("t")) in.expect("T");
  int64_t minutes = int64_t{in.number(2, 23)} * 60;
  in.expect(":");
  minutes += in.number(2, 59);
  int64_t ms = 0;
  if (in.skip(":")) {
    ms = int64_t{in.number(2, 60)} * 1000;
    if (in.skip(".")) ms += in.fraction_ms();
  }
  minutes -= in.zone_minutes();
  // Java's ZonedDateTime adds the name of the zone to its offset.
  const bool has_ended = in.rest().empty() || (in.rest().starts_with('[') && in.rest().ends_with(']'));
  if (!in.ok() || !has_ended || !date.ok()) return std::nullopt;
  const int64_t days = std::chrono::sys_days(date).time_since_epoch().count();
  return std::max<int64_t>((days * 1440 + minutes) * 60'000 + ms, 0);
}

}  // namespace

std::optional<int64_t> parse_delivery_time(std::string_view text) {
  if (text.size() > kDeliverAtBytesMax) return std::nullopt;
  if (text == "0") return 0;
  const std::optional<int64_t> number = parse_integer(text, kDeliveryMsMin, kDeliveryMsMax);
  return number ? number : parse_zoned_time(text);
}

}  // namespace millrace::record
