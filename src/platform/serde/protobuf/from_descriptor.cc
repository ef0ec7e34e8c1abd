// The syntax tree of a descriptor, as Confluent's registry and its Java serializers derive it.
#include <google/protobuf/stubs/strutil.h>

#include <algorithm>

#include "base/strings/text.h"
#include "platform/serde/protobuf/datum.h"
#include "platform/serde/protobuf/descriptors.h"
#include "platform/serde/protobuf/link_budget.h"

namespace millrace::serde::protobuf {
namespace {

/// The standard options that are kept, in the order in which they are written.
constexpr std::string_view kOptionOrder =
    "java_package,java_outer_classname,java_multiple_files,java_generate_equals_and_hash,java_string_check_"
    "utf8,"
    "optimize_for,go_package,cc_generic_services,java_generic_services,py_generic_services,"
    "no_standard_descriptor_accessor,ctype,packed,jstype,allow_alias,deprecated,map_entry,idempotency_level,"
    "cc_enable_arenas,objc_class_prefix,csharp_namespace,swift_prefix,php_class_prefix,php_namespace,"
    "php_metadata_namespace,ruby_package";

/// An encoded message of strings that have these names and the numbers from 1 on.
SourceOption string_members(const std::string& encoded, std::string_view names, bool keeps_empty) {
  SourceOption literal{.kind = SourceOption::Kind::map};
  pb::UnknownFieldSet fields;
  (void)fields.ParseFromString(encoded);  // a damaged option counts as empty
  int number = 0;
  for (const std::string_view name : split_list(names)) {
    const std::vector<std::string> found = strings_in(fields, ++number);
    const std::string text = found.empty() ? "" : found.back();
    if (keeps_empty || !text.empty())
      literal.items.push_back({.name = std::string(name), .kind = SourceOption::Kind::string, .text = text});
  }
  return literal;
}

SourceOption decoded_meta(const std::string& encoded) {
  using Kind = SourceOption::Kind;
  SourceOption meta = string_members(encoded, "doc", false);
  pb::UnknownFieldSet fields;
  (void)fields.ParseFromString(encoded);  // as above
  SourceOption params{.name = "params", .kind = Kind::list}, tags{.name = "tags", .kind = Kind::list},
      rules{.name = "rules", .kind = Kind::list};
  for (const std::string& entry : strings_in(fields, 2)) {
    SourceOptions& pair = params.items.emplace_back(string_members(entry, "key,value", true)).items;
    if (pair[0].text == "precision" || pair[0].text == "scale")
      std::swap(pair[0], pair[1]);  // as Confluent does
  }
  for (const std::string& tag : strings_in(fields, 3))
    tags.items.push_back({.kind = Kind::string, .text = tag});
  for (const std::string& rule : strings_in(fields, 4))
    rules.items.push_back(string_members(rule, "name,doc,expr,sql", false));
  for (SourceOption* list : {&params, &tags, &rules}) {
    if (!list->items.empty()) meta.items.push_back(std::move(*list));
  }
  return meta;
}

/// `meta` is the name of Confluent's option for this kind of element, if it has one.
SourceOptions source_options(const pb::Message& options, std::string_view meta = "") {
  SourceOptions list;
  if (options.ByteSizeLong() == 0) return list;
  const pb::Reflection& reflection = *options.GetReflection();
  for (const std::string_view name : split_list(kOptionOrder)) {
    const pb::FieldDescriptor* field = options.GetDescriptor()->FindFieldByName(std::string(name));
    if (field == nullptr || !reflection.HasField(options, field)) continue;
    SourceOption& option = list.emplace_back(SourceOption{field->name()});
    if (field->type() == field->TYPE_STRING) option.kind = SourceOption::Kind::string;
    option.text = field->type() == field->TYPE_STRING  ? reflection.GetString(options, field)
                  : field->type() == field->TYPE_ENUM  ? reflection.GetEnum(options, field)->name()
                  : reflection.GetBool(options, field) ? "true"
                                                       : "false";
  }
  const pb::UnknownFieldSet& unknown = reflection.GetUnknownFields(options);
  for (const NewerOption& newer : kNewerOptions) {
    const std::vector<std::string_view> words = split_list(newer.words);
    for (int i = 0; i < unknown.field_count() && newer.owner == options.GetDescriptor()->name(); ++i) {
      const pb::UnknownField& field = unknown.field(i);
      if (field.number() == newer.number && field.type() == field.TYPE_VARINT &&
          field.varint() < words.size())
        list.push_back({.name = std::string(newer.name), .text = std::string(words[field.varint()])});
    }
  }
  std::string encoded;  // the concatenation of messages is their merger
  for (const std::string& part : strings_in(unknown, kMetaOptionNumber)) encoded += part;
  if (SourceOption option = decoded_meta(encoded); !meta.empty() && !option.items.empty()) {
    option.name = "confluent." + std::string(meta) + "_meta";
    option.is_custom = true;
    list.push_back(std::move(option));
  }
  return list;
}

/// `excess` is 1 if the end of a range is exclusive.
template <class Ranges>
std::vector<SourceRanges> source_ranges(const Ranges& ranges, int excess) {
  std::vector<SourceRanges> statements;
  for (const auto& range : ranges) {
    const auto last = static_cast<int32_t>(int64_t{range.end()} - excess);
    statements.push_back({{{range.start(), last == range.start() ? std::nullopt : std::optional(last)}}});
  }
  return statements;
}

template <class Type>
std::vector<SourceRanges> source_reserved(const Type& type, int excess) {
  std::vector<SourceRanges> statements = source_ranges(type.reserved_range(), excess);
  for (const std::string& name : type.reserved_name()) statements.push_back({{{.name = name}}});
  return statements;
}

class DescriptorReader {
 public:
  explicit DescriptorReader(bool proto3) : proto3_(proto3) {}

