#include "platform/connectors/column_doubts.h"

#include <cmath>

#include "base/strings/text.h"
#include "platform/connect/api/members.h"
#include "platform/connect/api/schemas.h"
#include "platform/connectors/ambiguous_decimal.h"
#include "platform/serde/codec.h"
#include "platform/serde/decimal.h"

namespace millrace::connectors {
namespace {

bool is_plain_number(connect::Datum datum) {
  const serde::Kind kind = datum.value.kind();
  if (kind != serde::Kind::integer) return kind == serde::Kind::real || kind == serde::Kind::decimal;
  if (datum.schema == nullptr) return true;
  const serde::Schema& schema = datum.schema->non_null();
  return schema.logical != serde::Logical::date && !connect::time_type_of(&schema);
}

bool has_fraction(serde::Value value) {
  if (value.kind() == serde::Kind::real) return std::trunc(value.as_real()) != value.as_real();
  if (value.kind() != serde::Kind::decimal) return false;
  const std::string text = serde::decimal_to_text(value);
  return text.contains('.') && text.find_last_not_of('0') > text.find('.');
}

/// No other unit gives a time of our era in this range, which has the years from 1973 to 5138 and their mirror image.
bool can_only_be_milliseconds(serde::Value value) {
  constexpr int64_t kLeast = 100'000'000'000, kBeyond = 100'000'000'000'000;
  if (value.kind() != serde::Kind::integer) return false;
  const int64_t number = value.as_integer();
  return number == 0 || (number >= kLeast && number < kBeyond) || (number <= -kLeast && number > -kBeyond);
}

Status check_scalar(ColumnDoubts::Kind kind, connect::Datum datum) {
  using enum ColumnDoubts::Kind;
  if (kind == integer && has_fraction(datum.value))
    return Error(
        ErrorCode::invalid_record,
        "the number has a fraction, which its column would drop; give the column a type with fractions");
  if (kind == fraction) return check_not_base64_decimal(datum);
  if (kind == none || kind == integer || !is_plain_number(datum) ||
      (kind == milliseconds && can_only_be_milliseconds(datum.value)))
    return {};
  return Error(
      ErrorCode::invalid_record,
      "this number for a time has no unit that the sink knows; send a logical type or ISO 8601, for example "
      "with the transform TimestampConverter");
}

}  // namespace

void ColumnDoubts::add(ColumnDoubts member) {
  if (member.kind != Kind::none || !member.members.empty()) members.push_back(std::move(member));
}

Status ColumnDoubts::check(connect::Datum datum) const {
  if (kind == Kind::none && members.empty()) return {};
  if (datum.value.kind() == serde::Kind::array) {
    const serde::Schema* element = datum.schema != nullptr ? datum.schema->non_null().element : nullptr;
    for (const serde::Value item : datum.value.items()) TRY(check({element, item}));
    return {};
  }
  const connect::Members given(datum);
  if (!given.is_object()) return check_scalar(kind, datum);
  for (size_t i = 0; i < given.size(); ++i) {
    const connect::Member field = given[i];
    const std::string folded = ignores_case ? lower_case(field.name) : std::string();
    const auto column =
        std::ranges::find(members, ignores_case ? std::string_view(folded) : field.name, &ColumnDoubts::name);
    if (column == members.end()) continue;
    if (const Status checked = column->check(field.datum); !checked.ok())
      return serde::in_field(bounded_text(field.name), checked.error());
  }
  return {};
}

}  // namespace millrace::connectors
