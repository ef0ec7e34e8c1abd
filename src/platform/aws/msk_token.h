// The token with which a client logs in to Amazon MSK by OAUTHBEARER and IAM: a presigned URL in base64.
// Source: "Amazon MSK Developer Guide", Configure clients for IAM access control.
#pragma once

#include "platform/aws/signature.h"

namespace millrace::aws {

/// The region in the names of MSK's brokers, or else that of AWS_REGION or AWS_DEFAULT_REGION. Error: invalid_config.
Result<std::string> msk_region(std::string_view bootstrap);
/// It is valid for 15 minutes, unless `key` expires earlier.
std::string msk_token(const std::string& region, const AccessKey& key, int64_t wall_ms);

}  // namespace millrace::aws
