// The decoder of json_codec.h, on simdjson's On Demand interface: members that are not asked for are skipped
// without being converted, and decimals are read from their text.

#include <simdjson.h>

#include <algorithm>
#include <charconv>
#include <map>

#include "base/text.h"
#include "platform/serde/decimal.h"
#include "platform/serde/flat_json.h"
#include "platform/serde/json_codec.h"
#include "platform/serde/scalar_text.h"
#include "platform/serde/value_budget.h"

namespace millrace::serde {

namespace {

namespace ondemand = simdjson::ondemand;

Error malformed_json(simdjson::error_code code) {
  return {ErrorCode::invalid_record, std::string("invalid JSON: ") + simdjson::error_message(code)};
}

/// The number at the start of `token` (RFC 8259, section 6); empty unless only white space follows it.
std::string_view json_number_in(std::string_view token) {
  FlatJson json(token);
  if (!json.number()) return {};
  const auto end = static_cast<size_t>(json.position() - token.data());
  return token.find_first_not_of(" \t\r\n", end) == token.npos ? token.substr(0, end) : std::string_view();
}

/// The UTF-16 unit of the escape at the start of `text`; 0 if there is none.
unsigned escaped_unit(std::string_view text) {
  unsigned unit = 0;
  if (!take_prefix(text, "\\u") || text.size() < 4) return 0;
  return std::from_chars(text.data(), text.data() + 4, unit, 16).ptr == text.data() + 4 ? unit : 0;
}

/// Without the flaws of text that JsonOptions::lenient names.
std::string repaired_json(std::string_view text) {
  constexpr size_t kEscapeBytes = 6;
  take_prefix(text, "\xef\xbb\xbf");
  while (text.ends_with('\0')) text.remove_suffix(1);
  std::string repaired(text);
  for (size_t at = text.find('\\'); at != text.npos; at = text.find('\\', at + 2)) {
    const unsigned unit = escaped_unit(text.substr(at));
    if (unit < 0xd800 || unit > 0xdfff) continue;
    if (unit < 0xdc00 && (escaped_unit(text.substr(at + kEscapeBytes)) & 0xfc00) == 0xdc00) {
      at += kEscapeBytes;
    } else {
      repaired.replace(at, kEscapeBytes, "\\ufffd");
    }
  }
  return repaired;
}

class PlainJsonDecoder final : public Decoder {
 public:
  /// nullptr stands for Type::any.
  PlainJsonDecoder(const Schema* schema, const Projection& projection, JsonOptions options)
      : projection_(projection),
        options_(options),
        root_(node_for(schema != nullptr ? *schema : any_, &projection_)) {}

  Result<Value> decode(ByteView data, Arena& arena) override {
    arena_ = &arena;
    if (flat_pause_ > 0) {
      --flat_pause_;
    } else if (!root_->members.empty()) {
      if (Value row; read_flat(as_text(data), row)) return row;
      flat_pause_ = kFlatPause;
    }
    Result<Value> value = read_root(as_text(data));
    if (!value && options_.lenient) {
      if (const std::string text = repaired_json(as_text(data)); text != as_text(data))
        value = read_root(text);
    }
    return value;
  }

 private:
  using Shape = ondemand::json_type;

  struct Parser {
    ondemand::parser simd;
    std::string padded;
  };

  /// A string without escapes, or the text of any other JSON value.
  struct Token {
    Shape shape;
    std::string_view text;
  };

  /// A member name without escapes, with its closing quote, and the field that it names.
  struct KnownMember {
    std::string spelling{};
    std::optional<size_t> field{};
  };
  static constexpr size_t kKnownMembersMax = 256;
  static constexpr int kFlatPause = 4;  // records that go to simdjson directly after one that was not flat

  /// A schema with a projection. It is expanded at its first use, because schemas can be deep and cyclic.
  struct Node {
    const Schema* schema = nullptr;  // T for an optional T
    const Projection* projection = nullptr;
    bool nullable = false;
    bool expanded = false;
    bool absent_is_null = true;     // for all fields that are read
    std::vector<Node*> children{};  // fields (nullptr if not read), branches, or element and key
    std::map<std::string, size_t, std::less<>> indexes{};  // of fields
    std::vector<KnownMember> members{};                    // of the last object, by their position
  };

