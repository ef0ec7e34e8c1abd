// Floating-point numbers as Java prints them. Kafka's tools and converters expect this form.
#pragma once

#include <charconv>
#include <cmath>
#include <concepts>
#include <string>

#include "base/strings/text.h"

namespace millrace {

/// Appends `number` like Java's Double.toString() or Float.toString(): plain from 10^-3 up to 10^7, else as
/// 1.0E7, and always with a point.
void append_java_number(std::floating_point auto number, std::string& out) {
  if (!std::isfinite(number)) {
    out += std::isnan(number) ? "NaN" : number < 0 ? "-Infinity" : "Infinity";
    return;
  }
  const auto magnitude = static_cast<double>(std::abs(number));
  const bool plain = number == 0 || (magnitude >= 1e-3 && magnitude < 1e7);
  const auto layout = plain ? std::chars_format::fixed : std::chars_format::scientific;
  char buffer[32];
  std::string_view rest(buffer, std::to_chars(buffer, std::end(buffer), number, layout).ptr);
  const std::string_view mantissa = take_until(rest, 'e');
  out += mantissa;
  if (!mantissa.contains('.')) out += ".0";
  if (plain) return;
  take_prefix(rest, "+");
  out += take_prefix(rest, "-") ? "E-" : "E";
  take_prefix(rest, "0");
  out += rest;
}

}  // namespace millrace
