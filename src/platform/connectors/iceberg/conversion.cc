#include "platform/connectors/iceberg/conversion.h"

#include <fmt/format.h>

#include <cmath>

#include "base/strings/hex.h"
#include "base/strings/text.h"
#include "platform/connect/api/change_event.h"
#include "platform/connect/api/members.h"
#include "platform/connectors/ambiguous_decimal.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/scalar_text.h"
#include "platform/serde/time/time.h"

namespace millrace::connectors::iceberg {
namespace {

using serde::Kind;
using serde::Value;

constexpr int64_t kSecondMicros = 1'000'000;

Value or_null(const Result<Value>& value) {
  return value ? *value : Value();
}

Value uuid_of(std::string digits, serde::Arena& arena) {
  std::erase(digits, '-');
  const MutableByteView bytes = arena.allocate(16);
  return decode_hex(digits, bytes) ? Value::bytes(bytes) : Value();
}

Value variable_decimal_of(Value pair) {
  if (pair.kind() != Kind::record || pair.items().size() != 2 || pair[0].kind() != Kind::integer ||
      pair[1].kind() != Kind::bytes || !std::in_range<int16_t>(pair[0].as_integer()))
    return {};
  return or_null(serde::decimal_from_bytes(pair[1].as_bytes(), static_cast<int16_t>(pair[0].as_integer())));
}

bool is_empty(Value value) {
  return value.is_null() ||
         ((value.kind() == Kind::array || value.kind() == Kind::map) && value.items().empty());
}

}  // namespace

Conversion::Conversion(const Field& target, const serde::Schema* source, const ColumnRules& rules,
                       Names& unknown)
    : target_(&target),
      source_(source != nullptr ? &source->non_null() : nullptr),
      meaning_(meaning_of(source)),
      ignore_case_(rules.ignore_case),
      numbers_are_ms_(rules.numbers_are_ms) {
  const Type type = target.type;
  if (type == Type::boolean) unchanged_ = Kind::boolean;
  if (type == Type::int32 || type == Type::int64 ||
      (type == Type::date && meaning_.type.value_or(type) == type))
    unchanged_ = Kind::integer;
  if (type == Type::float64) unchanged_ = Kind::real;
  if (type == Type::string) unchanged_ = Kind::string;
  if (type == Type::binary || type == Type::fixed || type == Type::uuid) unchanged_ = Kind::bytes;
  if (source_ != nullptr && rules.null_is_default) default_ = source_->default_value.value_or(Value());

  for (const Field& child : target.children) {
    const Kind kind = type == Type::map ? Kind::map : Kind::array;
    by_name_[child.name] = children_.size();
    children_.emplace_back(child, connect::item_schema(source_, kind, children_.size()), rules, unknown);
  }
  for (size_t i = 0; type == Type::structure && source_ != nullptr && i < source_->fields.size(); ++i) {
    const serde::Field& field = source_->fields[i];
    const std::optional<size_t> index = target.find(field.name, ignore_case_);
    if (!index || children_[*index].position_ != SIZE_MAX) {
      unknown.push_back(field.name);
      continue;
    }
    children_[*index] = Conversion(target.children[*index], field.schema, rules, unknown);
    children_[*index].position_ = i;
  }
  if (std::ranges::contains(rules.rounded, "*") || std::ranges::contains(rules.rounded, target.name))
    allow_rounding();
}

void Conversion::allow_rounding() {
  may_round_ = true;
  for (Conversion& child : children_) child.allow_rounding();
}

bool Conversion::would_round(Value value) const {
  if (target_->type != Type::float32 || may_round_ || value.is_null() || value.kind() > Kind::string)
    return false;
  if (value.kind() == Kind::real &&
      static_cast<double>(static_cast<float>(value.as_real())) == value.as_real())
    return false;
  return serde::real_loses_digits<float>(text_of(value), serde::Printed::in_any_length);
}

Status Conversion::apply(Value& value, serde::Arena& arena, Names& unknown) const {
  if (value.is_null()) value = default_;
  const Kind kind = value.kind();
  const Type type = target_->type;
  if (kind == unchanged_ || kind == Kind::null) return {};
  if (type == Type::structure && (kind == Kind::record || kind == Kind::map))
    return apply_to_struct(value, arena, unknown);
  if ((type == Type::list && kind == Kind::array) || (type == Type::map && kind == Kind::map)) {
    const std::span<Value> items = arena.copy(value.items());
    for (size_t i = 0; i < items.size(); ++i)
      TRY(children_[i % children_.size()].apply(items[i], arena, unknown));
    value = type == Type::list ? Value::array(items) : Value::map(items);
    return {};
  }
  if (!numbers_are_ms_ && kind == Kind::integer && !meaning_.type && type >= Type::time &&
      type <= Type::timestamptz)
    return Error(
        ErrorCode::invalid_record,
        "this number has no time type, so it can be milliseconds or microseconds; write the topic with a "
        "converter that keeps schemas. For plain rows, you can set "
        "iceberg.tables.numbers-are-milliseconds=true");
  if (type == Type::decimal) TRY(check_not_base64_decimal({source_, value}));
  if (meaning_.has_own_scale) value = variable_decimal_of(value);
  if (would_round(value))
    return Error(
        ErrorCode::invalid_record,
        "a float would round the value: change the column's type to double, or name it in rounded.columns");
  if (!value.is_null()) value = holds_times(*target_) ? time_of(value) : scalar_of(value, arena);
  if (!value.is_null()) return {};
  return Error(ErrorCode::invalid_record, fmt::format("this {} value does not fit a column of type {}",
                                                      serde::kind_name(kind), target_->type_name()));
}

Status Conversion::apply_to_struct(Value& value, serde::Arena& arena, Names& unknown) const {
  const std::span<Value> fields = arena.values(children_.size());
  const std::span<const Value> items = value.items();
  if (value.kind() == Kind::map) TRY(place_members(value, fields, unknown));
  for (size_t i = 0; i < fields.size(); ++i) {
    const Conversion& child = children_[i];
    if (child.position_ < items.size()) fields[i] = items[child.position_];
    if (fields[i].kind() == child.unchanged_) continue;
    if (const Status status = child.apply(fields[i], arena, unknown); !status)
      return serde::in_field(child.target_->name, status.error());
  }
  value = Value::record(fields);
  return {};
}

Status Conversion::place_members(Value map, std::span<Value> fields, Names& unknown) const {
  const std::span<const Value> items = map.items();
  for (size_t i = 0; i < items.size(); i += 2) {
    if (items[i].kind() != Kind::string)
      return Error(ErrorCode::invalid_record, "a map needs strings as keys to become a struct");
    const std::string_view name = items[i].as_string();
    const auto found = by_name_.find(name);
    std::optional<size_t> index;
    if (found != by_name_.end()) index = found->second;
    if (!index && ignore_case_) index = target_->find(name, true);
    if (index) {
      if (ignore_case_ && !fields[*index].is_null() && fields[*index] != items[i + 1])
        return Error(ErrorCode::invalid_record,
                     "two fields have different values for the column " + bounded_text(name));
      fields[*index] = items[i + 1];
    } else if (!is_empty(items[i + 1])) {
      unknown.push_back(name);
    }
  }
  return {};
}

Value Conversion::scalar_of(Value value, serde::Arena& arena) const {
  const Kind kind = value.kind();
  const auto parsed = [&](const serde::Schema& as) {
    return kind <= Kind::string ? or_null(serde::scalar_from_text(as, text_of(value), arena)) : Value();
  };
  switch (target_->type) {
    case Type::boolean:
      return parsed({.type = serde::Type::boolean});
    case Type::int32:
    case Type::int64:
      return parsed({.type = serde::Type::int64});
    case Type::float32:
      if (kind != Kind::real) return parsed({.type = serde::Type::float32});
      return std::isinf(static_cast<float>(value.as_real())) == std::isinf(value.as_real()) ? value : Value();
    case Type::float64:  // the sink itself may have chosen this type, from a first value such as 0.5
      if (serde::real_loses_digits<double>(text_of(value), serde::Printed::in_any_length)) return {};
      return parsed({.type = serde::Type::float64});
    case Type::decimal:
      if (kind == Kind::decimal && value.scale() == target_->scale) return value;
      return parsed({.type = serde::Type::bytes,
                     .logical = serde::Logical::decimal,
                     .precision = target_->size,
                     .scale = target_->scale});
    case Type::string: {
      if (kind < Kind::array) return arena.string(text_of(value));
      std::string json;
      const Status written =
          source_ != nullptr ? serde::append_json(*source_, value, json) : serde::append_json(value, json);
      return written ? arena.string(json) : Value();
    }
    case Type::uuid:
      return kind == Kind::string ? uuid_of(text_of(value), arena) : Value();
    case Type::binary:
    case Type::fixed:
      return kind == Kind::string ? parsed({.type = serde::Type::bytes}) : Value();
    default:
      return {};
  }
}

Value Conversion::time_of(Value value) const {
  const Type type = target_->type;
  int64_t micros = 0;
  if (value.kind() == Kind::integer) {
    const int64_t number = value.as_integer();
    if (!meaning_.type && !connect::is_plausible_ms(number)) return {};
    if (meaning_.type && meaning_.is_span != (type == Type::time)) return {};
    if (meaning_.per_second > kSecondMicros) {
      if (number % 1000 != 0) return {};
      micros = number / 1000;
    } else {
      const int64_t unit = meaning_.type == Type::date   ? serde::kDaySeconds * kSecondMicros
                           : meaning_.per_second == 1000 ? 1000
                                                         : 1;
      if (__builtin_mul_overflow(number, unit, &micros)) return {};
    }
  } else {
    if (value.kind() != Kind::string) return {};
    std::optional<serde::Time> time;
    if (type == Type::time) {
      std::string_view text = value.as_string();
      if (text.ends_with('Z')) text.remove_suffix(1);  // as in Debezium's IsoTime and ZonedTime
      time = serde::parse_time_of_day(text);
    } else if (const std::optional<serde::ParsedTime> parsed = serde::parse_timestamp(value.as_string())) {
      time = parsed->time;
    }
    if (!time || time->nanos % 1000 != 0 || !time->count(kSecondMicros)) return {};
    micros = *time->count(kSecondMicros);
  }
  constexpr int64_t kDayMicros = serde::kDaySeconds * kSecondMicros;
  if (type == Type::date) return micros % kDayMicros == 0 ? Value::integer(micros / kDayMicros) : Value();
  return type == Type::time && (micros < 0 || micros >= kDayMicros) ? Value() : Value::integer(micros);
}

std::string Conversion::text_of(Value value) const {
  std::string text;
  serde::append_scalar({.type = source_ != nullptr ? source_->type : serde::Type::any}, value, text);
  return text;
}

}  // namespace millrace::connectors::iceberg