  Node* node_for(const Schema& schema, const Projection* projection) {
    if (projection == nullptr) return nullptr;
    const auto [entry, added] = nodes_.try_emplace({&schema, projection});
    if (added) entry->second = {&schema.non_null(), projection, schema.nullable()};
    return &entry->second;
  }

  void expand(Node& node) {
    const Schema& schema = *node.schema;
    node.expanded = true;
    if (schema.type == Type::any) node.children = {&node, &node};
    for (const Schema* part : {schema.element, schema.key}) {
      if (part != nullptr) node.children.push_back(node_for(*part, node.projection));
    }
    for (const Field& field : schema.fields) {
      if (schema.type == Type::variant) node.children.push_back(node_for(*field.schema, node.projection));
      if (schema.type != Type::record) continue;
      node.indexes[field.name] = node.children.size();
      if (options_.ignore_case) node.indexes.try_emplace(upper_case(field.name), node.children.size());
      node.children.push_back(node_for(*field.schema, node.projection->select(field.name)));
      if (const Node* child = node.children.back())
        node.absent_is_null &= field.default_value ? field.default_value->is_null() : child->nullable;
    }
  }

  /// A short cut for an object of scalars that has the members of an earlier one, in the same order.
  bool read_flat(std::string_view text, Value& row) {
    const Node& node = *root_;
    FlatJson json(text);
    if (!node.absent_is_null || node.children.size() > kKnownMembersMax || !json.punctuation('{'))
      return false;
    const auto values = arena_->values(node.children.size());
    for (const KnownMember& member : node.members) {
      if (member.spelling.empty() || !json.take('"') || !json.take(member.spelling) || !json.punctuation(':'))
        return false;
      Token token{};
      if (!take_flat_token(json, token)) return false;
      Node* child = member.field ? node.children[*member.field] : nullptr;
      if (child != nullptr && !convert_flat(token, *child, values[*member.field])) return false;
      if (json.punctuation(',')) continue;
      row = Value::record(values);
      return json.punctuation('}') && json.at_end();
    }
    return false;
  }

  static bool take_flat_token(FlatJson& json, Token& token) {
    const char* start = json.position();
    if (json.take('"')) {
      if (!json.rest_of_string()) return false;
      token = {Shape::string, {start + 1, json.position() - 1}};
      return true;
    }
    if (json.at_end()) return false;
    token.shape = *start == 'n'                    ? Shape::null
                  : *start == 't' || *start == 'f' ? Shape::boolean
                                                   : Shape::number;
    const bool taken = token.shape == Shape::number
                           ? json.number()
                           : json.take("null") || json.take("true") || json.take("false");
    token.text = {start, json.position()};
    return taken;
  }

  bool convert_flat(Token token, Node& node, Value& value) {
    const Type type = node.schema->type;
    if (token.shape == Shape::string && type == Type::string) {
      value = Value::string(token.text);
      return true;
    }
    if (token.shape == Shape::number &&
        (type == Type::int32 ? token.text.size() <= 9 : type == Type::int64 && token.text.size() <= 18)) {
      int64_t integer = 0;
      const char *at = token.text.data(), *end = at + token.text.size();
      for (; at != end && *at >= '0' && *at <= '9'; ++at) integer = integer * 10 + (*at - '0');
      value = Value::integer(integer);
      if (at == end) return true;
    }
    if (type == Type::variant) return false;  // it needs the budget
    const Result<Value> converted = convert(token, node, options_.coerce, 1);
    if (converted) value = *converted;
    return converted.ok();
  }

  /// The result does not refer to `text`.
  Result<Value> read_root(std::string_view text) {
    budget_ = ValueBudget(text.size());
    stack_.clear();
    return read_document(parser_, text, *root_, 0);
  }

