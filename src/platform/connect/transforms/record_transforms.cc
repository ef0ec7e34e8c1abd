// The transforms of a record's topic, timestamp and headers, Filter, and the predicates.

#include <algorithm>

#include "base/strings/text.h"
#include "platform/connect/converters/value_text.h"
#include "platform/connect/transforms/part_transform.h"
#include "platform/connect/transforms/renaming.h"
#include "platform/connect/transforms/required_names.h"
#include "platform/serde/time/iso_time.h"

namespace millrace::connect::transforms {
namespace {

constexpr service::Option kRegexRouterOptions[] = {
    {.name = "regex",
     .required = true,
     .doc = "A topic that matches this regular expression as a whole is renamed."},
    {.name = "replacement", .required = true, .doc = "The new name, with `$1` or `${name}` for a group."}};

class RegexRouter final : public Transform {
 public:
  Status configure(const service::Options& options, Context&) {
    return renaming_.configure(options, "regex", "replacement");
  }
  Result<bool> apply(Record& record, Arena& arena) override {
    const std::optional<std::string>& topic = renaming_.apply(record.topic);
    return topic ? route(record, *topic, arena) : true;
  }

 private:
  Renaming renaming_;
};

constexpr service::Option kTimestampRouterOptions[] = {
    {.name = "topic.format",
     .default_value = "${topic}-${timestamp}",
     .doc = "The new name, with `${topic}` for the old one and `${timestamp}` for the record's time."},
    {.name = "timestamp.format",
     .default_value = "yyyyMMdd",
     .doc = "A pattern of Java's `SimpleDateFormat`, in UTC."}};

Result<DatePattern> date_pattern_of(const service::Options& options, std::string_view key) {
  Result<DatePattern> pattern = DatePattern::compile(trim(options.text(key)));
  if (!pattern) return wrong_setting(key, pattern.error().message);
  return pattern;
}

class TimestampRouter : public Transform {
 public:
  Status configure(const service::Options& options, Context&,
                   std::string_view pattern_key = "timestamp.format") {
    format_ = trim(options.text("topic.format"));
    TRY_ASSIGN(pattern_, date_pattern_of(options, pattern_key));
    return {};
  }

  Result<bool> apply(Record& record, Arena& arena) override {
    if (!record.timestamp_ms) return bad_record("the record has no timestamp");
    return route_by(*record.timestamp_ms, record, arena);
  }

 protected:
  Result<bool> route_by(int64_t unix_ms, Record& record, Arena& arena) {
    topic_.clear();
    for (std::string_view rest = format_; !rest.empty() && topic_.size() <= kRoutedBytesMax;) {
      if (take_prefix(rest, "${topic}")) {
        topic_ += record.topic;
      } else if (take_prefix(rest, "${timestamp}")) {
        pattern_.append(unix_ms, cctz::utc_time_zone(), topic_);
      } else {
        const std::string_view text = rest.substr(0, rest.find('$', 1));
        topic_ += text;
        rest.remove_prefix(text.size());
      }
    }
    return route(record, topic_, arena);
  }

 private:
  std::string format_, topic_;
  DatePattern pattern_;
};

/// Unix milliseconds. Nothing unless `field` is a Timestamp, a Date, or an integer without a meaning.
std::optional<int64_t> instant_of(Datum field) {
  if (field.value.kind() != Kind::integer) return std::nullopt;
  const Logical logical = field.schema != nullptr ? logical_of(*field.schema) : Logical::none;
  if (const std::optional<TimeType> time = time_type_of(logical)) {
    if (time->kind == TimeType::Kind::time_of_day) return std::nullopt;
    return time->to_ms(field.value.as_integer());
  }
  return field.value.as_integer() * (logical == Logical::date ? kMsPerDay : 1);
}

constexpr service::Option kMessageRouterOptions[] = {
    {.name = "topic.format",
     .default_value = "${topic}-${timestamp}",
     .doc = "The new name, with `${topic}` for the old one and `${timestamp}` for the time in the value."},
    {.name = "message.timestamp.keys",
     .required = true,
     .doc = "Fields, separated by commas. The first that is not null has the time: a text, a Timestamp or "
            "Unix milliseconds."},
    {.name = "message.timestamp.format", .doc = "The pattern of such a text. By default ISO 8601."},
    {.name = "topic.timestamp.format",
     .default_value = "yyyy.MM.dd",
     .doc = "A pattern of Java's `SimpleDateFormat`, in UTC."}};

class MessageTimestampRouter final : public TimestampRouter {
 public:
  Status configure(const service::Options& options, Context& context) {
    context_ = &context;
    names_ = options.list("message.timestamp.keys");
    if (!options.text("message.timestamp.format").empty()) {
      TRY_ASSIGN(given_pattern_, date_pattern_of(options, "message.timestamp.format"));
    }
    return TimestampRouter::configure(options, context, "topic.timestamp.format");
  }

