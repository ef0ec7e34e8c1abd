#include "platform/serde/example.h"

#include <algorithm>
#include <set>

#include "platform/serde/json/codec.h"

namespace millrace::serde {
namespace {

constexpr size_t kExampleValuesMax = 2'000;
constexpr size_t kExampleDepthMax = 16;
constexpr uint32_t kExampleFixedBytesMax = 4'096;

class ExampleMaker {
 public:
  explicit ExampleMaker(int64_t wall_ms) : wall_ms_(wall_ms) {}

  Value value_of(const Schema& schema) {
    ++values_;
    switch (schema.type) {
      case Type::null:
        return {};
      case Type::boolean:
        return Value::boolean(false);
      case Type::float32:
      case Type::float64:
        return Value::real(0);
      case Type::string:
      case Type::any:
        return Value::string(schema.logical == Logical::uuid ? "00000000-0000-0000-0000-000000000000"
                                                             : "text");
      case Type::bytes:
      case Type::fixed:
        return bytes_of(schema);
      case Type::enumeration:
        return schema.fields.empty() ? Value() : Value::string(schema.fields.front().name);
      case Type::array:
        return Value::array(ends_at(*schema.element) ? std::span<Value>()
                                                     : copy({value_of(*schema.element)}));
      case Type::map:
        return Value::map(ends_at(*schema.element)
                              ? std::span<Value>()
                              : copy({value_of(*schema.key), value_of(*schema.element)}));
      case Type::record:
        return record_of(schema);
      case Type::variant:
        return variant_of(schema);
      default:
        return Value::integer(integer_of(schema.logical));
    }
  }

 private:
  bool ends_at(const Schema& schema) const {
    return values_ >= kExampleValuesMax || open_.size() >= kExampleDepthMax ||
           std::ranges::count(open_, &schema.non_null()) > 0;
  }

  std::span<Value> copy(const std::vector<Value>& values) { return arena_.copy(std::span(values)); }

  int64_t integer_of(Logical logical) const {
    using enum Logical;
    if (logical == date) return wall_ms_ / 86'400'000;
    if (logical == timestamp_millis || logical == local_timestamp_millis) return wall_ms_;
    if (logical == timestamp_micros || logical == local_timestamp_micros) return wall_ms_ * 1'000;
    return logical == timestamp_nanos || logical == local_timestamp_nanos ? wall_ms_ * 1'000'000 : 0;
  }

  Value bytes_of(const Schema& schema) {
    if (schema.logical != Logical::decimal)
      return arena_.bytes(Bytes(std::min(schema.size, kExampleFixedBytesMax)));
    const Result<Value> zero = json_decoder(schema)->decode(as_bytes("0"), arena_);
    return zero.ok() ? *zero : Value();
  }

  Value record_of(const Schema& schema) {
    if (ends_at(schema)) return {};
    open_.push_back(&schema);
    std::vector<Value> fields;
    std::set<std::string> oneofs;  // only the first field of each gets a value
    for (const Field& field : schema.fields) {
      const std::string* oneof = find_property(field.properties, "protobuf.oneof");
      fields.push_back(oneof == nullptr || oneofs.insert(*oneof).second ? value_of(*field.schema) : Value());
    }
    open_.pop_back();
    return Value::record(copy(fields));
  }

  Value variant_of(const Schema& schema) {
    for (size_t i = 0; i < schema.fields.size(); ++i) {
      const Schema& branch = *schema.fields[i].schema;
      if (branch.type != Type::null && !ends_at(branch))
        return in_branch(schema, i, value_of(branch), arena_);
    }
    return {};
  }

  const int64_t wall_ms_;
  Arena arena_;
  size_t values_ = 0;
  std::vector<const Schema*> open_;  // the records that the current value is in
};

}  // namespace

std::string example_json(const Schema& schema, int64_t wall_ms) {
  ExampleMaker maker(wall_ms);
  std::string json;
  return append_json(schema, maker.value_of(schema), json).ok() ? json : "{}";
}

}  // namespace millrace::serde
