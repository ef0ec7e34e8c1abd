// The descriptor of a syntax tree. It is adjusted where libprotobuf 3.21 refuses what Java's library or a newer
// protoc accepts, in ways that leave the encoding as it is.
#include <fmt/format.h>
#include <google/protobuf/stubs/strutil.h>

#include <algorithm>

#include "base/strings/text.h"
#include "platform/serde/protobuf/descriptors.h"

namespace millrace::serde::protobuf {
namespace {

using FieldProto = pb::FieldDescriptorProto;

std::optional<FieldProto::Type> scalar_type(const std::string& name) {
  for (int number = 1; number <= FieldProto::Type_MAX; ++number) {
    const auto type = static_cast<FieldProto::Type>(number);
    if (type != FieldProto::TYPE_MESSAGE && type != FieldProto::TYPE_ENUM &&
        name == pb::FieldDescriptor::TypeName(pb::FieldDescriptor::Type(number)))
      return type;
  }
  return std::nullopt;
}

/// Encodes a literal of confluent/meta.proto, whose members have these names and the numbers from 1 on. What
/// does not fit is left out.
std::string encoded_meta(const SourceOption& literal, std::string_view names) {
  pb::UnknownFieldSet fields;
  int number = 0;
  for (const std::string_view name : split_list(names)) {
    ++number;
    const SourceOption* member = find_option(literal.items, name);
    if (member == nullptr) continue;
    for (const SourceOption& value : member->values()) {
      fields.AddLengthDelimited(number, name == "params"  ? encoded_meta(value, "key,value")
                                        : name == "rules" ? encoded_meta(value, "name,doc,expr,sql")
                                                          : value.text);
    }
  }
  std::string encoded;
  fields.SerializeToString(&encoded);
  return encoded;
}

/// Unknown options, and values that do not fit, stay only in the text.
void set_standard_option(const SourceOption& option, pb::Message& options) {
  const pb::Reflection& reflection = *options.GetReflection();
  for (const NewerOption& newer : kNewerOptions) {
    if (newer.name != option.name || newer.owner != options.GetDescriptor()->name()) continue;
    const std::vector<std::string_view> words = split_list(newer.words);
    if (const auto word = std::ranges::find(words, option.text); word != words.end())
      reflection.MutableUnknownFields(&options)->AddVarint(newer.number,
                                                           static_cast<uint64_t>(word - words.begin()));
  }
  const pb::FieldDescriptor* field = options.GetDescriptor()->FindFieldByName(option.name);
  if (field == nullptr || field->is_repeated() || option.name == "map_entry") return;
  if (field->type() == field->TYPE_STRING) reflection.SetString(&options, field, option.text);
  if (field->type() == field->TYPE_BOOL) reflection.SetBool(&options, field, option.text == "true");
  if (field->type() != field->TYPE_ENUM) return;
  if (const auto* value = field->enum_type()->FindValueByName(option.text))
    reflection.SetEnum(&options, field, value);
}

void set_custom_option(const SourceOption& option, pb::UninterpretedOption& out) {
  pb::UninterpretedOption::NamePart& part = *out.add_name();
  part.set_name_part(option.name);
  part.set_is_extension(option.is_custom);
  if (option.kind == SourceOption::Kind::path) return set_custom_option(option.items.front(), out);
  if (option.kind == SourceOption::Kind::string) return out.set_string_value(option.text);
  if (option.kind != SourceOption::Kind::word) {
    const std::string text = print_option_value(option);
    return out.set_aggregate_value(text.substr(1, text.size() - 2));
  }
  const char* word = option.text.c_str();
  char* end = nullptr;
  if (*word > '9') return out.set_identifier_value(option.text);
  if (const uint64_t number = std::strtoull(word, &end, 0); *end == 0 && *word != '-')
    return out.set_positive_int_value(number);
  if (const int64_t number = std::strtoll(word, &end, 0); *end == 0)
    return out.set_negative_int_value(number);
  out.set_double_value(std::strtod(word, nullptr));
}

class DescriptorWriter {
 public:
  DescriptorWriter(const TypeFinder& find, Detail detail) : find_(find), detail_(detail) {}

