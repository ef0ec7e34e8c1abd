// The transforms that change the types of fields, or of the whole: Cast and TimestampConverter.

#include <cmath>

#include "base/floor_division.h"
#include "base/strings/text.h"
#include "platform/connect/api/change_event.h"
#include "platform/connect/converters/value_text.h"
#include "platform/connect/transforms/part_transform.h"
#include "platform/connect/transforms/required_names.h"
#include "platform/serde/decimal.h"
#include "platform/serde/scalar_text.h"

namespace millrace::connect::transforms {
namespace {

class TypeTransform : public PartTransform {
 protected:
  /// `from` is not optional, and is null without a schema. `value` is not null.
  virtual Result<Value> convert(const Schema* from, Value value, const Schema& to, Arena& arena) = 0;

  /// The new types by the names of fields. An empty name stands for the whole.
  std::vector<std::pair<std::string, const Schema*>> targets_;
  /// Kafka's Cast keeps defaults, the name of a whole, and the schema of a null. Its TimestampConverter keeps none.
  bool keeps_attributes_ = false;

  /// Call it when `targets_` has the fields of the setting `key`.
  void require_targets(const service::Options& options, std::string_view key) {
    std::vector<std::string> names;
    for (const auto& [name, target] : targets_) names.push_back(name);
    required_ = {options, key, std::move(names)};
  }

 private:
  struct Plan {
    const Schema* schema = nullptr;
    std::vector<std::pair<size_t, const Schema*>> targets{};
  };

  bool is_whole() const { return targets_[0].first.empty(); }

  Result<Value> convert_any(const Schema* from, Value value, const Schema& to, Arena& arena) {
    return value.is_null() ? value : convert(from != nullptr ? &required(*from) : nullptr, value, to, arena);
  }

  Result<const Schema*> converted_schema(const Schema& from, Schema to) {
    Arena arena;
    if (const std::optional<Value>& fallback = required(from).default_value; fallback && keeps_attributes_) {
      TRY_ASSIGN(to.default_value, convert_any(&from, *fallback, to, arena));
    }
    return schemas().optional(schemas().add(std::move(to)), is_optional(from));
  }

  Result<Plan> plan(const Schema& schema, std::string_view topic) {
    Plan out;
    if (is_whole()) {
      Schema to = *targets_[0].second;
      // The name of a logical type would be wrong for the new type.
      if (keeps_attributes_ && required(schema).logical == Logical::none) {
        to = basics_of(schema);
        to.type = targets_[0].second->type;
        to.key = to.element = nullptr;
      }
      TRY_ASSIGN(out.schema, converted_schema(schema, std::move(to)));
      return out;
    }
    TRY_ASSIGN(const Schema* type, struct_of(schema));
    TRY(required_.check(topic, [type](std::string_view name) { return type->find(name).has_value(); }));
    Schema to = basics_of(*type);
    to.fields = type->fields;
    for (const auto& [name, target] : targets_) {
      const std::optional<size_t> index = type->find(name);
      if (!index) continue;
      const Result<const Schema*> field = converted_schema(*type->fields[*index].schema, *target);
      if (!field) return serde::in_field(name, field.error());
      to.fields[*index].schema = *field;
      out.targets.emplace_back(*index, target);
    }
    out.schema = schemas().optional(schemas().add(std::move(to)), is_optional(schema));
    return out;
  }

  Status change_schemaless(Value& value, std::string_view topic, Arena& arena) {
    if (is_whole()) {
      TRY_ASSIGN(value, convert_any(nullptr, value, *targets_[0].second, arena));
      return {};
    }
    TRY_ASSIGN(MapEditor map, MapEditor::copy(value, targets_.size(), arena));
    TRY(required_.check(topic, [&](std::string_view name) { return value.find(name) != nullptr; }));
    for (const auto& [name, target] : targets_) {
      const Result<Value> converted = convert_any(nullptr, map.get(name), *target, arena);
      if (!converted) return serde::in_field(name, converted.error());
      map.put(name, *converted);
    }
    value = map.value();
    return {};
  }

