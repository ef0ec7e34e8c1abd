#include "platform/connectors/syslog/parser.h"

#include <algorithm>

#include "base/strings/take_char.h"
#include "base/strings/text.h"

namespace millrace::connectors::syslog {
namespace {

using serde::Value;

/// Of one element of structured data, or of CEF's extension. The search for repeated names is quadratic.
constexpr size_t kPairsMax = 256;

size_t line_size(std::string_view text) {
  text = text.substr(0, text.find('\n'));
  return std::min(text.find('\0'), text.size());
}

/// The first `mark` that no backslash escapes, or npos.
size_t find_unescaped(std::string_view text, char mark, size_t from = 0) {
  for (size_t i = from; i < text.size(); i += text[i] == '\\' ? 2U : 1U) {
    if (text[i] == mark) return i;
  }
  return text.npos;
}

/// Grows in an arena, so that a message needs no call of malloc().
struct ValueList {
  std::span<Value> room;
  size_t size = 0;

  std::span<Value> items() const { return room.first(size); }
  void add(Value value, serde::Arena& arena) {
    if (size == room.size()) {
      const std::span<Value> full = std::exchange(room, arena.values(2 * size + 4));
      std::copy(full.begin(), full.end(), room.begin());
    }
    room[size++] = value;
  }
};

class Parser {
 public:
  Parser(int64_t now_ms, const serde::Zone& zone, serde::Arena& arena)
      : now_ms_(now_ms), zone_(zone), arena_(arena), out_(arena.values(field::count)) {}

  std::span<Value> parse(std::string_view text) {
    set(field::raw_message, text);
    out_[field::timestamp] = out_[field::received_date] = Value::integer(now_ms_);
    const bool has_priority = take_priority(text);
    if (has_priority && take_rfc5424(text)) {
      set(field::type, "RFC5424");
    } else {
      set(field::type, take_rfc3164(text) ? "RFC3164" : "UNKNOWN");
    }
    if (!text.empty()) set(field::message, text);
    if (text.starts_with("CEF:")) read_cef(text);
    return out_;
  }

 private:
  void set(size_t index, std::string_view text) { out_[index] = Value::string(text); }

  bool take_priority(std::string_view& text) {
    const size_t end = text.substr(0, 5).find('>');
    if (!text.starts_with('<') || end == text.npos) return false;
    const auto priority = parse_integer<uint8_t>(text.substr(1, end - 1), 0, 191);
    if (!priority) return false;
    out_[field::facility] = Value::integer(*priority / 8);
    out_[field::level] = Value::integer(*priority % 8);
    text.remove_prefix(end + 1);
    return true;
  }

  bool set_time(serde::ParsedTime parsed) {
    const auto ms = (parsed.is_utc ? parsed.time : zone_.to_utc(parsed.time)).count(1000);
    if (ms) out_[field::timestamp] = Value::integer(*ms);
    return ms.has_value();
  }

  bool read_iso_time(std::string_view word) {
    const auto parsed = word.size() > 10 ? serde::parse_timestamp(word) : std::nullopt;
    return parsed && set_time(*parsed);
  }

  bool take_rfc5424(std::string_view& text) {
    if (!text.starts_with("1 ")) return false;
    std::string_view rest = text.substr(2);
    const std::string_view time = take_until(rest, ' ');
    if (time != "-" && !read_iso_time(time)) return false;
    out_[field::version] = Value::integer(1);
    for (const size_t index : {field::host, field::app_name, field::process_id, field::message_id}) {
      if (const std::string_view word = take_until(rest, ' '); word != "-" && !word.empty()) set(index, word);
    }
    // Structured data that is broken stays a part of the message.
    text = rest;
    if ((take_char(rest, '-') || take_structured_data(rest)) && (rest.empty() || take_char(rest, ' ')))
      text = rest;
    take_char(text, ' ');  // rsyslog keeps the space that followed the tag of a local message
    take_prefix(text, "\xef\xbb\xbf");
    return true;
  }

