// The reading half of binary.h.

#include <algorithm>
#include <map>
#include <tuple>

#include "platform/serde/avro/binary.h"
#include "platform/serde/avro/binary_input.h"
#include "platform/serde/avro/names.h"
#include "platform/serde/avro/resolution.h"
#include "platform/serde/decimal.h"

namespace millrace::serde::avro {

namespace {

/// Bounds the memory of a decoder: the fields, symbols and branches of all pairs of types that it has met.
constexpr size_t kPlanEntriesMax = 1'000'000;
/// Less than kValuesBaseMax, because a broker validates many small records in one request.
constexpr size_t kValidationBaseMax = 1024;

class BinaryDecoder final : public Decoder {
 public:
  BinaryDecoder(const Schema& reader, const Schema& writer, const Projection& projection)
      : projection_(projection), root_(plan_for(reader, writer, projection_)) {}

  Result<Value> decode(ByteView data, Arena& arena) override {
    BinaryInput in(data, ValueBudget(data.size()));
    arena_ = &arena;
    const Value value = read(in, *root_, 0);
    TRY(in.finish());
    return value;
  }

  [[gnu::flatten]] bool decode_fields(ByteView data, Arena& arena, std::span<Value> fields) override {
    if (root_->action != Action::record) return false;
    BinaryInput in(data, ValueBudget(data.size()));
    arena_ = &arena;
    if (in.spend(std::max(fields.size(), root_->steps.size()), 1)) read_fields(in, *root_, fields, 1);
    return in.ok() && in.rest.empty();
  }

 private:
  enum class Action : uint8_t {
    prepare,
    refuse,
    null,
    boolean,
    int32,
    int64,
    float32,
    float64,
    promote,
    string,
    content,
    symbol,
    items,
    record,
    writer_union,
    reader_union
  };

  struct Plan;

  /// Reads the writer's field `source` into the reader's field `target`, or skips it if there is no plan.
  struct FieldStep {
    size_t source = 0;
    size_t target = 0;
    Plan* plan = nullptr;
    bool again = false;  // the step before has the same source, by an alias
    // The commonest fields need no call: int32, int64 or string, which may be in a union with null.
    Type plain = Type::null;
    int8_t null_branch = -1;
  };

  /// How to read one pair of types. It is prepared at its first use, because schemas can be deep and cyclic.
  struct Plan {
    const Schema* reader;
    const Schema* writer;
    const Projection* projection;
    Action action = Action::prepare;
    size_t branch = 0;               // of the reader's union
    std::vector<Plan*> parts{};      // the element, the writer's branches or the reader's branch
    std::vector<FieldStep> steps{};  // in the writer's order
    std::vector<size_t> absent{};    // the reader's fields that the writer lacks
    std::vector<std::optional<size_t>> symbols{};  // the reader's index for each of the writer's
  };

  Plan* plan_for(const Schema& reader, const Schema& writer, const Projection& projection) {
    // The values of an optional type are those of its branch, which saves a step.
    const Schema* target =
        writer.type == Type::variant || writer.type == Type::null ? &reader : &reader.non_null();
    return &plans_.try_emplace({target, &writer, &projection}, Plan{target, &writer, &projection})
                .first->second;
  }

  [[gnu::cold]] Action prepare(Plan& plan) {
    const Schema &reader = *plan.reader, &writer = *plan.writer;
    if (writer.type == Type::variant) {
      for (const Field& branch : writer.fields)
        plan.parts.push_back(plan_for(reader, *branch.schema, *plan.projection));
      return Action::writer_union;
    }
    if (writer.type == Type::null) return reader.nullable() ? Action::null : Action::refuse;
    if (reader.type == Type::variant) {
      const auto branch = choose_branch(reader, writer);
      if (!branch) return Action::refuse;
      plan.branch = *branch;
      plan.parts.push_back(plan_for(*reader.fields[*branch].schema, writer, *plan.projection));
      return Action::reader_union;
    }
    if (!matches(reader, writer) || reader.size != writer.size) return Action::refuse;
    if (reader.kind() == Kind::real && writer.kind() == Kind::integer) return Action::promote;
    switch (writer.type) {
      case Type::boolean:
        return Action::boolean;
      case Type::int32:
        return Action::int32;
      case Type::int64:
        return Action::int64;
      case Type::float32:
        return Action::float32;
      case Type::float64:
        return Action::float64;
      case Type::enumeration:
        plan.symbols = match_fields(writer, reader);
        return Action::symbol;
      case Type::array:
      case Type::map:
        plan.parts.push_back(plan_for(*reader.element, *writer.element, *plan.projection));
        return Action::items;
      case Type::record:
        prepare_fields(plan);
        return Action::record;
      default:
        return reader.type == Type::string ? Action::string : Action::content;
    }
  }

