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
#include "platform/sql/functions/exact_sum.h"

namespace millrace::sql {
namespace {

/// Room in a DECIMAL sum for ten billion of the highest values.
constexpr int32_t kSumExtraDigits = 10;
/// Room for as many BIGINTs as COUNT can count.
constexpr int32_t kWideSumDigits = 38;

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

// A table's BIGINTs are summed as a DECIMAL, which takes every row and in any order. Only the result can overflow.
template <int kWeight>
Value wide_sum_row(FunctionCall& call, Value sum) {
  for (const Value number : call[0].kind() == serde::Kind::array ? call.items(0) : call.arguments()) {
    if (number.is_null()) continue;
    if (sum.is_null()) sum = Value::decimal(0, 0);
    int64_t total = 0;
    const bool is_wide = sum.is_wide_decimal() ||
                         (kWeight > 0 ? __builtin_add_overflow(sum.unscaled(), number.as_integer(), &total)
                                      : __builtin_sub_overflow(sum.unscaled(), number.as_integer(), &total));
    sum = is_wide ? add_to_sum<kWeight>(call, sum, Value::decimal(number.as_integer(), 0))
                  : Value::decimal(total, 0);
  }
  return sum;
}

Value result_of_wide_sum(FunctionCall& call, Value sum) {
  if (sum.is_null()) return sum;
  if (!sum.is_wide_decimal()) return Value::integer(sum.unscaled());
  return cast_value(sum, call.binding().state, call.binding().result, call.context());
}

// If a table's rows were undone in rounded sums, one large number would leave its error in the group for ever. So the
// state of its DOUBLE aggregates is an ARRAY of exact sums: the first Binding::limit of these. The first item has
// the counts instead.
enum ExactItem : uint8_t { kExactCounts, kExactX, kExactXx, kExactY, kExactYy, kExactXy, kExactItems };
enum ExactCount : uint8_t { kAllNumbers, kInfinities, kNegativeInfinities, kNans, kCountKinds };

struct ExactMoments {
  std::array<double, kCountKinds> counts{};
  std::array<ExactSum, kExactItems> sums{};

  explicit ExactMoments(Value state) {
    const std::span<const Value> items = items_or_none(state);
    for (size_t i = kExactX; i < std::min(items.size(), sums.size()); ++i) sums[i] = ExactSum(items[i]);
    const std::span<const Value> stored = items_or_none(items.empty() ? Value() : items[kExactCounts]);
    for (size_t i = 0; i < std::min(stored.size(), counts.size()); ++i)
      counts[i] = stored[i].is_null() ? 0 : stored[i].as_real();
  }

  void add(double weight, double x, double y, size_t items) {
    counts[kAllNumbers] += weight;
    if (!std::isfinite(x) || !std::isfinite(y)) {
      counts[!std::isinf(x) ? kNans : x > 0 ? kInfinities : kNegativeInfinities] += weight;
      return;
    }
    sums[kExactX].add(weight * x);
    if (items > kExactXx) sums[kExactXx].add_product(weight * x, x);
    if (items <= kExactY) return;
    sums[kExactY].add(weight * y);
    sums[kExactYy].add_product(weight * y, y);
    sums[kExactXy].add_product(weight * x, y);
  }

  /// What the numbers that are not finite add to the sum.
  double beyond_finite() const {
    if (counts[kNans] > 0 || (counts[kInfinities] > 0 && counts[kNegativeInfinities] > 0))
      return std::nan("");
    return counts[kInfinities] > 0 ? HUGE_VAL : counts[kNegativeInfinities] > 0 ? -HUGE_VAL : 0;
  }
  double sum() const { return sums[kExactX].rounded() + beyond_finite(); }

