#include "platform/serde/json_schema/instance.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"

namespace millrace::serde::json_schema {
namespace {

constexpr std::pair<std::string_view, Types> kTypeNames[] = {
    {"null", kNull},     {"boolean", kBoolean}, {"number", kNumber}, {"integer", kInteger},
    {"string", kString}, {"array", kArray},     {"object", kObject}};

void append_sorted(Value value, bool unify_numbers, std::string& out) {
  const size_t first = out.size() + 1;
  if (value.kind() == Kind::map) {
    out += '{';
    for (const Member& member : sorted_members(value)) {
      if (out.size() > first) out += ',';
      append_json_string(member.name, out);
      out += ':';
      append_sorted(*member.value, unify_numbers, out);
    }
    out += '}';
  } else if (value.kind() == Kind::array) {
    out += '[';
    for (const Value item : value.items()) {
      if (out.size() > first) out += ',';
      append_sorted(item, unify_numbers, out);
    }
    out += ']';
    // For "enum", "const" and "uniqueItems", 1.0 equals 1.
  } else if (unify_numbers && value.kind() == Kind::real && type_of(value) == kInteger &&
             std::abs(value.as_real()) < 1e22) {
    out += fmt::format("{:.0f}", value.as_real() + 0.0);  // the addition turns -0 into 0
  } else {
    out += text_of(value);
  }
}

}  // namespace

Types types_from_name(std::string_view name) {
  for (const auto& [known, types] : kTypeNames) {
    if (known == name) return types;
  }
  return 0;
}

std::string types_text(Types types) {
  if (types & kFraction) types |= kNumber;
  std::string text;
  for (const auto& [name, bits] : kTypeNames) {
    if ((types & bits) != bits) continue;
    text.append(text.empty() ? "" : " or ").append(name);
    types &= ~bits;
  }
  return text.empty() ? "no value" : text;
}

Types type_of(Value value) {
  switch (value.kind()) {
    case Kind::boolean:
      return kBoolean;
    case Kind::integer:
      return kInteger;
    case Kind::decimal:
      return value.scale() <= 0 || significant_digits(text_of(value)).places <= 0 ? kInteger : kFraction;
    case Kind::real:
      return std::trunc(value.as_real()) == value.as_real() ? kInteger : kFraction;
    case Kind::string:
      return kString;
    case Kind::array:
      return kArray;
    case Kind::map:
      return kObject;
    default:
      return kNull;
  }
}

std::vector<Member> sorted_members(Value object) {
  const auto items = object.items();
  std::vector<Member> members;
  members.reserve(items.size() / 2);
  for (size_t i = 0; i < items.size(); i += 2) members.push_back({items[i].as_string(), &items[i + 1]});
  // Of several members with one name the last sorts first, and is the one that is kept.
  std::ranges::sort(members, [](const Member& a, const Member& b) {
    return a.name != b.name ? a.name < b.name : a.value > b.value;
  });
  members.erase(std::ranges::unique(members, {}, &Member::name).begin(), members.end());
  return members;
}

const Value* find_sorted(const std::vector<Member>& members, std::string_view name) {
  const auto found = std::ranges::lower_bound(members, name, {}, &Member::name);
  return found != members.end() && found->name == name ? found->value : nullptr;
}

long double number_of(Value number) {
  if (number.kind() == Kind::integer) return static_cast<long double>(number.as_integer());
  if (number.kind() == Kind::real) return static_cast<long double>(number.as_real());
  const std::string text = text_of(number);  // 0.29999999999999999 is the double 0.3, and not above it
  if (real_loses_digits<double>(text, Printed::in_any_length)) return std::strtold(text.c_str(), nullptr);
  return static_cast<long double>(parse_real(text).value_or(0));
}

bool is_multiple(Value number, Value divisor) {
  if (number.kind() == Kind::integer && divisor.kind() == Kind::integer) {
    return number.as_integer() % divisor.as_integer() == 0;
  }
  // By decimal digits, because in binary floating point 0.3 is no multiple of 0.1.
  Digits above = significant_digits(text_of(number));
  const Digits below = significant_digits(text_of(divisor));
  if (above.text.empty()) return true;
  if (above.places > below.places) return false;
  const uint64_t modulus = parse_integer<uint64_t>(below.text).value_or(0);
  if (modulus == 0 || modulus >= UINT64_MAX / 10)
    return std::fmod(number_of(number), number_of(divisor)) == 0;
  // The modulus has fewer than 64 factors of 2 or 5, so further zeros change nothing.
  above.text.append(static_cast<size_t>(std::min<int64_t>(below.places - above.places, 64)), '0');
  uint64_t remainder = 0;
  for (const char digit : above.text)
    remainder = (remainder * 10 + static_cast<uint64_t>(digit - '0')) % modulus;
  return remainder == 0;
}

size_t weight_of(Value value) {
  value = value.content();
  if (value.kind() == Kind::string || value.kind() == Kind::bytes) return 1 + value.as_string().size() / 16;
  if (value.is_wide_decimal()) return 8 * value.as_bytes().size();
  if (value.kind() < Kind::array) return value.kind() >= Kind::real ? 4 : 1;
  size_t weight = 1;
  for (const Value item : value.items()) weight += weight_of(item);
  return weight;
}

std::string text_of(Value value) {
  if (value.kind() == Kind::decimal && value.scale() != 0) {  // such as 1E999, which would take 1000 digits
    const Value unscaled = value.is_wide_decimal() ? Value::wide_decimal(value.as_bytes(), 0)
                                                   : Value::decimal(value.unscaled(), 0);
    return fmt::format("{}E{}", decimal_to_text(unscaled), -value.scale());
  }
  std::string text;
  (void)append_json(value, text);  // fails only at a depth that no decoder returns
  return text;
}

std::string sorted_text_of(Value value) {
  std::string text;
  append_sorted(value, false, text);
  return text;
}

std::string identity_of(Value value) {
  std::string text;
  append_sorted(value, true, text);
  return text;
}

}  // namespace millrace::serde::json_schema
