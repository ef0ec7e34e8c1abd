// Reads .proto source. It accepts what protoc accepts, and what the laxer parser of Confluent's registry does.
#include <fmt/format.h>
#include <google/protobuf/stubs/strutil.h>

#include <algorithm>
#include <map>

#include "base/strings/text.h"
#include "platform/serde/protobuf/descriptors.h"
#include "security/crypto.h"

namespace millrace::serde::protobuf {
namespace {

constexpr size_t kSourceDepthMax = 32;
constexpr size_t kDotsInNameMax = 64;
constexpr size_t kTypeNameBytesMax = 1025;  // a full name after a dot
constexpr size_t kCopiedBytesPerToken = 16;

bool is_word_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-' ||
         c == '.';
}

/// After the first error the input counts as ended, so that every loop ends.
class SourceParser {
 public:
  SourceParser(std::string_view text, size_t& tokens_left)
      : text_(text), rest_(text), tokens_left_(tokens_left) {}

  Result<SourceFile> parse() {
    take_prefix(rest_, "\xef\xbb\xbf");  // a byte order mark
    for (bool first = true; peek() != 0 || !rest_.empty(); first = false) {
      if (!take(';')) file_statement(first);
    }
    TRY(status_);
    return std::move(file_);
  }

 private:
  using Kind = SourceOption::Kind;

  void stop(Error error) {
    if (status_.ok()) status_ = std::move(error);
    rest_ = {};
  }
  void fail(std::string_view problem) {
    const std::string_view read = text_.substr(0, text_.size() - rest_.size());
    if (!status_.ok()) return;
    stop({ErrorCode::parse_error, fmt::format("line {}, column {}: {}", std::ranges::count(read, '\n') + 1,
                                              read.size() - read.rfind('\n'), problem)});
  }
  void limit(bool exceeded, std::string_view what) {
    if (exceeded) stop({ErrorCode::limit_exceeded, fmt::format("the schema has too many {}", what)});
  }
  void count_token(size_t count = 1) {
    limit(tokens_left_ < count, "tokens");
    tokens_left_ -= std::min(count, tokens_left_);
  }

  // The next character after white space and comments; 0 at the end.
  char peek() {
    while (true) {
      rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t\r\n\f\v"), rest_.size()));
      if (rest_.starts_with("//")) {
        take_until(rest_, '\n');
      } else if (!rest_.starts_with("/*")) {
        return rest_.empty() ? '\0' : rest_.front();
      } else if (const size_t end = rest_.find("*/", 2); end != rest_.npos) {
        rest_.remove_prefix(end + 2);
      } else {
        fail("the comment is not closed");
      }
    }
  }
  bool take(char c) {
    if (peek() != c) return false;
    rest_.remove_prefix(1);
    count_token();
    return true;
  }
  void expect(char c) {
    if (!take(c)) fail(fmt::format("expected '{}'", c));
  }
  // Calls `item` until the closing bracket. The opening one has been read.
  template <class Item>
  void until(char closing, Item item) {
    limit(++depth_ > kSourceDepthMax, "levels of nesting");
    while (status_.ok() && !take(closing)) item();
    --depth_;
  }

  // A name, a dotted name or a number. Empty after an error.
  std::string word() {
    std::string text;
    do {
      peek();
      size_t size = 0;
      while (size < rest_.size() && (is_word_character(rest_[size]) ||
                                     (rest_[size] == '+' && size > 0 && (rest_[size - 1] | 0x20) == 'e')))
        ++size;
      if (size == 0) fail("expected a name or a number");
      text += rest_.substr(0, size);
      rest_.remove_prefix(size);
      count_token();
      // A long name may be wrapped after a dot.
    } while ((text == "-" || (text.ends_with('.') && text.front() > '9')) && is_word_character(peek()));
    limit(static_cast<size_t>(std::ranges::count(text, '.')) > kDotsInNameMax, "parts in a name");
    return status_.ok() ? text : std::string();
  }
  bool take_word(std::string_view keyword) {
    peek();
    if (!rest_.starts_with(keyword) ||
        (rest_.size() > keyword.size() && is_word_character(rest_[keyword.size()])))
      return false;
    word();
    return true;
  }
  // The name of a type where another name follows; it may be wrapped before a dot.
  std::string type_name() {
    std::string name = word();
    while (peek() == '.' && name.size() <= kTypeNameBytesMax) name += word();
    limit(name.size() > kTypeNameBytesMax, "bytes in the name of a type");
    return name;
  }

