// Dates and times. The default zone is UTC on every machine, so that all instances compute the same rows.
#include <chrono>

#include "base/floor_division.h"
#include "platform/sql/expression/expression.h"
#include "platform/sql/expression/temporal.h"
#include "platform/sql/functions/date_pattern.h"
#include "platform/sql/functions/registry.h"
#include "platform/sql/functions/time_functions.h"
#include "platform/sql/functions/time_pattern.h"

namespace millrace::sql {
namespace {

constexpr size_t kTimeLookupCost = 2000;  // of a compilation or a search for a zone's file

/// A pattern or a zone, made again only when its argument changes.
template <class T, Result<T> (*kMake)(std::string_view)>
class TimeArgument {
 public:
  /// Refuses an invalid constant when the statement is compiled.
  static Status check(const Binding& binding, size_t index) {
    const Value constant =
        index < binding.constants.size() ? binding.constants[index].value_or(Value()) : Value();
    if (!constant.is_null()) TRY(kMake(constant.as_string()));
    return {};
  }

  /// Returns nullptr after failing the call.
  const T* get(FunctionCall& call, size_t index, std::string_view if_absent = "UTC") {
    if (const std::string_view text = index < call.size() ? call.text(index) : if_absent; text_ != text) {
      if (!call.context().charge(kTimeLookupCost)) return nullptr;
      text_ = text;
      made_ = kMake(*text_);
    }
    if (made_.ok()) return &*made_;
    call.fail(made_.error().message);
    return nullptr;
  }

