#include "platform/serde/avro/names.h"

namespace millrace::serde::avro {

namespace {

struct LogicalType {
  std::string_view keyword;
  Logical logical;
  Type type;
  uint32_t size = 0;  // of a fixed; 0 for any
};

constexpr LogicalType kLogicalTypes[] = {
    {"decimal", Logical::decimal, Type::bytes},
    {"decimal", Logical::decimal, Type::fixed},
    {"uuid", Logical::uuid, Type::string},
    {"uuid", Logical::uuid, Type::fixed, 16},
    {"date", Logical::date, Type::int32},
    {"time-millis", Logical::time_millis, Type::int32},
    {"time-micros", Logical::time_micros, Type::int64},
    {"timestamp-millis", Logical::timestamp_millis, Type::int64},
    {"timestamp-micros", Logical::timestamp_micros, Type::int64},
    {"timestamp-nanos", Logical::timestamp_nanos, Type::int64},
    {"local-timestamp-millis", Logical::local_timestamp_millis, Type::int64},
    {"local-timestamp-micros", Logical::local_timestamp_micros, Type::int64},
    {"local-timestamp-nanos", Logical::local_timestamp_nanos, Type::int64},
    {"duration", Logical::duration, Type::fixed, 12},
};

}  // namespace

std::string legal_name(std::string_view name) {
  std::string legal(name.empty() || (name[0] >= '0' && name[0] <= '9') ? "_" : "");
  for (const char c : name) legal += is_name_character(c) ? c : '_';
  return legal;
}

std::string_view keyword_of(Type type) {
  switch (type) {
    case Type::int32:
      return "int";
    case Type::int64:
      return "long";
    case Type::float32:
      return "float";
    case Type::float64:
      return "double";
    default:
      return type_name(type);
  }
}

std::optional<Type> primitive_named(std::string_view keyword) {
  for (const Type type : {Type::null, Type::boolean, Type::int32, Type::int64, Type::float32, Type::float64,
                          Type::string, Type::bytes}) {
    if (keyword_of(type) == keyword) return type;
  }
  return std::nullopt;
}

std::string_view keyword_of(Logical logical) {
  for (const LogicalType& known : kLogicalTypes) {
    if (known.logical == logical) return known.keyword;
  }
  return {};
}

Logical logical_named(std::string_view keyword, const Schema& schema) {
  for (const LogicalType& known : kLogicalTypes) {
    if (known.keyword == keyword && known.type == schema.type &&
        (known.size == 0 || known.size == schema.size))
      return known.logical;
  }
  return Logical::none;
}

}  // namespace millrace::serde::avro
