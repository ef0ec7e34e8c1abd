// ValueBudget: keeps the time and memory for decoding a record in proportion to its size. Without it a few
// bytes could stand for billions of nulls, empty records or default values.
#pragma once

#include "base/error.h"
#include "platform/serde/value.h"

namespace millrace::serde {

class ValueBudget {
 public:
  explicit ValueBudget(size_t input_bytes, size_t base = kValuesBaseMax)
      : left_(base + kValuesPerByteMax * input_bytes) {}

  /// False if fewer than `count` values are left, or `depth` exceeds kValueDepthMax. That ends the budget.
  [[nodiscard]] bool take(size_t count, int depth) {
    left_ = count < left_ && depth <= kValueDepthMax ? left_ - count : 0;
    return left_ != 0;
  }

  /// Takes the full size of a default value. Decoders share such a value, but encoders write each use of it.
  [[nodiscard]] bool take_default(Value value, int depth) {
    switch (value.kind()) {
      case Kind::string:
      case Kind::bytes:
        return take(value.as_bytes().size() / sizeof(Value), depth);
      case Kind::variant:
        return take_default(value.content(), depth + 1);
      case Kind::array:
      case Kind::map:
      case Kind::record:
        for (const Value item : value.items()) {
          if (!take(1, depth) || !take_default(item, depth + 1)) return false;
        }
        return true;
      default:
        return true;
    }
  }

  bool exhausted() const { return left_ == 0; }

  static Error error() {
    return {ErrorCode::invalid_record, "the value is nested too deeply or has too many elements"};
  }

 private:
  size_t left_;
};

}  // namespace millrace::serde
