#include "platform/serde/protobuf/file.h"

#include <fmt/format.h>
#include <google/protobuf/text_format.h>

#include "platform/serde/protobuf/built_in.h"
#include "platform/serde/protobuf/datum.h"
#include "platform/serde/protobuf/link_budget.h"

namespace millrace::serde::protobuf {
namespace {

constexpr size_t kTokensMax = 500'000;

struct FirstLinkError final : pb::DescriptorPool::ErrorCollector {
  void AddError(const std::string&, const std::string& element, const pb::Message*, ErrorLocation,
                const std::string& message) override {
    if (text.empty()) text = element + ": " + message;
  }
  std::string text;
};

// libprotobuf's own definition of a well-known file, or null.
const pb::FileDescriptor* well_known_file(const std::string& path) {
  return path.starts_with("google/protobuf/") ? pb::DescriptorPool::generated_pool()->FindFileByName(path)
                                              : nullptr;
}

void append_options(const pb::Message& options, OptionList& list) {
  std::vector<const pb::FieldDescriptor*> fields;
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

}  // namespace

/// Adds files to a File's pool and symbols.
class File::Linker {
 public:
  explicit Linker(File& file) : file_(file) {}

  /// Leaves the file's syntax tree, descriptor and flaw in the File.
  Status add(const std::string& name, std::string_view text) {
    TRY_ASSIGN(file_.source_, parse_source(text, tokens_left_));
    TRY_ASSIGN(file_.root_, link(name, file_.source_));
    if (file_.source_.package == "google.protobuf" || file_.pool_.FindMessageTypeByName("google.protobuf"))
      file_.redefines_ = true;
    return {};
  }

 private:
  // Does nothing if the file is there already or is not built in.
  Status import_built_in(const std::string& path) {
    if (file_.symbols_.has_file(path)) return {};
    const pb::FileDescriptor* linked = nullptr;
    if (const pb::FileDescriptor* known = well_known_file(path)) {
      pb::FileDescriptorProto descriptor;
      known->CopyTo(&descriptor);
      for (const std::string& needed : descriptor.dependency()) TRY(import_built_in(needed));
      TRY(file_.symbols_.add(path, source_of(descriptor)));
      FirstLinkError error;
      linked = file_.pool_.BuildFileCollectingErrors(descriptor, &error);
      if (linked == nullptr) return Error(ErrorCode::parse_error, error.text);
    } else if (const std::optional<std::string> text = built_in_source(path)) {
      TRY_ASSIGN(const SourceFile source, parse_source(*text, tokens_left_));
      TRY_ASSIGN(linked, link(path, source));
    }
    file_.built_in_.insert(linked);
    return {};
  }

  // A built-in type needs no import.
  const Symbol* find_type(const std::string& name, const std::string& scope) {
    if (const Symbol* symbol = file_.symbols_.type(name, scope)) return symbol;
    const std::string full = name.substr(name.starts_with('.') ? 1 : 0);
    const pb::FileDescriptor* known = pb::DescriptorPool::generated_pool()->FindFileContainingSymbol(full);
    if (!import_built_in(known != nullptr ? known->name() : built_in_path(full)).ok()) return nullptr;
    return file_.symbols_.type(name, scope);
  }

  // An import without a reference is left out.
  Status add_imports(const SourceFile& source, const std::string& name, Unlinked& unlinked) {
    std::set<std::string> done{name};
    const auto add = [&](const std::string& path) {
      const bool added = file_.pool_.FindFileByName(path) != nullptr && done.insert(path).second;
      if (added) unlinked.file.add_dependency(path);
      return added;
    };
    for (const std::string& path : source.public_imports) {
      if (add(path)) unlinked.file.add_public_dependency(unlinked.file.dependency_size() - 1);
    }
    for (const std::string& path : source.imports) add(path);
    // What an import has imported publicly is visible, too.
    std::vector<std::string> visible(unlinked.file.dependency().begin(), unlinked.file.dependency().end());
    for (size_t i = 0; i < visible.size(); ++i) {
      const pb::FileDescriptor& imported = *file_.pool_.FindFileByName(visible[i]);
      for (int k = 0; k < imported.public_dependency_count(); ++k) {
        if (const std::string& path = imported.public_dependency(k)->name(); done.insert(path).second)
          visible.push_back(path);
      }
    }
    file_.missing_import_.clear();
    for (const std::string& path : unlinked.used_files) {
      if (add(path)) file_.missing_import_ = path;
    }
    // Confluent's tools write their options without the import.
    if (unlinked.has_meta && file_.symbols_.type(".confluent.Meta", "") == nullptr) {
      TRY(import_built_in("confluent/meta.proto"));
      add("confluent/meta.proto");
    }
    return {};
  }