  Result<Value> read_document(Parser& parser, std::string_view text, Node& node, int depth) {
    // simdjson needs a padded copy. In brackets, a scalar document is read like any other value.
    const size_t size = text.size() + 2;
    if (parser.padded.size() < size + simdjson::SIMDJSON_PADDING)
      parser.padded.resize(size + simdjson::SIMDJSON_PADDING);
    parser.padded[0] = '[';
    text.copy(&parser.padded[1], text.size());
    parser.padded[size - 1] = ']';
    parser.padded[size] = ' ';
    ondemand::document document;
    ondemand::array brackets;
    if (auto code = parser.simd.iterate(parser.padded.data(), size, parser.padded.size()).get(document))
      return malformed_json(code);
    if (auto code = document.get_array().get(brackets)) return malformed_json(code);
    std::optional<Value> result;
    for (auto item : brackets) {
      if (result) return malformed_json(simdjson::TRAILING_CONTENT);
      TRY_ASSIGN(result, read(item, node, depth));
    }
    if (!result) return malformed_json(simdjson::EMPTY);
    if (document.current_location().error() != simdjson::OUT_OF_BOUNDS)
      return malformed_json(simdjson::TRAILING_CONTENT);
    return *result;
  }

  Result<Value> read(simdjson::simdjson_result<ondemand::value> item, Node& node, int depth) {
    ondemand::value json;
    Token token{};
    if (auto code = std::move(item).get(json)) return malformed_json(code);
    if (auto code = json.type().get(token.shape)) return malformed_json(code);
    if (!budget_.take(1, depth)) return ValueBudget::error();
    if (!node.expanded) expand(node);
    const Type type = node.schema->type;
    if (!has_elements(type, token.shape)) {
      if (auto code = read_text(json, token)) return malformed_json(code);
      return convert(token, node, options_.coerce, depth);
    }
    if (token.shape == Shape::array) return read_array(json, node, depth + 1);
    ondemand::object object;
    if (auto code = json.get_object().get(object)) return malformed_json(code);
    return type == Type::record ? read_record(object, node, depth + 1) : read_map(object, node, depth + 1);
  }

  static bool has_elements(Type type, Shape shape) {
    if (shape != Shape::object && shape != Shape::array) return false;
    return type == Type::any || type == Type::map ||
           type == (shape == Shape::array ? Type::array : Type::record);
  }

  static simdjson::error_code read_text(ondemand::value& json, Token& token) {
    switch (token.shape) {
      case Shape::string:
        return json.get_string().get(token.text);
      case Shape::number:
        token.text = json_number_in(json.raw_json_token());
        return token.text.empty() ? simdjson::NUMBER_ERROR : simdjson::SUCCESS;
      case Shape::array:
      case Shape::object:
        return simdjson::to_json_string(json).get(token.text);
      default:
        token.text = json.raw_json_token();
        token.text = token.text.substr(0, token.text.find_last_not_of(" \t\r\n") + 1);
        return token.text == "null" || token.text == "true" || token.text == "false" ? simdjson::SUCCESS
                                                                                     : simdjson::TAPE_ERROR;
    }
  }

  Result<Value> read_record(ondemand::object& object, Node& node, int depth) {
    const auto& fields = node.schema->fields;
    if (!budget_.take(fields.size(), depth)) return ValueBudget::error();
    const auto values = arena_->values(fields.size());
    const auto seen = arena_->allocate(fields.size());
    std::fill(seen.begin(), seen.end(), uint8_t{0});
    size_t position = 0;
    for (auto found : object) {
      ondemand::field member;
      std::optional<size_t> index;
      if (auto code = std::move(found).get(member)) return malformed_json(code);
      if (auto code = find_field(node, member, position++, index)) return malformed_json(code);
      if (!index) {
        ++unknown_members_;
        continue;
      }
      if (node.children[*index] == nullptr) continue;
      seen[*index] = 1;
      if (read_plain_scalar(member.value(), *node.children[*index]->schema, values[*index])) continue;
      const auto value = read(ondemand::value(member.value()), *node.children[*index], depth);
      if (!value) return in_field(fields[*index].name, value.error());
      values[*index] = *value;
    }
    for (size_t i = 0; i < fields.size(); ++i) {
      if (seen[i] != 0 || node.children[i] == nullptr) continue;
      if (!fields[i].default_value && !node.children[i]->nullable)
        return in_field(fields[i].name, type_mismatch(*fields[i].schema, "nothing"));
      values[i] = fields[i].default_value.value_or(Value());
      if (!budget_.take_default(values[i], depth)) return ValueBudget::error();
    }
    return Value::record(values);
  }

