#include "platform/search/record_filter.h"

#include <algorithm>

#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/time/iso_time.h"
#include "platform/sql/expression/expression.h"
#include "platform/sql/functions/registry.h"
#include "platform/sql/syntax/parser.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::search {
namespace {

using serde::Kind;
using serde::Value;
using sql::TypeId;
using Syntax = sql::ast::Expression;
using SyntaxKind = sql::ast::ExpressionKind;

constexpr size_t kFilterBytesMax = 4'096;
constexpr size_t kCompiledMax = 256;
constexpr size_t kRecordCostMax = 8 << 20;

enum class Root : uint8_t { field, time, partition, offset, key, value, headers };
constexpr std::string_view kRootNames[] = {"",       "ROWTIME",  "ROWPARTITION", "ROWOFFSET",
                                           "ROWKEY", "ROWVALUE", "ROWHEADERS"};

/// A column with the fields and constant subscripts behind it: `order->items[1]->price`.
struct Path {
  const Syntax* syntax = nullptr;
  Root root = Root::field;
  size_t field = 0;                    // in the decoded value
  std::vector<const Syntax*> steps{};  // a field, or a literal
  bool seen = false;
};

bool equal_ignoring_case(std::string_view a, std::string_view b) {
  return a.size() == b.size() && !sql::LessIgnoringCase()(a, b) && !sql::LessIgnoringCase()(b, a);
}

Value step_into(Value from, const Syntax& step) {
  if (step.kind == SyntaxKind::integer_literal) {
    if (from.kind() != Kind::array) return {};
    const auto size = static_cast<int64_t>(from.items().size());
    const int64_t index = step.integer < 0 ? size + step.integer : step.integer - 1;
    return index >= 0 && index < size ? from[static_cast<size_t>(index)] : Value();
  }
  if (from.kind() != Kind::map) return {};
  if (const Value* exact = from.find(step.text)) return *exact;
  for (size_t i = 0; step.kind == SyntaxKind::field && i < from.items().size(); i += 2) {
    if (equal_ignoring_case(from[i].as_string(), step.text)) return from[i + 1];
  }
  return {};
}

class DynamicFilter final : public RecordFilter {
 public:
  explicit DynamicFilter(Syntax syntax) : syntax_(std::move(syntax)) {}

  Status prepare() {
    TRY(collect(syntax_));
    row_.resize(paths_.size());
    types_.resize(paths_.size());
    if (!fields_.fields.empty()) decoder_ = serde::json_decoder(fields_, {}, {.ignore_case = true});
    return check_is_condition();
  }

  Result<bool> matches(int32_t partition, const client::FetchedRecord& record, RecordText& text) override {
    arena_.reset();
    const Value fields = decoder_ ? decoded(*decoder_, text.of(record, serde::RecordPart::value)) : Value();
    bool same_types = current_ != nullptr;
    for (size_t i = 0; i < paths_.size(); ++i) {
      Path& path = paths_[i];
      Value value = path.root != Root::field ? pseudo_column(path, partition, record, text)
                    : fields.is_null()       ? fields
                                             : fields[path.field];
      for (const Syntax* step : path.steps) value = step_into(value, *step);
      path.seen |= !value.is_null();
      const FoundType type = as_sql(value);
      same_types &= std::exchange(types_[i], type) == type;
      row_[i] = value;
    }
    if (!same_types) current_ = &compiled_for_types();
    if (!current_->ok()) return current_->error();
    sql::RowContext context(row_, arena_, kRecordCostMax);
    TRY_ASSIGN(const Value result, (*current_)->evaluate(context));
    return !result.is_null() && result.as_boolean();
  }

  std::vector<std::string> unseen_fields() const override {
    std::vector<std::string> names;
    for (const Path& path : paths_) {
      if (!path.seen && path.root == Root::field) names.push_back(sql::to_sql(*path.syntax));
    }
    return names;
  }

 private:
  struct FoundType {
    TypeId id = TypeId::null;
    bool array = false;
    auto operator<=>(const FoundType&) const = default;
  };

