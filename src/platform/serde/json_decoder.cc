// The decoder of json_codec.h, on simdjson's On Demand interface: members that are not asked for are skipped
// without being converted, and decimals are read from their text.

#include <simdjson.h>

#include <algorithm>
#include <charconv>
#include <map>

#include "base/text.h"
#include "platform/serde/decimal.h"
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
  size_t end = 0;
  const auto take = [&](char low, char high) {
    const bool found = end < token.size() && token[end] >= low && token[end] <= high;
    if (found) ++end;
    return found;
  };
  const auto letter = [&](char wanted) { return take(wanted, wanted); };
  const auto digits = [&] {
    const size_t start = end;
    while (take('0', '9')) continue;
    return end > start;
  };
  letter('-');
  if (!letter('0') && !digits()) return {};
  if (letter('.') && !digits()) return {};
  if (letter('e') || letter('E')) {
    if (!letter('+')) letter('-');
    if (!digits()) return {};
  }
  return token.find_first_not_of(" \t\r\n", end) == token.npos ? token.substr(0, end) : std::string_view();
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
    budget_ = ValueBudget(data.size());
    stack_.clear();
    return read_document(parser_, as_text(data), *root_, 0);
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

  /// A schema with a projection. It is expanded at its first use, because schemas can be deep and cyclic.
  struct Node {
    const Schema* schema = nullptr;  // T for an optional T
    const Projection* projection = nullptr;
    bool nullable = false;
    bool expanded = false;
    std::vector<Node*> children{};  // fields (nullptr if not read), branches, or element and key
    std::map<std::string, size_t, std::less<>> indexes{};  // of fields
    std::vector<std::string> spellings{};                  // the member name that last matched each field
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
      node.spellings.push_back(field.name);
      node.children.push_back(node_for(*field.schema, node.projection->select(field.name)));
    }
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
    size_t next = 0;
    for (auto member : object) {
      std::string_view name;
      if (auto code = member.unescaped_key().get(name)) return malformed_json(code);
      const auto index = find_field(node, name, next);
      if (!index) {
        ++unknown_members_;
        continue;
      }
      next = *index + 1;
      if (node.children[*index] == nullptr) continue;
      const auto value = read(member.value(), *node.children[*index], depth);
      if (!value) return in_field(fields[*index].name, value.error());
      values[*index] = *value;
      seen[*index] = 1;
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

  /// Members usually come in the order of the fields, so `expected` is tried first.
  std::optional<size_t> find_field(Node& node, std::string_view name, size_t expected) const {
    if (expected < node.spellings.size() && node.spellings[expected] == name) return expected;
    auto found = node.indexes.find(name);
    if (found != node.indexes.end()) return found->second;
    if (options_.ignore_case) found = node.indexes.find(upper_case(name));
    if (found == node.indexes.end()) return std::nullopt;
    node.spellings[found->second] = name;
    return found->second;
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
    if (converts(token, schema.kind(), coerce)) return scalar_from_text(schema, token.text, *arena_);
    return type_mismatch(schema, token.shape == Shape::string ? "a string" : token.text);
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