  void prepare_fields(Plan& plan) {
    const auto sources = match_fields(*plan.reader, *plan.writer);
    std::vector<std::vector<FieldStep>> by_source(plan.writer->fields.size());
    for (size_t i = 0; i < sources.size(); ++i) {
      const Field& field = plan.reader->fields[i];
      const Projection* inner = plan.projection->select(field.name);
      if (inner == nullptr) continue;
      if (const auto source = sources[i]) {
        Plan* part = plan_for(*field.schema, *plan.writer->fields[*source].schema, *inner);
        by_source[*source].push_back({*source, i, part, !by_source[*source].empty()});
      } else {
        plan.absent.push_back(i);
      }
    }
    for (size_t i = 0; i < by_source.size(); ++i) {
      if (by_source[i].empty()) plan.steps.push_back({.source = i});
      plan.steps.insert(plan.steps.end(), by_source[i].begin(), by_source[i].end());
    }
    for (FieldStep& step : plan.steps) {
      const Schema &written = *plan.writer->fields[step.source].schema, &type = written.non_null();
      const bool optional = written.type == Type::variant && written.fields.size() == 2;
      if (type.type != Type::int32 && type.type != Type::int64 && type.type != Type::string) continue;
      if (written.type == Type::variant && !optional) continue;
      if (step.plan != nullptr) {
        const Schema& wanted = *plan.reader->fields[step.target].schema;
        if (wanted.non_null().type != type.type || (optional && !wanted.nullable())) continue;
      }
      step.plain = type.type;
      if (optional) step.null_branch = written.fields[0].schema == &type ? 1 : 0;
    }
  }

  [[gnu::noinline]] Value read(BinaryInput& in, Plan& plan, int depth) {
    switch (plan.action) {
      case Action::prepare:
        return read_first(in, plan, depth);
      case Action::refuse:
        in.fail(type_mismatch(*plan.reader, label_of(*plan.writer)));
        break;
      case Action::null:
        break;
      case Action::boolean:
        return Value::boolean(in.read_boolean());
      case Action::int32:
        return Value::integer(in.read_int());
      case Action::int64:
        return Value::integer(in.read_long());
      case Action::float32:
        return Value::real(static_cast<double>(in.read_raw<float>()));
      case Action::float64:
        return Value::real(in.read_raw<double>());
      case Action::promote:
        if (plan.reader->type == Type::float64) return Value::real(static_cast<double>(in.read_long()));
        return Value::real(static_cast<double>(static_cast<float>(in.read_long())));
      case Action::string:
        return Value::string(as_text(in.read_bytes()));
      case Action::content:
        return read_content(in, *plan.reader);
      case Action::symbol:
        return read_symbol(in, plan);
      case Action::items:
        return read_items(in, plan, depth + 1);
      case Action::record:
        return read_record(in, plan, depth + 1);
      case Action::writer_union:
        if (const size_t index = in.read_index(*plan.writer); in.spend(1, depth + 1))
          return read(in, *plan.parts[index], depth + 1);
        break;
      case Action::reader_union:
        return arena_->variant(plan.branch, read(in, *plan.parts[0], depth));
    }
    return {};
  }

  [[gnu::cold]] Value read_first(BinaryInput& in, Plan& plan, int depth) {
    entries_ +=
        plan.writer->fields.size() + (plan.reader->type == Type::record ? plan.reader->fields.size() : 1);
    if (entries_ > kPlanEntriesMax) {
      in.fail("the schemas are too large to be resolved");
      return {};
    }
    plan.action = prepare(plan);
    return read(in, plan, depth);
  }

  static Value read_content(BinaryInput& in, const Schema& reader) {
    const auto value =
        value_of_content(reader, reader.type == Type::fixed ? in.take(reader.size) : in.read_bytes());
    if (value) return *value;
    in.fail(value.error());
    return {};
  }