  /// A field can have any type, so this rejects only what is a value whenever it is anything.
  Status check_is_condition() {
    bool is_value = false;
    for (const TypeId assumed : {TypeId::null, TypeId::boolean, TypeId::bigint, TypeId::string}) {
      std::ranges::fill(types_, FoundType{assumed});
      const Result<sql::Expression> compiled = sql::compile(syntax_, scope());
      if (!compiled.ok() && paths_.empty()) return compiled.error();
      if (compiled.ok() && (compiled->type() == TypeId::boolean || compiled->type() == TypeId::null))
        return {};
      is_value = is_value || compiled.ok();
    }
    if (!is_value) return {};
    return sql::error_at(
        syntax_.position,
        "This is a value, not a condition. Compare it with something, or search for text instead.");
  }

  /// Finds the paths, and refuses what would fail for every record.
  Status collect(Syntax& syntax) {
    if (syntax.kind == SyntaxKind::call) {
      const sql::Function* function = functions_.find(syntax.text);
      if (function == nullptr || function->kind != sql::FunctionKind::scalar)
        return sql::error_at(syntax.position, "There is no scalar function " + syntax.text + ".");
    }
    if (add_path(syntax)) return {};
    // As in SQL, ROWTIME can be compared with a time in a string.
    const bool about_time =
        syntax.kind >= SyntaxKind::equal && std::ranges::any_of(syntax.operands, [](const Syntax& o) {
          return o.kind == SyntaxKind::column && o.text == "ROWTIME";
        });
    for (Syntax& operand : syntax.operands) {
      if (about_time && operand.kind == SyntaxKind::string_literal) {
        const std::optional<int64_t> ms = serde::parse_iso_time(operand.text);
        if (!ms) return sql::error_at(operand.position, "This is not a time such as '2026-01-31T12:00'.");
        operand = {.kind = SyntaxKind::integer_literal, .integer = *ms};
      }
      if (!operand.qualifier.empty())
        return sql::error_at(operand.position, "Write -> instead of the dot to read a nested field.");
      TRY(collect(operand));
    }
    return {};
  }

  bool add_path(const Syntax& syntax) {
    Path path{&syntax};
    const Syntax* at = &syntax;
    for (; at->kind != SyntaxKind::column; at = &at->operands[0]) {
      const bool constant =
          at->kind == SyntaxKind::subscript && (at->operands[1].kind == SyntaxKind::integer_literal ||
                                                at->operands[1].kind == SyntaxKind::string_literal);
      if (!constant && at->kind != SyntaxKind::field) return false;
      path.steps.insert(path.steps.begin(), constant ? &at->operands[1] : at);
    }
    if (!at->qualifier.empty()) return false;
    if (slot_of(syntax)) return true;
    if (const auto* pseudo = std::find(kRootNames + 1, std::end(kRootNames), at->text);
        pseudo != std::end(kRootNames)) {
      path.root = static_cast<Root>(pseudo - kRootNames);
    } else {
      const std::string name = upper_case(at->text);
      path.field = fields_.find(name).value_or(fields_.fields.size());
      if (path.field == fields_.fields.size()) fields_.fields.push_back({name, &any_});
    }
    paths_.push_back(std::move(path));
    return true;
  }

  std::optional<size_t> slot_of(const Syntax& syntax) const {
    for (size_t i = 0; i < paths_.size(); ++i) {
      if (*paths_[i].syntax == syntax) return i;
    }
    return std::nullopt;
  }

  /// Null for anything but JSON.
  Value decoded(serde::Decoder& decoder, const PartText& part) {
    if (part.text.empty()) return {};
    const Result<Value> value = decoder.decode(as_bytes(part.text), arena_);
    return value.ok() ? *value : Value();
  }

  Value pseudo_column(const Path& path, int32_t partition, const client::FetchedRecord& record,
                      RecordText& text) {
    if (path.root == Root::time) return Value::integer(record.timestamp_ms);
    if (path.root == Root::partition) return Value::integer(partition);
    if (path.root == Root::offset) return Value::integer(record.offset);
    if (path.root == Root::headers)
      return text.masked() || record.headers.size() > kHeadersMax ? Value() : header_map(record.headers);
    const PartText part =
        text.of(record, path.root == Root::key ? serde::RecordPart::key : serde::RecordPart::value);
    if (part.kind == PartText::Kind::null) return {};
    // A scalar with a schema, such as an Avro key, has its own type.
    const bool scalar = part.kind == PartText::Kind::decoded && !part.text.starts_with('{');
    return !path.steps.empty() || scalar ? decoded(*any_json_, part) : as_string(as_bytes(part.text));
  }