  Result<Unlinked> write(const SourceFile& source) {
    pb::FileDescriptorProto& file = out_.file;
    proto3_ = source.syntax == "proto3";
    if (proto3_) file.set_syntax(source.syntax);
    if (!source.package.empty()) file.set_package(source.package);
    options(source.top.options, file);
    for (const SourceMessage& type : source.top.messages)
      message(type, source.package, *file.add_message_type());
    enums_and_extends(source.top, source.package, file, *file.mutable_message_type());
    for (const SourceService& given : source.services) {
      pb::ServiceDescriptorProto& service = *file.add_service();
      service.set_name(given.name);
      options(given.options, service);
      for (const SourceService::Method& m : given.methods) {
        pb::MethodDescriptorProto& method = *service.add_method();
        method.set_name(m.name);
        method.set_input_type(linked_type(m.input, source.package, m.name));
        method.set_output_type(linked_type(m.output, source.package, m.name));
        if (m.streams_input) method.set_client_streaming(true);
        if (m.streams_output) method.set_server_streaming(true);
        options(m.options, method);
      }
    }
    if (detail_ == Detail::encoding) file.clear_service();
    // The enum of a map starts with 0, but normalization puts negative numbers before it.
    for (const auto& [name, type] : enums_) {
      if (!map_values_.contains(name)) continue;
      auto& values = *type->mutable_value();
      std::stable_partition(values.pointer_begin(), values.pointer_end(),
                            [](const pb::EnumValueDescriptorProto* v) { return v->number() == 0; });
    }
    TRY(status_);
    return std::move(out_);
  }

 private:
  using Messages = pb::RepeatedPtrField<pb::DescriptorProto>;

  void flaw(const std::string& scope, const SourceField& f, std::string_view problem) {
    if (out_.flaw.ok())
      out_.flaw =
          Error(ErrorCode::parse_error, fmt::format("{}.{}: {}", scope, bounded_text(f.name), problem));
  }

  const Symbol* use(const std::string& type, const std::string& scope, const std::string& user) {
    const Symbol* symbol = status_.ok() ? find_(type, scope) : nullptr;
    if (symbol != nullptr) out_.used_files.insert(*symbol->file);
    if (symbol == nullptr && status_.ok()) {
      status_ = Error(ErrorCode::parse_error,
                      fmt::format("{}: \"{}\" is not defined in the file or its references",
                                  bounded_text(scoped_name(scope, user)), bounded_text(type)));
    }
    return symbol;
  }
  std::string linked_type(const std::string& type, const std::string& scope, const std::string& user) {
    const Symbol* symbol = use(type, scope, user);
    return symbol != nullptr ? '.' + symbol->linked_name : "";
  }

  template <class Element>
  void options(const SourceOptions& given, Element& element) {
    if (given.empty()) return;
    auto& out = *element.mutable_options();
    for (const SourceOption& option : given) {
      if (!option.is_custom && (detail_ != Detail::encoding || option.name == "packed"))
        set_standard_option(option, out);
      if (option.is_custom && !option.is_meta() && detail_ == Detail::all)
        set_custom_option(option, *out.add_uninterpreted_option());
    }
    if (const SourceOption meta = meta_option(given); !meta.name.empty()) {
      out_.has_meta = true;
      out.mutable_unknown_fields()->AddLengthDelimited(kMetaOptionNumber,
                                                       encoded_meta(meta, "doc,params,tags,rules"));
    }
    if (out.ByteSizeLong() == 0) element.clear_options();
  }

  // `excess` is 1 if the end of a range is exclusive.
  template <class Type>
  void reserved(const SourceBlock& block, Type& type, int excess) {
    if (detail_ == Detail::encoding) return;
    for (const SourceRanges& statement : block.reserved) {
      for (const SourceRanges::Item& item : statement.items) {
        if (item.name) {
          type.add_reserved_name(*item.name);
          continue;
        }
        const int32_t last = item.last.value_or(item.first);
        auto& range = *type.add_reserved_range();
        range.set_start(item.first);
        range.set_end(excess == 1               ? std::min(last, kFieldNumberMax) + 1
                      : last == kFieldNumberMax ? INT32_MAX
                                                : last);
      }
    }
  }

  void set_type(const std::string& type, const std::string& scope, FieldProto& field) {
    if (const auto scalar = scalar_type(type)) return field.set_type(*scalar);
    const Symbol* symbol = use(type, scope, field.name());
    if (symbol == nullptr) return;
    field.set_type(symbol->is_enum ? field.TYPE_ENUM : field.TYPE_MESSAGE);
    field.set_type_name('.' + symbol->linked_name);
  }

