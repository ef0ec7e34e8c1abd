// Between dynamic messages and Values.
#include <algorithm>
#include <chrono>

#include "base/strings/utf8.h"
#include "platform/serde/decimal.h"
#include "platform/serde/protobuf/datum.h"
#include "platform/serde/protobuf/exact_times.h"
#include "platform/serde/protobuf/model.h"

namespace millrace::serde::protobuf {
namespace {

using Fd = pb::FieldDescriptor;

constexpr int64_t kNanosPerSecond = 1'000'000'000;
constexpr int64_t kMicrosPerSecond = 1'000'000;
constexpr int64_t kFirstDay = -719'162;  // 0001-01-01
constexpr int64_t kLastDay = 2'932'896;  // 9999-12-31

Error unrepresentable(std::string_view what) {
  return {ErrorCode::invalid_record, std::string(what) + " is out of range"};
}

bool between(int64_t value, int64_t low, int64_t high) {
  return value >= low && value <= high;
}

// Reads a built-in message that the model has as one value: a wrapper, a time or a decimal.
Result<Value> read_built_in(const Schema& schema, const pb::Message& message, Arena& arena) {
  const auto part = [&](int i) {
    return scalar_value(message, *message.GetDescriptor()->field(i), 0, arena);
  };
  // The fields by position: Timestamp has seconds, nanos; Date has year, month, day; TimeOfDay has hours,
  // minutes, seconds, nanos; Decimal has value, precision, scale.
  const auto n = [&](int i) { return part(i).as_integer(); };
  switch (schema.logical) {
    case Logical::timestamp_micros: {
      constexpr int64_t kSecondsMax = INT64_MAX / kMicrosPerSecond - 1;
      if (!between(n(0), -kSecondsMax, kSecondsMax) || !between(n(1), 0, kNanosPerSecond - 1))
        return unrepresentable("the timestamp");
      return Value::integer(n(0) * kMicrosPerSecond + n(1) / 1000);
    }
    case Logical::date: {
      if (!between(n(0), 1, 9999) || !between(n(1), 1, 12) || !between(n(2), 1, 31))
        return unrepresentable("the date");
      const auto date =
          std::chrono::year(static_cast<int>(n(0))) / static_cast<int>(n(1)) / static_cast<int>(n(2));
      if (!date.ok()) return unrepresentable("the date");
      return Value::integer(std::chrono::sys_days(date).time_since_epoch().count());
    }
    case Logical::time_micros:
      if (!between(n(0), 0, 23) || !between(n(1), 0, 59) || !between(n(2), 0, 59) ||
          !between(n(3), 0, kNanosPerSecond - 1))
        return unrepresentable("the time");
      return Value::integer((n(0) * 3600 + n(1) * 60 + n(2)) * kMicrosPerSecond + n(3) / 1000);
    case Logical::decimal: {
      if (!between(n(2), -kDecimalDigitsMax, kDecimalDigitsMax)) return unrepresentable("the scale");
      const auto scale = static_cast<int16_t>(n(2));
      const ByteView digits = part(0).as_bytes();
      TRY_ASSIGN(const Value decimal,
                 digits.empty() ? Value::decimal(0, scale) : decimal_from_bytes(digits, scale));
      return fit_decimal(schema, decimal, arena);
    }
    default:
      return part(0);
  }
}

bool has_nanoseconds(const Schema& schema, const pb::Message& message, Arena& arena) {
  if (schema.logical != Logical::timestamp_micros && schema.logical != Logical::time_micros) return false;
  const Fd& nanos = *message.GetDescriptor()->field(schema.logical == Logical::time_micros ? 3 : 1);
  return scalar_value(message, nanos, 0, arena).as_integer() % 1000 != 0;
}

// The reverse: the values of the message's fields.
Result<Value> built_in_parts(const Schema& schema, Value value, Arena& arena) {
  const auto n = Value::integer;
  switch (schema.logical) {
    case Logical::timestamp_micros: {
      // The nanos of a Timestamp are never negative, so a time before 1970 borrows a second.
      const int64_t rest = value.as_integer() % kMicrosPerSecond;
      const int64_t borrow = rest < 0 ? 1 : 0;
      return arena.record(
          {n(value.as_integer() / kMicrosPerSecond - borrow), n((rest + borrow * kMicrosPerSecond) * 1000)});
    }
    case Logical::date: {
      if (!between(value.as_integer(), kFirstDay, kLastDay)) return unrepresentable("the date");
      const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(value.as_integer()))};
      return arena.record({n(int{date.year()}), n(unsigned{date.month()}), n(unsigned{date.day()})});
    }
    case Logical::time_micros: {
      if (!between(value.as_integer(), 0, 86'400 * kMicrosPerSecond - 1)) return unrepresentable("the time");
      const int64_t seconds = value.as_integer() / kMicrosPerSecond;
      return arena.record({n(seconds / 3600), n(seconds / 60 % 60), n(seconds % 60),
                           n(value.as_integer() % kMicrosPerSecond * 1000)});
    }
    case Logical::decimal: {
      TRY_ASSIGN(const Value fitted, fit_decimal(schema, value, arena));
      return arena.record(
          {Value::bytes(decimal_to_bytes(fitted, arena)), n(schema.precision), n(fitted.scale())});
    }
    default:
      return arena.record({value});
  }
}

class MessageDecoder final : public Decoder {
 public:
  MessageDecoder(const Schema& schema, std::unique_ptr<pb::Message> prototype, const Projection& projection)
      : schema_(schema), prototype_(std::move(prototype)), projection_(projection) {}

