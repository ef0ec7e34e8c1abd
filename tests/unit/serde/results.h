// Results in tests: the value or the message, and a failed test if it is the other one.
#pragma once

#include "platform/serde/json/codec.h"
#include "support/catch.h"

namespace millrace::serde::testing {

template <class T>
T must(Result<T> result) {
  if (!result) FAIL(result.error().message);
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

template <class T>
std::string refusal(const Result<T>& result) {
  REQUIRE_FALSE(result.ok());
  return result.error().message;
}

/// The decoded value as JSON without a schema, in which records are arrays, or the message of the error.
inline std::string decoded(Decoder& decoder, std::string_view data) {
  Arena arena;
  const auto value = decoder.decode(as_bytes(data), arena);
  if (!value) return value.error().message;
  std::string json;
  must(append_json(*value, json));
  return json;
}

inline std::string encoded(Encoder& encoder, Value value) {
  Bytes bytes;
  must(encoder.encode(value, bytes));
  return std::string(as_text(bytes));
}

}  // namespace millrace::serde::testing
