#include "platform/serde/protobuf/printer.h"

#include <fmt/format.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/stubs/strutil.h>
#include <google/protobuf/text_format.h>

#include <algorithm>

#include "base/text.h"
#include "platform/serde/protobuf/datum.h"

namespace millrace::serde::protobuf {
namespace {

using FieldList = std::vector<const pb::FieldDescriptor*>;

std::string literal(const std::string& text) {
  return '"' + pb::CEscape(text) + '"';
}

std::string default_json_name(std::string_view name) {
  std::string camel(take_until(name, '_'));
  while (!name.empty()) {
    const std::string_view word = take_until(name, '_');
    if (!word.empty()) camel.append(upper_case(word.substr(0, 1))).append(word.substr(1));
  }
  return camel;
}

std::string range_text(int first, int last, int max) {
  if (first == last) return std::to_string(first);
  return fmt::format("{} to {}", first, last == max ? "max" : std::to_string(last));
}

bool is_group(const pb::FieldDescriptor* field) {
  return field->type() == pb::FieldDescriptor::TYPE_GROUP;
}

// The declaration of a map or a group also declares a message.
bool declares_message(const pb::FieldDescriptor* field) {
  return field->is_map() || is_group(field);
}

template <class Owner, class Item>
std::vector<const Item*> items_of(const Owner& owner, const Item* (Owner::*get)(int) const, int count) {
  std::vector<const Item*> items;
  for (int i = 0; i < count; ++i) items.push_back((owner.*get)(i));
  return items;
}

void append_options(const pb::Message& options, OptionList& list) {
  FieldList fields;
  options.GetReflection()->ListFields(options, &fields);
  pb::TextFormat::Printer printer;
  printer.SetSingleLineMode(true);
  printer.SetHideUnknownFields(true);
  for (const pb::FieldDescriptor* field : fields) {
    const int count = field->is_repeated() ? options.GetReflection()->FieldSize(options, field) : 1;
    for (int i = 0; i < count; ++i) {
      std::string value;
      printer.PrintFieldValueToString(options, field, field->is_repeated() ? i : -1, &value);
      list.emplace_back(field->is_extension() ? '(' + field->full_name() + ')' : field->name(),
                        field->message_type() != nullptr ? "{ " + value + '}' : value);
    }
  }
}

class SourcePrinter {
 public:
  SourcePrinter(const File& file, bool normalized) : file_(file), normalized_(normalized) {}

  Result<std::string> print() {
    const pb::FileDescriptor& root = file_.descriptor();
    line(fmt::format("syntax = \"{}\";", root.SyntaxName(root.syntax())));
    if (!root.package().empty()) line("package " + root.package() + ';');
    imports(root);
    option_statements(root.options());
    Scope scope{items_of(root, &pb::FileDescriptor::message_type, root.message_type_count())};
    const FieldList extensions = items_of(root, &pb::FileDescriptor::extension, root.extension_count());
    claim_messages(scope, extensions);
    section();
    pending_messages(scope);
    for (int i = 0; i < root.enum_type_count(); ++i) enumeration(*root.enum_type(i));
    extend_blocks(scope, extensions);
    section();
    for (int i = 0; i < root.service_count(); ++i) service(*root.service(i));
    TRY(status_);
    return std::move(out_);
  }

 private:
  // The messages of a file or a message; null where a map or group declares one.
  struct Scope {
    std::vector<const pb::Descriptor*> messages;
    size_t next = 0;
  };

  void section() { gap_ = !out_.ends_with("{\n"); }
  void line(const std::string& text) {
    if (out_.size() > kSchemaBytesMax) status_ = Error(ErrorCode::limit_exceeded, "the schema is too large");
    if (!status_.ok()) return;
    if (std::exchange(gap_, false)) out_ += '\n';
    out_.append(2 * depth_, ' ').append(text) += '\n';
  }
  void open(const std::string& head) {
    line(head + " {");
    ++depth_;
  }
  void close() {
    --depth_;
    gap_ = false;
    if (!out_.ends_with("{\n")) return line("}");
    out_.back() = '}';
    out_ += '\n';
  }

  // Lines with the numbers by which normalization sorts them.
  using Statements = std::vector<std::pair<int, std::string>>;
  void statements(Statements list) {
    if (normalized_) std::sort(list.begin(), list.end());
    section();
    for (const auto& statement : list) line(statement.second);
  }

  void imports(const pb::FileDescriptor& root) {
    std::map<const pb::FileDescriptor*, std::string> kinds;
    for (int i = 0; i < root.public_dependency_count(); ++i) kinds[root.public_dependency(i)] = "public ";
    for (int i = 0; i < root.weak_dependency_count(); ++i) kinds[root.weak_dependency(i)] = "weak ";
    Statements list;
    for (int i = 0; i < root.dependency_count(); ++i)
      list.emplace_back(0, "import " + kinds[root.dependency(i)] + literal(root.dependency(i)->name()) + ';');
    statements(std::move(list));
  }