  int32_t integer() {
    const std::string text = word();
    char* end = nullptr;
    const long long number = std::strtoll(text.c_str(), &end, 0);
    if (*end != 0 || !std::in_range<int32_t>(number)) fail("expected an integer");
    return static_cast<int32_t>(number);
  }

  bool at_string() { return peek() == '"' || peek() == '\''; }
  std::string string() {
    std::string text;
    if (!at_string()) fail("expected a string");
    while (at_string()) {
      const char quote = rest_.front();
      take(quote);
      while (!take_prefix(rest_, std::string_view(&quote, 1)) && status_.ok()) {
        if (rest_.size() < 2) {
          fail("the string is not closed");
        } else if (take_prefix(rest_, "\\")) {
          escape(text);
        } else {
          text += std::exchange(rest_, rest_.substr(1)).front();
        }
      }
    }
    return text;
  }
  uint32_t digits(size_t count, int base) {
    uint32_t number = 0;
    const char* end =
        std::from_chars(rest_.data(), rest_.data() + std::min(count, rest_.size()), number, base).ptr;
    if (end == rest_.data()) {
      fail("expected the digits of an escape");
    } else {
      rest_.remove_prefix(static_cast<size_t>(end - rest_.data()));
    }
    return number;
  }
  void escape(std::string& text) {
    const char letter = rest_.front();
    if (letter < '0' || letter > '7') rest_.remove_prefix(1);
    if (letter >= '0' && letter <= '7') {
      text += static_cast<char>(digits(3, 8));
    } else if (letter == 'x' || letter == 'X') {
      text += static_cast<char>(digits(2, 16));
    } else if (letter == 'u' || letter == 'U') {
      uint32_t point = digits(letter == 'u' ? 4 : 8, 16);
      if (point >> 10 == 0x36 && take_prefix(rest_, "\\u"))  // a surrogate pair
        point = 0x10000 + ((point & 0x3ff) << 10 | (digits(4, 16) & 0x3ff));
      char utf8[4];
      text.append(utf8, static_cast<size_t>(pb::EncodeAsUTF8Char(point, utf8)));
    } else {
      const size_t known = std::string_view("abfnrtv").find(letter);
      text += known == std::string_view::npos ? letter : "\a\b\f\n\r\t\v"[known];
    }
  }

  void value(SourceOption& option) {
    if (const char opening = peek(); take('{') || take('<')) {
      option.kind = Kind::map;
      std::map<std::string, size_t> indexes;
      until(opening == '{' ? '}' : '>', [&] { member(option.items, indexes); });
    } else if (take('[')) {
      option.kind = Kind::list;
      until(']', [&] {
        value(option.items.emplace_back());
        if (peek() != ']') expect(',');
      });
    } else {
      option.kind = at_string() ? Kind::string : Kind::word;
      option.text = at_string() ? string() : word();
    }
  }
  // The values of members with the same name become one list.
  void member(SourceOptions& members, std::map<std::string, size_t>& indexes) {
    SourceOption added;
    if (take('[')) {
      added.name = '[' + word();
      while (take('/')) added.name += '/' + word();
      expect(']');
      added.name += ']';
    } else {
      added.name = word();
    }
    take(':');
    value(added);
    if (!take(',')) take(';');
    const auto [known, is_new] = indexes.try_emplace(added.name, members.size());
    if (is_new) return members.push_back(std::move(added));
    SourceOption& first = members[known->second];
    if (first.kind != Kind::list) first = {.name = first.name, .kind = Kind::list, .items = {first}};
    first.items.insert(first.items.end(), added.values().begin(), added.values().end());
  }