  // The messages of maps and groups are added to `generated`.
  void field(const SourceField& f, const std::string& scope, FieldProto& out, Messages& generated) {
    out.set_name(f.group.empty() ? f.name : lower_case(f.name));
    out.set_number(f.number);
    out.set_label(f.label == "repeated" || !f.key_type.empty() ? out.LABEL_REPEATED
                  : f.label == "required"                      ? out.LABEL_REQUIRED
                                                               : out.LABEL_OPTIONAL);
    if (proto3_ && f.label == "optional") out.set_proto3_optional(true);
    if (!f.key_type.empty()) {
      pb::DescriptorProto& entry = *generated.Add();
      entry.set_name(camel_case(f.name, true) + "Entry");
      entry.mutable_options()->set_map_entry(true);
      field({.type = f.key_type, .name = "key", .number = 1, .group = {}}, scope, *entry.add_field(),
            generated);
      field({.type = f.type, .name = "value", .number = 2, .group = {}}, scope, *entry.add_field(),
            generated);
      map_values_.insert(entry.field(1).type_name());
      out.set_type(out.TYPE_MESSAGE);
      out.set_type_name('.' + scoped_name(scope, entry.name()));
    } else {
      set_type(f.type, scope, out);
    }
    for (const SourceMessage& body : f.group) {
      message(body, scope, *generated.Add());
      out.set_type_name('.' + scoped_name(scope, body.name));
    }
    options(f.options, out);
    const bool repeated = out.label() == out.LABEL_REPEATED;
    const auto type = pb::FieldDescriptor::Type(out.type());
    if (out.options().has_packed() && !(repeated && pb::FieldDescriptor::IsTypePackable(type)))
      out.mutable_options()->clear_packed();
    if (const SourceOption* name = find_option(f.options, "json_name")) out.set_json_name(name->text);
    const SourceOption* given = find_option(f.options, "default");
    if (given == nullptr || proto3_ || repeated) return;
    out.set_default_value(out.type() == out.TYPE_BYTES ? pb::CEscape(given->text) : given->text);
    // As in 1.5f.
    if (out.type() == out.TYPE_FLOAT && given->text.ends_with('f') && !given->text.ends_with("inf"))
      out.mutable_default_value()->pop_back();
  }

  void enumeration(const SourceBlock& type, pb::EnumDescriptorProto& out) {
    out.set_name(type.name);
    reserved(type, out, 0);
    options(type.options, out);
    std::vector<SourceField> values = type.fields;
    // The default of proto3 is 0, and libprotobuf wants it first.
    const auto is_zero = [](const SourceField& f) { return f.number == 0; };
    if (proto3_ && std::ranges::none_of(values, is_zero))
      values.push_back({.name = type.name + "_0", .group = {}});
    if (proto3_) std::stable_partition(values.begin(), values.end(), is_zero);
    std::set<int32_t> numbers;
    for (const SourceField& f : values) {
      pb::EnumValueDescriptorProto& value = *out.add_value();
      value.set_name(f.name);
      value.set_number(f.number);
      options(f.options, value);
      numbers.insert(f.number);
    }
    if (const bool aliases = numbers.size() < values.size(); aliases || out.options().has_allow_alias()) {
      out.mutable_options()->set_allow_alias(true);
      if (!aliases) out.mutable_options()->clear_allow_alias();
    }
  }

  template <class Owner>
  void enums_and_extends(const SourceMessage& given, const std::string& scope, Owner& out,
                         Messages& generated) {
    for (const SourceBlock& type : given.enums) {
      const Symbol* symbol = use(type.name, scope, type.name);
      const bool wrapped = symbol != nullptr && symbol->linked_name != symbol->name;
      if (wrapped) generated.Add()->set_name(type.name + '_');
      pb::EnumDescriptorProto* added = wrapped ? generated.rbegin()->add_enum_type() : out.add_enum_type();
      enumeration(type, *added);
      if (symbol != nullptr) enums_.emplace_back('.' + symbol->linked_name, added);
    }
    for (const SourceBlock& block : given.extends) {
      for (const SourceField& f : block.fields) {
        FieldProto& extension = *out.add_extension();
        field(f, scope, extension, generated);
        extension.set_extendee(linked_type(block.name, scope, f.name));
      }
    }
    if (detail_ == Detail::encoding) out.clear_extension();
  }

