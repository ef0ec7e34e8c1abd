// Aggregates whose state is one value or a few numbers. Undoing a row adds it with the weight -1.
#include <fmt/format.h>
#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include "platform/serde/decimal.h"
#include "platform/sql/expression/arithmetic.h"
#include "platform/sql/expression/cast.h"
#include "platform/sql/expression/decimals.h"
#include "platform/sql/expression/expression.h"
#include "platform/sql/expression/values.h"
#include "platform/sql/functions/built_in.h"

namespace millrace::sql {
namespace {

/// Room in a DECIMAL sum for ten billion of the highest values.
constexpr int32_t kSumExtraDigits = 10;

[[gnu::cold, gnu::noinline]] Value fail_narrow_sum(FunctionCall& call) {
  return call.fail(
      fmt::format("the sum does not fit {}, the type that this query keeps. Drop its table with DELETE TOPIC "
                  "and create it "
                  "again with the same statement, which gives the sum a wider type",
                  call.binding().result.to_string()));
}

Value sum_or_zero(FunctionCall& call, Value sum) {
  return sum.is_null() ? zero_of(call.binding().result) : sum;
}

/// With QueryPlan::narrow_types, the state of a DECIMAL has more digits than the result.
Value result_of_sum(FunctionCall& call, Value sum) {
  const SqlType& type = call.binding().result;
  if (sum.is_null() || type.id() != TypeId::decimal || fits_precision(sum, type.precision())) return sum;
  return fail_narrow_sum(call);
}

template <int kWeight>
Value add_to_sum(FunctionCall& call, Value sum, Value number) {
  if (number.is_null()) return sum;
  constexpr Arithmetic kOperation = kWeight > 0 ? Arithmetic::add : Arithmetic::subtract;
  const SqlType& type = call.binding().state;
  if (type.id() != TypeId::integer)
    return calculate(kOperation, sum_or_zero(call, sum), number, type, call.context());
  const int64_t total = sum_or_zero(call, sum).as_integer() + kWeight * number.as_integer();
  return std::in_range<int32_t>(total) ? Value::integer(total) : fail_narrow_sum(call);
}

template <int kWeight>
Value count_row(FunctionCall&, Value count) {
  return Value::integer(static_cast<int64_t>(static_cast<uint64_t>(count.is_null() ? 0 : count.as_integer()) +
                                             static_cast<uint64_t>(kWeight)));
}

template <int kWeight>
Value sum_row(FunctionCall& call, Value sum) {
  for (const Value number : call[0].kind() == serde::Kind::array ? call.items(0) : call.arguments())
    sum = add_to_sum<kWeight>(call, sum, number);
  return sum;
}

Status bind_sum(Binding& binding, const Scope& scope) {
  SqlType& type = binding.result;
  if (type.id() == TypeId::integer && !scope.narrow_types) type = TypeId::bigint;
  if (type.id() != TypeId::decimal) return {};
  binding.state =
      SqlType::decimal(std::min(type.precision() + kSumExtraDigits, serde::kDecimalDigitsMax), type.scale());
  if (!scope.narrow_types) type = binding.state;
  return {};
}

template <int kDirection>
Value merge_extremes(FunctionCall&, Value a, Value b) {
  return extreme_of(std::array{a, b}, kDirection);
}

template <int kDirection>
Value extreme_row(FunctionCall& call, Value best) {
  return merge_extremes<kDirection>(call, best, call[0]);
}

/// The state of the statistics. It is stored as an ARRAY<DOUBLE> of the first Binding::limit members.
struct Moments {
  double count = 0;
  double sum_x = 0;
  double xx = 0;  // the sum of (x - mean of x) * (x - mean of x)
  double sum_y = 0;
  double yy = 0;
  double xy = 0;
};
using MomentArray = std::array<double, 6>;

template <size_t kMembers>
Status bind_moments(Binding& binding, const Scope&) {
  binding.state = SqlType::array(TypeId::real);
  binding.limit = kMembers;
  return {};
}

Moments read_moments(Value state) {
  MomentArray numbers{};
  for (size_t i = 0; i < numbers.size() && i < items_or_none(state).size(); ++i) {
    if (!state[i].is_null()) numbers[i] = state[i].as_real();
  }
  return std::bit_cast<Moments>(numbers);
}

/// The pairwise update of Chan, Golub and LeVeque, which stays accurate if the mean is far from zero.
Value combine_moments(FunctionCall& call, const Moments& a, const Moments& b) {
  Moments sum{a.count + b.count, a.sum_x + b.sum_x, 0, a.sum_y + b.sum_y, 0, 0};
  if (sum.count <= 0) return {};
  if (sum.count > 1 && a.count != 0 && b.count != 0) {
    const double weight = a.count * b.count / sum.count;
    const double x = b.sum_x / b.count - a.sum_x / a.count, y = b.sum_y / b.count - a.sum_y / a.count;
    // Undoing a row can leave a rounding error below zero, which has no square root.
    sum.xx = std::max(a.xx + b.xx + weight * x * x, 0.0);
    sum.yy = std::max(a.yy + b.yy + weight * y * y, 0.0);
    sum.xy = a.xy + b.xy + weight * x * y;
  }
  const auto is_finite = [&](const Moments& moments) {
    const auto numbers = std::bit_cast<MomentArray>(moments);
    return std::ranges::all_of(std::span(numbers).first(call.binding().limit),
                               [](double x) { return std::isfinite(x); });
  };
  if (!is_finite(sum) && is_finite(a) && is_finite(b)) return fail_out_of_range(TypeId::real, call.context());
  const auto state = call.arena().values(call.binding().limit);
  for (size_t i = 0; i < state.size(); ++i) state[i] = Value::real(std::bit_cast<MomentArray>(sum)[i]);
  return Value::array(state);
}

template <int kWeight>
Value moments_row(FunctionCall& call, Value state) {
  return combine_moments(call, read_moments(state),
                         {.count = kWeight,
                          .sum_x = kWeight * call.real(0),
                          .sum_y = call.size() > 1 ? kWeight * call.real(1) : 0});
}

Value merge_moments(FunctionCall& call, Value a, Value b) {
  return combine_moments(call, read_moments(a), read_moments(b));
}

Value mean_of(FunctionCall&, Value state) {
  const Moments moments = read_moments(state);
  return moments.count > 0 ? Value::real(moments.sum_x / moments.count) : Value();
}

Value variance_of(FunctionCall&, Value state) {
  const Moments moments = read_moments(state);
  return moments.count > 1 ? Value::real(moments.xx / (moments.count - 1)) : Value();
}

Value deviation_of(FunctionCall& call, Value state) {
  const Value variance = variance_of(call, state);
  return variance.is_null() ? variance : Value::real(std::sqrt(variance.as_real()));
}

Value correlation_of(FunctionCall&, Value state) {
  const Moments moments = read_moments(state);
  const double product = moments.xx * moments.yy;  // one root is more exact than two, but this can overflow
  const double spread =
      std::isnormal(product) ? std::sqrt(product) : std::sqrt(moments.xx) * std::sqrt(moments.yy);
  return spread == 0 ? Value() : Value::real(std::clamp(moments.xy / spread, -1.0, 1.0));
}

Value summary_of(FunctionCall& call, Value state) {
  const Moments moments = read_moments(state);
  return call.arena().map({Value::string("sample_size"), Value::real(moments.count), Value::string("sum"),
                           Value::real(moments.sum_x), Value::string("mean"), mean_of(call, state)});
}

template <size_t kMembers>
Implementation statistic(Value (*result)(FunctionCall&, Value)) {
  return {.bind = bind_moments<kMembers>, .steps = {moments_row<1>, moments_row<-1>, merge_moments, result}};
}

}  // namespace

void add_numeric_aggregates(FunctionRegistry& registry) {
  const FunctionGroup group{registry, "AGGREGATE", FunctionKind::aggregate};
  group.add("COUNT(value ANY?) BIGINT", "The number of values that are not NULL. COUNT(*) counts all rows.",
            {.steps = {count_row<1>, count_row<-1>, add_to_sum<1>, sum_or_zero}});
  const Implementation sum{.bind = bind_sum,
                           .steps = {sum_row<1>, sum_row<-1>, add_to_sum<1>, result_of_sum}};
  group.add("SUM(x NUMBER) NUMBER",
            "The sum; NULL without values. An INTEGER gives a BIGINT, and a DECIMAL gets ten more digits.",
            sum);
  group.add("SUM_LIST(items ARRAY<NUMBER>) NUMBER", "SUM of the items of all arrays.", sum);
  group.add("MAX(value SCALAR) SCALAR", "The highest value.",
            {.steps = {.add = extreme_row<1>, .merge = merge_extremes<1>}});
  group.add("MIN(value SCALAR) SCALAR", "The lowest value.",
            {.steps = {.add = extreme_row<-1>, .merge = merge_extremes<-1>}});
  group.add("AVG(x DOUBLE) DOUBLE", "The mean; NULL without values.", statistic<2>(mean_of));
  group.add("SUMMARY_STATS(x DOUBLE) MAP<STRING, DOUBLE>", "A map with sample_size, sum and mean.",
            statistic<2>(summary_of));
  group.add("STDDEV_SAMP(x DOUBLE) DOUBLE",
            "The standard deviation of a sample; NULL for fewer than two values.",
            statistic<3>(deviation_of));
  group.add("STDDEV_SAMPLE(x DOUBLE) DOUBLE", "The same as STDDEV_SAMP.", statistic<3>(deviation_of));
  group.add("VAR_SAMP(x DOUBLE) DOUBLE", "The variance of a sample: the square of STDDEV_SAMP.",
            statistic<3>(variance_of));
  group.add("CORRELATION(x DOUBLE, y DOUBLE) DOUBLE", "Pearson's coefficient; NULL if x or y does not vary.",
            statistic<6>(correlation_of));
}

}  // namespace millrace::sql