  Status change(Datum& datum, Record& record, Arena& arena) final {
    if (datum.value.is_null() && (datum.schema == nullptr || keeps_attributes_)) return {};
    if (datum.schema == nullptr) return change_schemaless(datum.value, record.topic, arena);
    const Result<Plan*> known = plans_.find(datum.schema, [&] { return plan(*datum.schema, record.topic); });
    if (!known) return known.error();
    if (is_whole()) {
      TRY_ASSIGN(datum.value, convert_any(datum.schema, datum.value, *targets_[0].second, arena));
    } else if (!datum.value.is_null()) {
      const std::span<Value> fields = fields_of(datum, arena);
      for (const auto& [index, target] : (*known)->targets) {
        const serde::Field& field = required(*datum.schema).fields[index];
        const Result<Value> converted = convert_any(field.schema, fields[index], *target, arena);
        if (!converted) return serde::in_field(field.name, converted.error());
        fields[index] = *converted;
      }
      datum.value = Value::record(fields);
    }
    datum.schema = (*known)->schema;
    return {};
  }

  RequiredNames required_;
  Plans<Plan> plans_;
};

/// As Java's Double.parseDouble() or Float.parseFloat(), without hexadecimal numbers.
std::optional<double> parse_real(std::string_view text, Type type) {
  text = trim(text);
  const double sign = take_prefix(text, "-") ? -1 : 1;
  if (sign > 0) take_prefix(text, "+");
  if (text == "NaN" || text == "Infinity") return text == "NaN" ? std::nan("") : sign * HUGE_VAL;
  if (!text.empty() && std::string_view("fFdD").contains(text.back())) text.remove_suffix(1);
  if (text.empty() || text[0] == '+' || text[0] == '-' ||
      text.find_first_not_of("0123456789.eE+-") != text.npos)
    return std::nullopt;
  const std::string digits(text);
  char* end = nullptr;
  const double number = type == Type::float32 ? static_cast<double>(std::strtof(digits.c_str(), &end))
                                              : std::strtod(digits.c_str(), &end);
  return *end == 0 ? std::optional(sign * number) : std::nullopt;
}

/// The fraction is cut off, as in Java. Nothing if the rest does not fit an int64.
std::optional<int64_t> whole_part(Value number) {
  if (number.kind() == Kind::integer) return number.as_integer();
  if (number.kind() == Kind::decimal) {
    const std::string text = serde::decimal_to_text(number);
    return parse_integer(std::string_view(text).substr(0, text.find('.')));
  }
  const double real = number.as_real();
  return real >= -0x1p63 && real < 0x1p63 ? std::optional(static_cast<int64_t>(real)) : std::nullopt;
}

double to_real(Value number, Type type) {
  if (number.kind() == Kind::decimal) return parse_real(serde::decimal_to_text(number), type).value_or(0);
  const bool is_real = number.kind() == Kind::real;
  if (type == Type::float64) return is_real ? number.as_real() : static_cast<double>(number.as_integer());
  return static_cast<double>(is_real ? static_cast<float>(number.as_real())
                                     : static_cast<float>(number.as_integer()));
}

constexpr service::Option kCastOptions[] = {{.name = "spec",
                                             .required = true,
                                             .doc = "`FIELD:TYPE`, separated by commas, or one type for the "
                                                    "whole key or value. The types are `int8`, `int16`, "
                                                    "`int32`, `int64`, `float32`, `float64`, `boolean` and "
                                                    "`string`."},
                                            kOptionalNames,
                                            kReplaceNull};

class Cast final : public TypeTransform {
  Status configure(const service::Options& options) override {
    keeps_attributes_ = true;
    Parameters spec{{"", std::string(trim(options.text("spec")))}};
    if (spec[0].second.find_first_of(",:") != std::string::npos) {
      TRY_ASSIGN(spec, pairs_of(options, "spec"));
    }
    for (const auto& [name, type_name] : spec) {
      auto type = Type::boolean;
      while (type <= Type::string && serde::type_name(type) != lower_case(type_name))
        type = static_cast<Type>(static_cast<int>(type) + 1);
      if (type > Type::string)
        return wrong_setting("spec", fmt::format("'{}' is not a valid cast type", bounded_text(type_name)));
      if (name.empty() && spec.size() > 1) return wrong_setting("spec", "a field has no name");
      std::erase_if(targets_, [field = &name](const auto& earlier) { return earlier.first == *field; });
      targets_.emplace_back(name, schemas().primitive(type));
    }
    require_targets(options, "spec");
    return targets_.empty() ? wrong_setting("spec", "names no type") : Status();
  }