  // After a name in parentheses, each further part is an option of its own.
  SourceOption option() {
    SourceOptions parts;
    do {
      const bool custom = take('(');
      std::string name = word();
      if (custom) expect(')');
      if (!custom && !parts.empty()) {
        for (std::string_view rest = name; !rest.empty();)
          parts.push_back({std::string(take_until(rest, '.'))});
      } else {
        parts.push_back({name, custom});
      }
      limit(parts.size() > kSourceDepthMax, "parts in a name");
    } while (take('.') || (peek() == '(' && !parts.back().is_custom));
    expect('=');
    value(parts.back());
    if (!status_.ok()) return {};
    for (; parts.size() > 1; parts.pop_back()) {
      SourceOption& outer = parts[parts.size() - 2];
      outer.kind = Kind::path;
      outer.items.push_back(std::move(parts.back()));
    }
    return std::move(parts.front());
  }
  SourceOptions bracketed_options() {
    SourceOptions options;
    if (!take('[')) return options;
    do options.push_back(option());
    while (take(','));
    expect(']');
    return options;
  }
  // An empty statement, or an option.
  bool common_statement(SourceOptions& options) {
    if (take(';')) return true;
    if (!take_word("option")) return false;
    options.push_back(option());
    expect(';');
    return true;
  }

  SourceRanges ranges() {
    SourceRanges statement;
    do {
      SourceRanges::Item& item = statement.items.emplace_back();
      if (at_string()) {
        item.name = string();
        continue;
      }
      item.first = integer();
      if (take_word("to")) item.last = take_word("max") ? kFieldNumberMax : integer();
    } while (take(','));
    const size_t tokens_before = tokens_left_, bytes_before = rest_.size();
    statement.options = bracketed_options();
    // The descriptor and the normal form have a copy of the options for each item.
    const size_t copy = tokens_before - tokens_left_ + (bytes_before - rest_.size()) / kCopiedBytesPerToken;
    if (!statement.options.empty()) count_token((statement.items.size() - 1) * copy);
    expect(';');
    return statement;
  }

  // `default` and `json_name` come last. The type of the field decides whether the default has quotes.
  static void move_special_options(SourceField& field) {
    for (const std::string_view name : {"default", "json_name"}) {
      const SourceOption* found = find_option(field.options, name);
      if (found == nullptr) continue;
      const std::string& text = found->text;
      const bool bare = name == "default" && field.type != "string" && !text.empty() &&
                        (found->kind == Kind::word || std::ranges::all_of(text, is_word_character));
      SourceOption moved{.name = std::string(name), .kind = bare ? Kind::word : Kind::string, .text = text};
      std::erase_if(field.options, [&](const SourceOption& o) { return !o.is_custom && o.name == name; });
      field.options.push_back(std::move(moved));
    }
  }

  SourceField field(bool in_oneof) {
    SourceField f;
    for (const char* label : {"optional", "required", "repeated"}) {
      if (!in_oneof && f.label.empty() && take_word(label)) f.label = label;
    }
    if (f.label == "required" && file_.syntax == "proto3") fail("proto3 has no required fields");
    f.type = type_name();
    if (f.type == "map" && take('<')) {
      if (!f.label.empty()) fail("a map field cannot have a label");
      f.key_type = word();
      expect(',');
      f.type = type_name();
      expect('>');
    } else if (f.label.empty() && !in_oneof && file_.syntax != "proto3") {
      fail(R"(expected "optional", "required" or "repeated", or the file needs syntax = "proto3")");
    }
    f.name = word();
    expect('=');
    f.number = integer();
    f.options = bracketed_options();
    move_special_options(f);
    if (f.type == "group" && f.key_type.empty()) {
      f.group.push_back(message(f.name));
    } else {
      expect(';');
    }
    return f;
  }

