#include "platform/connect/converters/mapping.h"

#include <map>

#include "base/floor_division.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"

namespace millrace::connect::converters {
namespace {

bool is_entry(const Schema& schema) {
  return schema.type == Type::record && schema.fields.size() == 2 && schema.fields[0].name == "key" &&
         schema.fields[1].name == "value";
}

/// How many units of a time or timestamp make a millisecond; 0 for other types.
int64_t units_per_ms(const Schema& schema) {
  if (schema.logical == Logical::time_millis || schema.logical == Logical::timestamp_millis) return 1;
  return schema.logical == Logical::time_micros || schema.logical == Logical::timestamp_micros ? 1000 : 0;
}

bool is_oneof(const serde::Field& field) {
  return field.schema->non_null().name.starts_with(kProtobufUnionPrefix);
}

}  // namespace

std::string scrubbed_name(std::string_view name) {
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_'; };
  std::string out = !name.empty() && is_letter(name[0]) ? "" : "x";
  for (const char c : name) {
    if (is_letter(c) || (c >= '0' && c <= '9')) {
      out += c;
    } else {
      out += c == ' ' || c == '.' || c == '-' || c == '*' ? "_"
                                                          : fmt::format("_{:02X}", static_cast<uint8_t>(c));
    }
  }
  return out;
}

std::optional<size_t> marked_by(const Schema& record, const serde::Field& field) {
  const std::string_view name = field.name;
  if (!name.ends_with(kNullMarkSuffix) || field.schema->non_null().type != Type::boolean) return std::nullopt;
  const std::optional<size_t> at = record.find(name.substr(0, name.size() - kNullMarkSuffix.size()));
  return at && record.fields[*at].schema->element != nullptr ? at : std::nullopt;
}

class Mapping::Compiler {
 public:
  explicit Compiler(bool replace_null) : replace_null_(replace_null) {}

  /// `fallback` is the default of the field that has the type `to`.
  Result<Mapping> compile(const Schema& from, const Schema& to,
                          std::optional<Value> fallback = std::nullopt) {
    if (++nodes_ > kSchemaNodesMax) return bad_record("the schema is too large");
    Mapping out;
    out.from_ = &from.non_null();
    out.to_ = &to.non_null();
    if (!fallback && out.to_->type != Type::enumeration) fallback = out.to_->default_value;
    out.for_null_ = to.nullable() && !(replace_null_ && fallback) ? Value() : fallback;
    TRY(choose_step(*out.from_, *out.to_, out));
    const bool same_null = !from.nullable() || out.for_null_ == Value();
    out.unchanged_ = out.step_ == Step::keep && same_null;
    return out;
  }

 private:
  Status add(Mapping& parent, const Schema& from, const Schema& to, size_t index = kAbsent,
             std::optional<Value> fallback = std::nullopt) {
    TRY_ASSIGN(Mapping child, compile(from, to, fallback));
    child.index_ = index;
    parent.children_.push_back(std::move(child));
    return {};
  }

  Status choose_step(const Schema& from, const Schema& to, Mapping& out) {
    // A value without its schema would lose the names of a struct's fields.
    if (to.type == Type::any && from.fields.empty() && from.element == nullptr) return {};
    if (to.name == kJsonTextName && from.kind() != Kind::string) {
      out.step_ = Step::to_json;
      return {};
    }
    if (to.type == Type::variant) return compile_to_union(from, to, out);
    if (from.type == Type::variant && to.type == Type::record) return compile_from_union(from, to, out);
    if (from.type == Type::record && to.type == Type::record) return compile_fields(from, to, out);
    if (from.element != nullptr && to.element != nullptr) return compile_items(from, to, out);
    const std::optional<Step> step = scalar_step(from, to);
    if (!step) return serde::type_mismatch(to, serde::type_name(from.type));
    out.step_ = *step;
    return {};
  }