  /// Section 6.3: [id name="value" ...][id ...]
  bool take_structured_data(std::string_view& text) {
    ValueList elements;
    while (take_char(text, '[')) {
      const std::string_view id(text.begin(),
                                std::ranges::find_if(text, [](char c) { return c == ' ' || c == ']'; }));
      text.remove_prefix(id.size());
      pairs_ = {};
      while (take_char(text, ' ')) {
        const std::string_view name = take_until(text, '=');
        const size_t end = take_char(text, '"') ? find_unescaped(text, '"') : text.npos;
        if (end == text.npos || name.contains(' ') ||
            !add_pair(name, unescaped(text.substr(0, end), "\"\\]")))
          return false;
        text.remove_prefix(end + 1);
      }
      if (id.empty() || !take_char(text, ']')) return false;
      elements.add(arena_.record({Value::string(id), map_of_pairs()}), arena_);
    }
    if (elements.size > 0) out_[field::structured_data] = Value::array(elements.items());
    return elements.size > 0;
  }

  /// "Oct  9 22:33:20 ". Network devices add a year after the day, or a fraction.
  bool take_bsd_time(std::string_view& text) {
    constexpr std::string_view kMonths = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec ";
    const size_t found = text.size() < 4 ? text.npos : kMonths.find(text.substr(0, 4));
    if (found % 4 != 0) return false;
    std::string_view rest = text.substr(4);
    take_char(rest, ' ');
    const auto day = parse_integer(take_until(rest, ' '), 1, 31);
    std::string_view word = take_until(rest, ' ');
    const auto year = parse_integer(word, 1970, 9999);
    if (year) word = take_until(rest, ' ');
    const auto time = serde::parse_time_of_day(word);
    if (!day || !time) return false;
    // Without a year, the latest such month that is at most the next one.
    const auto month = static_cast<int64_t>(found / 4 + 1);
    const cctz::civil_day epoch(1970);
    const cctz::civil_month next = cctz::civil_month(epoch + now_ms_ / 1000 / serde::kDaySeconds) + 1;
    const cctz::civil_day date(year.value_or(next.year() - (month > next.month() ? 1 : 0)), month, *day);
    if (date.day() != *day) return false;
    text = rest;
    return set_time({{(date - epoch) * serde::kDaySeconds + time->seconds, time->nanos}});
  }

  bool take_rfc3164(std::string_view& text) {
    std::string_view rest = text;
    if (!take_bsd_time(rest) && !read_iso_time(take_until(rest, ' '))) return false;
    text = rest;
    // The C library sends no host.
    if (text.starts_with("CEF:") || take_tag(text)) return true;
    set(field::host, take_until(text, ' '));
    if (!text.starts_with("CEF:")) take_tag(text);
    return true;
  }

  /// "app:", "app[77]:", or "app[77]" as rsyslog forwards a message of RFC 5424.
  bool take_tag(std::string_view& text) {
    std::string_view rest = text;
    std::string_view word = take_until(rest, ' ');
    const bool has_colon = word.ends_with(':');
    if (has_colon) word.remove_suffix(1);
    const size_t bracket = word.ends_with(']') ? word.find('[') : word.npos;
    if (word.empty() || bracket == 0 || (!has_colon && bracket == word.npos)) return false;
    set(field::tag, word.substr(0, bracket));
    if (bracket != word.npos) set(field::process_id, word.substr(bracket + 1, word.size() - bracket - 2));
    text = rest;
    return true;
  }

  /// CEF:0|vendor|product|version|class|name|severity|key=a value key=another
  void read_cef(std::string_view text) {
    constexpr size_t kHeader[] = {field::device_vendor,         field::device_product, field::device_version,
                                  field::device_event_class_id, field::name,           field::severity};
    const auto version = parse_integer<int32_t>(take_until(text, '|').substr(4));
    Value header[std::size(kHeader)];
    for (Value& part : header) {
      const size_t end = find_unescaped(text, '|');
      if (!version || end == text.npos) return;
      part = unescaped(text.substr(0, end), "|\\");
      text.remove_prefix(end + 1);
    }
    pairs_ = {};
    for (text = trim(text); !text.empty();) {
      const std::string_view key = take_until(text, '=');
      const size_t next_equals = find_unescaped(text, '=', text.find(' '));
      const size_t end = next_equals == text.npos ? text.size() : text.rfind(' ', next_equals);
      if (!add_pair(key, unescaped(text.substr(0, end), "=\\nr"))) return;
      text.remove_prefix(std::min(end + 1, text.size()));
    }
    for (size_t i = 0; i < std::size(kHeader); ++i) out_[kHeader[i]] = header[i];
    out_[field::extension] = map_of_pairs();
    out_[field::version] = Value::integer(*version);
    set(field::type, "CEF");
  }