  Result<const pb::FileDescriptor*> link(const std::string& name, const SourceFile& source) {
    for (const auto* imports : {&source.imports, &source.public_imports}) {
      for (const std::string& path : *imports) TRY(import_built_in(path));
    }
    TRY(file_.symbols_.add(name, source));
    const TypeFinder find = [this](const std::string& type, const std::string& scope) {
      return find_type(type, scope);
    };
    FirstLinkError error;
    for (const Detail detail : {Detail::all, Detail::no_custom_options, Detail::encoding}) {
      TRY_ASSIGN(Unlinked unlinked, descriptor_of(source, find, detail));
      if (detail == Detail::all) TRY(budget_.take(unlinked.file));
      TRY(add_imports(source, name, unlinked));
      unlinked.file.set_name(name);
      error.text.clear();
      if (const pb::FileDescriptor* linked = file_.pool_.BuildFileCollectingErrors(unlinked.file, &error)) {
        file_.flaw_ = unlinked.flaw;
        return linked;
      }
    }
    return Error(ErrorCode::parse_error, error.text);
  }

  File& file_;
  size_t tokens_left_ = kTokensMax;
  LinkBudget budget_;
};

Result<std::unique_ptr<File>> File::parse(std::string_view text, std::span<const Reference> references) {
  auto file = std::make_unique<File>();
  Linker linker(*file);
  for (const Reference& reference : references) {
    if (well_known_file(reference.name) || file->pool_.FindFileByName(reference.name)) continue;
    if (const Status added = linker.add(reference.name, reference.text); !added.ok())
      return Error(added.code(), fmt::format("in the import {}: {}", reference.name, added.error().message));
  }
  TRY(linker.add("default", text));
  return file;
}

const pb::FileDescriptor& File::file_of_messages() const {
  const bool only_imports = root_->message_type_count() + root_->enum_type_count() == 0 &&
                            root_->dependency_count() == 1 && root_->public_dependency_count() == 1;
  return only_imports ? *root_->dependency(0) : *root_;
}

Result<const pb::Descriptor*> File::message(MessagePath path) const {
  static constexpr int32_t kFirst[] = {0};
  if (path.empty()) path = kFirst;
  const pb::FileDescriptor& file = file_of_messages();
  const pb::Descriptor* type = nullptr;
  for (int32_t index : path) {
    if (index < 0 || index >= (type ? type->nested_type_count() : file.message_type_count())) {
      return Error(ErrorCode::invalid_record,
                   fmt::format("the schema has no message with the indexes [{}]", fmt::join(path, ", ")));
    }
    // No record is an entry of a map. Its writer has counted the entries where protoc does, before this message.
    if (type && type->nested_type(index)->options().map_entry()) {
      int entries = 0;
      for (int i = 0; i < type->nested_type_count(); ++i)
        entries += type->nested_type(i)->options().map_entry();
      if (index >= entries) index -= entries;
    }
    type = type ? type->nested_type(index) : file.message_type(index);
  }
  return type;
}

std::unique_ptr<pb::Message> File::new_message(const pb::Descriptor& type) const {
  return std::unique_ptr<pb::Message>(factory_.GetPrototype(&type)->New());
}

std::string_view declared_name(const pb::FieldDescriptor& field) {
  const std::string_view name = field.name();
  // The test spares most names the search.
  return name.back() > '9' ? name : name.substr(0, name.find(kNamesakeSuffix));
}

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

}  // namespace millrace::serde::protobuf
