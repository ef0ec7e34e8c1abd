#include "platform/sql/functions/exact_sum.h"

#include <algorithm>
#include <cmath>
#include <numeric>

#include "platform/sql/expression/values.h"

namespace millrace::sql {

ExactSum::ExactSum(serde::Value stored) {
  for (const Value part : items_or_none(stored)) {
    if (!part.is_null()) parts_.push_back(part.as_real());
  }
}

void ExactSum::add(double number) {
  size_t kept = 0;
  for (double part : parts_) {
    if (std::abs(number) < std::abs(part)) std::swap(number, part);
    const double sum = number + part;
    const double lost = part - (sum - number);
    if (lost != 0 && std::isfinite(sum)) parts_[kept++] = lost;
    number = sum;
  }
  parts_.resize(kept);
  if (number != 0) parts_.push_back(number);
}

void ExactSum::add_product(double a, double b) {
  const double product = std::fma(a, b, 0.0);  // a compiler could fuse a * b with the next addition
  add(std::fma(a, b, -product));
  add(product);
}

void ExactSum::add_product(double sign, const ExactSum& a, const ExactSum& b) {
  for (const double x : a.parts_) {
    for (const double y : b.parts_) add_product(sign * x, y);
  }
}

double ExactSum::rounded() const {
  return std::accumulate(parts_.begin(), parts_.end(), 0.0);
}

serde::Value ExactSum::parts(serde::Arena& arena) const {
  const std::span<Value> items = arena.values(parts_.size());
  std::ranges::transform(parts_, items.begin(), [](double part) { return Value::real(part); });
  return Value::array(items);
}

}  // namespace millrace::sql
