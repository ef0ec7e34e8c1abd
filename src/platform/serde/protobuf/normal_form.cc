// Normalizes a syntax tree. Messages keep their positions, because records refer to them by index.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "platform/serde/protobuf/symbols.h"

namespace millrace::serde::protobuf {
namespace {

/// As Java's DecimalFormat writes it: decimal, without an exponent, and rounded to three places.
std::string normal_number(const std::string& word) {
  if (word.empty() || (word.front() != '-' && (word.front() < '0' || word.front() > '9'))) return word;
  char* end = nullptr;
  errno = 0;
  const long long integer = std::strtoll(word.c_str(), &end, 0);
  if (*end == 0) return errno == 0 ? std::to_string(integer) : word;
  const double real = std::strtod(word.c_str(), &end);
  if (!std::isfinite(real) || (*end != 0 && (*end != 'f' || end[1] != 0))) return word;
  std::string text = fmt::format("{:.3f}", real);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text;
}

class SourceNormalizer {
 public:
  SourceNormalizer(const Symbols& symbols, Normalization how)
      : symbols_(symbols), full_(how != Normalization::layout), layout_(how != Normalization::full) {}

  void file(SourceFile& f) const {
    if (f.syntax != "proto3") f.syntax.clear();
    if (layout_) std::erase(f.imports, "confluent/meta.proto");
    for (std::vector<std::string>* list : {&f.imports, &f.public_imports}) {
      if (full_) std::ranges::sort(*list);
      list->erase(std::unique(list->begin(), list->end()), list->end());
    }
    message(f.top, f.package);
    for (SourceService& service : f.services) {
      options(service.options, f.package);
      for (SourceService::Method& method : service.methods) {
        qualify(method.input, f.package);
        qualify(method.output, f.package);
        options(method.options, f.package);
      }
    }
  }

 private:
  using Kind = SourceOption::Kind;

  void qualify(std::string& type, const std::string& scope) const {
    if (const Symbol* symbol = symbols_.type(type, scope)) type = '.' + symbol->name;
  }

  // `inner`: the value is part of a message literal or a list.
  void value(SourceOption& o, const std::string& scope, bool inner) const {
    if (o.kind == Kind::word) o.text = normal_number(o.text);
    if (o.kind == Kind::map) {
      std::erase_if(o.items,
                    [](const SourceOption& item) { return item.kind == Kind::list && item.items.empty(); });
      for (SourceOption& item : o.items) {
        const Symbol* extension = item.name.starts_with('[')
                                      ? symbols_.extension(item.name.substr(1, item.name.size() - 2), scope)
                                      : nullptr;
        if (extension != nullptr) item.name = '[' + extension->name + ']';
      }
      std::ranges::stable_sort(o.items, {}, &SourceOption::name);
    }
    for (SourceOption& item : o.items) value(item, scope, o.kind != Kind::path);
    if (inner && o.kind == Kind::list && o.items.size() == 1) {
      SourceOption only = std::move(o.items.front());
      only.name = o.name;
      o = std::move(only);
    }
  }

  void options(SourceOptions& list, const std::string& scope) const {
    std::map<std::string, SourceOptions> by_name;
    for (SourceOption& o : list) {
      if (const Symbol* extension = o.is_custom ? symbols_.extension(o.name, scope) : nullptr) {
        o.name = extension->name;
        o = merged_option({o});
      }
      by_name[o.name].push_back(std::move(o));
    }
    list.clear();
    for (auto& [name, same] : by_name) {
      const Symbol* extension = symbols_.extension(name, "");
      if (extension != nullptr && !extension->is_repeated) same = {merged_option(std::move(same))};
      for (SourceOption& o : same) value(list.emplace_back(std::move(o)), scope, false);
    }
  }

  void ranges(std::vector<SourceRanges>& statements, const std::string& scope) const {
    std::vector<SourceRanges> single;
    for (SourceRanges& statement : statements) {
      options(statement.options, scope);
      for (SourceRanges::Item& item : statement.items) {
        if (item.last == item.first) item.last.reset();
        single.push_back({{item}, statement.options});
      }
    }
    std::ranges::stable_sort(
        single, {}, [](const SourceRanges& r) { return std::tie(r.items[0].first, r.items[0].name); });
    statements = std::move(single);
  }

  void field(SourceField& f, const std::string& scope) const {
    const Symbol* entry = f.key_type.empty() && f.group.empty() ? symbols_.type(f.type, scope) : nullptr;
    if (entry != nullptr && !entry->key_type.empty()) {
      f.label.clear();
      f.key_type = entry->key_type;
      f.type = entry->value_type;
    }
    if (full_ && f.group.empty()) qualify(f.type, scope);
    const std::string usual = camel_case(f.name, false);
    std::erase_if(f.options,
                  [&](const SourceOption& o) { return layout_ && o.name == "json_name" && o.text == usual; });
    // The default of bytes can look like a number.
    const SourceOption* given = f.type == "bytes" ? find_option(f.options, "default") : nullptr;
    const std::string bytes = given != nullptr ? given->text : "";
    options(f.options, scope);
    for (SourceOption& o : f.options) {
      if (!bytes.empty() && o.name == "default") o.text = bytes;
    }
    for (SourceMessage& body : f.group) message(body, scoped_name(scope, body.name));
  }

  void block(SourceBlock& b, const std::string& scope) const {
    ranges(b.reserved, scope);
    options(b.options, scope);
    if (full_)
      std::ranges::stable_sort(b.fields, {}, [](const SourceField& f) { return std::tie(f.number, f.name); });
    for (SourceField& f : b.fields) field(f, scope);
  }

  void message(SourceMessage& type, const std::string& scope) const {
    std::vector<SourceBlock> extends;  // one for each extended type
    std::map<std::string, size_t> indexes;
    for (SourceBlock& b : type.extends) {
      if (b.fields.empty()) continue;
      qualify(b.name, scope);
      const size_t index = indexes.try_emplace(b.name, extends.size()).first->second;
      if (index == extends.size()) extends.push_back({b.name});
      std::ranges::move(b.fields, std::back_inserter(extends[index].fields));
    }
    type.extends = std::move(extends);
    std::erase_if(type.oneofs, [](const SourceBlock& b) { return b.fields.empty(); });
    block(type, scope);
    for (auto* blocks : {&type.oneofs, &type.extends, &type.enums}) {
      for (SourceBlock& b : *blocks) block(b, scope);
    }
    if (full_)
      std::ranges::stable_sort(type.oneofs, {}, [](const SourceBlock& b) { return b.fields[0].number; });
    ranges(type.extension_ranges, scope);
    std::erase_if(type.messages, [&](const SourceMessage& m) {
      const Symbol* symbol = symbols_.type(m.name, scope);
      return symbol != nullptr && !symbol->key_type.empty();
    });
    for (SourceMessage& nested : type.messages) message(nested, scoped_name(scope, nested.name));
  }

  const Symbols& symbols_;
  const bool full_, layout_;
};

}  // namespace

SourceFile normalized_source(SourceFile file, const Symbols& symbols, Normalization how) {
  SourceNormalizer(symbols, how).file(file);
  return file;
}

}  // namespace millrace::serde::protobuf