  Result<Value> decode(ByteView data, Arena& arena) override {
    // A reused message would keep the memory of all nested messages that it ever had.
    const std::unique_ptr<pb::Message> message(prototype_->New());
    TRY(parse_datum(data, *message));
    return record(schema_, *message, projection_, arena);
  }

  void reject_lost_nanoseconds(std::string advice) { nanoseconds_advice_ = std::move(advice); }

 private:
  Result<Value> record(const Schema& schema, const pb::Message& message, const Projection& wanted,
                       Arena& arena) const {
    const std::span<Value> values = arena.values(schema.fields.size());
    for (size_t i = 0; i < values.size(); ++i) {
      const Fd& source = *message.GetDescriptor()->field(static_cast<int>(i));
      const Projection* inner = wanted.select(declared_name(source));
      if (inner == nullptr) continue;
      // Only a field with presence can be NULL. Any other has its default when it is not in the data.
      if (source.has_presence() && !message.GetReflection()->HasField(message, &source)) continue;
      const Result<Value> value = field(schema.fields[i].schema->non_null(), message, source, *inner, arena);
      if (!value.ok()) return in_field(source.name(), value.error());
      values[i] = *value;
    }
    return Value::record(values);
  }

  Result<Value> field(const Schema& schema, const pb::Message& message, const Fd& source,
                      const Projection& wanted, Arena& arena) const {
    if (!source.is_repeated()) return item(schema, message, source, 0, wanted, arena);
    const int count = message.GetReflection()->FieldSize(message, &source);
    const std::span<Value> values = arena.values(static_cast<size_t>(count) * (source.is_map() ? 2 : 1));
    auto next = values.begin();
    for (int i = 0; i < count; ++i, ++next) {
      if (source.is_map()) {
        const pb::Message& entry = message.GetReflection()->GetRepeatedMessage(message, &source, i);
        *next++ = scalar_value(entry, *source.message_type()->map_key(), 0, arena);
        TRY_ASSIGN(*next,
                   item(*schema.element, entry, *source.message_type()->map_value(), 0, wanted, arena));
      } else {
        TRY_ASSIGN(*next, item(*schema.element, message, source, i, wanted, arena));
      }
    }
    return source.is_map() ? Value::map(values) : Value::array(values);
  }

  Result<Value> item(const Schema& schema, const pb::Message& message, const Fd& source, int index,
                     const Projection& wanted, Arena& arena) const {
    if (source.message_type() == nullptr) return scalar_value(message, source, index, arena);
    const pb::Reflection& reflection = *message.GetReflection();
    const pb::Message& nested = source.is_repeated() ? reflection.GetRepeatedMessage(message, &source, index)
                                                     : reflection.GetMessage(message, &source);
    if (nanoseconds_advice_ && has_nanoseconds(schema, nested, arena))
      return Error(ErrorCode::invalid_record, "the time would lose its nanoseconds. " + *nanoseconds_advice_);
    return schema.type == Type::record ? record(schema, nested, wanted, arena)
                                       : read_built_in(schema, nested, arena);
  }

