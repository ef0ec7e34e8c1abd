// Writes a syntax tree in the layout of Confluent's registry, which finds a schema by comparing this text.
#include <fmt/format.h>

#include <algorithm>

#include "base/strings/utf8.h"
#include "platform/serde/protobuf/source.h"

namespace millrace::serde::protobuf {
namespace {

/// The parser of Confluent's Java clients reads an octal escape as a character, so UTF-8 stays as it is.
std::string string_literal(const std::string& text) {
  constexpr std::string_view kEscaped = "\a\b\f\n\r\t\v\\'\"", kLetters = "abfnrtv\\'\"";
  const bool utf8 = is_utf8(as_bytes(text));
  std::string out = "\"";
  for (const char c : text) {
    if (const size_t known = kEscaped.find(c); known != kEscaped.npos) {
      out += {'\\', kLetters[known]};
    } else if (c == 0 || (!utf8 && (c & 0x80) != 0)) {
      out += fmt::format("\\{:03o}", static_cast<uint8_t>(c));
    } else {
      out += c;
    }
  }
  return out + '"';
}

class SourcePrinter {
 public:
  std::string text() && { return std::move(out_); }

  void file(const SourceFile& f) {
    if (!f.syntax.empty()) out_ += fmt::format("syntax = \"{}\";\n", f.syntax);
    if (!f.package.empty()) out_ += fmt::format("package {};\n", f.package);
    gap(f.imports.size() + f.public_imports.size());
    for (const std::string& path : f.imports) out_ += fmt::format("import {};\n", string_literal(path));
    for (const std::string& path : f.public_imports)
      out_ += fmt::format("import public {};\n", string_literal(path));
    gap(f.top.options.size());
    option_statements(f.top.options);
    types(f.top);
    gap(f.top.extends.size());
    for (const SourceBlock& b : f.top.extends) block("extend", b);
    gap(f.services.size());
    for (const SourceService& s : f.services) service(s);
  }

  void value(const SourceOption& o) {
    if (o.kind == Kind::string || o.kind == Kind::word) {
      out_ += o.kind == Kind::word ? o.text : string_literal(o.text);
      return;
    }
    items(o.kind == Kind::list ? "[]" : "{}", o.items, [&](const SourceOption& item) {
      if (o.kind != Kind::list) out_ += item.name + ": ";
      value(item);
    });
  }

 private:
  using Kind = SourceOption::Kind;

  // Begins a section of `count` statements. The first section of a block only ends the line of its brace.
  void gap(size_t count) {
    if (count == 0) return;
    if (out_.ends_with('\n') && depth_ > 1) out_.append(2 * (depth_ - 1), ' ');
    out_ += '\n';
  }
  std::string& line() { return out_.ends_with('\n') ? out_.append(2 * depth_, ' ') : out_; }
  void open(std::string_view keyword, const std::string& name) {
    line() += fmt::format("{} {} {{", keyword, name);
    ++depth_;
  }
  void close() {
    --depth_;
    line() += "}\n";
  }

  // One item on each line.
  template <class Print>
  void items(std::string_view brackets, const SourceOptions& list, Print print) {
    out_ += {brackets[0], '\n'};
    ++depth_;
    for (const SourceOption& item : list) {
      line();
      print(item);
      out_ += &item == &list.back() ? "\n" : ",\n";
    }
    --depth_;
    line() += brackets[1];
  }
  template <class Print>
  void short_list(const SourceOptions& list, Print print) {
    if (list.size() != 1) return items("[]", list, print);
    out_ += '[';
    print(list.front());
    out_ += ']';
  }

  void assignment(const SourceOption& o) {
    out_ += o.is_custom ? '(' + o.name + ')' : o.name;
    out_ += o.kind == Kind::path ? "." : " = ";
    if (o.kind == Kind::path) return assignment(o.items.front());
    if (o.kind != Kind::list) return value(o);
    short_list(o.items, [&](const SourceOption& item) { value(item); });
  }
  void option_statements(const SourceOptions& options) {
    for (const SourceOption& o : options) {
      line() += "option ";
      assignment(o);
      out_ += ";\n";
    }
  }
  void bracketed(const SourceOptions& options) {
    if (options.empty()) return;
    out_ += ' ';
    short_list(options, [&](const SourceOption& o) { assignment(o); });
  }

