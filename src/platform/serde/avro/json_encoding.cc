#include "platform/serde/avro/json_encoding.h"

#include <fmt/format.h>

#include <bit>

#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/serde/avro/binary.h"
#include "platform/serde/avro/names.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/writer.h"
#include "platform/serde/scalar_text.h"

namespace millrace::serde::avro {

namespace {

class AvroJsonWriter final : public JsonWriter {
 public:
  explicit AvroJsonWriter(std::string& out) : JsonWriter(out) {}

 private:
  Status write_binary(const Schema& schema, Value value) override {
    TRY_ASSIGN(const ByteView content, content_of_value(schema, value, scratch_));
    // Avro's JSON encoding writes each byte as the code point of the same number.
    std::string utf8;
    for (const uint8_t byte : content) append_code_point(byte, utf8);
    append_json_string(utf8, out_);
    return {};
  }

  Status write_branch(const Schema& branch, Value content, int depth) override {
    // A value of a union is wrapped in an object that names its branch. Null is not.
    if (branch.type == Type::null) return write(branch, content, depth);
    out_ += '{';
    append_json_string(label_of(branch), out_);
    out_ += ':';
    TRY(write(branch, content, depth));
    out_ += '}';
    return {};
  }

  Arena scratch_;
};

/// Finds the fields of one record by name. A search in the schema is linear, so after a few it builds a hash table.
class FieldFinder {
 public:
  FieldFinder(const Schema& record, Arena& arena) : record_(record), arena_(arena) {}

  std::optional<size_t> find(std::string_view name) {
    const auto& fields = record_.fields;
    // Members usually come in the schema's order, which saves the search.
    if (next_ < fields.size() && fields[next_].name == name) return next_++;
    if (fields.size() > kSearchesMax && ++searches_ == kSearchesMax) {
      slots_ = arena_.values(std::bit_ceil(2 * fields.size()));
      for (size_t i = fields.size(); i-- > 0;) slot(fields[i].name) = Value::integer(static_cast<int64_t>(i));
    }
    std::optional<size_t> index;
    if (slots_.empty()) {
      index = record_.find(name);
    } else if (const Value found = slot(name); !found.is_null()) {
      index = static_cast<size_t>(found.as_integer());
    }
    if (index) next_ = *index + 1;
    return index;
  }

 private:
  static constexpr size_t kSearchesMax = 16;

  /// The one with the index of this field, or an empty one.
  Value& slot(std::string_view name) {
    for (size_t at = std::hash<std::string_view>()(name);; ++at) {
      Value& index = slots_[at & (slots_.size() - 1)];
      if (index.is_null() || record_.fields[static_cast<size_t>(index.as_integer())].name == name)
        return index;
    }
  }

  const Schema& record_;
  Arena& arena_;
  std::span<Value> slots_;
  size_t next_ = 0;
  size_t searches_ = 0;
};

class AvroJsonReader {
 public:
  AvroJsonReader(Arena& arena, ValueBudget& budget, bool is_default)
      : arena_(arena), budget_(budget), is_default_(is_default) {}

  Result<Value> read(const Schema& schema, Value json, int depth) {
    const Kind found = json.kind();
    const size_t text_cost = found == Kind::string ? json.as_string().size() / sizeof(Value) : 0;
    if (!budget_.take(1 + text_cost + search_cost(schema), depth)) return ValueBudget::error();
    switch (schema.type) {
      case Type::variant:
        return is_default_ ? read_first_fit(schema, json, depth + 1) : read_wrapped(schema, json, depth + 1);
      case Type::int32:
      case Type::int64:
        if (found == Kind::real && !is_default_)
          return scalar_from_text(schema, fmt::to_string(json.as_real()), arena_);
        break;
      case Type::float32:
      case Type::float64:
        return read_real(schema, json);
      case Type::enumeration:
        if (found == Kind::string && !schema.find(json.as_string()))
          return type_mismatch(schema, json.as_string());
        break;
      case Type::bytes:
      case Type::fixed:
        if (found == Kind::string) return read_content(schema, json.as_bytes());
        return type_mismatch(schema, fmt::format("{} instead of a string of bytes", kind_name(found)));
      case Type::array:
      case Type::map:
        if (found == schema.kind()) return read_items(schema, json, depth + 1);
        break;
      case Type::record:
        if (found == Kind::map) return read_record(schema, json.items(), depth + 1);
        break;
      default:
        break;
    }
    TRY(check_shape(schema, json));
    return json;
  }

 private:
  /// What a linear search for a name takes from the budget.
  static size_t search_cost(const Schema& schema) { return schema.fields.size() / 128; }

  Result<Value> read_real(const Schema& schema, Value json) {
    if (json.kind() == Kind::string) return scalar_from_text(schema, json.as_string(), arena_);  // "NaN"
    if (json.kind() == Kind::decimal) return scalar_from_text(schema, decimal_to_text(json), arena_);
    if (json.kind() == Kind::integer) json = Value::real(static_cast<double>(json.as_integer()));
    TRY(check_shape(schema, json));
    if (schema.type == Type::float64) return json;
    // Narrowing the double would round the written digits twice.
    const std::optional<float> nearest = parse_real<float>(fmt::to_string(json.as_real()));
    return Value::real(static_cast<double>(nearest.value_or(static_cast<float>(json.as_real()))));
  }

