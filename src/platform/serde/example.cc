#include "platform/serde/example.h"

#include <re2/re2.h>

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <set>

#include "platform/serde/json/codec.h"
#include "platform/serde/json/document.h"

namespace millrace::serde {
namespace {

constexpr size_t kExampleValuesMax = 2'000;
constexpr size_t kExampleDepthMax = 16;
constexpr uint32_t kExampleFixedBytesMax = 4'096;

/// A keyword of JSON Schema; null if the schema does not have it.
Json keyword_of(const Schema& schema, std::string_view name) {
  const std::string* text = find_property(schema.properties, name);
  return text == nullptr ? Json() : parse_json_or_null(*text);
}

std::optional<double> limit_of(const Schema& schema, std::string_view name) {
  constexpr double kExactMax = 1e15;
  const Json limit = keyword_of(schema, name);
  if (!limit.is_number() || std::abs(limit.get<double>()) > kExactMax) return std::nullopt;
  return limit.get<double>();
}

/// Zero, or a number near it that the schema allows.
double example_number(const Schema& schema, bool is_whole) {
  const auto above = limit_of(schema, "exclusiveMinimum"), below = limit_of(schema, "exclusiveMaximum");
  const double low = limit_of(schema, "minimum").value_or(above.value_or(-HUGE_VAL));
  const double high = limit_of(schema, "maximum").value_or(below.value_or(HUGE_VAL));
  const double step =
      limit_of(schema, "multipleOf").value_or(is_whole || high - low > 2 ? 1 : (high - low) / 2);
  if (step <= 0) return low;
  if (low > 0 || above == 0) return (above ? std::floor(low / step) + 1 : std::ceil(low / step)) * step;
  if (high < 0 || below == 0) return (below ? std::ceil(high / step) - 1 : std::floor(high / step)) * step;
  return 0;
}

std::string example_text(const Schema& schema) {
  constexpr int kTextBytesMax = 256;
  if (schema.logical == Logical::uuid) return "00000000-0000-0000-0000-000000000000";
  const auto length = [&](std::string_view name, double otherwise) {
    return static_cast<size_t>(
        std::clamp<double>(limit_of(schema, name).value_or(otherwise), 0, kTextBytesMax));
  };
  std::string text = "text";
  text.resize(std::max(std::min(text.size(), length("maxLength", kTextBytesMax)), length("minLength", 0)),
              't');
  const Json pattern = keyword_of(schema, "pattern");
  if (!pattern.is_string()) return text;
  const RE2 regex(pattern.get<std::string>(), RE2::Quiet);
  std::string least, most;
  if (RE2::PartialMatch(text, regex) || !regex.PossibleMatchRange(&least, &most, kTextBytesMax)) return text;
  std::ranges::replace_if(least, [](char c) { return c < ' '; }, 'a');
  return RE2::PartialMatch(least, regex) ? least : text;
}

class ExampleMaker {
 public:
  explicit ExampleMaker(int64_t wall_ms) : wall_ms_(wall_ms) {}

  Value value_of(const Schema& schema) {
    ++values_;
    if (const std::optional<Value> given = given_value(schema)) return *given;
    switch (schema.type) {
      case Type::null:
        return {};
      case Type::boolean:
        return Value::boolean(false);
      case Type::float32:
      case Type::float64:
        return Value::real(example_number(schema, false));
      case Type::string:
      case Type::any:
        return arena_.string(example_text(schema));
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
        return Value::integer(schema.logical == Logical::none ? std::llround(example_number(schema, true))
                                                              : integer_of(schema.logical));
    }
  }

 private:
  std::optional<Value> given_value(const Schema& schema) {
    const Json examples = keyword_of(schema, "examples");
    const Json given =
        examples.is_array() && !examples.empty() ? examples.front() : keyword_of(schema, "const");
    if (given.is_null()) return std::nullopt;
    // Decoded strings may point into their text.
    const Value text = arena_.string(dump_json(given));
    const Result<Value> value = json_decoder(schema)->decode(as_bytes(text.as_string()), arena_);
    return value.ok() ? std::optional(*value) : std::nullopt;
  }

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