  /// The sum of (a - mean of a) * (b - mean of b).
  double centred(ExactItem a, ExactItem b, ExactItem products) const {
    if (beyond_finite() != 0) return std::nan("");
    ExactSum count, times_count;
    count.add(counts[kAllNumbers]);
    times_count.add_product(1, count, sums[products]);
    times_count.add_product(-1, sums[a], sums[b]);
    return times_count.rounded() / counts[kAllNumbers];
  }
};

template <int kWeight>
Value exact_row(FunctionCall& call, Value state) {
  const size_t items = call.binding().limit;
  ExactMoments moments(state);
  for (const Value x : call[0].kind() == serde::Kind::array ? call.items(0) : call.arguments().first(1)) {
    if (!x.is_null()) moments.add(kWeight, x.as_real(), call.size() > 1 ? call.real(1) : 0, items);
  }
  if (moments.counts[kAllNumbers] <= 0) return {};
  const std::span<Value> next = call.arena().values(items), counts = call.arena().values(kCountKinds);
  for (size_t i = 0; i < counts.size(); ++i) counts[i] = Value::real(moments.counts[i]);
  next[kExactCounts] = Value::array(counts);
  for (size_t i = kExactX; i < items; ++i) {
    // centred() multiplies the sums of products by the count.
    const double factor = i == kExactX || i == kExactY ? 1 : moments.counts[kAllNumbers];
    if (!std::isfinite(moments.sums[i].rounded() * factor))
      return fail_out_of_range(TypeId::real, call.context());
    next[i] = moments.sums[i].parts(call.arena());
  }
  return Value::array(next);
}

/// False if the aggregate keeps its usual state.
bool bind_exact(Binding& binding, const Scope& scope, size_t items) {
  if (!scope.undoes_rows || scope.narrow_types) return false;
  binding.state = SqlType::array(SqlType::array(TypeId::real));
  binding.limit = items;
  AggregateSteps& steps = binding.implementation.steps;
  steps = {.add = exact_row<1>, .undo = exact_row<-1>, .result = steps.result};
  return true;
}

Value exact_sum_of(FunctionCall&, Value state) {
  return state.is_null() ? state : Value::real(ExactMoments(state).sum());
}

Status bind_sum(Binding& binding, const Scope& scope) {
  SqlType& type = binding.result;
  if (type.id() == TypeId::bigint && scope.undoes_rows && !scope.narrow_types) {
    binding.state = SqlType::decimal(kWideSumDigits, 0);
    binding.implementation.steps = {
        .add = wide_sum_row<1>, .undo = wide_sum_row<-1>, .result = result_of_wide_sum};
  }
  if (type.id() == TypeId::integer && !scope.narrow_types) type = TypeId::bigint;
  if (type.id() == TypeId::real && bind_exact(binding, scope, kExactX + 1))
    binding.implementation.steps.result = exact_sum_of;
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
Status bind_moments(Binding& binding, const Scope& scope) {
  if (bind_exact(binding, scope, kMembers)) return {};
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

/// For the result, from either kind of state.
Moments moments_of(const FunctionCall& call, Value state) {
  if (state.is_null() || !call.binding().state.element().is_nested()) return read_moments(state);
  const ExactMoments exact(state);
  Moments moments{.count = exact.counts[kAllNumbers], .sum_x = exact.sum()};
  if (call.binding().limit > kExactXx) moments.xx = std::max(exact.centred(kExactX, kExactX, kExactXx), 0.0);
  if (call.binding().limit <= kExactY) return moments;
  moments.yy = std::max(exact.centred(kExactY, kExactY, kExactYy), 0.0);
  moments.xy = exact.centred(kExactX, kExactY, kExactXy);
  return moments;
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

Value mean_of(FunctionCall& call, Value state) {
  const Moments moments = moments_of(call, state);
  return moments.count > 0 ? Value::real(moments.sum_x / moments.count) : Value();
}

Value variance_of(FunctionCall& call, Value state) {
  const Moments moments = moments_of(call, state);
  return moments.count > 1 ? Value::real(moments.xx / (moments.count - 1)) : Value();
}

Value deviation_of(FunctionCall& call, Value state) {
  const Value variance = variance_of(call, state);
  return variance.is_null() ? variance : Value::real(std::sqrt(variance.as_real()));
}

Value correlation_of(FunctionCall& call, Value state) {
  const Moments moments = moments_of(call, state);
  const double product = moments.xx * moments.yy;  // one root is more exact than two, but this can overflow
  const double spread =
      std::isnormal(product) ? std::sqrt(product) : std::sqrt(moments.xx) * std::sqrt(moments.yy);
  return spread == 0 ? Value() : Value::real(std::clamp(moments.xy / spread, -1.0, 1.0));
}

Value summary_of(FunctionCall& call, Value state) {
  const Moments moments = moments_of(call, state);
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