  Result<Value> read_content(const Schema& schema, ByteView utf8) {
    const auto content = arena_.allocate(utf8.size());
    size_t size = 0;
    for (size_t i = 0; i < utf8.size(); ++i) {
      uint8_t byte = utf8[i];
      if (byte >= 0x80) {
        if (byte > 0xc3 || ++i == utf8.size()) return type_mismatch(schema, "a character above U+00FF");
        byte = static_cast<uint8_t>(byte << 6 | (utf8[i] & 0x3f));
      }
      content[size++] = byte;
    }
    if (schema.type == Type::fixed && size != schema.size)
      return type_mismatch(schema, fmt::format("{} bytes", size));
    return value_of_content(schema, content.first(size));
  }

  Result<Value> read_items(const Schema& schema, Value json, int depth) {
    if (!budget_.take(json.items().size(), 0)) return ValueBudget::error();
    const auto items = arena_.copy(json.items());
    const size_t stride = schema.type == Type::map ? 2 : 1;
    for (size_t i = stride - 1; i < items.size(); i += stride) {
      TRY_ASSIGN(items[i], read(*schema.element, items[i], depth));
    }
    return schema.type == Type::map ? Value::map(items) : Value::array(items);
  }

  Result<Value> read_record(const Schema& schema, std::span<const Value> members, int depth) {
    const auto& fields = schema.fields;
    if (!budget_.take(fields.size(), depth)) return ValueBudget::error();
    const auto values = arena_.values(fields.size());
    const auto seen = arena_.allocate(fields.size());
    std::fill(seen.begin(), seen.end(), uint8_t{0});
    FieldFinder finder(schema, arena_);
    for (size_t i = 0; 2 * i < members.size(); ++i) {
      const std::string_view name = members[2 * i].as_string();
      const auto index = finder.find(name);
      if (!index && !is_default_)
        return in_field(name, {ErrorCode::invalid_record, schema.name + " has no such field"});
      if (!index && !budget_.take(1, depth)) return ValueBudget::error();
      if (!index) continue;
      const auto value = read(*fields[*index].schema, members[2 * i + 1], depth);
      if (!value) return in_field(name, value.error());
      values[*index] = *value;
      seen[*index] = 1;
    }
    for (size_t i = 0; i < fields.size(); ++i) {
      if (seen[i] != 0) continue;
      if (!fields[i].default_value)
        return in_field(fields[i].name, type_mismatch(*fields[i].schema, "nothing"));
      values[i] = *fields[i].default_value;
      if (!budget_.take_default(values[i], depth)) return ValueBudget::error();
    }
    return Value::record(values);
  }

  Result<Value> read_wrapped(const Schema& schema, Value json, int depth) {
    if (json.is_null() && schema.nullable()) return json;
    if (json.kind() != Kind::map || json.items().size() != 2) {
      const std::string_view example =
          schema.fields.empty() ? "TYPE" : label_of(*schema.fields.back().schema);
      return type_mismatch(schema, fmt::format(R"({}; write the branch as in {{"{}": ...}})",
                                               kind_name(json.kind()), example));
    }
    for (size_t i = 0; i < schema.fields.size(); ++i) {
      if (label_of(*schema.fields[i].schema) != json[0].as_string()) continue;
      TRY_ASSIGN(const Value content, read(*schema.fields[i].schema, json[1], depth));
      return in_branch(schema, i, content, arena_);
    }
    return type_mismatch(schema, fmt::format("the unknown branch '{}'", json[0].as_string()));
  }

  // A default does not name its branch, so it takes the first one that can read it.
  Result<Value> read_first_fit(const Schema& schema, Value json, int depth) {
    for (size_t i = 0; i < schema.fields.size() && !budget_.exhausted(); ++i) {
      const Schema& branch = *schema.fields[i].schema;
      // read_real() accepts strings such as "NaN", but here a string belongs to another branch.
      if (branch.kind() == Kind::real && json.kind() == Kind::string) continue;
      if (const auto content = read(branch, json, depth)) return in_branch(schema, i, *content, arena_);
    }
    return type_mismatch(schema, kind_name(json.kind()));
  }

  Arena& arena_;
  ValueBudget& budget_;
  const bool is_default_;
};

}  // namespace

Status write_json(const Schema& schema, Value value, std::string& out) {
  return AvroJsonWriter(out).write(schema, value);
}

Result<Value> read_json(const Schema& schema, Value json, Arena& arena, ValueBudget& budget) {
  return AvroJsonReader(arena, budget, false).read(schema, json, 0);
}

Result<Value> read_default(const Schema& schema, Value json, Arena& arena, ValueBudget& budget) {
  return AvroJsonReader(arena, budget, true).read(schema, json, 0);
}

}  // namespace millrace::serde::avro
