// Functions of numbers.
#include <cmath>
#include <numbers>
#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "platform/sql/expression/arithmetic.h"
#include "platform/sql/expression/cast.h"
#include "platform/sql/expression/decimals.h"
#include "platform/sql/expression/expression.h"
#include "platform/sql/expression/values.h"
#include "platform/sql/functions/built_in.h"

namespace millrace::sql {
namespace {

constexpr double kRadiansPerDegree = std::numbers::pi / 180;

/// NaN and infinity can only come from such arguments.
Value checked_real(FunctionCall& call, double result) {
  if (std::isfinite(result)) return Value::real(result);
  const auto explains = [&](Value x) {
    return std::isnan(result) ? std::isnan(x.as_real()) : std::isinf(x.as_real());
  };
  if (std::ranges::any_of(call.arguments(), explains)) return Value::real(result);
  return call.fail("the result is undefined or out of range");
}

template <double (*kFunction)(double)>
Value of_real(FunctionCall& call) {
  return checked_real(call, kFunction(call.real(0)));
}

/// For a function that is 0 only at its limits, or for the argument 0.
Value without_underflow(FunctionCall& call, double result) {
  const auto is_ordinary = [](Value x) { return x.as_real() != 0 && std::isfinite(x.as_real()); };
  if (result == 0 && std::ranges::all_of(call.arguments(), is_ordinary))
    return call.fail("the result is out of range");
  return checked_real(call, result);
}

Value absolute_value(FunctionCall& call) {
  const SqlType& type = call.binding().result;
  if (type.id() == TypeId::real) return Value::real(std::abs(call.real(0)));
  return compare_values(call[0], zero_of(type)) < 0 ? negate_number(call[0], type, call.context()) : call[0];
}

Value sign_of(FunctionCall& call) {
  if (call[0].kind() == serde::Kind::real && std::isnan(call.real(0))) return Value::integer(0);
  return Value::integer(compare_values(call[0], zero_of(call.binding().types[0])));
}

double round_real(double number, Rounding rounding) {
  if (rounding == Rounding::down) return std::trunc(number);
  if (rounding == Rounding::ceiling) return std::ceil(number);
  return rounding == Rounding::floor ? std::floor(number) : std::nearbyint(number);
}

Value round_number(FunctionCall& call, Rounding rounding) {
  const SqlType& type = call.binding().result;
  Value number = call[0];
  if (number.kind() == serde::Kind::real) {
    if (call.size() == 1 || !std::isfinite(number.as_real()))
      return cast_value(Value::real(round_real(number.as_real(), rounding)), TypeId::real, type,
                        call.context());
    number = real_to_decimal(number.as_real(), call.context());  // 1.005 is a tie, as its text suggests
  } else if (number.kind() == serde::Kind::integer) {
    number = Value::decimal(number.as_integer(), 0);
  }
  number = round_decimal(number, call.size() > 1 ? call.integer(1) : 0, rounding, call.context());
  return cast_value(number, TypeId::decimal, type, call.context());
}

/// 9.9 can become 10.0, so a DECIMAL gets another digit.
Status bind_carry(Binding& binding, const Scope& scope) {
  SqlType& type = binding.result;
  if (type.id() == TypeId::decimal && !scope.narrow_types)
    type = SqlType::decimal(std::min(type.precision() + 1, serde::kDecimalDigitsMax), type.scale());
  return {};
}

Status bind_rounded(Binding& binding, const Scope&) {
  SqlType& type = binding.result;
  const bool whole = binding.types.size() == 1;
  if (type.id() == TypeId::integer || (whole && type.id() == TypeId::real)) type = TypeId::bigint;
  if (whole && type.id() == TypeId::decimal)
    type = SqlType::decimal(std::max(type.precision() - type.scale(), 1), 0);
  return {};
}

Status bind_round(Binding& binding, const Scope& scope) {
  TRY(bind_rounded(binding, scope));
  return bind_carry(binding, scope);
}

Value logarithm_to_base(FunctionCall& call) {
  const double base = call.real(0);
  if (base <= 0 || base == 1) return call.fail("the base must be positive, and not 1");
  return checked_real(call, std::log(call.real(1)) / std::log(base));
}

/// The haversine formula.
Value geo_distance(FunctionCall& call) {
  std::string unit = call.size() > 4 && !call[4].is_null() ? lower_case(trim(call.text(4))) : "";
  const bool miles = unit == "mi" || unit == "mile" || unit == "miles";
  if (unit.size() > 3 && unit.ends_with('s')) unit.pop_back();
  if (!miles && !unit.empty() && unit != "km" && unit != "kilometer" && unit != "kilometre")
    return call.fail("the unit must be KM or MILES");
  for (size_t i = 0; i < 4; ++i) {
    if (call[i].is_null()) return {};
    if (std::abs(call.real(i)) > (i % 2 == 0 ? 90 : 180))
      return call.fail("a latitude must be within 90 degrees, a longitude within 180");
  }
  const double north = std::sin((call.real(2) - call.real(0)) * kRadiansPerDegree / 2);
  const double east = std::sin((call.real(3) - call.real(1)) * kRadiansPerDegree / 2);
  const double haversine = north * north + east * east * std::cos(call.real(0) * kRadiansPerDegree) *
                                               std::cos(call.real(2) * kRadiansPerDegree);
  const double earth_radius = miles ? 3959 : 6371;
  return Value::real(2 * earth_radius * std::asin(std::sqrt(std::min(haversine, 1.0))));
}

}  // namespace

void add_math_functions(FunctionRegistry& registry) {
  const FunctionGroup math{registry, "MATHEMATICAL"};
  math.add("ABS(x NUMBER) NUMBER", "The number without its sign.", absolute_value);
  math.add("SIGN(x NUMBER) INTEGER", "-1, 0 or 1.", sign_of);
  math.add("CEIL(x NUMBER) NUMBER", "Rounds up to a whole number.",
           {[](FunctionCall& call) { return round_number(call, Rounding::ceiling); }, bind_carry});
  math.add("FLOOR(x NUMBER) NUMBER", "Rounds down to a whole number.",
           {[](FunctionCall& call) { return round_number(call, Rounding::floor); }, bind_carry});
  math.add(
      "ROUND(x NUMBER, places INTEGER?) NUMBER",
      "Rounds to the nearest. A tie goes away from zero, but to the even number for a DOUBLE without places. "
      "Negative places round to tens, hundreds and so on. An INTEGER, and a DOUBLE without places, give a "
      "BIGINT.",
      {[](FunctionCall& call) { return round_number(call, Rounding::half_up); }, bind_round});
  math.add("TRUNC(x NUMBER, places INTEGER?) NUMBER", "Like ROUND, but toward zero.",
           {[](FunctionCall& call) { return round_number(call, Rounding::down); }, bind_rounded});
  math.add("GREATEST(first SCALAR, others SCALAR...) SCALAR", "The highest argument that is not NULL.",
           {.body = [](FunctionCall& call) { return extreme_of(call.arguments(), 1); },
            .takes_null = true,
            .keeps_scales = true});
  math.add("LEAST(first SCALAR, others SCALAR...) SCALAR", "The lowest argument that is not NULL.",
           {.body = [](FunctionCall& call) { return extreme_of(call.arguments(), -1); },
            .takes_null = true,
            .keeps_scales = true});

  math.add("SQRT(x DOUBLE) DOUBLE", "The square root.", of_real<::sqrt>);
  // cbrt() of the C library is not exact for cubes such as 27.
  math.add("CBRT(x DOUBLE) DOUBLE", "The cube root.", [](FunctionCall& call) {
    return Value::real(static_cast<double>(std::cbrt(static_cast<long double>(call.real(0)))));
  });
  math.add("EXP(x DOUBLE) DOUBLE", "e to the power of x.",
           [](FunctionCall& call) { return without_underflow(call, std::exp(call.real(0))); });
  math.add("POWER(x DOUBLE, y DOUBLE) DOUBLE", "x to the power of y.",
           [](FunctionCall& call) { return without_underflow(call, std::pow(call.real(0), call.real(1))); });
  math.add("LN(x DOUBLE) DOUBLE", "The natural logarithm.", of_real<::log>);
  math.add("LOG(x DOUBLE) DOUBLE", "The logarithm; without a base the natural one, as in ksqlDB.",
           of_real<::log>);
  math.add("LOG(base DOUBLE, x DOUBLE) DOUBLE", "", logarithm_to_base);

  math.add("PI() DOUBLE", "3.141592653589793.", [](FunctionCall&) { return Value::real(std::numbers::pi); });
  math.add("DEGREES(radians DOUBLE) DOUBLE", "The angle in degrees.",
           [](FunctionCall& call) { return checked_real(call, call.real(0) * (180 / std::numbers::pi)); });
  math.add("RADIANS(degrees DOUBLE) DOUBLE", "The angle in radians.",
           [](FunctionCall& call) { return Value::real(call.real(0) * kRadiansPerDegree); });
  math.add("SIN(radians DOUBLE) DOUBLE", "The sine.", of_real<::sin>);
  math.add("COS(radians DOUBLE) DOUBLE", "The cosine.", of_real<::cos>);
  math.add("TAN(radians DOUBLE) DOUBLE", "The tangent.", of_real<::tan>);
  math.add("COT(radians DOUBLE) DOUBLE", "The cotangent.",
           [](FunctionCall& call) { return Value::real(1 / std::tan(call.real(0))); });
  math.add("ASIN(x DOUBLE) DOUBLE", "The inverse sine, in radians.", of_real<::asin>);
  math.add("ACOS(x DOUBLE) DOUBLE", "The inverse cosine, in radians.", of_real<::acos>);
  math.add("ATAN(x DOUBLE) DOUBLE", "The inverse tangent, in radians.", of_real<::atan>);
  math.add("ATAN2(y DOUBLE, x DOUBLE) DOUBLE", "The angle of the point (x, y), in radians.",
           [](FunctionCall& call) { return Value::real(std::atan2(call.real(0), call.real(1))); });
  math.add("SINH(x DOUBLE) DOUBLE", "The hyperbolic sine.", of_real<::sinh>);
  math.add("COSH(x DOUBLE) DOUBLE", "The hyperbolic cosine.", of_real<::cosh>);
  math.add("TANH(x DOUBLE) DOUBLE", "The hyperbolic tangent.", of_real<::tanh>);

  FunctionGroup{registry, "OTHER"}.add(
      "GEO_DISTANCE(lat1 DOUBLE, lon1 DOUBLE, lat2 DOUBLE, lon2 DOUBLE, unit STRING?) DOUBLE",
      "The distance on the surface of the earth, in 'KM' (the default, also for NULL) or 'MILES'. Angles are "
      "in degrees.",
      {.body = geo_distance, .takes_null = true});
}

}  // namespace millrace::sql