  const Schema& schema_;
  const std::unique_ptr<pb::Message> prototype_;
  const Projection projection_;
  std::optional<std::string> nanoseconds_advice_;
};

class MessageEncoder final : public Encoder {
 public:
  MessageEncoder(const Schema& schema, std::unique_ptr<pb::Message> prototype)
      : schema_(schema), prototype_(std::move(prototype)) {}

  Status encode(Value value, Bytes& out) override {
    const std::unique_ptr<pb::Message> message(prototype_->New());
    arena_.reset();
    TRY(check_shape(schema_, value));
    TRY(record(schema_, value, *message, 1));
    const std::string data = serialize_datum(*message);
    out.insert(out.end(), data.begin(), data.end());
    return {};
  }

 private:
  Status record(const Schema& schema, Value value, pb::Message& message, int depth) {
    for (size_t i = 0; i < schema.fields.size(); ++i) {
      const Fd& target = *message.GetDescriptor()->field(static_cast<int>(i));
      if (value[i].is_null() && !target.is_required()) continue;
      const Status put = field(schema.fields[i].schema->non_null(), value[i], message, target, depth);
      if (!put.ok()) return in_field(target.name(), put.error());
    }
    return {};
  }

  Status field(const Schema& schema, Value value, pb::Message& message, const Fd& target, int depth) {
    TRY(check_oneof_is_free(message, target));
    if (!target.is_repeated()) return item(schema, value, message, target, depth);
    TRY(check_shape(schema, value));
    for (size_t i = 0; i < value.items().size(); ++i) {
      if (target.is_map()) {
        TRY_ASSIGN(pb::Message * entry, nested_in(message, target, depth));
        TRY(item(*schema.key, value[i++], *entry, *target.message_type()->map_key(), depth + 1));
        TRY(item(*schema.element, value[i], *entry, *target.message_type()->map_value(), depth + 1));
      } else {
        TRY(item(*schema.element, value[i], message, target, depth));
      }
    }
    return {};
  }

  Status item(const Schema& schema, Value value, pb::Message& message, const Fd& target, int depth) {
    if (schema.type != Type::enumeration || value.kind() != Kind::integer) TRY(check_shape(schema, value));
    if (target.message_type() == nullptr) return put_scalar(message, target, value);
    TRY_ASSIGN(pb::Message * nested, nested_in(message, target, depth));
    if (schema.type == Type::record) return record(schema, value, *nested, depth + 1);
    TRY_ASSIGN(const Value parts, built_in_parts(schema, value, arena_));
    for (int i = 0; const Value part : parts.items())
      TRY(put_scalar(*nested, *target.message_type()->field(i++), part));
    return {};
  }

  static Result<pb::Message*> nested_in(pb::Message& message, const Fd& target, int depth) {
    if (depth >= kMessageDepthMax) return Error(ErrorCode::invalid_record, "messages are nested too deeply");
    const pb::Reflection& reflection = *message.GetReflection();
    return target.is_repeated() ? reflection.AddMessage(&message, &target)
                                : reflection.MutableMessage(&message, &target);
  }