  void fields(const SourceMessage& type, const std::string& scope, pb::DescriptorProto& out) {
    std::set<int32_t> numbers;
    std::set<std::string> names, folded_names;
    const auto add = [&](const SourceField& f) -> FieldProto* {
      if (f.number < 1 || f.number > kFieldNumberMax || !numbers.insert(f.number).second ||
          !names.insert(f.name).second) {
        flaw(scope, f, "the field needs a name and a number from 1 to 536870911 that no other field has");
        return nullptr;
      }
      // Confluent's registry does not look for the type of a map's values.
      if (!f.key_type.empty() && !scalar_type(f.type) && find_(f.type, scope) == nullptr) {
        flaw(scope, f,
             fmt::format("\"{}\" is not defined in the file or its references", bounded_text(f.type)));
        return nullptr;
      }
      FieldProto& added = *out.add_field();
      field(f, scope, added, *out.mutable_nested_type());
      if (proto3_ && !folded_names.insert(lower_case(camel_case(f.name, false))).second) {
        if (!added.has_json_name()) added.set_json_name(camel_case(f.name, false));
        added.set_name(fmt::format("{}{}{}", f.name, kNamesakeSuffix, f.number));
        if (!f.key_type.empty()) {
          const std::string entry = camel_case(added.name(), true) + "Entry";
          out.mutable_nested_type()->rbegin()->set_name(entry);
          added.set_type_name('.' + scoped_name(scope, entry));
        }
      }
      return &added;
    };
    // In the order of the stored text.
    for (const SourceField& f : type.fields) {
      if (f.group.empty()) add(f);
    }
    for (const SourceBlock& oneof : type.oneofs) {
      const int before = out.field_size();
      for (const SourceField& f : oneof.fields) {
        if (FieldProto* member = add(f)) member->set_oneof_index(out.oneof_decl_size());
      }
      if (out.field_size() == before) continue;
      // For Java a oneof may have the name of a field.
      out.add_oneof_decl()->set_name(names.contains(oneof.name) ? oneof.name + '_' : oneof.name);
      options(oneof.options, *out.mutable_oneof_decl()->rbegin());
    }
    for (const SourceField& f : type.fields) {
      if (!f.group.empty()) add(f);
    }
    for (FieldProto& f : *out.mutable_field()) {
      if (!f.proto3_optional()) continue;
      f.set_oneof_index(out.oneof_decl_size());
      std::string name = f.name().starts_with('_') ? f.name() : '_' + f.name();
      while (!names.insert(name).second) name.insert(0, "X");
      out.add_oneof_decl()->set_name(name);
    }
  }

  void message(const SourceMessage& type, const std::string& outer, pb::DescriptorProto& out) {
    const std::string scope = scoped_name(outer, type.name);
    const Symbol* symbol = use(type.name, outer, type.name);
    if (symbol == nullptr) return;
    out.set_name(symbol->is_linked_as_map ? symbol->linked_name.substr(symbol->linked_name.rfind('.') + 1)
                                          : type.name);
    reserved(type, out, 1);
    options(type.options, out);
    if (symbol->is_linked_as_map) out.mutable_options()->set_map_entry(true);
    // Records select a message by its index among the declared ones, so the generated ones come last.
    for (const SourceMessage& nested : type.messages) message(nested, scope, *out.add_nested_type());
    fields(type, scope, out);
    enums_and_extends(type, scope, out, *out.mutable_nested_type());
    for (const SourceRanges& statement : type.extension_ranges) {
      for (const SourceRanges::Item& item : statement.items) {
        pb::DescriptorProto::ExtensionRange& range = *out.add_extension_range();
        range.set_start(item.first);
        range.set_end(std::min(item.last.value_or(item.first), kFieldNumberMax) + 1);
        options(statement.options, range);
      }
    }
    if (detail_ == Detail::encoding) out.clear_extension_range();
  }

  const TypeFinder& find_;
  const Detail detail_;
  bool proto3_ = false;
  Unlinked out_;
  std::vector<std::pair<std::string, pb::EnumDescriptorProto*>> enums_;  // in `out_`, with their type names
  std::set<std::string> map_values_;                                     // type names
  Status status_;
};

}  // namespace

Result<Unlinked> descriptor_of(const SourceFile& source, const TypeFinder& find, Detail detail) {
  return DescriptorWriter(find, detail).write(source);
}

}  // namespace millrace::serde::protobuf