  Result<bool> apply(Record& record, Arena& arena) override {
    for (const std::string& name : names_) {
      const Datum field = member_of(record.value, name).value_or(Datum());
      if (field.value.is_null()) continue;
      std::optional<int64_t> time = instant_of(field);
      if (field.value.kind() == Kind::string && given_pattern_) {
        TRY_ASSIGN(time, given_pattern_->parse(field.value.as_string(), context_->wall_ms()));
      } else if (field.value.kind() == Kind::string) {
        time = serde::parse_iso_time(field.value.as_string());
      }
      if (!time) return bad_record("the field {} has no time; see message.timestamp.format", name);
      return route_by(*time, record, arena);
    }
    return bad_record("the value has none of the fields in message.timestamp.keys");
  }

 private:
  Context* context_ = nullptr;
  std::vector<std::string> names_;
  std::optional<DatePattern> given_pattern_;
};

constexpr std::string_view kCases = "LOWER_HYPHEN,LOWER_UNDERSCORE,LOWER_CAMEL,UPPER_CAMEL,UPPER_UNDERSCORE";
constexpr service::Option kTopicCaseOptions[] = {{.name = "from",
                                                  .type = service::OptionType::choice,
                                                  .allowed = kCases,
                                                  .required = true,
                                                  .doc = "How the words of the old name are joined."},
                                                 {.name = "to",
                                                  .type = service::OptionType::choice,
                                                  .allowed = kCases,
                                                  .required = true,
                                                  .doc = "How those of the new name are."}};

class ChangeTopicCase final : public Transform {
 public:
  Status configure(const service::Options& options, Context&) {
    from_ = options.text("from");
    to_ = options.text("to");
    return {};
  }

  Result<bool> apply(Record& record, Arena& arena) override {
    if (from_ == to_) return true;
    const std::string_view old_joint = joint_of(from_), new_joint = joint_of(to_);
    std::string topic;
    bool is_first = true;
    for (std::string_view rest = record.topic; !rest.empty() || is_first; is_first = false) {
      if (!is_first) take_prefix(rest, old_joint);
      const size_t end =
          old_joint.empty() ? rest.find_first_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ", 1) : rest.find(old_joint);
      const std::string_view word = rest.substr(0, end);
      rest.remove_prefix(word.size());
      const bool has_capital = to_ == "UPPER_CAMEL" || (to_ == "LOWER_CAMEL" && !is_first);
      size_t capitals = has_capital && !word.empty() ? 1 : 0;
      if (to_ == "UPPER_UNDERSCORE") capitals = word.size();
      if (!is_first) topic += new_joint;
      topic += upper_case(word.substr(0, capitals)) + lower_case(word.substr(capitals));
    }
    return route(record, topic, arena);
  }

 private:
  static std::string_view joint_of(std::string_view style) {
    return style.ends_with("HYPHEN") ? "-" : style.ends_with("UNDERSCORE") ? "_" : "";
  }

  std::string from_, to_;
};

constexpr service::Option kExtractTimestampOptions[] = {
    {.name = "field.name", .required = true, .doc = "A field with a Timestamp or Unix milliseconds."}};

class ExtractTimestamp final : public PartTransform {
  Status configure(const service::Options& options) override {
    name_ = trim(options.text("field.name"));
    return {};
  }

  Status change(Datum& datum, Record& record, Arena&) override {
    if (datum.value.is_null()) return {};
    const std::optional<int64_t> time = instant_of(member_of(datum, name_).value_or(Datum()));
    if (!time || *time < 0) return bad_record("the field {} is missing, or is not a time since 1970", name_);
    record.timestamp_ms = time;
    return {};
  }

  std::string name_;
};

constexpr service::Option kInsertHeaderOptions[] = {
    {.name = "header", .required = true, .doc = "The name of the new header."},
    {.name = "value.literal",
     .doc = "Its value. Required. The type is guessed as by SimpleHeaderConverter."}};

class InsertHeader final : public Transform {
 public:
  Status configure(const service::Options& options, Context& context) {
    if (!options.is_set("value.literal")) return wrong_setting("value.literal", "a value is required");
    const std::string_view literal = arena_.string(trim(options.text("value.literal"))).as_string();
    header_ = {arena_.string(trim(options.text("header"))).as_string(),
               HeaderParser(context.schemas()).parse(literal, arena_)};
    return {};
  }

  Result<bool> apply(Record& record, Arena& arena) override {
    const std::span<Header> headers = new_headers(arena, record.headers.size() + 1);
    *std::ranges::copy(record.headers, headers.begin()).out = header_;
    record.headers = headers;
    return true;
  }

