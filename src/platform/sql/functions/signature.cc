#include "platform/sql/functions/signature.h"

#include <fmt/format.h>

#include "base/strings/text.h"
#include "platform/sql/syntax/parser.h"

namespace millrace::sql {
namespace {

using PatternForm = TypePattern::Form;

/// Cuts `list` at the commas outside of brackets, up to its `closing` bracket. The text after that remains.
std::optional<std::vector<std::string_view>> take_bracketed(std::string_view& list, char closing) {
  std::vector<std::string_view> items;
  for (size_t i = 0, start = 0, depth = 0; i < list.size(); ++i) {
    const char c = list[i];
    // The '>' of a lambda's arrow closes no bracket.
    if (list.substr(i, 2) == "=>") {
      ++i;
    } else if (c == '(' || c == '<') {
      ++depth;
    } else if (depth > 0) {
      if (c == ')' || c == '>') --depth;
    } else if (c == ',' || c == closing) {
      if (i > 0) items.push_back(trim(list.substr(start, i - start)));
      start = i + 1;
      if (c == ',') continue;
      list = trim(list.substr(start));
      return items;
    }
  }
  return std::nullopt;
}

Status parse_type_pattern(std::string_view text, TypePattern& pattern) {
  pattern.text = text;
  if (text.size() == 1 || text == "ANY" || text == "NUMBER" || text == "SCALAR" || text == "TEXT") {
    pattern.form = PatternForm::variable;
    return {};
  }
  pattern.form = take_prefix(text, "(")        ? PatternForm::lambda
                 : take_prefix(text, "ARRAY<") ? PatternForm::array
                 : take_prefix(text, "MAP<")   ? PatternForm::map
                                               : PatternForm::concrete;
  if (pattern.form == PatternForm::concrete) {
    TRY_ASSIGN(const ast::Type type, parse_type(text));
    TRY_ASSIGN(pattern.type, resolve_type(type));
    return {};
  }
  const bool lambda = pattern.form == PatternForm::lambda;
  auto parts = take_bracketed(text, lambda ? ')' : '>');
  const size_t count = pattern.form == PatternForm::map ? 2 : 1;
  if (!parts || (lambda ? !take_prefix(text, "=>") : !text.empty() || parts->size() != count))
    return error_at({}, fmt::format("{} is not a type", pattern.text));
  if (lambda) parts->push_back(trim(text));
  for (const std::string_view part : *parts) TRY(parse_type_pattern(part, pattern.parts.emplace_back()));
  return {};
}

bool variable_accepts(std::string_view variable, const SqlType& type) {
  if (variable == "NUMBER") return type.is_numeric();
  if (variable == "TEXT") return type.id() == TypeId::string || type.id() == TypeId::bytes;
  return variable != "SCALAR" || !type.is_nested();
}

}  // namespace

Result<Signature> Signature::parse(std::string_view text) {
  const auto items = take_prefix(text, "(") ? take_bracketed(text, ')') : std::nullopt;
  if (!items) return error_at({}, "expected NAME(parameter TYPE, ...) TYPE");
  Signature signature;
  for (std::string_view item : *items) {
    Parameter& parameter = signature.parameters.emplace_back();
    parameter.name = take_until(item, ' ');
    parameter.optional = item.ends_with('?');
    parameter.variadic = item.ends_with("...");
    item.remove_suffix(parameter.variadic ? 3 : parameter.optional ? 1 : 0);
    TRY(parse_type_pattern(trim(item), parameter.type));
  }
  TRY(parse_type_pattern(text, signature.result));
  return signature;
}

std::string Signature::to_string() const {
  std::string list;
  for (const Parameter& parameter : parameters) {
    const std::string_view mark = parameter.variadic ? "..." : parameter.optional ? "?" : "";
    list += fmt::format("{}{} {}{}", list.empty() ? "" : ", ", parameter.name, parameter.type.text, mark);
  }
  return fmt::format("({}) {}", list, result.text);
}

std::optional<std::vector<const TypePattern*>> Signature::patterns_for(size_t count) const {
  // The required parameters are served first, wherever they stand. The others share the rest from left to
  // right.
  size_t spare = count;
  for (const Parameter& parameter : parameters) {
    if (!parameter.optional && !parameter.variadic && spare-- == 0) return std::nullopt;
  }
  std::vector<const TypePattern*> patterns;
  for (const Parameter& parameter : parameters) {
    size_t times = 1;
    if (parameter.optional || parameter.variadic) {
      times = parameter.variadic ? spare : std::min<size_t>(spare, 1);
      spare -= times;
    }
    while (times-- > 0) patterns.push_back(&parameter.type);
  }
  if (spare > 0) return std::nullopt;
  return patterns;
}

bool TypeVariables::match(const TypePattern& pattern, const SqlType& type) {
  if (type.id() == TypeId::null || pattern.text == "ANY") return true;
  switch (pattern.form) {
    case PatternForm::concrete:
      // The argument may be widened to the parameter's type, but not narrowed.
      return common_type(pattern.type, type) == pattern.type;
    case PatternForm::array:
      return type.id() == TypeId::array && match(pattern.parts[0], type.element());
    case PatternForm::map:
      return type.id() == TypeId::map && match(pattern.parts[0], type.key()) &&
             match(pattern.parts[1], type.element());
    case PatternForm::lambda:
      return false;
    case PatternForm::variable:
      break;
  }
  if (!variable_accepts(pattern.text, type)) return false;
  // A variable that occurs several times becomes the common type of all its arguments.
  SqlType& known = types_[pattern.text];
  const auto common = common_type(known, type);
  if (common) known = *common;
  return common.has_value();
}

SqlType TypeVariables::substitute(const TypePattern& pattern, const SqlType& given) const {
  const auto part = [&](size_t i) {
    return substitute(pattern.parts[i], i < given.fields().size() ? given.fields()[i].type : SqlType());
  };
  if (pattern.form == PatternForm::array) return SqlType::array(part(0));
  if (pattern.form == PatternForm::map) return SqlType::map(part(0), part(1));
  if (pattern.form != PatternForm::variable) return pattern.type;
  if (pattern.text == "ANY") return given;
  if (const auto found = types_.find(pattern.text); found != types_.end()) return found->second;
  // All arguments of this variable were NULL, or it has none.
  return pattern.text == "NUMBER" ? TypeId::integer : pattern.text == "TEXT" ? TypeId::string : TypeId::null;
}

}  // namespace millrace::sql
