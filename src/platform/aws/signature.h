// AWS Signature Version 4. libcurl 7.88 has one, but signs `?uploads` and unsorted queries wrongly.
#pragma once

#include "platform/http/client.h"

namespace millrace::aws {

struct AccessKey {
  std::string id{};
  std::string secret{};
  std::string session_token{};  ///< of temporary credentials
};

struct Endpoint {
  std::string scheme{};
  std::string host{};  ///< with the port, if the URL has one
  std::string path{};  ///< of the bucket, encoded, without a slash at the end
  std::string region{};
  std::string service = "s3";
};

/// `object` and `query` are as for sign().
std::string url_of(const Endpoint& endpoint, std::string_view object, http::Fields query);

/// Sets the URL of `request` and adds the headers of the signature, which covers its method, headers and body. The
/// names of the headers must be in lower case. `object` and `query` are not encoded; an empty `object` means the bucket.
void sign(http::ClientRequest& request, const Endpoint& endpoint, std::string_view object, http::Fields query,
          const AccessKey& key, int64_t wall_ms);

/// A URL whose query has the signature of a GET of `endpoint` without a body, and which is valid for `seconds`.
std::string presigned_url(const Endpoint& endpoint, http::Fields query, const AccessKey& key, int64_t wall_ms,
                          int64_t seconds);

}  // namespace millrace::aws