  std::vector<std::string> assignments(const pb::Message& options, OptionList list = {}) {
    const Result<OptionList> listed = list_options(file_, options);
    if (listed.ok()) {
      list.insert(list.end(), listed->begin(), listed->end());
    } else {
      status_ = listed.error();
    }
    std::multimap<std::string, std::string> ordered;  // equal keys keep their order
    for (const auto& [name, value] : list)
      ordered.emplace(normalized_ ? name : "", unambiguous(name) + " = " + value);
    std::vector<std::string> texts;
    for (auto& entry : ordered) texts.push_back(std::move(entry.second));
    return texts;
  }

  // In the package a.b, the option (b.c) would be looked up as a.b.c.
  std::string unambiguous(const std::string& option) const {
    if (!option.starts_with('(')) return option;
    const std::string first = option.substr(1, option.find_first_of(".)") - 1);
    for (std::string scope = scope_name_; !scope.empty();) {
      if (file_.descriptor().pool()->FindFileContainingSymbol(scope + '.' + first))
        return "(." + option.substr(1);
      scope.resize(scope.find('.') == scope.npos ? 0 : scope.rfind('.'));
    }
    return option;
  }

  void option_statements(const pb::Message& options) {
    section();
    for (const std::string& option : assignments(options)) line("option " + option + ';');
    section();
  }

  std::string bracketed(const pb::Message& options, OptionList first = {}) {
    const std::vector<std::string> list = assignments(options, std::move(first));
    return list.empty() ? "" : fmt::format(" [{}]", fmt::join(list, ", "));
  }

  // `end_excess` is 1 if the end of a range is exclusive.
  template <class Owner>
  void reserved(const Owner& owner, int end_excess, int max) {
    Statements list;
    for (int i = 0; i < owner.reserved_range_count(); ++i) {
      const auto& range = *owner.reserved_range(i);
      const auto last = static_cast<int>(int64_t{range.end} - end_excess);
      list.emplace_back(range.start, "reserved " + range_text(range.start, last, max) + ';');
    }
    for (int i = 0; i < owner.reserved_name_count(); ++i)
      list.emplace_back(INT32_MAX, "reserved " + literal(owner.reserved_name(i)) + ';');
    statements(std::move(list));
  }

  // Records name their message by its index, so the printed text must declare all messages in their original
  // order. That includes those of maps and groups, which arise where their field is printed.
  void claim_messages(Scope& scope, const FieldList& fields) {
    for (const pb::FieldDescriptor* f : fields) {
      if (!declares_message(f)) continue;
      const auto index = static_cast<size_t>(f->message_type()->index());
      if (index < scope.messages.size() && scope.messages[index] == f->message_type()) {
        scope.messages[index] = nullptr;
      } else {
        status_ =
            Error(ErrorCode::parse_error, f->full_name() + ": a group or map needs a message of its own");
      }
    }
  }

  // Prints the messages before the next one that a map or group declares.
  void pending_messages(Scope& scope) {
    while (scope.next < scope.messages.size() && scope.messages[scope.next] != nullptr) {
      const pb::Descriptor& type = *scope.messages[scope.next++];
      message("message " + type.name(), type);
    }
  }

  void message(const std::string& head, const pb::Descriptor& type) {
    if (!status_.ok()) return;
    const std::string outer = std::exchange(scope_name_, type.full_name());
    open(head);
    reserved(type, 1, pb::FieldDescriptor::kMaxNumber);
    option_statements(type.options());
    Scope scope{items_of(type, &pb::Descriptor::nested_type, type.nested_type_count())};
    const FieldList fields = items_of(type, &pb::Descriptor::field, type.field_count());
    const FieldList extensions = items_of(type, &pb::Descriptor::extension, type.extension_count());
    claim_messages(scope, fields);
    claim_messages(scope, extensions);
    fields_and_oneofs(scope, fields);
    Statements ranges;
    for (int i = 0; i < type.extension_range_count(); ++i) {
      const pb::Descriptor::ExtensionRange& range = *type.extension_range(i);
      ranges.emplace_back(range.start,
                          fmt::format("extensions {}{};",
                                      range_text(range.start, range.end - 1, pb::FieldDescriptor::kMaxNumber),
                                      range.options_ == nullptr ? "" : bracketed(*range.options_)));
    }
    statements(std::move(ranges));
    section();
    pending_messages(scope);
    for (int i = 0; i < type.enum_type_count(); ++i) enumeration(*type.enum_type(i));
    extend_blocks(scope, extensions);
    close();
    scope_name_ = outer;
  }

