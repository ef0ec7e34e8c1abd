// The header "deliver-at": share groups get the record at this time, and not before.
#pragma once

#include <optional>
#include <string_view>

#include "record/record.h"

namespace millrace::record {

inline constexpr std::string_view kDeliverAt = "deliver-at";
/// No longer value can be read.
inline constexpr size_t kDeliverAtBytesMax = 80;

/// Unix milliseconds from their digits, or from an ISO 8601 time with a zone, such as "2027-03-01T09:00:00+01:00". Text that
/// would probably be delivered too early is refused: a time without a zone, and a number as small as Unix seconds (except 0).
std::optional<int64_t> parse_delivery_time(std::string_view text);

/// From the last such header; nullopt if there is none or it cannot be read.
inline std::optional<int64_t> delivery_time_of(const Record& record) {
  const OptionalBytes value = record.headers.last(kDeliverAt);
  return value ? parse_delivery_time(as_text(*value)) : std::nullopt;
}

}  // namespace millrace::record
