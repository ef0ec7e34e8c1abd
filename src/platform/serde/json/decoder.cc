// The decoder of json/codec.h, on simdjson's On Demand interface: members that are not asked for are skipped
// without being converted, and decimals are read from their text.

#include <simdjson.h>

#include <algorithm>
#include <map>

#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/flat_object.h"
#include "platform/serde/json/repair.h"
#include "platform/serde/json/tokens.h"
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
  const size_t end = json_number_size(token);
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
    if (flat_.has_model() && data.data() != missed_) {
      const auto values = arena.values(root_->children.size());
      if (decode_fields(data, arena, values)) return Value::record(values);
    }
    missed_ = nullptr;
    return read_any(as_text(data));
  }

  bool decode_fields(ByteView data, Arena& arena, std::span<Value> fields) override {
    arena_ = &arena;
    if (!flat_.read(as_text(data), fields)) {
      missed_ = data.data();
      return false;
    }
    flat_misses_ = 0;
    return true;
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

  /// The field that a member names.
  struct Match {
    std::optional<size_t> field{};
    bool exact = false;  // the field has this very name
  };

  struct KnownMember {
    std::string spelling{};  // a name without escapes, with its closing quote
    Match match{};
  };
  static constexpr size_t kKnownMembersMax = 256;
  /// To learn a model costs more than to read a record. After this many misses in a row, only every 64th is tried.
  static constexpr size_t kFlatTries = 2;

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
      if (options_.ignore_case && !options_.lenient)
        node.indexes.try_emplace(upper_case(field.name), node.children.size());
      node.children.push_back(node_for(*field.schema, node.projection->select(field.name)));
      if (const Node* child = node.children.back())
        node.absent_is_null &= field.default_value ? field.default_value->is_null() : child->nullable;
    }
  }

  [[gnu::noinline]] Result<Value> read_any(std::string_view text) {
    Result<Value> value = read_root(text);
    if (value && value->kind() == Kind::record) {
      ++flat_misses_;
      if (flat_misses_ <= kFlatTries || flat_misses_ % 64 == 0) learn_flat(text);
    }
    if (!value && options_.lenient) {
      if (const std::string repaired = repaired_json(text); repaired != text) value = read_root(repaired);
    }
    return value;
  }

  void learn_flat(std::string_view text) {
    const Node& node = *root_;
    if (node.schema->type != Type::record || !node.absent_is_null || node.children.size() > kKnownMembersMax)
      return;
    std::vector<bool> taken(node.children.size());
    flat_.learn(text, [&](std::string_view name) -> std::optional<FlatJson::Target> {
      const std::optional<size_t> field = member_named(node, name).field;
      if (!field || node.children[*field] == nullptr) return FlatJson::Target();
      const Node& child = *node.children[*field];
      // A variant needs the budget.
      if (taken[*field] || child.schema->type == Type::variant) return std::nullopt;
      taken[*field] = true;
      const bool plain = child.schema->type != Type::null && !has_time_range(*child.schema);
      return FlatJson::Target{*field, plain ? child.schema->type : Type::any, child.nullable};
    });
  }

  bool convert_flat(std::string_view text, size_t field, Value& value) {
    const Token token = text[0] == '"'   ? Token{Shape::string, text.substr(1, text.size() - 2)}
                        : text[0] == 'n' ? Token{Shape::null, text}
                        : text[0] == 't' || text[0] == 'f' ? Token{Shape::boolean, text}
                                                           : Token{Shape::number, text};
    const Result<Value> converted = convert(token, *root_->children[field], options_.coerce, 1);
    if (converted) value = *converted;
    return converted.ok();
  }

  bool has_time_range(const Schema& schema) const {
    return options_.lenient && schema.logical == Logical::time_millis;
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
    if (options_.lenient && type == Type::string && has_elements(Type::any, token.shape)) {
      std::string text;
      TRY(append_compact(std::move(json), depth, text));
      return arena_->string(text);
    }
    if (!has_elements(type, token.shape)) {
      if (auto code = read_text(json, token)) return malformed_json(code);
      return convert(token, node, options_.coerce, depth);
    }
    if (token.shape == Shape::array) return read_array(json, node, depth + 1);
    ondemand::object object;
    if (auto code = json.get_object().get(object)) return malformed_json(code);
    return type == Type::record ? read_record(object, node, depth + 1) : read_map(object, node, depth + 1);
  }

  Status append_compact(simdjson::simdjson_result<ondemand::value> item, int depth, std::string& out) {
    ondemand::value json;
    Token token{};
    if (auto code = std::move(item).get(json)) return malformed_json(code);
    if (auto code = json.type().get(token.shape)) return malformed_json(code);
    if (!budget_.take(1, depth)) return ValueBudget::error();
    std::string_view separator;
    if (token.shape == Shape::array) {
      out += '[';
      for (auto element : json.get_array()) {
        out += std::exchange(separator, ",");
        TRY(append_compact(element, depth + 1, out));
      }
      out += ']';
    } else if (token.shape == Shape::object) {
      out += '{';
      for (auto member : json.get_object()) {
        if (auto code = member.unescaped_key().get(token.text)) return malformed_json(code);
        append_json_string(token.text, out += std::exchange(separator, ","));
        TRY(append_compact(member.value(), depth + 1, out += ':'));
      }
      out += '}';
    } else if (auto code = read_text(json, token)) {
      return malformed_json(code);
    } else if (token.shape == Shape::number) {
      out += java_number_text(token.text);
    } else if (token.shape == Shape::string) {
      append_json_string(token.text, out);
    } else {
      out += token.text;
    }
    return {};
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
      Match match;
      if (auto code = std::move(found).get(member)) return malformed_json(code);
      if (auto code = find_field(node, member, position++, match)) return malformed_json(code);
      const auto& [index, exact] = match;
      if (!index) {
        ++unknown_members_;
        continue;
      }
      // Of two members for a field the last one counts, unless only the first has its exact name.
      const uint8_t rank = exact && options_.lenient ? 2 : 1;
      if (node.children[*index] == nullptr || seen[*index] > rank) continue;
      seen[*index] = rank;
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
  simdjson::error_code find_field(Node& node, ondemand::field& member, size_t position, Match& match) const {
    const char* raw = member.key().raw();
    if (position < node.members.size()) {
      const KnownMember& known = node.members[position];
      match = known.match;
      // The padding of the document is at least as long as a spelling.
      if (!known.spelling.empty() && known.spelling == std::string_view(raw, known.spelling.size()))
        return simdjson::SUCCESS;
    }
    std::string_view name;
    if (auto code = member.unescaped_key().get(name)) return code;
    match = member_named(node, name);
    const std::string_view spelling(raw, name.size() + 1);
    if (position < kKnownMembersMax && spelling.size() <= simdjson::SIMDJSON_PADDING &&
        !spelling.contains('\\')) {
      node.members.resize(std::max(node.members.size(), position + 1));
      node.members[position] = {std::string(spelling), match};
    }
    return simdjson::SUCCESS;
  }

  Match member_named(const Node& node, std::string_view name) const {
    auto found = node.indexes.find(name);
    if (found == node.indexes.end() && options_.ignore_case) found = node.indexes.find(upper_case(name));
    if (found == node.indexes.end()) return {};
    return {.field = found->second, .exact = node.schema->fields[found->second].name == name};
  }

  /// A short cut of read() for the most common values. After false, read() gets the same token.
  bool read_plain_scalar(ondemand::value& json, const Schema& schema, Value& value) {
    const std::string_view token = json.raw_json_token();
    if (schema.type == Type::string) {
      if (token.size() < 2 || token.back() != '"' || token.contains('\\') ||
          json.get_raw_json_string().error())
        return false;
      value = arena_->string(token.substr(1, token.size() - 2));
      return true;
    }
    if (schema.type == Type::float64) {
      // simdjson would round a very small number to 0. Version 3.0 misreads "0." with 20 digits or more.
      double real = 0;
      if (token.size() > 20 || token.find('-', 1) != token.npos || json.get_double().get(real)) return false;
      value = Value::real(real);
      return true;
    }
    const bool in_its_range = schema.type == Type::int32
                                  ? token.size() <= 9 && !has_time_range(schema)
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
    if (coerce && options_.lenient && token.shape == Shape::number && schema.type == Type::string)
      return arena_->string(java_number_text(token.text));
    Result<Value> value = scalar_from_text(schema, token.text, *arena_);
    if (!value && coerce) value = second_reading(token, schema, std::move(value));
    constexpr int64_t kDayMs = 86'400'000;
    if (value && has_time_range(schema) && (value->as_integer() < 0 || value->as_integer() > kDayMs))
      return Error(ErrorCode::invalid_record,
                   "expected the milliseconds of a day, found " + std::to_string(value->as_integer()));
    return value;
  }

  /// For a token that is not in the usual form of its type.
  Result<Value> second_reading(Token token, const Schema& schema, Result<Value> refusal) {
    if (token.shape != Shape::string || !options_.parse_time) return refusal;
    if (const auto time = options_.parse_time(schema.logical, token.text)) return Value::integer(*time);
    if (schema.logical < Logical::date) return refusal;
    return Error(
        ErrorCode::invalid_record,
        "expected a number or a valid ISO 8601 text, as CAST reads it, found " + bounded_text(token.text));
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
    if (const auto integer = parse_integer(token.text)) return Value::integer(*integer);
    const bool is_whole = token.text.find_first_of(".eE") == token.text.npos;
    if (const auto real = parse_real(token.text); real && !is_whole && !real_loses_digits<double>(token.text))
      return Value::real(*real);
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
  FlatJson flat_{std::bind_front(&PlainJsonDecoder::convert_flat, this)};
  size_t flat_misses_ = 0;  // in a row
  /// The record that decode_fields() has just refused, so that decode() does not try `flat_` again. Only compared.
  const uint8_t* missed_ = nullptr;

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
