#include "platform/serde/protobuf/symbols.h"

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::serde::protobuf {
namespace {

constexpr size_t kSymbolBytesMax = 1024;

}  // namespace

std::string camel_case(std::string_view name, bool capital) {
  std::string camel(capital ? "" : take_until(name, '_'));
  while (!name.empty()) {
    const std::string_view word = take_until(name, '_');
    if (!word.empty()) camel.append(upper_case(word.substr(0, 1))).append(word.substr(1));
  }
  return camel;
}

Status Symbols::add(const std::string& file_name, const SourceFile& file) {
  return add_scope(file.top, file.package, &*files_.insert(file_name).first);
}

Status Symbols::add_scope(const SourceMessage& scope, const std::string& name, const std::string* file) {
  const Error too_long(ErrorCode::limit_exceeded, "the schema has more than 1024 bytes in a full name");
  if (name.size() > kSymbolBytesMax) return too_long;
  const auto declare = [&](Table& table, const std::string& simple) -> Symbol& {
    const std::string full = scoped_name(name, simple);
    return table.insert_or_assign(full, Symbol{full, full, file}).first->second;
  };
  std::vector<const SourceMessage*> messages;
  std::multimap<std::string_view, const SourceField*> users;  // by the last part of their type
  const auto note_field = [&](const SourceField& f) {
    users.emplace(std::string_view(f.type).substr(f.type.rfind('.') + 1), &f);
    for (const SourceMessage& body : f.group) messages.push_back(&body);
  };
  for_each_field(scope, note_field);
  for (const SourceBlock& block : scope.extends) {
    for (const SourceField& f : block.fields) {
      declare(extensions_, f.name).is_repeated = f.label == "repeated";
      note_field(f);
    }
  }
  for (const SourceMessage& type : scope.messages) messages.push_back(&type);

  std::set<std::string_view> taken;
  for (const SourceMessage* type : messages) {
    taken.insert(type->name);
    Symbol& symbol = declare(types_, type->name);
    TRY(add_scope(*type, symbol.name, file));
    const SourceOption* entry = find_option(type->options, "map_entry");
    if (entry == nullptr || entry->text != "true") continue;
    for (const SourceField& f : type->fields) {
      if (f.name == "key" || f.name == "value")
        (f.name == "key" ? symbol.key_type : symbol.value_type) = f.type;
    }
    if (symbol.value_type.empty()) symbol.key_type.clear();
    // libprotobuf demands that an entry is named after its only field.
    const auto user = users.find(type->name);
    symbol.is_linked_as_map = !symbol.key_type.empty() && user != users.end() &&
                              user->second->label == "repeated" && users.count(type->name) == 1;
    if (symbol.is_linked_as_map)
      symbol.linked_name = scoped_name(name, camel_case(user->second->name, true) + "Entry");
    if (symbol.linked_name.size() > kSymbolBytesMax) return too_long;
  }

  // For Java the values of an enum are inside it, and for libprotobuf beside it. If a value's name is taken there,
  // the enum is linked inside a message of its own.
  for_each_field(scope, [&](const SourceField& f) { taken.insert(f.name); });
  for (const SourceBlock& type : scope.enums) taken.insert(type.name);
  for (const SourceBlock& type : scope.enums) {
    Symbol& symbol = declare(types_, type.name);
    if (symbol.name.size() > kSymbolBytesMax) return too_long;
    symbol.is_enum = true;
    if (std::ranges::any_of(type.fields, [&](const SourceField& f) { return taken.contains(f.name); })) {
      symbol.linked_name += "_." + type.name;
    } else {
      for (const SourceField& f : type.fields) taken.insert(f.name);
    }
  }
  return {};
}

const Symbol* Symbols::find(const Table& table, const std::string& name, std::string_view scope) {
  const bool absolute = name.starts_with('.');
  if (absolute) scope = {};
  while (true) {
    const auto found = table.find(absolute ? name.substr(1) : scoped_name(std::string(scope), name));
    if (found != table.end()) return &found->second;
    if (scope.empty()) return nullptr;
    scope = scope.substr(0, !scope.contains('.') ? 0 : scope.rfind('.'));
  }
}

}  // namespace millrace::serde::protobuf