  static Error unfit(const Schema& to) {
    return bad_record("the value would change in a cast to {}", serde::type_name(to.type));
  }

  Result<Value> from_text(std::string_view text, const Schema& to) const {
    if (to.type == Type::boolean) {
      const std::string word = lower_case(text);
      if (word != "true" && word != "false") return unfit(to);
      return Value::boolean(word == "true");
    }
    if (to.kind() == Kind::real) {
      if (const std::optional<double> real = parse_real(text, to.type)) return Value::real(*real);
    } else if (const auto number =
                   parse_integer(text.starts_with('+') && !text.starts_with("+-") ? text.substr(1) : text);
               number && serde::in_range(to.type, *number)) {
      return Value::integer(*number);
    }
    return serde::type_mismatch(to, fmt::format("'{}'", text));
  }

  Result<Value> convert(const Schema* from, Value value, const Schema& to, Arena& arena) override {
    const Kind kind = value.kind();
    if (kind > Kind::bytes || (kind == Kind::bytes && to.type != Type::string))
      return bad_record("{} cannot be cast to {}", serde::kind_name(kind), serde::type_name(to.type));
    buffer_.clear();
    if (to.type == Type::string) {
      if (kind != Kind::string) text_.append_header(from, value, buffer_);
      return kind == Kind::string ? value : arena.string(buffer_);
    }
    if (serde::is_long_real(from, value)) {  // Java reads a double; only an int64 keeps more digits
      const double real = to_real(value, Type::float64);
      if (to.type != Type::int64 || std::abs(real) >= 0x1p63) value = Value::real(real);
    }
    if (kind == Kind::boolean) value = Value::integer(value.as_boolean() ? 1 : 0);
    if (kind == Kind::string) {
      TRY_ASSIGN(value, from_text(value.as_string(), to));
    } else if (to.kind() == Kind::real) {
      value = Value::real(to_real(value, to.type));
    } else {
      const std::optional<int64_t> whole = whole_part(value);
      if (!whole || (to.type != Type::boolean && !serde::in_range(to.type, *whole))) return unfit(to);
      value = to.type == Type::boolean ? Value::boolean(*whole != 0) : Value::integer(*whole);
    }
    if (from != nullptr || to.type != Type::float32) return value;
    // Without a schema all reals are doubles. This one is written with the digits of the float.
    serde::append_real(value.as_real(), Type::float32, buffer_);
    return Value::real(parse_real(buffer_, Type::float64).value_or(0));
  }