  template <class Messages, class Enums, class Fields>
  void declarations(const Messages& messages, const Enums& enums, const Fields& extensions,
                    SourceMessage& scope) const {
    for (const pb::DescriptorProto& type : messages) scope.messages.push_back(message(type));
    for (const pb::EnumDescriptorProto& type : enums) {
      SourceBlock& block = scope.enums.emplace_back(
          SourceBlock{type.name(), source_reserved(type, 0), source_options(type.options(), "enum")});
      for (const pb::EnumValueDescriptorProto& value : type.value()) {
        block.fields.push_back({.name = value.name(),
                                .number = value.number(),
                                .options = source_options(value.options(), "enum_value"),
                                .group = {}});
      }
    }
    std::map<std::string_view, size_t> indexes;
    for (const pb::FieldDescriptorProto& extension : extensions) {
      const size_t index = indexes.try_emplace(extension.extendee(), scope.extends.size()).first->second;
      if (index == scope.extends.size()) scope.extends.push_back({extension.extendee()});
      scope.extends[index].fields.push_back(field(extension, scope));
    }
  }

 private:
  // A group takes its message out of `scope`.
  SourceField field(const pb::FieldDescriptorProto& given, SourceMessage& scope) const {
    SourceField f{.type = given.has_type_name()
                              ? given.type_name()
                              : pb::FieldDescriptor::TypeName(pb::FieldDescriptor::Type(given.type())),
                  .name = given.name(),
                  .number = given.number(),
                  .options = source_options(given.options(), "field"),
                  .group = {}};
    if (given.label() == given.LABEL_REPEATED) {
      f.label = "repeated";
    } else if (given.proto3_optional() || (!proto3_ && !given.has_oneof_index())) {
      f.label = given.label() == given.LABEL_REQUIRED ? "required" : "optional";
    }
    const auto add = [&](const char* name, const std::string& text) {
      f.options.push_back({.name = name, .kind = SourceOption::Kind::string, .text = text});
    };
    if (given.has_default_value() && !proto3_) {
      const std::string& text = given.default_value();
      add("default", given.type() == given.TYPE_BYTES ? pb::UnescapeCEscapeString(text) : text);
    }
    if (given.has_json_name()) add("json_name", given.json_name());
    if (given.type() != given.TYPE_GROUP) return f;
    const std::string name = f.type.substr(f.type.rfind('.') + 1);
    const auto body =
        std::ranges::find_if(scope.messages, [&](const SourceMessage& m) { return m.name == name; });
    f.type = "group";
    f.name = name;
    if (body == scope.messages.end()) return f;  // the parser refuses a group without a body
    f.group.push_back(std::move(*body));
    scope.messages.erase(body);
    return f;
  }

  SourceMessage message(const pb::DescriptorProto& given) const {
    SourceMessage type{{given.name(), source_reserved(given, 1), source_options(given.options(), "message")}};
    type.extension_ranges = source_ranges(given.extension_range(), 1);
    declarations(given.nested_type(), given.enum_type(), given.extension(), type);
    for (const pb::OneofDescriptorProto& oneof : given.oneof_decl()) type.oneofs.push_back({oneof.name()});
    for (const pb::FieldDescriptorProto& f : given.field()) {
      const auto index = static_cast<size_t>(f.oneof_index());
      const bool in_oneof = f.has_oneof_index() && !f.proto3_optional() && index < type.oneofs.size();
      (in_oneof ? type.oneofs[index].fields : type.fields).push_back(field(f, type));
    }
    std::erase_if(type.oneofs, [](const SourceBlock& oneof) { return oneof.fields.empty(); });
    return type;
  }

  const bool proto3_;
};

}  // namespace

std::vector<std::string> strings_in(const pb::UnknownFieldSet& fields, int number) {
  std::vector<std::string> found;
  for (int i = 0; i < fields.field_count(); ++i) {
    const pb::UnknownField& field = fields.field(i);
    if (field.number() == number && field.type() == field.TYPE_LENGTH_DELIMITED)
      found.push_back(field.length_delimited());
  }
  return found;
}

SourceFile source_of(const pb::FileDescriptorProto& given) {
  SourceFile file{.syntax = given.syntax(), .package = given.package()};
  const std::set<int> publics(given.public_dependency().begin(), given.public_dependency().end());
  const std::set<int> weaks(given.weak_dependency().begin(), given.weak_dependency().end());
  for (int i = 0; i < given.dependency_size(); ++i) {
    if (!weaks.contains(i))
      (publics.contains(i) ? file.public_imports : file.imports).push_back(given.dependency(i));
  }
  file.top.options = source_options(given.options(), "file");
  DescriptorReader(given.syntax() == "proto3")
      .declarations(given.message_type(), given.enum_type(), given.extension(), file.top);
  for (const pb::ServiceDescriptorProto& s : given.service()) {
    SourceService& service = file.services.emplace_back(SourceService{s.name(), source_options(s.options())});
    for (const pb::MethodDescriptorProto& m : s.method()) {
      service.methods.push_back({m.name(), m.input_type(), m.output_type(), m.client_streaming(),
                                 m.server_streaming(), source_options(m.options())});
    }
  }
  return file;
}

Result<std::string> descriptor_text(ByteView serialized) {
  pb::FileDescriptorProto file;
  if (!parse_datum(serialized, file).ok())
    return Error(ErrorCode::parse_error, "neither .proto source nor a FileDescriptorProto in base64");
  if (file.syntax() == "editions") return editions_unsupported();
  file.clear_source_code_info();
  file.clear_name();
  TRY(LinkBudget().take(file));
  return print_source(source_of(file));
}

}  // namespace millrace::serde::protobuf
