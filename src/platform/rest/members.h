// Reads the members of a request's JSON. As in Confluent's proxy, null is the same as absent, and numbers and
// booleans may be quoted. A member that is read without a default is required. Errors have the status 400.
#pragma once

#include <nlohmann/json.hpp>
#include <span>

#include "platform/serde/json/document.h"

namespace millrace::rest {

bool has_member(const serde::Json& object, std::string_view name);
/// Error 422 if `object` has a member that is not among the `names`, which commas separate.
Status check_members(const serde::Json& object, std::string_view names);
/// The text fits into a string of Kafka's protocol.
Result<std::string> text_in(const serde::Json& object, std::string_view name,
                            std::optional<std::string> otherwise = {});
Result<int64_t> integer_in(const serde::Json& object, std::string_view name, int64_t least, int64_t most,
                           std::optional<int64_t> otherwise = {});
Result<bool> flag_in(const serde::Json& object, std::string_view name, bool otherwise);
/// Empty if the member is absent.
Result<std::span<const serde::Json>> list_in(const serde::Json& object, std::string_view name);

inline serde::Json nullable(const std::optional<std::string>& text) {
  return text ? serde::Json(*text) : serde::Json();
}

}  // namespace millrace::rest