  static std::optional<Step> scalar_step(const Schema& from, const Schema& to) {
    const Kind source = from.kind(), target = to.kind();
    if (source == Kind::null) return Step::keep;
    if (target == Kind::decimal &&
        (from.type == Type::bytes || from.type == Type::fixed || source == Kind::variant))
      return source == target && (from.scale == to.scale || !to.scale) ? Step::keep : Step::to_decimal;
    if (source == Kind::decimal && target == Kind::bytes) return Step::to_bytes;
    if (source == Kind::integer && target == Kind::real) return Step::to_real;
    if (source != target) return std::nullopt;
    if (from.type == Type::enumeration) return Step::to_symbol;
    if (source != Kind::integer) return Step::keep;
    if (const int64_t a = units_per_ms(from), b = units_per_ms(to); a != 0 && b != 0 && a != b)
      return a < b ? Step::multiply : Step::divide;
    return to.type < from.type ? Step::narrow : Step::keep;
  }

  Status compile_items(const Schema& from, const Schema& to, Mapping& out) {
    const Schema *from_key = from.key, *from_item = from.element, *to_key = to.key, *to_item = to.element;
    out.step_ = Step::items;
    if (from.type != to.type) {
      const bool to_map = to.type == Type::map;
      const Schema& entry = (to_map ? from : to).element->non_null();
      if (!is_entry(entry)) return serde::type_mismatch(to, serde::type_name(from.type));
      (to_map ? from_key : to_key) = entry.fields[0].schema;
      (to_map ? from_item : to_item) = entry.fields[1].schema;
      out.step_ = to_map ? Step::entries_to_map : Step::map_to_entries;
    }
    if (from_key != nullptr) TRY(add(out, *from_key, *to_key));
    TRY(add(out, *from_item, *to_item));
    if (from.type == to.type && std::ranges::all_of(out.children_, &Mapping::unchanged_))
      out.step_ = Step::keep;
    return {};
  }

  /// The fields of a record that have no counterpart yet, by name.
  using Sources = std::map<std::string, std::pair<size_t, size_t>>;

  Status compile_fields(const Schema& from, const Schema& to, Mapping& out) {
    Sources sources;
    for (size_t i = 0; i < from.fields.size(); ++i) {
      const serde::Field& field = from.fields[i];
      if (!is_oneof(field) || to.find(field.name)) {
        sources[field.name] = {i, kAbsent};
        continue;
      }
      for (size_t j = 0; const serde::Field& member : field.schema->non_null().fields)
        sources[member.name] = {i, j++};
    }
    TRY(match_fields(from, to, sources, out));
    for (size_t i = 0; i < from.fields.size(); ++i) {
      const std::optional<size_t> marked = marked_by(from, from.fields[i]);
      const auto child = std::ranges::find(out.children_, marked.value_or(kAbsent), &Mapping::index_);
      if (marked && child != out.children_.end() && sources.erase(from.fields[i].name) > 0)
        child->null_mark_ = i;
    }
    if (!sources.empty()) return bad_record("the registered schema has no field {}", sources.begin()->first);
    bool same = from.fields.size() == to.fields.size();
    for (size_t i = 0; const Mapping& child : out.children_)
      same = same && child.unchanged_ && child.index_ == i++ && child.member_ == kAbsent;
    out.step_ = same ? Step::keep : Step::fields;
    return {};
  }

  Status match_fields(const Schema& from, const Schema& to, Sources& sources, Mapping& out) {
    for (const serde::Field& field : to.fields) {
      auto source = sources.find(field.name);
      if (source == sources.end() && is_oneof(field)) {
        Mapping& oneof = out.children_.emplace_back();
        oneof.to_ = &field.schema->non_null();
        oneof.step_ = Step::oneof;
        oneof.index_ = kWhole;
        TRY(match_fields(from, *oneof.to_, sources, oneof));
        continue;
      }
      if (source == sources.end())
        source = std::ranges::find_if(sources,
                                      [&](const auto& s) { return scrubbed_name(s.first) == field.name; });
      if (const auto marked = marked_by(to, field);
          source == sources.end() && marked && *marked < out.children_.size()) {
        Mapping mark;
        mark.step_ = Step::to_null_mark;
        mark.for_null_ = Value::boolean(true);
        mark.index_ = out.children_[*marked].index_;
        out.children_[*marked].is_marked_ = true;
        out.children_.push_back(std::move(mark));
        continue;
      }
      if (source == sources.end()) {
        if (!field.default_value && !field.schema->nullable())
          return bad_record("the record has no field {}, which the registered schema requires", field.name);
        out.children_.emplace_back().for_null_ = field.default_value.value_or(Value());
        continue;
      }
      const auto [index, member] = source->second;
      sources.erase(source);
      const Schema* type = from.fields[index].schema;
      if (member != kAbsent) type = type->non_null().fields[member].schema;
      if (const Status added = add(out, *type, *field.schema, index, field.default_value); !added)
        return serde::in_field(field.name, added.error());
      out.children_.back().member_ = member;
    }
    return {};
  }

