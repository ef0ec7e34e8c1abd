#include "platform/connectors/s3/partitioner.h"

#include "base/floor_division.h"
#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/connectors/s3/format.h"
#include "platform/serde/scalar_text.h"
#include "platform/serde/time/iso_time.h"
#include "platform/serde/time/zone.h"

namespace millrace::connectors::s3 {
namespace {

using connect::Datum;
using connect::wrong_setting;

constexpr int64_t kHourMs = 3'600'000;
constexpr int64_t kDayMs = 24 * kHourMs;
constexpr int64_t kYear10000Ms = 253'402'300'800'000;
/// S3 allows 1,024 bytes for a name. MinIO and SeaweedFS allow 255 for each of its folders.
constexpr size_t kPrefixBytesMax = 960;
constexpr size_t kFolderBytesMax = 255;

int64_t multiple_below(int64_t number, int64_t step) {
  return number - floor_mod(number, step);
}

/// Nothing if there is no such field. A name with dots is tried as a whole, and then as a path.
std::optional<Datum> field_of(Datum datum, std::string_view name) {
  while (true) {
    if (const std::optional<Datum> whole = member_of(datum, name)) return whole;
    const std::optional<Datum> inner = member_of(datum, take_until(name, '.'));
    if (!inner) return std::nullopt;
    datum = *inner;
  }
}

/// Text from a record must stay one folder. The escapes are Hive's, which readers of such folders undo.
Status append_folder(std::string_view text, std::string& out) {
  const size_t start = out.size();
  const bool only_dots = text.find_first_not_of('.') == std::string_view::npos;
  for (const char c : text) {
    const auto byte = static_cast<uint8_t>(c);
    if (byte < ' ' || byte == 0x7f || c == '/' || c == '\\' || c == '%' || only_dots) {
      out += fmt::format("%{:02X}", byte);
    } else {
      out += c;
    }
  }
  if (text.empty() || out.size() - start > kFolderBytesMax || !is_utf8(as_bytes(text)))
    return Error(ErrorCode::invalid_record,
                 "the name of the record's folder is empty, too long or not UTF-8");
  return {};
}

/// Stores disagree on names with `//`, so there are none.
std::string without_empty_folders(std::string_view path) {
  std::string out;
  while (!path.empty()) {
    if (const std::string_view folder = take_until(path, '/'); !folder.empty())
      out.append(out.empty() ? "" : "/").append(folder);
  }
  return out;
}

}  // namespace

Result<Partitioner> Partitioner::of(const service::Options& options) {
  Partitioner made;
  made.directory_delimiter_ = options.text("directory.delim");
  made.file_delimiter_ = options.text("file.delim");
  if (made.file_delimiter_.find_first_not_of("0123456789") == std::string::npos)
    return wrong_setting("file.delim", "the names of different objects would be the same");
  made.root_ = without_empty_folders(trim(options.text("topics.dir")));
  if (!made.root_.empty()) made.root_ += made.directory_delimiter_;
  made.tombstone_folder_ = without_empty_folders(options.text("tombstone.encoded.partition"));
  made.offset_digits_ = options.number("filename.offset.zero.pad.width");
  made.time_field_ = options.text("timestamp.field");
  const std::optional<cctz::time_zone> zone = serde::load_zone(options.text("timezone"));
  if (!zone) return wrong_setting("timezone", "expected a zone such as UTC or Europe/London");
  made.zone_ = *zone;

  const std::string clock = short_class_name(options.text("timestamp.extractor"), "timestampextractor");
  if (clock != "wallclock" && clock != "record" && clock != "recordfield")
    return wrong_setting("timestamp.extractor", "expected Wallclock, Record or RecordField");
  made.clock_ = clock == "wallclock" ? Clock::wall : clock == "record" ? Clock::record : Clock::field;

  const std::string kind = short_class_name(options.text("partitioner.class"), "partitioner");
  if (kind == "field") {
    made.by_ = By::fields;
    const std::string names = options.text("partition.field.name");
    for (const std::string_view name : split_list(names)) made.fields_.emplace_back(name);
    if (made.fields_.empty())
      return wrong_setting("partition.field.name", "the FieldPartitioner needs a field");
  } else if (kind == "timebased" || kind == "daily" || kind == "hourly") {
    made.by_ = By::time;
    TRY(made.read_pattern(options, kind));
  } else if (kind != "default") {
    return wrong_setting("partitioner.class",
                         "expected the Default, Field, TimeBased, Daily or Hourly partitioner");
  }
  return made;
}

Status Partitioner::read_pattern(const service::Options& options, const std::string& kind) {
  std::string text = fmt::format("'year'=YYYY{0}'month'=MM{0}'day'=dd", directory_delimiter_);
  duration_ms_ = kDayMs;
  if (kind == "hourly") {
    text += directory_delimiter_ + "'hour'=HH";
    duration_ms_ = kHourMs;
  } else if (kind == "timebased") {
    text = options.text("path.format");
    duration_ms_ = options.number("partition.duration.ms");
    if (text.empty()) return wrong_setting("path.format", "the TimeBasedPartitioner needs a pattern");
    if (duration_ms_ <= 0)
      return wrong_setting("partition.duration.ms", "the TimeBasedPartitioner needs a duration");
  }
  std::string letters;
  for (std::string_view rest = text; !rest.empty(); take_until(rest, '\'')) letters += take_until(rest, '\'');
  const std::string locale = lower_case(options.text("locale"));
  const bool has_names = letters.contains("MMM") || letters.contains('E');
  if (has_names && !locale.empty() && !locale.starts_with("en") && locale != "us")
    return wrong_setting("locale", "the names of months and days are known only in English");
  Result<connect::DatePattern> pattern =
      connect::DatePattern::compile(text, connect::DatePattern::Dialect::joda);
  if (!pattern) return wrong_setting("path.format", pattern.error().message);
  pattern_ = std::move(*pattern);
  return {};
}

Result<int64_t> Partitioner::time_of(const connect::Record& record, int64_t wall_ms) const {
  std::optional<int64_t> time = clock_ == Clock::wall ? wall_ms : record.timestamp_ms;
  if (clock_ == Clock::field) {
    const Datum field = field_of(record.value, time_field_).value_or(Datum{});
    const bool days = field.schema != nullptr && field.schema->non_null().logical == serde::Logical::date;
    time = field.value.kind() == serde::Kind::string ? serde::parse_iso_time(field.value.as_string())
                                                     : std::nullopt;
    if (field.value.kind() == serde::Kind::integer) {
      const std::optional<connect::TimeType> type = connect::time_type_of(field.schema);
      time = type ? type->to_ms(field.value.as_integer()) : field.value.as_integer() * (days ? kDayMs : 1);
    }
  }
  if (time && *time > -kYear10000Ms && *time < kYear10000Ms) return *time;
  return Error(ErrorCode::invalid_record,
               clock_ == Clock::field
                   ? fmt::format("the field {} has no time in milliseconds or ISO 8601", time_field_)
                   : "the record has no timestamp, or one after the year 9999");
}

/// By the local time, which is not the same as by UTC plus an offset on the days when that changes.
int64_t Partitioner::round_down(int64_t unix_ms, int64_t duration_ms) const {
  const cctz::time_point<cctz::seconds> second{cctz::seconds(multiple_below(unix_ms, 1000) / 1000)};
  const int64_t local_ms = multiple_below(unix_ms + int64_t{zone_.lookup(second).offset} * 1000, duration_ms);
  const int64_t whole_ms = multiple_below(local_ms, 1000);
  return zone_.lookup(cctz::civil_second() + whole_ms / 1000).pre.time_since_epoch().count() * 1000 +
         local_ms - whole_ms;
}

Status Partitioner::append_fields(Datum value, std::string& out) const {
  for (const std::string& name : fields_) {
    const std::optional<Datum> field = field_of(value, name);
    if (!field)
      return Error(ErrorCode::invalid_record,
                   fmt::format("the value has no field {}, which names its folder", name));
    const serde::Kind kind = field->value.kind();
    if (kind != serde::Kind::null && kind != serde::Kind::boolean && kind != serde::Kind::integer &&
        kind != serde::Kind::string)
      return Error(ErrorCode::invalid_record,
                   fmt::format("the field {} is not a string, an integer or a boolean", name));
    std::string text = name + (kind == serde::Kind::null ? "=null" : "=");
    serde::append_scalar({.type = serde::Type::any}, field->value, text);
    TRY(append_folder(text, out));
    out += directory_delimiter_;
  }
  return {};
}

Status Partitioner::prefix_of(const connect::Record& record, int64_t wall_ms, std::string& out) {
  const bool is_constant = by_ == By::partition && !record.value.value.is_null();
  if (is_constant && *record.origin.where == known_origin_ && record.topic == known_topic_) {
    out = known_prefix_;
    return {};
  }
  out = root_;
  TRY(append_folder(record.topic, out));
  out += directory_delimiter_;
  if (record.value.value.is_null()) {
    if (!tombstone_folder_.empty()) out.append(tombstone_folder_).append(directory_delimiter_);
  } else if (by_ == By::partition) {
    out.append("partition=")
        .append(std::to_string(record.origin.where->partition))
        .append(directory_delimiter_);
  } else if (by_ == By::fields) {
    TRY(append_fields(record.value, out));
  } else {
    TRY_ASSIGN(const int64_t time, time_of(record, wall_ms));
    if (const int64_t start = round_down(time, duration_ms_); start != formatted_ms_) {
      formatted_ms_ = start;
      formatted_ = without_empty_folders(pattern_->format(start, zone_));
      if (!formatted_.empty()) formatted_ += directory_delimiter_;
    }
    out += formatted_;
  }
  // The topic that was read, so that two topics that a transform gives one name do not replace each other's objects.
  out += record.origin.where->topic;
  if (out.size() > kPrefixBytesMax)
    return Error(ErrorCode::invalid_record, "the name of the record's object is too long");
  if (is_constant) {
    known_topic_ = record.topic;
    known_origin_ = *record.origin.where;
    known_prefix_ = out;
  }
  return {};
}

std::string Partitioner::suffix_of(const client::TopicPartition& where, int64_t offset) const {
  return fmt::format("{}{}{}", file_delimiter_, where.partition, offset_text(offset));
}

std::string Partitioner::offset_text(int64_t offset) const {
  return fmt::format("{}{:0{}}", file_delimiter_, offset, offset_digits_);
}

bool Partitioner::folder_changes(int64_t wall_ms, int64_t later_ms) const {
  return by_ == By::time && clock_ == Clock::wall && wall_ms != later_ms &&
         round_down(wall_ms, duration_ms_) != round_down(later_ms, duration_ms_);
}

int64_t Partitioner::next_on_schedule(int64_t wall_ms, int64_t interval_ms) const {
  const int64_t midnight = round_down(wall_ms, kDayMs);
  return std::min(midnight + multiple_below(wall_ms - midnight, interval_ms) + interval_ms,
                  round_down(midnight + kDayMs + kDayMs / 2, kDayMs));
}

bool Partitioner::hides_field(std::string_view name) const {
  if (by_ == By::partition) return name == "partition";
  return ("/" + formatted_).contains(fmt::format("/{}=", name));
}

}  // namespace millrace::connectors::s3