  const ValueText text_;
  std::string buffer_;
};

constexpr service::Option kTimestampOptions[] = {
    {.name = "target.type",
     .type = service::OptionType::choice,
     .allowed = "string,unix,Date,Time,Timestamp",
     .required = true,
     .doc = "The new type. Without a schema the last three are Unix milliseconds."},
    {.name = "field", .doc = "The field to convert. By default the whole key or value is converted."},
    {.name = "format",
     .doc = "For reading or writing a string: a pattern of Java's `SimpleDateFormat`, in UTC."},
    {.name = "unix.precision",
     .type = service::OptionType::choice,
     .default_value = "milliseconds",
     .allowed = "seconds,milliseconds,microseconds,nanoseconds",
     .doc = "The unit of an int64 that is read or written."},
    kOptionalNames,
    kReplaceNull};

class TimestampConverter final : public TypeTransform {
  Status configure(const service::Options& options) override {
    const std::string type = options.text("target.type"), unit = options.text("unix.precision");
    targets_.emplace_back(trim(options.text("field")), type == "string" ? schemas().primitive(Type::string)
                                                       : type == "unix" ? schemas().primitive(Type::int64)
                                                       : type == "Date" ? schemas().date()
                                                       : type == "Time" ? schemas().time()
                                                                        : schemas().timestamp());
    require_targets(options, "field");
    unit_ns_ = unit == "seconds"        ? 1'000'000'000
               : unit == "milliseconds" ? kMsNs
               : unit == "microseconds" ? 1000
                                        : 1;
    if (const std::string format(trim(options.text("format"))); !format.empty()) {
      Result<DatePattern> pattern = DatePattern::compile(format);
      if (!pattern) return wrong_setting("format", pattern.error().message);
      pattern_ = std::move(*pattern);
    }
    return type == "string" && !pattern_ ? wrong_setting("format", "is required for the target type string")
                                         : Status();
  }

  /// Rounds toward zero, as Java's TimeUnit does.
  static Result<int64_t> in_unit(int64_t time, int64_t from_ns, int64_t to_ns) {
    if (from_ns <= to_ns) return time / (to_ns / from_ns);
    if (int64_t product = 0; !__builtin_mul_overflow(time, from_ns / to_ns, &product)) return product;
    return bad_record("the time {} is out of range", time);
  }

  Result<int64_t> unix_ms_of(const Schema* from, Value value) const {
    if (value.kind() == Kind::string) {
      if (!pattern_) return bad_record("the time is a string, and `format` is not set");
      return pattern_->parse(value.as_string(), context().wall_ms());
    }
    if (value.kind() == Kind::integer) {
      if (from != nullptr && from->logical != Logical::none)
        return value.as_integer() * (from->logical == Logical::date ? kMsPerDay : 1);
      if (const std::optional<TimeType> time = from != nullptr ? field_time_type(*from) : std::nullopt)
        return in_unit(value.as_integer(), 1'000'000'000 / time->per_second, kMsNs);
      if (from == nullptr || from->type == Type::int64) return in_unit(value.as_integer(), unit_ns_, kMsNs);
    }
    return bad_record("a time must be a string, an int64, a Date, a Time or a Timestamp");
  }

  Result<Value> convert(const Schema* from, Value value, const Schema& to, Arena& arena) override {
    TRY_ASSIGN(int64_t ms, unix_ms_of(from, value));
    const int64_t time_of_day = floor_mod(ms, kMsPerDay);
    if (to.type == Type::string) {
      buffer_.clear();
      pattern_->append(ms, cctz::utc_time_zone(), buffer_);
      return arena.string(buffer_);
    }
    if (to.logical == Logical::date) {
      const int64_t days = floor_div(ms, kMsPerDay);
      if (!serde::in_range(Type::int32, days)) return bad_record("the time {} is out of range", ms);
      return Value::integer(from != nullptr ? days : days * kMsPerDay);
    }
    if (to.logical == Logical::none) {
      TRY_ASSIGN(ms, in_unit(ms, kMsNs, unit_ns_));
    }
    return Value::integer(to.logical == Logical::time_millis ? time_of_day : ms);
  }

  static constexpr int64_t kMsNs = 1'000'000;

  int64_t unit_ns_ = kMsNs;
  std::optional<DatePattern> pattern_;
  std::string buffer_;
};

}  // namespace

void add_type_transforms(Plugins& plugins) {
  add_part_transform(plugins, "Cast",
                     "Converts fields, or the whole key or value, to numbers, booleans or strings.",
                     kCastOptions, new_part_transform<Cast>);
  add_part_transform(plugins, "TimestampConverter",
                     "Converts between text, Unix times and Connect's time types.", kTimestampOptions,
                     new_part_transform<TimestampConverter>);
}

}  // namespace millrace::connect::transforms