  void ranges(std::string_view keyword, const std::vector<SourceRanges>& statements) {
    gap(statements.size());
    for (const SourceRanges& statement : statements) {
      line() += keyword;
      for (const SourceRanges::Item& item : statement.items) {
        out_ += &item == &statement.items.front() ? " " : ", ";
        out_ += item.name ? string_literal(*item.name) : std::to_string(item.first);
        if (item.last) out_ += *item.last < kFieldNumberMax ? fmt::format(" to {}", *item.last) : " to max";
      }
      bracketed(statement.options);
      out_ += ";\n";
    }
  }

  void field(const SourceField& f) {
    const std::string type = f.key_type.empty() ? f.type : fmt::format("map<{}, {}>", f.key_type, f.type);
    line();
    for (const std::string& word : {f.label, type}) out_ += word.empty() ? "" : word + ' ';
    out_ += fmt::format("{} = {}", f.name, f.number);
    bracketed(f.options);
    out_ += f.group.empty() ? ";\n" : " {";
    if (f.group.empty()) return;
    ++depth_;
    message_body(f.group.front());
  }
  // A section with the groups among the fields, or with the others.
  void fields(const std::vector<SourceField>& all, bool groups) {
    const auto wanted = [&](const SourceField& f) { return f.group.empty() != groups; };
    gap(std::ranges::any_of(all, wanted));
    for (const SourceField& f : all) {
      if (wanted(f)) field(f);
    }
  }

  void block(std::string_view keyword, const SourceBlock& b) {
    open(keyword, b.name);
    gap(b.options.size());
    option_statements(b.options);
    fields(b.fields, false);
    fields(b.fields, true);
    close();
  }
  void enumeration(const SourceBlock& type) {
    open("enum", type.name);
    ranges("reserved", type.reserved);
    if (type.reserved.empty()) gap(type.options.size() + type.fields.size());
    option_statements(type.options);
    for (const SourceField& constant : type.fields) field(constant);
    close();
  }
  void types(const SourceMessage& scope) {
    gap(scope.messages.size() + scope.enums.size());
    for (const SourceMessage& type : scope.messages) {
      open("message", type.name);
      message_body(type);
    }
    for (const SourceBlock& type : scope.enums) enumeration(type);
  }
  void message_body(const SourceMessage& type) {
    ranges("reserved", type.reserved);
    gap(type.options.size());
    option_statements(type.options);
    fields(type.fields, false);
    gap(type.oneofs.size());
    for (const SourceBlock& b : type.oneofs) block("oneof", b);
    fields(type.fields, true);
    ranges("extensions", type.extension_ranges);
    gap(type.extends.size());
    for (const SourceBlock& b : type.extends) block("extend", b);
    types(type);
    close();
  }

  void service(const SourceService& s) {
    open("service", s.name);
    gap(s.options.size());
    option_statements(s.options);
    gap(s.methods.size());
    for (const SourceService::Method& m : s.methods) {
      line() += fmt::format("rpc {} ({}{}) returns ({}{})", m.name, m.streams_input ? "stream " : "", m.input,
                            m.streams_output ? "stream " : "", m.output);
      if (!m.options.empty()) {
        out_ += " {\n";
        ++depth_;
        option_statements(m.options);
        --depth_;
        line() += '}';
      }
      out_ += ";\n";
    }
    close();
  }

  std::string out_;
  size_t depth_ = 0;
};

}  // namespace

std::string print_source(const SourceFile& file) {
  SourcePrinter printer;
  printer.file(file);
  return std::move(printer).text();
}

std::string print_option_value(const SourceOption& option) {
  SourcePrinter printer;
  printer.value(option);
  return std::move(printer).text();
}

}  // namespace millrace::serde::protobuf