 private:
  Arena arena_;
  Header header_;
};

constexpr service::Option kDropHeadersOptions[] = {
    {.name = "headers", .required = true, .doc = "The names of the headers to remove, separated by commas."},
    kOptionalNames};

class DropHeaders final : public Transform {
 public:
  Status configure(const service::Options& options, Context&) {
    names_ = options.list("headers");
    required_ = {options, "headers"};
    return {};
  }
  bool hides() const override { return true; }
  bool would_hide(const Record& record) const override {
    return std::ranges::any_of(
        record.headers, [&](const Header& header) { return std::ranges::contains(names_, header.name); });
  }

  Result<bool> apply(Record& record, Arena& arena) override {
    if (record.headers.empty()) return true;
    TRY(required_.check(record.topic, [&](std::string_view name) {
      return std::ranges::contains(record.headers, name, &Header::name);
    }));
    const std::span<Header> kept = new_headers(arena, record.headers.size());
    const auto is_kept = [&](const Header& header) { return !std::ranges::contains(names_, header.name); };
    record.headers = {kept.begin(), std::ranges::copy_if(record.headers, kept.begin(), is_kept).out};
    return true;
  }

 private:
  std::vector<std::string> names_;
  RequiredNames required_;
};

struct Filter final : Transform {
  Status configure(const service::Options&, Context&) { return {}; }
  Result<bool> apply(Record&, Arena&) override { return false; }
};

constexpr service::Option kHasHeaderOptions[] = {
    {.name = "name", .required = true, .doc = "The name of the header."}};

struct HasHeaderKey final : Predicate {
  Status configure(const service::Options& options, Context&) {
    name = trim(options.text("name"));
    return {};
  }
  bool test(const Record& record) override {
    return std::ranges::count(record.headers, name, &Header::name) > 0;
  }

  std::string name;
};

struct RecordIsTombstone final : Predicate {
  Status configure(const service::Options&, Context&) { return {}; }
  bool test(const Record& record) override { return record.value.value.is_null(); }
  Subject subject() const override { return Subject::tombstone; }
};

constexpr service::Option kTopicMatchesOptions[] = {
    {.name = "pattern", .required = true, .doc = "A regular expression for the whole name of the topic."}};

struct TopicNameMatches final : Predicate {
  Status configure(const service::Options& options, Context&) {
    TRY_ASSIGN(regex, regex_of(options, "pattern"));
    return {};
  }
  bool test(const Record& record) override {
    return topics.find(record.topic, [&](re2::StringPiece name) { return RE2::FullMatch(name, *regex); });
  }
  Subject subject() const override { return Subject::topic; }

  std::unique_ptr<RE2> regex;
  TopicCache<bool> topics;
};

}  // namespace

void add_record_transforms(Plugins& plugins) {
  const auto info = [](std::string_view name, std::string summary, service::OptionTable options = {}) {
    return PluginInfo{.class_name = fmt::format("org.apache.kafka.connect.transforms.{}", name),
                      .summary = std::move(summary),
                      .options = options};
  };
  plugins.transforms.insert(
      plugins.transforms.end(),
      {{info("RegexRouter", "Renames the topic by a regular expression.", kRegexRouterOptions),
        make_configured<RegexRouter>},
       {info("TimestampRouter", "Adds the record's time to the name of the topic.", kTimestampRouterOptions),
        make_configured<TimestampRouter>},
       {info("InsertHeader", "Adds a header with a constant value.", kInsertHeaderOptions),
        make_configured<InsertHeader>},
       {info("DropHeaders", "Removes headers.", kDropHeadersOptions), make_configured<DropHeaders>},
       {info("Filter", "Drops each record for which its predicate is true."), make_configured<Filter>}});
  plugins.transforms.insert(plugins.transforms.end(),
                            {{{.class_name = "io.confluent.connect.transforms.MessageTimestampRouter",
                               .summary = "Adds a time from the value to the name of the topic.",
                               .options = kMessageRouterOptions},
                              make_configured<MessageTimestampRouter>},
                             {{.class_name = fmt::format("{}.ChangeTopicCase", kCommunityPackage),
                               .summary = "Changes how the words in the name of the topic are joined.",
                               .options = kTopicCaseOptions},
                              make_configured<ChangeTopicCase>}});
  add_part_transform(plugins, "ExtractTimestamp", "Sets the record's timestamp from a field.",
                     kExtractTimestampOptions, new_part_transform<ExtractTimestamp>, kCommunityPackage);
  plugins.predicates.insert(
      plugins.predicates.end(),
      {{info("predicates.HasHeaderKey", "True if the record has a header of this name.", kHasHeaderOptions),
        make_configured<HasHeaderKey, Predicate>},
       {info("predicates.RecordIsTombstone", "True if the value is null."),
        make_configured<RecordIsTombstone, Predicate>},
       {info("predicates.TopicNameMatches", "True if the topic matches a regular expression.",
             kTopicMatchesOptions),
        make_configured<TopicNameMatches, Predicate>}});
}

}  // namespace millrace::connect::transforms
