#include "platform/serde/protobuf/json_layout.h"

#include <fmt/compile.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/wire_format.h>

#include <cmath>

#include "platform/serde/json/codec.h"
#include "platform/serde/protobuf/datum.h"
#include "platform/serde/protobuf/model.h"

namespace millrace::serde::protobuf {
namespace {

MessageLayout::Notation notation_of(const pb::Descriptor& type) {
  using enum MessageLayout::Notation;
  switch (type.well_known_type()) {
    case pb::Descriptor::WELLKNOWNTYPE_UNSPECIFIED:
      return object;
    case pb::Descriptor::WELLKNOWNTYPE_TIMESTAMP:
      return timestamp;
    case pb::Descriptor::WELLKNOWNTYPE_DURATION:
      return duration;
    case pb::Descriptor::WELLKNOWNTYPE_VALUE:
      return json_value;
    case pb::Descriptor::WELLKNOWNTYPE_STRUCT:
      return json_object;
    case pb::Descriptor::WELLKNOWNTYPE_LISTVALUE:
      return json_array;
    default:
      return type.file()->name() == "google/protobuf/wrappers.proto" ? wrapper : other;
  }
}

bool takes_null(const pb::FieldDescriptor& field) {
  if (const pb::Descriptor* type = field.message_type())
    return type->well_known_type() == pb::Descriptor::WELLKNOWNTYPE_VALUE;
  return field.enum_type() != nullptr && field.enum_type()->full_name() == "google.protobuf.NullValue";
}

FieldLayout layout_of_field(const pb::FieldDescriptor& field) {
  const pb::OneofDescriptor* oneof = field.real_containing_oneof();
  return {
      .descriptor = &field,
      .type = field.type(),
      .wire = static_cast<WireType>(pb::internal::WireFormat::WireTypeForFieldType(field.type())),
      .number = static_cast<uint32_t>(field.number()),
      .oneof = oneof != nullptr ? oneof->index() : -1,
      .is_repeated = field.is_repeated(),
      .is_map = field.is_map(),
      .is_packed = field.is_packed(),
      .is_required = field.is_required(),
      .omits_default =
          !field.is_repeated() && !field.has_presence() && !field.containing_type()->options().map_entry(),
      .prints_default =
          field.is_repeated() || (field.containing_oneof() == nullptr && field.message_type() == nullptr),
      .is_closed_enum =
          field.enum_type() != nullptr && field.file()->syntax() != pb::FileDescriptor::SYNTAX_PROTO3,
      .takes_null = takes_null(field),
      .json_name = field.json_name(),
      .declared_name = declared_name(field),
      .lead = json_quoted(field.json_name()) + ':',
  };
}

template <class Number>
void append_json_digits(Number number, bool quoted, std::string& out) {
  char text[40] = {'"'};
  char* end = fmt::format_to(text + 1, FMT_COMPILE("{}"), number);
  *end = '"';
  out += quoted ? std::string_view(text, end + 1) : std::string_view(text + 1, end);
}

}  // namespace

Result<const MessageLayout*> JsonLayouts::of(const pb::Descriptor& type) {
  if (file_.redefines_well_known_types())
    return bad_datum("JSON is not supported for a schema that defines types in google.protobuf");
  const MessageLayout* layout = declare(type);
  // Without recursion, because a chain of types can be very long.
  while (!unfinished_.empty()) {
    MessageLayout* next = unfinished_.back();
    unfinished_.pop_back();
    fill(*next);
  }
  return layout;
}

MessageLayout* JsonLayouts::declare(const pb::Descriptor& type) {
  const auto [entry, added] = layouts_.try_emplace(&type);
  if (added) {
    entry->second.descriptor = &type;
    unfinished_.push_back(&entry->second);
  }
  return &entry->second;
}

void JsonLayouts::fill(MessageLayout& layout) {
  const pb::Descriptor& type = *layout.descriptor;
  layout.notation = notation_of(type);
  layout.cost = json_form_cost(type);
  layout.has_extensions = type.extension_range_count() > 0 || type.options().message_set_wire_format();
  const std::unique_ptr<pb::Message> empty = file_.new_message(type);
  Arena arena;
  for (int i = 0; i < type.field_count(); ++i) {
    FieldLayout& field = layout.fields.emplace_back(layout_of_field(*type.field(i)));
    if (const pb::Descriptor* nested = type.field(i)->message_type()) field.message = declare(*nested);
    if (field.is_required) ++layout.required_fields;
    if (field.is_repeated) {
      field.default_json = field.is_map ? "{}" : "[]";
    } else if (field.message == nullptr) {
      append_scalar_json(field, scalar_value(*empty, *field.descriptor, 0, arena), field.default_json);
    }
  }
  for (const FieldLayout& field : layout.fields) {
    layout.by_name[field.json_name] = &field;
    layout.by_name.try_emplace(field.declared_name, &field);
  }
  for (FieldLayout& field : layout.fields) {
    if (layout.by_name[field.declared_name] != &field) field.declared_name = field.json_name;
  }
}

void append_scalar_json(const FieldLayout& field, Value value, std::string& out) {
  using Declared = pb::FieldDescriptor;
  if (field.takes_null) {
    out += "null";
  } else if (value.kind() == Kind::string) {
    append_json_string(value.as_string(), out);
  } else if (value.kind() == Kind::boolean) {
    out += value.as_boolean() ? std::string_view("true") : std::string_view("false");
  } else if (value.kind() == Kind::integer) {
    const Declared::CppType type = Declared::TypeToCppType(field.type);
    if (type == Declared::CPPTYPE_UINT64)
      return append_json_digits(static_cast<uint64_t>(value.as_integer()), true, out);
    append_json_digits(value.as_integer(), type == Declared::CPPTYPE_INT64, out);
  } else if (value.kind() == Kind::real && std::isfinite(value.as_real())) {
    if (field.type == Declared::TYPE_DOUBLE) return append_json_digits(value.as_real(), false, out);
    append_json_digits(static_cast<float>(value.as_real()), false, out);
  } else {
    (void)append_json(value, out);  // bytes, NaN and the infinities cannot fail
  }
}

bool is_lower_key(const FieldLayout& key, Value a, Value b) {
  if (a.kind() == Kind::string) return a.as_string() < b.as_string();
  if (a.kind() == Kind::boolean) return !a.as_boolean() && b.as_boolean();
  if (key.descriptor->cpp_type() != pb::FieldDescriptor::CPPTYPE_UINT64)
    return a.as_integer() < b.as_integer();
  return static_cast<uint64_t>(a.as_integer()) < static_cast<uint64_t>(b.as_integer());
}

}  // namespace millrace::serde::protobuf