  /// A backslash before a character that is not `special` stays.
  Value unescaped(std::string_view text, std::string_view special) {
    if (!text.contains('\\')) return Value::string(text);
    std::string plain;
    for (size_t i = 0; i < text.size(); ++i) {
      const bool escapes = text[i] == '\\' && i + 1 < text.size() && special.contains(text[i + 1]);
      if (escapes) ++i;
      plain += text[i];
      if (escapes && text[i] == 'n') plain.back() = '\n';
      if (escapes && text[i] == 'r') plain.back() = '\r';
    }
    return arena_.string(plain);
  }

  bool add_pair(std::string_view name, Value value) {
    pairs_.add(Value::string(name), arena_);
    pairs_.add(value, arena_);
    return pairs_.size <= 2 * kPairsMax;
  }

  /// The values of a repeated name (RFC 5424, 6.3.3) are joined by commas.
  Value map_of_pairs() {
    const std::span<Value> items = pairs_.items();
    size_t used = 0;
    for (size_t i = 0; i < items.size(); i += 2) {
      if (items[i].is_null()) continue;
      std::string more;
      for (size_t k = i + 2; k < items.size(); k += 2) {
        if (items[k].is_null() || items[k].as_string() != items[i].as_string()) continue;
        more.append(",").append(items[k + 1].as_string());
        items[k] = Value();
      }
      items[used++] = items[i];
      items[used++] = more.empty() ? items[i + 1] : arena_.string(more.insert(0, items[i + 1].as_string()));
    }
    return Value::map(items.first(used));
  }

  const int64_t now_ms_;
  const serde::Zone& zone_;
  serde::Arena& arena_;
  const std::span<Value> out_;
  ValueList pairs_;
};

}  // namespace

std::optional<Frame> Framer::next(std::string_view& input, bool at_end) {
  const auto take = [&](size_t count) {
    const std::string_view taken = input.substr(0, count);
    input.remove_prefix(taken.size());
    return taken;
  };
  bytes_to_skip_ -= take(bytes_to_skip_).size();
  if (skips_line_) {
    take(line_size(input));
    skips_line_ = take(1).empty();
  }
  if (input.empty()) return std::nullopt;

  const size_t digits = input[0] == '<' || has_counts_ == false ? input.npos : input.substr(0, 11).find(" <");
  if (const auto count =
          digits == input.npos ? std::nullopt : parse_integer<size_t>(input.substr(0, digits), 1)) {
    const size_t kept = std::min(*count, bytes_max_);
    if (input.size() < digits + 1 + kept && !at_end) return std::nullopt;
    has_counts_ = true;
    take(digits + 1);
    const std::string_view text = take(kept);
    bytes_to_skip_ = *count - text.size();
    return Frame{text, bytes_to_skip_ > 0};
  }
  const size_t size = line_size(input.substr(0, bytes_max_ + 1));
  skips_line_ = size > bytes_max_;
  if (!skips_line_ && size == input.size() && !at_end) return std::nullopt;
  if (!has_counts_ && !trim(input.substr(0, size)).empty()) has_counts_ = false;
  if (skips_line_) return Frame{take(bytes_max_), true};
  return Frame{take(size + 1).substr(0, size)};
}

std::span<Value> parse_message(std::string_view text, int64_t now_ms, const serde::Zone& zone,
                               serde::Arena& arena) {
  return Parser(now_ms, zone, arena).parse(text);
}

}  // namespace millrace::connectors::syslog