  /// The objects of a topic usually have the same members in the same order, so most names need no lookup.
  simdjson::error_code find_field(Node& node, ondemand::field& member, size_t position,
                                  std::optional<size_t>& field) const {
    const char* raw = member.key().raw();
    if (position < node.members.size()) {
      const KnownMember& known = node.members[position];
      field = known.field;
      // The padding of the document is at least as long as a spelling.
      if (!known.spelling.empty() && known.spelling == std::string_view(raw, known.spelling.size()))
        return simdjson::SUCCESS;
    }
    std::string_view name;
    if (auto code = member.unescaped_key().get(name)) return code;
    auto found = node.indexes.find(name);
    if (found == node.indexes.end() && options_.ignore_case) found = node.indexes.find(upper_case(name));
    field = found == node.indexes.end() ? std::nullopt : std::optional(found->second);
    const std::string_view spelling(raw, name.size() + 1);
    if (position < kKnownMembersMax && spelling.size() <= simdjson::SIMDJSON_PADDING &&
        spelling.find('\\') == spelling.npos) {
      node.members.resize(std::max(node.members.size(), position + 1));
      node.members[position].spelling = spelling;
      node.members[position].field = field;
    }
    return simdjson::SUCCESS;
  }

  /// A short cut of read() for the most common values. After false, read() gets the same token.
  bool read_plain_scalar(ondemand::value& json, const Schema& schema, Value& value) {
    const std::string_view token = json.raw_json_token();
    if (schema.type == Type::string) {
      if (token.size() < 2 || token.back() != '"' || token.find('\\') != token.npos ||
          json.get_raw_json_string().error())
        return false;
      value = arena_->string(token.substr(1, token.size() - 2));
      return true;
    }
    if (schema.type == Type::float64) {
      // simdjson would round a very small number to 0.
      double real = 0;
      if (token.size() > 32 || token.find('-', 1) != token.npos || json.get_double().get(real)) return false;
      value = Value::real(real);
      return true;
    }
    const bool in_its_range = schema.type == Type::int32
                                  ? token.size() <= 9
                                  : schema.type == Type::int64 && schema.logical != Logical::uint64;
    int64_t integer = 0;
    if (!in_its_range || json.get_int64().get(integer)) return false;
    value = Value::integer(integer);
    return true;
  }

  Result<Value> read_map(ondemand::object& object, Node& node, int depth) {
    const size_t start = stack_.size();
    for (auto member : object) {
      std::string_view name;
      if (auto code = member.unescaped_key().get(name)) return malformed_json(code);
      TRY(push(convert({Shape::string, name}, *node.children[1], true, depth)));
      TRY(push(read(member.value(), *node.children[0], depth)));
    }
    return Value::map(pop_from(start));
  }

  Result<Value> read_array(ondemand::value& json, Node& node, int depth) {
    const size_t start = stack_.size();
    const bool pairs = node.schema->type == Type::map;
    ondemand::array array;
    if (auto code = json.get_array().get(array)) return malformed_json(code);
    for (auto item : array)
      TRY(pairs ? push_pair(item, node, depth) : push(read(item, *node.children[0], depth)));
    return pairs ? Value::map(pop_from(start)) : Value::array(pop_from(start));
  }

  Status push_pair(simdjson::simdjson_result<ondemand::value> item, Node& node, int depth) {
    size_t count = 0;
    if (ondemand::array pair; item.get_array().get(pair) == simdjson::SUCCESS) {
      for (auto part : pair) TRY(push(read(part, *node.children[count++ == 0 ? 1 : 0], depth)));
    }
    if (count != 2) return type_mismatch(*node.schema, "an entry that is not [key, value]");
    return {};
  }

  Status push(const Result<Value>& value) {
    if (!value) return value.error();
    stack_.push_back(*value);
    return {};
  }

  std::span<const Value> pop_from(size_t start) {
    const auto items = arena_->copy(std::span(stack_).subspan(start));
    stack_.resize(start);
    return items;
  }