  static Value read_symbol(BinaryInput& in, const Plan& plan) {
    const size_t index = in.read_index(*plan.writer);
    if (!in.ok()) return {};
    if (const auto symbol = plan.symbols[index]) return Value::string(plan.reader->fields[*symbol].name);
    if (plan.reader->default_value) return *plan.reader->default_value;
    in.fail(type_mismatch(*plan.reader, plan.writer->fields[index].name));
    return {};
  }

  Value read_items(BinaryInput& in, const Plan& plan, int depth) {
    const bool is_map = plan.writer->type == Type::map;
    std::span<Value> items;
    size_t used = 0;
    while (const size_t count = in.read_block(depth)) {
      const size_t end = used + (is_map ? 2 * count : count);
      if (end > items.size()) {
        const auto larger = arena_->values(std::max(end, 2 * items.size()));
        std::ranges::copy(items, larger.begin());
        items = larger;
      }
      while (used < end && in.ok()) {
        if (is_map) items[used++] = Value::string(as_text(in.read_bytes()));
        items[used++] = read(in, *plan.parts[0], depth);
      }
    }
    return is_map ? Value::map(items.first(used)) : Value::array(items.first(used));
  }

  static Value read_plain(BinaryInput& in, const Schema& writer, const FieldStep& step) {
    if (step.null_branch >= 0 &&
        in.read_index(*writer.fields[step.source].schema) == static_cast<size_t>(step.null_branch))
      return {};
    if (step.plain == Type::string) return Value::string(as_text(in.read_bytes()));
    return Value::integer(step.plain == Type::int32 ? in.read_int() : in.read_long());
  }

  [[gnu::flatten, gnu::noinline]] Value read_record(BinaryInput& in, const Plan& plan, int depth) {
    const auto& fields = plan.reader->fields;
    if (!in.spend(std::max(fields.size(), plan.steps.size()), depth)) return {};
    const auto values = arena_->values(fields.size());
    read_fields(in, plan, values, depth);
    return Value::record(values);
  }

  void read_fields(BinaryInput& in, const Plan& plan, std::span<Value> values, int depth) {
    const uint8_t* field_start = nullptr;
    for (const FieldStep& step : plan.steps) {
      if (step.again) in.rest = {field_start, in.rest.data() + in.rest.size()};
      field_start = in.rest.data();
      if (step.plain != Type::null) {
        const Value value = read_plain(in, *plan.writer, step);
        if (step.plan != nullptr) values[step.target] = value;
      } else if (step.plan != nullptr) {
        values[step.target] = read(in, *step.plan, depth);
      } else {
        in.skip(*plan.writer->fields[step.source].schema, false, depth);
      }
      if (!in.ok()) return in.failed_in(plan.writer->fields[step.source]);
    }
    if (!plan.absent.empty()) fill_absent(in, plan, values, depth);
  }

  [[gnu::noinline]] static void fill_absent(BinaryInput& in, const Plan& plan, std::span<Value> values,
                                            int depth) {
    for (const size_t index : plan.absent) {
      const Field& field = plan.reader->fields[index];
      if (!field.default_value) in.fail(in_field(field.name, type_mismatch(*field.schema, "nothing")));
      values[index] = field.default_value.value_or(Value());
      if (!in.budget.take_default(values[index], depth)) in.fail(ValueBudget::error());
    }
  }

  const Projection projection_;
  std::map<std::tuple<const Schema*, const Schema*, const Projection*>, Plan> plans_;
  Plan* root_;
  size_t entries_ = 0;
  Arena* arena_ = nullptr;  // of the current call
};

}  // namespace

std::unique_ptr<Decoder> binary_decoder(const Schema& reader, const Schema& writer,
                                        const Projection& projection) {
  return std::make_unique<BinaryDecoder>(reader, writer, projection);
}

Status validate_binary(const Schema& schema, ByteView data) {
  BinaryInput in(data, ValueBudget(data.size(), kValidationBaseMax));
  in.skip(schema, true, 0);
  return in.finish();
}

Result<Value> value_of_content(const Schema& schema, ByteView content) {
  if (schema.scale) return decimal_from_bytes(content, *schema.scale);
  return Value::bytes(content);
}

}  // namespace millrace::serde::avro
