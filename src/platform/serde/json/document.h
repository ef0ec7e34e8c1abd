// JSON documents for control messages and schemas. Records use json/codec.h, which is much faster.
// Include <nlohmann/json.hpp> to work with a Json; the accessors here never throw.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace millrace::serde {

using Json = nlohmann::ordered_json;

struct JsonLimits {
  size_t bytes_max = 16 << 20;
  size_t depth_max = 200;
  size_t members_max = 10'000;  ///< of one object, in which a lookup is linear
  size_t values_max = 1'000'000;
  bool allow_comments = false;
};

/// PARSE_ERROR with line and column, or LIMIT_EXCEEDED. The last of equal keys wins.
Result<Json> parse_json(std::string_view text, const JsonLimits& limits = {});
/// Null if parse_json() fails.
Json parse_json_or_null(std::string_view text);
/// Compact text. Invalid UTF-8 is replaced.
std::string dump_json(const Json& json);

/// For users' data: as parse_json(), but a number that is no 64-bit integer becomes a binary value that has its text.
Result<Json> parse_exact(std::string_view text, const JsonLimits& limits = {.members_max = 1'000'000});
using NumberNotation = std::string (*)(std::string_view number);
/// Compact text of such a document. Without a `notation`, its numbers are written as they were read.
std::string dump_exact(const Json& json, bool sorted = false, NumberNotation notation = nullptr);

// Nothing if `object` is not an object, or the member is absent or has another type.
const Json* find_member(const Json& object, std::string_view key);
std::optional<std::string> string_member(const Json& object, std::string_view key);
std::optional<int64_t> integer_member(const Json& object, std::string_view key);
std::optional<bool> boolean_member(const Json& object, std::string_view key);
/// Null if `object` is not an object, or the member is absent.
const Json& member(const Json& object, std::string_view key);
/// Empty unless the member is a string.
std::string text_member(const Json& object, std::string_view key);

}  // namespace millrace::serde
