#include "platform/connect/transforms/part_transform.h"

#include "base/strings/text.h"

namespace millrace::connect::transforms {
namespace {

bool has_name(Value key, std::string_view name) {
  return key.kind() == Kind::string && key.as_string() == name;
}

}  // namespace

std::span<Value> PartTransform::fields_of(const Datum& datum, Arena& arena, size_t more) const {
  const size_t count = datum.value.items().size();
  const std::span<Value> fields = arena.values(count + more);
  for (size_t i = 0; i < count; ++i) fields[i] = field_of(*datum.schema, datum.value, i);
  return fields;
}

Value PartTransform::select(const Datum& datum, std::span<const size_t> indexes, Arena& arena) const {
  const std::span<Value> fields = arena.values(indexes.size());
  for (size_t i = 0; i < indexes.size(); ++i) fields[i] = field_of(*datum.schema, datum.value, indexes[i]);
  return Value::record(fields);
}

void add_part_transform(Plugins& plugins, std::string_view name, std::string summary,
                        service::OptionTable options, NewPartTransform make, std::string_view package) {
  const auto add = [&](std::string_view suffix, Datum Record::* part) {
    plugins.transforms.push_back(
        {{.class_name = fmt::format("{}.{}{}", package, name, suffix),
          .summary = summary,
          .options = options},
         [=](const service::Options& given, Context& context) -> Result<std::unique_ptr<Transform>> {
           std::unique_ptr<PartTransform> transform = make();
           const bool has_key = service::find_option(options, kReplaceNull.name) != nullptr;
           transform->attach(part, context, has_key && given.flag(kReplaceNull.name));
           TRY(transform->configure(given));
           return {std::move(transform)};
         }});
  };
  if (name == "ValueToKey") return add("", &Record::value);
  add("$Key", &Record::key);
  add("$Value", &Record::value);
}

Result<const Schema*> struct_of(const Schema& schema) {
  const Schema& type = required(schema);
  if (type.type == Type::record) return &type;
  return bad_record("the transform needs a struct, and found {}", serde::type_name(type.type));
}

Result<size_t> index_of(const Schema& record, std::string_view name) {
  if (const std::optional<size_t> index = record.find(name)) return *index;
  std::string names;
  for (const serde::Field& field : record.fields) names += (names.empty() ? "" : ", ") + field.name;
  return bad_record("the struct has no field '{}'; it has {}", name, bounded_text(names));
}

Schema basics_of(const Schema& schema) {
  Schema basics = required(schema);
  basics.fields.clear();
  basics.default_value.reset();
  return basics;
}

Status add_field(Schema& record, std::string_view name, const Schema* type) {
  if (record.find(name)) return bad_record("the struct would have the field '{}' twice", name);
  record.fields.push_back({.name = std::string(name), .schema = type});
  return {};
}

Status require_map(Value value) {
  if (value.kind() == Kind::map) return {};
  return bad_record("the transform needs an object, and found {}", serde::kind_name(value.kind()));
}

Result<MapEditor> MapEditor::copy(Value map, size_t more, Arena& arena) {
  TRY(require_map(map));
  MapEditor editor(map.items().size() / 2 + more, arena);
  std::ranges::copy(map.items(), editor.items_.begin());
  editor.size_ = map.items().size();
  return editor;
}

Value MapEditor::get(std::string_view name) const {
  const Value* found = value().find(name);
  return found != nullptr ? *found : Value();
}

void MapEditor::put(std::string_view name, Value value) {
  size_t at = 0;
  while (at < size_ && !has_name(items_[at], name)) at += 2;
  if (at < size_) remove(name);
  std::copy_backward(&items_[at], items_.data() + size_, items_.data() + size_ + 2);
  items_[at] = Value::string(name);
  items_[at + 1] = value;
  size_ += 2;
}

void MapEditor::remove(std::string_view name) {
  const size_t end = std::exchange(size_, 0);
  for (size_t i = 0; i < end; i += 2) {
    if (!has_name(items_[i], name)) append(items_[i], items_[i + 1]);
  }
}

Result<Parameters> pairs_of(const service::Options& options, std::string_view key) {
  Parameters pairs;
  for (const std::string& item : options.list(key)) {
    std::string_view second = item;
    const std::string_view first = take_until(second, ':');
    if (second.empty() || second.contains(':'))
      return wrong_setting(key,
                           fmt::format("'{}' must have one colon between two names", bounded_text(item)));
    pairs.emplace_back(trim(first), trim(second));
  }
  return pairs;
}

}  // namespace millrace::connect::transforms
