// Request and response headers. The API and the version of the body determine the version of the header. The
// exceptions (the client id is never compact, ApiVersions always has response header 0) are here and in
// headers.schema.
#pragma once

#include <cstdint>

#include "base/result.h"
#include "wire/api_table.h"
#include "wire/messages/headers.h"
#include "wire/reader.h"
#include "wire/writer.h"

namespace millrace::wire {

inline ApiKey api_key(const RequestHeader& header) {
  return static_cast<ApiKey>(header.request_api_key);
}

/// The header version for a body of this API and version. Versions newer than those in the API table are
/// flexible if the API has a flexible version. Returns -1 if the key is neither in the table nor one of
/// Millrace's private APIs.
int16_t request_header_version(ApiKey key, int16_t version);
int16_t response_header_version(ApiKey key, int16_t version);

/// Reads a request header and stops at the body. Errors: corrupt, unsupported_version (unknown key). The
/// caller must check whether the version is served: ApiVersions answers even unknown versions.
Result<RequestHeader> decode_request_header(Reader& reader);
/// The header's own key and version determine its layout. A null client id is written as null.
void encode_request_header(Writer& writer, const RequestHeader& header);

Result<ResponseHeader> decode_response_header(Reader& reader, ApiKey key, int16_t version);
void encode_response_header(Writer& writer, ApiKey key, int16_t version, int32_t correlation_id);
inline void encode_response_header(Writer& writer, const ApiInfo& api, int16_t version,
                                   int32_t correlation_id) {
  encode_response_header(writer, api.key, version, correlation_id);
}

}  // namespace millrace::wire