  Status compile_from_union(const Schema& from, const Schema& to, Mapping& out) {
    out.step_ = Step::union_to_struct;
    for (size_t next = 0; const serde::Field& branch : from.fields) {
      if (branch.schema->type == Type::null) {
        out.children_.emplace_back();
        continue;
      }
      if (next == to.fields.size()) return serde::type_mismatch(to, "a union");
      TRY(add(out, *branch.schema, *to.fields[next].schema, next));
      ++next;
    }
    return {};
  }

  Status compile_to_union(const Schema& from, const Schema& to, Mapping& out) {
    const bool is_union =
        from.type == Type::record && (from.name == kAvroUnionName || from.name == kJsonUnionName);
    out.step_ = is_union ? Step::struct_to_union : Step::to_branch;
    if (!is_union) return add_branch(from, to, out);
    for (const serde::Field& field : from.fields) TRY(add_branch(field.schema->non_null(), to, out));
    return {};
  }

  /// Takes the first free branch that fits: one with the same type and name, else with the same type, else any.
  Status add_branch(const Schema& from, const Schema& to, Mapping& out) {
    Type type = from.type == Type::int8 || from.type == Type::int16 ? Type::int32 : from.type;
    if (type == Type::bytes && from.size > 0) type = Type::fixed;
    const auto is_its_enum = [&](const serde::Field& branch) {
      return branch.schema->type == Type::enumeration && branch.schema->name.starts_with(from.name);
    };
    if (type == Type::string && !from.name.empty() && std::ranges::any_of(to.fields, is_its_enum))
      type = Type::enumeration;
    for (const int strictness : {2, 1, 0}) {
      for (size_t i = 0; i < to.fields.size(); ++i) {
        const Schema& branch = *to.fields[i].schema;
        if (strictness > 0 && (branch.type != type || (strictness > 1 && branch.name != from.name))) continue;
        if (branch.type == Type::null || std::ranges::count(out.children_, i, &Mapping::index_) > 0) continue;
        if (add(out, from, branch, i)) return {};
      }
    }
    return serde::type_mismatch(to, serde::type_name(from.type));
  }