  void fields_and_oneofs(Scope& scope, FieldList fields) {
    // Oneofs follow the other fields. Groups are messages with an index, so they cannot move.
    const bool movable = std::none_of(fields.begin(), fields.end(), is_group);
    if (movable && normalized_)
      std::sort(fields.begin(), fields.end(), [](auto* a, auto* b) { return a->number() < b->number(); });
    std::map<const pb::OneofDescriptor*, FieldList> members;
    for (const pb::FieldDescriptor* f : fields) members[f->real_containing_oneof()].push_back(f);
    if (movable)
      std::stable_partition(fields.begin(), fields.end(),
                            [](auto* f) { return !f->real_containing_oneof(); });
    bool after_oneof = false;
    for (const pb::FieldDescriptor* f : fields) {
      const pb::OneofDescriptor* oneof = f->real_containing_oneof();
      if (oneof == nullptr) {
        if (declares_message(f)) pending_messages(scope);
        field(scope, *f);
      } else if (const FieldList& list = members[oneof]; f == list.front()) {
        if (!std::exchange(after_oneof, true)) section();
        if (std::any_of(list.begin(), list.end(), is_group)) pending_messages(scope);
        open("oneof " + oneof->name());
        option_statements(oneof->options());
        for (const pb::FieldDescriptor* member : list) field(scope, *member);
        close();
      }
    }
  }

  void extend_blocks(Scope& scope, const FieldList& extensions) {
    section();
    for (const pb::FieldDescriptor* extension : extensions) {
      open("extend ." + extension->containing_type()->full_name());
      field(scope, *extension);
      close();
      pending_messages(scope);
    }
  }

  std::string type_text(const pb::FieldDescriptor& f) const {
    const pb::Descriptor* type = f.message_type();
    if (f.is_map())
      return fmt::format("map<{}, {}>", type_text(*type->map_key()), type_text(*type->map_value()));
    if (type == nullptr && f.enum_type() == nullptr) return f.type_name();
    if (!normalized_) return file_.written_type(f);
    return '.' + (type != nullptr ? type->full_name() : f.enum_type()->full_name());
  }

  void field(Scope& scope, const pb::FieldDescriptor& f) {
    if (!status_.ok()) return;
    pb::FieldDescriptorProto source;
    f.CopyTo(&source);
    OptionList first;
    if (f.has_default_value()) {
      first.emplace_back("default", f.cpp_type() == f.CPPTYPE_STRING ? literal(f.default_value_string())
                                                                     : source.default_value());
    }
    if (f.json_name() != default_json_name(f.name())) first.emplace_back("json_name", literal(f.json_name()));
    const std::string_view label = f.is_map()                 ? ""
                                   : f.is_repeated()          ? "repeated "
                                   : f.is_required()          ? "required "
                                   : f.has_optional_keyword() ? "optional "
                                                              : "";
    const std::string tail = fmt::format("= {}{}", f.number(), bracketed(f.options(), std::move(first)));
    if (declares_message(&f)) ++scope.next;
    if (is_group(&f))
      return message(fmt::format("{}group {} {}", label, f.message_type()->name(), tail), *f.message_type());
    line(fmt::format("{}{} {} {};", label, type_text(f), f.name(), tail));
  }

  void enumeration(const pb::EnumDescriptor& type) {
    open("enum " + type.name());
    reserved(type, 0, INT32_MAX);
    option_statements(type.options());
    // The first value is the default, and the first name of a number is the one that JSON uses.
    std::multimap<int64_t, const pb::EnumValueDescriptor*> values;
    for (int i = 0; i < type.value_count(); ++i)
      values.emplace(normalized_ && i > 0 ? type.value(i)->number() : INT64_MIN, type.value(i));
    for (const auto& [order, value] : values)
      line(fmt::format("{} = {}{};", value->name(), value->number(), bracketed(value->options())));
    close();
  }

  void service(const pb::ServiceDescriptor& type) {
    open("service " + type.name());
    option_statements(type.options());
    for (int i = 0; i < type.method_count(); ++i) {
      const pb::MethodDescriptor& method = *type.method(i);
      const std::string head =
          fmt::format("rpc {} ({}.{}) returns ({}.{})", method.name(),
                      method.client_streaming() ? "stream " : "", method.input_type()->full_name(),
                      method.server_streaming() ? "stream " : "", method.output_type()->full_name());
      if (assignments(method.options()).empty()) {
        line(head + ';');
        continue;
      }
      open(head);
      option_statements(method.options());
      close();
    }
    close();
  }

  const File& file_;
  const bool normalized_;
  std::string scope_name_ = file_.descriptor().package();
  std::string out_;
  size_t depth_ = 0;
  bool gap_ = false;  // an empty line precedes the next line
  Status status_;
};

}  // namespace

Result<OptionList> list_options(const File& file, const pb::Message& options) {
  OptionList list;
  append_options(options, list);
  // `options` has libprotobuf's compiled type, in which custom options are unknown fields.
  const pb::UnknownFieldSet& unknown = options.GetReflection()->GetUnknownFields(options);
  if (unknown.empty()) return list;
  const pb::Descriptor* type = file.descriptor().pool()->FindMessageTypeByName(options.GetTypeName());
  if (type == nullptr) return list;
  std::string data;
  unknown.SerializeToString(&data);
  const std::unique_ptr<pb::Message> custom = file.new_message(*type);
  if (const Status parsed = parse_datum(as_bytes(data), *custom); !parsed.ok())
    return Error(ErrorCode::parse_error, "invalid option: " + parsed.error().message);
  append_options(*custom, list);
  return list;
}

Result<std::string> print_file(const File& file, bool normalized) {
  return SourcePrinter(file, normalized).print();
}

}  // namespace millrace::serde::protobuf