  /// SQL's strings must be UTF-8. Other bytes become '?', so that text inside binary data can be found.
  Value as_string(ByteView bytes) {
    if (is_utf8(bytes)) return arena_.string(as_text(bytes));
    const MutableByteView ascii = arena_.allocate(bytes.size());
    std::ranges::transform(bytes, ascii.begin(), [](uint8_t c) { return c < 0x80 ? c : uint8_t{'?'}; });
    return Value::string(as_text(ascii));
  }

  Value header_map(record::HeaderRange headers) {
    const std::span<Value> items = arena_.values(2 * static_cast<size_t>(headers.size()));
    for (size_t i = 0; const record::Header& header : headers) {
      items[i++] = as_string(header.key);
      items[i++] = header.value ? as_string(*header.value) : Value();
    }
    return Value::map(items);
  }

  static TypeId scalar_type(Value value) {
    switch (value.kind()) {
      case Kind::null:
        return TypeId::null;
      case Kind::boolean:
        return TypeId::boolean;
      case Kind::integer:
        return TypeId::bigint;
      case Kind::real:
      case Kind::decimal:
        return TypeId::real;
      default:
        return TypeId::string;
    }
  }

  Value converted(Value value, TypeId type) {
    if (value.is_null() || value.kind() == Kind::string) return value;
    if (type == TypeId::real && value.kind() == Kind::integer)
      return Value::real(static_cast<double>(value.as_integer()));
    if (type != TypeId::string && value.kind() != Kind::decimal) return value;
    json_.clear();
    if (!serde::append_json(value, json_).ok()) return {};
    return type == TypeId::string ? arena_.string(json_) : Value::real(std::strtod(json_.c_str(), nullptr));
  }

  /// An object becomes its JSON text, and so do the items of an array whose items have no common type.
  FoundType as_sql(Value& value) {
    FoundType type{scalar_type(value), value.kind() == Kind::array};
    if (!type.array) {
      value = converted(value, type.id);
      return type;
    }
    type.id = TypeId::null;
    for (const Value item : value.items()) {
      const TypeId id = scalar_type(item);
      if (id == TypeId::null || id == type.id) continue;
      const bool numbers = sql::SqlType(id).is_numeric() && sql::SqlType(type.id).is_numeric();
      type.id = type.id == TypeId::null ? id : numbers ? TypeId::real : TypeId::string;
    }
    const std::span<Value> items = arena_.copy(value.items());
    for (Value& item : items) item = converted(item, type.id);
    value = Value::array(items);
    return type;
  }

  Result<sql::Expression>& compiled_for_types() {
    if (const auto known = compiled_.find(types_); known != compiled_.end()) return known->second;
    if (compiled_.size() >= kCompiledMax) compiled_.clear();
    return compiled_.emplace(types_, sql::compile_as(syntax_, TypeId::boolean, scope())).first->second;
  }

  sql::Scope scope() const {
    return {&functions_, [this](const Syntax& syntax) -> Result<std::optional<sql::Slot>> {
              const std::optional<size_t> slot = slot_of(syntax);
              if (!slot) return std::optional<sql::Slot>();
              const FoundType type = types_[*slot];
              return std::optional(sql::Slot{*slot, type.array ? sql::SqlType::array(type.id) : type.id});
            }};
  }

  Syntax syntax_;
  const sql::FunctionRegistry functions_;
  const serde::Schema any_{.type = serde::Type::any};
  serde::Schema fields_{.type = serde::Type::record};  // the value's members that the paths begin with
  std::unique_ptr<serde::Decoder> decoder_;
  const std::unique_ptr<serde::Decoder> any_json_ = serde::schemaless_json_decoder();
  std::vector<Path> paths_;

  serde::Arena arena_;
  std::string json_;
  std::vector<Value> row_;
  std::vector<FoundType> types_;
  std::map<std::vector<FoundType>, Result<sql::Expression>> compiled_;
  Result<sql::Expression>* current_ = nullptr;  // for `types_`
};

}  // namespace

Result<std::unique_ptr<RecordFilter>> RecordFilter::parse(std::string_view where) {
  if (where.size() > kFilterBytesMax)
    return Error(ErrorCode::invalid_argument, "The filter is longer than 4 KiB.");
  TRY_ASSIGN(Syntax syntax, sql::parse_expression(where));
  auto filter = std::make_unique<DynamicFilter>(std::move(syntax));
  TRY(filter->prepare());
  return std::unique_ptr<RecordFilter>(std::move(filter));
}

}  // namespace millrace::search
