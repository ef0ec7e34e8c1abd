#include "platform/aws/msk_token.h"

#include <re2/re2.h>

#include "io/posix_host.h"
#include "platform/aws/credentials.h"
#include "security/crypto.h"

namespace millrace::aws {

Result<std::string> msk_region(std::string_view bootstrap) {
  std::string region;
  RE2::PartialMatch(std::string(bootstrap), R"(\.kafka(?:-serverless)?\.([a-z0-9-]+)\.amazonaws\.)", &region);
  for (const char* variable : {"AWS_REGION", "AWS_DEFAULT_REGION"}) {
    if (region.empty()) region = io::environment_text(variable);
  }
  if (is_aws_region(region)) return region;
  return Error(
      ErrorCode::invalid_config,
      "a login with IAM needs the region of the cluster: use the brokers' own names, or set AWS_REGION");
}

std::string msk_token(const std::string& region, const AccessKey& key, int64_t wall_ms) {
  constexpr int64_t kTokenSeconds = 900;
  const Endpoint endpoint{.scheme = "https",
                          .host = "kafka." + region + ".amazonaws.com",
                          .region = region,
                          .service = "kafka-cluster"};
  // The signature does not cover the agent.
  const std::string url =
      presigned_url(endpoint, {{"Action", "kafka-cluster:Connect"}}, key, wall_ms, kTokenSeconds) +
      "&User-Agent=millrace";
  return security::to_base64(as_bytes(url), security::Base64::url);
}

}  // namespace millrace::aws
