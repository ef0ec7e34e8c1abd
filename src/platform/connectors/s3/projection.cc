#include "platform/connectors/s3/projection.h"

#include "platform/connect/converters/mapping.h"
#include "platform/serde/codec.h"
#include "platform/serde/value_budget.h"

namespace millrace::connectors::s3 {
namespace {

/// Whether a value of the struct would be left out, although `target` does not say that its field was removed.
bool loses_value(const serde::Schema& source, const serde::Schema& target, serde::Value value,
                 bool to_newer) {
  const bool is_union = source.name == connect::converters::kAvroUnionName ||
                        source.name == connect::converters::kJsonUnionName;
  for (size_t i = 0; (to_newer || is_union) && i < source.fields.size(); ++i) {
    const std::string& name = source.fields[i].name;
    if ((i < target.fields.size() && target.fields[i].name == name) || value[i].is_null() ||
        target.find(name))
      continue;
    // A new field may be this one under another name. Connect's schemas have no aliases that would show it.
    return is_union ||
           std::ranges::any_of(target.fields, [&](const serde::Field& f) { return !source.find(f.name); });
  }
  return false;
}

std::optional<serde::Value> project_part(const serde::Schema& from, const serde::Schema& to,
                                         serde::Value value, serde::Arena& arena, serde::ValueBudget& budget,
                                         bool to_newer, int depth) {
  using serde::Type;
  using serde::Value;
  if (&from == &to) return value;
  if (value.is_null()) return to.nullable() ? std::optional(value) : std::nullopt;
  const serde::Schema& source = from.non_null();
  const serde::Schema& target = to.non_null();
  if (!budget.take(target.fields.size(), depth) ||
      connect::logical_of(source) != connect::logical_of(target) || source.size != target.size ||
      source.scale != target.scale || source.precision != target.precision ||
      !serde::check_shape(source, value))
    return std::nullopt;
  if (source.type != target.type) {
    if (source.type < Type::int8 || source.type > target.type || target.type > Type::float64)
      return std::nullopt;
    return source.kind() == target.kind() ? value : Value::real(static_cast<double>(value.as_integer()));
  }
  if (target.type == Type::record) {
    if (loses_value(source, target, value, to_newer)) return std::nullopt;
    const std::span<Value> items = arena.values(target.fields.size());
    for (size_t i = 0; i < items.size(); ++i) {
      const serde::Field& field = target.fields[i];
      const bool same_place = i < source.fields.size() && source.fields[i].name == field.name;
      std::optional<Value> item =
          field.default_value ? field.default_value : field.schema->non_null().default_value;
      if (const std::optional<size_t> at = same_place ? i : source.find(field.name)) {
        item = project_part(*source.fields[*at].schema, *field.schema, value[*at], arena, budget, to_newer,
                            depth + 1);
      } else if (item && !budget.take_default(*item, depth)) {
        return std::nullopt;
      } else if (!item && field.schema->nullable()) {
        item = Value();
      }
      if (!item) return std::nullopt;
      items[i] = *item;
    }
    return Value::record(items);
  }
  if (target.type != Type::array && target.type != Type::map) return value;
  const std::span<Value> items = arena.copy(value.items());
  for (size_t i = 0; i < items.size(); ++i) {
    const auto part = target.type == Type::map && i % 2 == 0 ? &serde::Schema::key : &serde::Schema::element;
    const std::optional<Value> item =
        project_part(*(source.*part), *(target.*part), items[i], arena, budget, to_newer, depth + 1);
    if (!item) return std::nullopt;
    items[i] = *item;
  }
  return target.type == Type::map ? Value::map(items) : Value::array(items);
}

}  // namespace

std::optional<serde::Value> project(const serde::Schema& from, const serde::Schema& to, serde::Value value,
                                    serde::Arena& arena) {
  // Each element of a list gets the new fields.
  serde::ValueBudget budget(0, 1'000'000);
  const bool to_newer = connect::version_of(from) < connect::version_of(to);
  return project_part(from, to, value, arena, budget, to_newer, 0);
}

}  // namespace millrace::connectors::s3