 private:
  std::optional<std::string> text_;
  Result<T> made_ = T();
};

using PatternArgument = TimeArgument<TimePattern, TimePattern::compile>;
using DatePatternArgument = TimeArgument<DatePattern, DatePattern::compile>;
using ZoneArgument = TimeArgument<TimeZone, TimeZone::find>;

/// For the arguments (value, pattern[, zone]).
struct TimeConversion {
  PatternArgument pattern;
  ZoneArgument zone;
  std::string text;
};

template <class Second>
Status check_time_arguments(Binding& binding, const Scope&) {
  TRY(Second::check(binding, 1));
  return ZoneArgument::check(binding, 2);
}

template <TypeId kType>
Value format_by_pattern(FunctionCall& call) {
  auto& cache = call.cache<TimeConversion>();
  const TimePattern* pattern = cache.pattern.get(call, 1);
  // The two names of the default zone differ only in the patterns z and VV.
  const TimeZone* zone = cache.zone.get(call, 2, call.binding().types[0].is_temporal() ? "GMT" : "UTC");
  if (pattern == nullptr || zone == nullptr) return {};
  cache.text.clear();
  const Status status =
      kType == TypeId::date   ? pattern->format_date(static_cast<int32_t>(call.integer(0)), cache.text)
      : kType == TypeId::time ? pattern->format_time(call.integer(0), cache.text)
                              : pattern->format_timestamp(call.integer(0), *zone, cache.text);
  if (!status.ok()) return call.fail(status.error().message);
  return call.context().charge(cache.text.size()) ? call.arena().string(cache.text) : Value();
}

template <TypeId kType>
Value parse_by_pattern(FunctionCall& call) {
  auto& cache = call.cache<TimeConversion>();
  const TimePattern* pattern = cache.pattern.get(call, 1);
  const TimeZone* zone = cache.zone.get(call, 2);
  if (pattern == nullptr || zone == nullptr || !call.context().charge(call.text(1).size() * 64)) return {};
  const Result<int64_t> parsed = kType == TypeId::date   ? pattern->parse_date(call.text(0))
                                 : kType == TypeId::time ? pattern->parse_time(call.text(0))
                                                         : pattern->parse_timestamp(call.text(0), *zone);
  return parsed.ok() ? Value::integer(*parsed) : call.fail(parsed.error().message);
}

Value parse_calendar_date(FunctionCall& call) {
  const DatePattern* pattern = call.cache<DatePatternArgument>().get(call, 1);
  if (pattern == nullptr || !call.context().charge(call.text(1).size() * 64)) return {};
  const Result<int64_t> days = pattern->parse(call.text(0), std::chrono::system_clock::now());
  return days.ok() ? Value::integer(*days) : call.fail(days.error().message);
}

Status bind_parse_date(Binding& binding, const Scope&) {
  return DatePatternArgument::check(binding, 1);
}

/// For the arguments (unit, count, value).
template <TypeId kType, int kSign>
Value shift_time(FunctionCall& call) {
  int64_t ms = 0;
  int64_t shift_ms = 0;
  if (__builtin_mul_overflow(call.integer(2), kType == TypeId::date ? kDayMs : 1, &ms) ||
      __builtin_mul_overflow(call.integer(0), call.integer(1), &shift_ms) ||
      __builtin_mul_overflow(shift_ms, kSign, &shift_ms) || __builtin_add_overflow(ms, shift_ms, &ms) ||
      (kType == TypeId::date && !std::in_range<int32_t>(floor_div(ms, kDayMs))))
    return call.fail("the result is out of range");
  if (kType == TypeId::timestamp) return Value::integer(ms);
  return Value::integer(kType == TypeId::date ? floor_div(ms, kDayMs) : floor_mod(ms, kDayMs));
}

Value convert_zone(FunctionCall& call) {
  auto& zones = call.cache<std::array<ZoneArgument, 2>>();
  const TimeZone* from = zones[0].get(call, 1);
  const TimeZone* to = zones[1].get(call, 2);
  if (from == nullptr || to == nullptr) return {};
  const int64_t local = floor_div(call.integer(0), 1000), instant = from->to_unix_seconds(local);
  int64_t ms = 0;
  if (__builtin_add_overflow(call.integer(0), (instant + to->offset_at(instant) - local) * 1000, &ms))
    return call.fail("the result is out of range");
  return Value::integer(ms);
}

template <class Unit>
Value current_time(FunctionCall&) {
  return Value::integer(
      std::chrono::floor<Unit>(std::chrono::system_clock::now()).time_since_epoch().count());
}

void add_pattern_functions(const FunctionGroup& group) {
  const auto add = [&](const char* declaration, const char* description, Value (*body)(FunctionCall&)) {
    group.add(declaration, description, {.body = body, .bind = check_time_arguments<PatternArgument>});
  };
  add("FORMAT_TIMESTAMP(value TIMESTAMP, pattern STRING, zone STRING?) STRING",
      "Writes the local time in the zone (default: UTC) by a Java pattern.",
      format_by_pattern<TypeId::timestamp>);
  add("FORMAT_DATE(value DATE, pattern STRING) STRING", "Writes a date by a Java pattern.",
      format_by_pattern<TypeId::date>);
  add("FORMAT_TIME(value TIME, pattern STRING) STRING", "Writes a time of day by a Java pattern.",
      format_by_pattern<TypeId::time>);
  add("PARSE_TIMESTAMP(text STRING, pattern STRING, zone STRING?) TIMESTAMP",
      "Reads by a Java pattern. The zone (default: UTC) applies if the text has none.",
      parse_by_pattern<TypeId::timestamp>);
  group.add("PARSE_DATE(text STRING, pattern STRING) DATE",
            "Reads a date by a pattern of Java's SimpleDateFormat.", {parse_calendar_date, bind_parse_date});
  add("PARSE_TIME(text STRING, pattern STRING) TIME", "Reads a time of day by a Java pattern.",
      parse_by_pattern<TypeId::time>);
  add("TIMESTAMPTOSTRING(millis BIGINT, pattern STRING, zone STRING?) STRING",
      "FORMAT_TIMESTAMP for milliseconds since 1970, such as ROWTIME.", format_by_pattern<TypeId::timestamp>);
  add("STRINGTOTIMESTAMP(text STRING, pattern STRING, zone STRING?) BIGINT",
      "PARSE_TIMESTAMP with a result in milliseconds since 1970.", parse_by_pattern<TypeId::timestamp>);
  add("DATETOSTRING(days INTEGER, pattern STRING) STRING", "FORMAT_DATE for days since 1970.",
      format_by_pattern<TypeId::date>);
  add("STRINGTODATE(text STRING, pattern STRING) INTEGER",
      "Reads a date by a Java pattern, as days since 1970.", parse_by_pattern<TypeId::date>);
}

}  // namespace

void add_time_functions(FunctionRegistry& registry) {
  const FunctionGroup group{registry, "DATE / TIME"};
  add_pattern_functions(group);

  const auto same_number = +[](FunctionCall& call) { return call[0]; };
  group.add("FROM_DAYS(days INTEGER) DATE", "The date that many days after 1970-01-01.", same_number);
  group.add("FROM_UNIXTIME(millis BIGINT) TIMESTAMP", "The timestamp of milliseconds since 1970.",
            same_number);
  group.add("UNIX_DATE(value DATE) INTEGER", "Days since 1970; without an argument, of today in UTC.",
            same_number);
  group.add("UNIX_DATE() INTEGER", "", {.body = current_time<std::chrono::days>, .varies = true});
  group.add("UNIX_TIMESTAMP(value TIMESTAMP) BIGINT", "Milliseconds since 1970; without an argument, of now.",
            same_number);
  group.add("UNIX_TIMESTAMP() BIGINT", "", {.body = current_time<std::chrono::milliseconds>, .varies = true});
  group.add("CONVERT_TZ(value TIMESTAMP, source STRING, target STRING) TIMESTAMP",
            "Converts a local time in the source zone to the local time in the target zone.",
            {.body = convert_zone, .bind = check_time_arguments<ZoneArgument>});

  // The parser accepts only the name of a unit as the first argument, and passes its milliseconds.
  group.add("TIMESTAMPADD(unit BIGINT, count BIGINT, value TIMESTAMP) TIMESTAMP",
            "Adds units. Write the unit as DAYS, HOURS, MINUTES, SECONDS or MILLISECONDS.",
            shift_time<TypeId::timestamp, 1>);
  group.add("TIMESTAMPSUB(unit BIGINT, count BIGINT, value TIMESTAMP) TIMESTAMP",
            "Subtracts units such as HOURS.", shift_time<TypeId::timestamp, -1>);
  group.add("DATEADD(unit BIGINT, count BIGINT, value DATE) DATE",
            "Adds units such as DAYS to the start of the day.", shift_time<TypeId::date, 1>);
  group.add("DATESUB(unit BIGINT, count BIGINT, value DATE) DATE",
            "Subtracts units such as DAYS from the start of the day.", shift_time<TypeId::date, -1>);
  group.add("TIMEADD(unit BIGINT, count BIGINT, value TIME) TIME",
            "Adds units such as HOURS, and wraps at midnight.", shift_time<TypeId::time, 1>);
  group.add("TIMESUB(unit BIGINT, count BIGINT, value TIME) TIME",
            "Subtracts units such as HOURS, and wraps at midnight.", shift_time<TypeId::time, -1>);
}

}  // namespace millrace::sql
