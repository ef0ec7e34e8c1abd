// The URIs of "$id" and "$ref". They are only names: nothing is ever fetched.
#pragma once

#include <string>
#include <string_view>

namespace millrace::serde::json_schema {

/// RFC 3986, section 5.2, for URIs without a fragment. `base` can be relative or empty.
std::string resolve_uri(std::string_view base, std::string_view reference);
/// Decodes one token of a JSON Pointer in a URI fragment (RFC 6901, section 6).
std::string decode_pointer_token(std::string_view token);

}  // namespace millrace::serde::json_schema