  Result<Value> convert(Token token, Node& node, bool coerce, int depth) {
    const Schema& schema = *node.schema;
    if (token.shape == Shape::null && node.nullable) return Value();
    if (schema.type == Type::variant) return convert_variant(token, node, depth + 1);
    if (schema.type == Type::any) return convert_untyped(token);
    if (converts(token, schema.kind(), coerce)) return convert_scalar(token, schema, coerce);
    return type_mismatch(schema, token.shape == Shape::string ? "a string" : token.text);
  }

  Result<Value> convert_scalar(Token token, const Schema& schema, bool coerce) {
    Result<Value> value = scalar_from_text(schema, token.text, *arena_);
    if (!value && coerce && options_.lenient && token.shape == Shape::number &&
        schema.kind() == Kind::integer) {
      if (const Result<Value> exact = decimal_from_text(token.text, *arena_)) {
        const std::string digits = decimal_to_text(*exact);
        value = scalar_from_text(schema, std::string_view(digits).substr(0, digits.find('.')), *arena_);
      }
    }
    return value;
  }

  static bool converts(Token token, Kind kind, bool coerce) {
    if (token.shape == Shape::null) return false;
    if (kind == Kind::string) return coerce || token.shape == Shape::string;
    if (token.shape == Shape::number)
      return kind == Kind::integer || kind == Kind::real || kind == Kind::decimal;
    if (token.shape != Shape::string) return token.shape == Shape::boolean && kind == Kind::boolean;
    if (coerce || kind == Kind::bytes || kind == Kind::decimal) return true;
    return kind == Kind::real &&
           (token.text == "NaN" || token.text == "Infinity" || token.text == "-Infinity");
  }

  Result<Value> convert_untyped(Token token) {
    if (token.shape == Shape::string) return arena_->string(token.text);
    if (token.shape == Shape::boolean) return Value::boolean(token.text == "true");
    const char* end = token.text.data() + token.text.size();
    int64_t integer = 0;
    double real = 0;
    if (const auto whole = std::from_chars(token.text.data(), end, integer); whole.ptr == end) {
      if (whole.ec == std::errc()) return Value::integer(integer);
    } else if (std::from_chars(token.text.data(), end, real).ec == std::errc()) {
      return Value::real(real);
    }
    return decimal_from_text(token.text, *arena_);
  }

  /// Takes the first of the branches that fit and drop the fewest members.
  Result<Value> convert_variant(Token token, Node& node, int depth) {
    if (!node.expanded) expand(node);
    const size_t start = stack_.size();
    const size_t unknown_before = unknown_members_;
    Parser parser;  // On Demand cannot read a value twice
    std::optional<Value> best;
    size_t fewest = SIZE_MAX;
    for (size_t i = 0; i < node.children.size() && fewest > 0; ++i) {
      Node& branch = *node.children[i];
      if (!budget_.take(1 + token.text.size() / sizeof(Value), depth)) break;
      unknown_members_ = 0;
      const auto value = has_elements(branch.schema->type, token.shape)
                             ? read_document(parser, token.text, branch, depth)
                             : convert(token, branch, false, depth);
      stack_.resize(start);
      if (!value || unknown_members_ >= fewest) continue;
      best = in_branch(*node.schema, i, *value, *arena_);
      fewest = unknown_members_;
    }
    if (budget_.exhausted()) return ValueBudget::error();
    if (!best) return type_mismatch(*node.schema, "a value that fits no branch");
    unknown_members_ = unknown_before + fewest;
    return *best;
  }

  const Schema any_{.type = Type::any};
  const Projection projection_;
  const JsonOptions options_;
  std::map<std::pair<const Schema*, const Projection*>, Node> nodes_;
  Node* root_;
  Parser parser_;
  int flat_pause_ = 0;

  // The state of one call.
  Arena* arena_ = nullptr;
  ValueBudget budget_{0};
  std::vector<Value> stack_;  // the elements of unfinished arrays and maps
  size_t unknown_members_ = 0;
};

}  // namespace

std::unique_ptr<Decoder> json_decoder(const Schema& schema, const Projection& projection,
                                      JsonOptions options) {
  return std::make_unique<PlainJsonDecoder>(&schema, projection, options);
}

std::unique_ptr<Decoder> schemaless_json_decoder() {
  return std::make_unique<PlainJsonDecoder>(nullptr, Projection(), JsonOptions());
}

}  // namespace millrace::serde