  const Schema& schema_;
  const std::unique_ptr<pb::Message> prototype_;
  Arena arena_;
};

}  // namespace

Value scalar_value(const pb::Message& message, const pb::FieldDescriptor& field, int index, Arena& arena) {
  using R = pb::Reflection;
  const R& reflection = *message.GetReflection();
  const auto get = [&](auto one, auto of_many, auto... more) -> decltype(auto) {
    return field.is_repeated() ? (reflection.*of_many)(message, &field, index, more...)
                               : (reflection.*one)(message, &field, more...);
  };
  switch (field.cpp_type()) {
    case Fd::CPPTYPE_BOOL:
      return Value::boolean(get(&R::GetBool, &R::GetRepeatedBool));
    case Fd::CPPTYPE_INT32:
      return Value::integer(get(&R::GetInt32, &R::GetRepeatedInt32));
    case Fd::CPPTYPE_INT64:
      return Value::integer(get(&R::GetInt64, &R::GetRepeatedInt64));
    case Fd::CPPTYPE_UINT32:
      return Value::integer(get(&R::GetUInt32, &R::GetRepeatedUInt32));
    case Fd::CPPTYPE_UINT64:
      // A Value is signed. Numbers from 2^63 on appear negative, and put_scalar() restores them.
      return Value::integer(static_cast<int64_t>(get(&R::GetUInt64, &R::GetRepeatedUInt64)));
    case Fd::CPPTYPE_FLOAT:
      return Value::real(static_cast<double>(get(&R::GetFloat, &R::GetRepeatedFloat)));
    case Fd::CPPTYPE_DOUBLE:
      return Value::real(get(&R::GetDouble, &R::GetRepeatedDouble));
    case Fd::CPPTYPE_ENUM: {
      const int number = get(&R::GetEnumValue, &R::GetRepeatedEnumValue);
      const pb::EnumValueDescriptor* symbol = field.enum_type()->FindValueByNumber(number);
      return symbol != nullptr ? Value::string(symbol->name()) : Value::integer(number);
    }
    default: {
      std::string scratch;
      const std::string& text = get(&R::GetStringReference, &R::GetRepeatedStringReference, &scratch);
      return field.type() == Fd::TYPE_STRING ? arena.string(text) : arena.bytes(as_bytes(text));
    }
  }
}

Status put_scalar(pb::Message& message, const Fd& field, Value value) {
  using R = pb::Reflection;
  const auto put = [&](auto set, auto add, auto item) {
    (message.GetReflection()->*(field.is_repeated() ? add : set))(&message, &field, std::move(item));
    return Status();
  };
  switch (field.cpp_type()) {
    case Fd::CPPTYPE_BOOL:
      return put(&R::SetBool, &R::AddBool, value.as_boolean());
    case Fd::CPPTYPE_INT32:
      return put(&R::SetInt32, &R::AddInt32, static_cast<int32_t>(value.as_integer()));
    case Fd::CPPTYPE_INT64:
      return put(&R::SetInt64, &R::AddInt64, value.as_integer());
    case Fd::CPPTYPE_UINT32:
      if (!between(value.as_integer(), 0, UINT32_MAX)) return unrepresentable("the uint32");
      return put(&R::SetUInt32, &R::AddUInt32, static_cast<uint32_t>(value.as_integer()));
    case Fd::CPPTYPE_UINT64:
      return put(&R::SetUInt64, &R::AddUInt64, static_cast<uint64_t>(value.as_integer()));
    case Fd::CPPTYPE_FLOAT:
      return put(&R::SetFloat, &R::AddFloat, static_cast<float>(value.as_real()));
    case Fd::CPPTYPE_DOUBLE:
      return put(&R::SetDouble, &R::AddDouble, value.as_real());
    case Fd::CPPTYPE_ENUM: {
      if (value.kind() == Kind::integer) {
        if (!in_range(Type::int32, value.as_integer())) return unrepresentable("the enum number");
        return put(&R::SetEnumValue, &R::AddEnumValue, static_cast<int>(value.as_integer()));
      }
      const std::string name(value.as_string());
      const pb::EnumValueDescriptor* symbol = field.enum_type()->FindValueByName(name);
      if (symbol == nullptr) return Error(ErrorCode::invalid_record, "unknown enum symbol " + name);
      return put(&R::SetEnum, &R::AddEnum, symbol);
    }
    default:
      if (field.type() == Fd::TYPE_STRING && !is_utf8(value.as_bytes()))
        return Error(ErrorCode::invalid_record, "the string is not UTF-8");
      return put(&R::SetString, &R::AddString, std::string(value.as_string()));
  }
}

Status check_oneof_is_free(const pb::Message& message, const Fd& field) {
  const pb::OneofDescriptor* oneof = field.real_containing_oneof();
  if (oneof == nullptr || !message.GetReflection()->HasOneof(message, oneof)) return {};
  return oneof_is_set(field);
}

std::unique_ptr<Decoder> make_decoder(const Schema& schema, std::unique_ptr<pb::Message> prototype,
                                      const Projection& projection) {
  return std::make_unique<MessageDecoder>(schema, std::move(prototype), projection);
}

void reject_lost_nanoseconds(Decoder& decoder, std::string advice) {
  auto* const own = dynamic_cast<MessageDecoder*>(&decoder);
  ASSERT(own != nullptr);
  own->reject_lost_nanoseconds(std::move(advice));
}

std::unique_ptr<Encoder> make_encoder(const Schema& schema, std::unique_ptr<pb::Message> prototype) {
  return std::make_unique<MessageEncoder>(schema, std::move(prototype));
}

}  // namespace millrace::serde::protobuf
