// Reads the gauges and sums of an OpenTelemetry MetricsData message (opentelemetry/proto/metrics/v1), which is
// what clients push (KIP-714). The message is read in place: a generated parser would allocate many times its
// size for a message of empty elements.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace millrace::broker {

struct OtlpPoint {
  static constexpr size_t kAttributesMax = 12;  // further ones are left out

  std::string_view name;
  /// Those of the resource and of the point. The values have passed bounded_text().
  std::map<std::string_view, std::string> attributes;
  double value = 0;
  bool counter = false;  // a cumulative sum that only grows
};

/// Calls `visit` for each data point. False: the message is malformed; some points may have been visited.
bool read_otlp(ByteView message, const std::function<void(const OtlpPoint&)>& visit);

}  // namespace millrace::broker
