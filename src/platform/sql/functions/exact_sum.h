// ExactSum: a sum of finite DOUBLEs without rounding, so that subtracting a number undoes its addition completely.
// It is a list of DOUBLEs whose bits do not overlap (J. R. Shewchuk's expansions); usually there are one or two.
#pragma once

#include <vector>

#include "platform/serde/arena.h"

namespace millrace::sql {

class ExactSum {
 public:
  ExactSum() = default;
  /// From the result of parts(), or NULL.
  explicit ExactSum(serde::Value stored);

  void add(double number);
  void add_product(double a, double b);
  /// Adds `sign` (1 or -1) times the product.
  void add_product(double sign, const ExactSum& a, const ExactSum& b);

  /// Not finite after an overflow.
  double rounded() const;
  /// An ARRAY<DOUBLE>.
  serde::Value parts(serde::Arena& arena) const;

 private:
  std::vector<double> parts_;  // the smallest first; none is 0
};

}  // namespace millrace::sql