  const bool replace_null_;
  size_t nodes_ = 0;
};

Result<Mapping> Mapping::compile(const Schema& from, const Schema& to, bool replace_null) {
  return Compiler(replace_null).compile(from, to);
}

void Mapping::reject_lost_nulls() {
  // A field that the record does not have at all has no `from_`, and rightly gets its default.
  if (from_ != nullptr && !is_marked_ && for_null_ && !for_null_->is_null()) for_null_.reset();
  for (Mapping& child : children_) child.reject_lost_nulls();
}

void Mapping::reject_lost_microseconds() {
  if (step_ == Step::divide) step_ = Step::divide_exactly;
  for (Mapping& child : children_) child.reject_lost_microseconds();
}

Result<Value> Mapping::convert(Value value, Arena& arena) const {
  if (value.is_null()) return for_null_ ? Result(*for_null_) : serde::type_mismatch(*to_, "null");
  switch (step_) {
    case Step::keep:
      break;
    case Step::multiply:
      if (int64_t product = 0; !__builtin_mul_overflow(value.as_integer(), 1000, &product))
        return Value::integer(product);
      return bad_record("the time {} is out of range", value.as_integer());
    case Step::divide_exactly:
      if (value.as_integer() % 1000 == 0) return Value::integer(value.as_integer() / 1000);
      return bad_record(
          "the time would lose its microseconds. Write it with a schema that has them, or read it with "
          "ProtobufConverter's time.precision.mode=microseconds");
    case Step::divide:
      return Value::integer(floor_div(value.as_integer(), 1000));
    case Step::narrow:
      TRY(serde::check_shape(*to_, value));
      break;
    case Step::to_real:
      return Value::real(static_cast<double>(value.as_integer()));
    case Step::to_decimal:
      value = value.content();
      if (value.kind() == Kind::decimal) return serde::fit_decimal({.scale = to_->scale}, value, arena);
      if (value.kind() != Kind::bytes || value.as_bytes().empty())
        return serde::type_mismatch(*to_, "no digits");
      return serde::decimal_from_bytes(value.as_bytes(), to_->scale.value_or(0));
    case Step::to_bytes:
      return Value::bytes(serde::decimal_to_bytes(value, arena));
    case Step::to_symbol:  // Protobuf keeps a number that its enum does not name
      return value.kind() == Kind::integer ? arena.string(std::to_string(value.as_integer())) : value;
    case Step::to_null_mark:
      return Value::boolean(false);
    case Step::to_json: {
      std::string text;
      TRY(serde::append_json(*from_, value, text));
      return arena.string(text);
    }
    case Step::items:
    case Step::entries_to_map:
    case Step::map_to_entries:
      return convert_items(value.items(), arena);
    case Step::fields:
    case Step::oneof:
      return convert_fields(value, arena);
    case Step::union_to_struct: {
      const Mapping& branch = children_[value.branch()];
      const std::span<Value> fields = arena.values(to_->fields.size());
      TRY_ASSIGN(fields[branch.index_], branch.apply(value.content(), arena));
      return Value::record(fields);
    }
    case Step::struct_to_union:
    case Step::to_branch:
      for (size_t i = 0; i < children_.size(); ++i) {
        const Value given = step_ == Step::to_branch ? value : value[i];
        if (given.is_null()) continue;
        TRY_ASSIGN(const Value content, children_[i].apply(given, arena));
        return arena.variant(children_[i].index_, content);
      }
      return convert(Value(), arena);
  }
  return value;
}

Result<Value> Mapping::convert_items(std::span<const Value> items, Arena& arena) const {
  const bool from_entries = step_ == Step::entries_to_map;
  const std::span<Value> out = arena.values(items.size() * (from_entries ? 2 : 1));
  for (size_t i = 0; i < out.size(); ++i) {
    if (from_entries && items[i / 2].is_null()) return bad_record("an entry of a map is null");
    const Value item = from_entries ? items[i / 2][i % 2] : items[i];
    TRY_ASSIGN(out[i], children_[i % children_.size()].apply(item, arena));
  }
  if (step_ != Step::map_to_entries) return to_->type == Type::map ? Value::map(out) : Value::array(out);
  const std::span<Value> entries = arena.values(out.size() / 2);
  for (size_t i = 0; i < entries.size(); ++i) entries[i] = Value::record(out.subspan(2 * i, 2));
  return Value::array(entries);
}

Result<Value> Mapping::convert_fields(Value record, Arena& arena) const {
  const std::span<Value> out = arena.values(children_.size());
  for (size_t i = 0; i < out.size(); ++i) {
    const Mapping& child = children_[i];
    Value given;
    if (child.index_ != kAbsent) given = child.index_ == kWhole ? record : record[child.index_];
    if (child.member_ != kAbsent && !given.is_null()) given = given[child.member_];
    if (child.null_mark_ != kAbsent && record[child.null_mark_] == Value::boolean(true) && !given.is_null() &&
        given.items().empty())
      given = Value();
    const Result<Value> converted = child.apply(given, arena);
    if (!converted) return serde::in_field(to_->fields[i].name, converted.error());
    out[i] = *converted;
  }
  return step_ == Step::oneof && std::ranges::all_of(out, &Value::is_null) ? Value() : Value::record(out);
}

}  // namespace millrace::connect::converters