  template <class Statement>
  SourceBlock block(Statement statement) {
    SourceBlock b{word()};
    expect('{');
    until('}', [&] {
      if (!common_statement(b.options)) statement(b);
    });
    return b;
  }
  void enum_statement(SourceBlock& type) {
    if (take_word("reserved")) return type.reserved.push_back(ranges());
    SourceField& constant = type.fields.emplace_back(SourceField{.name = word(), .group = {}});
    expect('=');
    constant.number = integer();
    constant.options = bracketed_options();
    expect(';');
  }
  // A statement that a file and a message can have.
  bool declaration(SourceMessage& scope) {
    if (take_word("message")) {
      scope.messages.push_back(message(word()));
    } else if (take_word("enum")) {
      scope.enums.push_back(block([&](SourceBlock& type) { enum_statement(type); }));
    } else if (take_word("extend")) {
      scope.extends.push_back(block([&](SourceBlock& b) { b.fields.push_back(field(false)); }));
    } else {
      return common_statement(scope.options);
    }
    return true;
  }
  SourceMessage message(std::string name) {
    SourceMessage type{{std::move(name)}};
    expect('{');
    until('}', [&] {
      if (take_word("reserved")) {
        type.reserved.push_back(ranges());
      } else if (take_word("extensions")) {
        type.extension_ranges.push_back(ranges());
      } else if (take_word("oneof")) {
        type.oneofs.push_back(block([&](SourceBlock& b) { b.fields.push_back(field(true)); }));
      } else if (!declaration(type)) {
        type.fields.push_back(field(false));
      }
    });
    return type;
  }

  SourceService::Method method() {
    const auto parameter = [&](std::string& type, bool& streams) {
      expect('(');
      streams = take_word("stream");
      type = type_name();
      expect(')');
    };
    if (!take_word("rpc")) fail(R"(expected "rpc")");
    SourceService::Method m{word()};
    parameter(m.input, m.streams_input);
    if (!take_word("returns")) fail(R"(expected "returns")");
    parameter(m.output, m.streams_output);
    if (take(';')) return m;
    expect('{');
    until('}', [&] {
      if (!common_statement(m.options)) fail(R"(expected "option")");
    });
    return m;
  }

  void file_statement(bool first) {
    if (first && take_word("edition")) return stop(editions_unsupported());
    if (first && take_word("syntax")) {
      expect('=');
      file_.syntax = string();
      if (file_.syntax != "proto2" && file_.syntax != "proto3") fail("the syntax must be proto2 or proto3");
    } else if (take_word("package")) {
      file_.package = type_name();
    } else if (take_word("import")) {
      const bool weak = take_word("weak");
      std::vector<std::string>& list = take_word("public") ? file_.public_imports : file_.imports;
      if (std::string path = at_string() ? string() : word(); !weak) list.push_back(std::move(path));
    } else if (take_word("service")) {
      SourceService service;
      SourceBlock head = block([&](SourceBlock&) { service.methods.push_back(method()); });
      service.name = std::move(head.name);
      service.options = std::move(head.options);
      return file_.services.push_back(std::move(service));
    } else {
      if (!declaration(file_.top)) fail(R"(expected a statement such as "message")");
      return;
    }
    expect(';');
  }

  const std::string_view text_;
  std::string_view rest_;
  size_t& tokens_left_;
  size_t depth_ = 0;
  SourceFile file_;
  Status status_;
};

}  // namespace

Result<SourceFile> parse_source(std::string_view text, size_t& tokens_left) {
  const std::optional<Bytes> serialized = security::from_base64(trim(text));
  if (!serialized) return SourceParser(text, tokens_left).parse();
  // The registry stores the text, so the schema is what the text says.
  TRY_ASSIGN(const std::string printed, descriptor_text(*serialized));
  TRY_ASSIGN(SourceFile file, SourceParser(printed, tokens_left).parse());
  file.is_from_descriptor = true;
  return file;
}

}  // namespace millrace::serde::protobuf
