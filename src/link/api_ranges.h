// The API versions that a broker supports (from its ApiVersions response), and the choice of the version to
// use for a request.
#pragma once

#include <map>
#include <string>

#include "base/result.h"
#include "wire/api_table.h"
#include "wire/messages/api_versions.h"

namespace millrace::link {

class ApiRanges {
 public:
  ApiRanges() = default;
  explicit ApiRanges(const wire::ApiVersionsResponse& response);

  /// The highest version that both sides support; the client supports [min, max]. Errors:
  /// unsupported_version; the message says which side is too old and names the broker `peer`.
  Result<int16_t> choose(wire::ApiKey key, int16_t min, int16_t max, const std::string& peer) const;
  bool knows(wire::ApiKey key) const { return ranges_.contains(key); }

 private:
  struct Range {
    int16_t min = 0;
    int16_t max = 0;
  };
  std::map<wire::ApiKey, Range> ranges_;
};

}  // namespace millrace::link
