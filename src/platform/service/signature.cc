#include "platform/service/signature.h"

#include <fmt/core.h>

#include "base/strings/text.h"
#include "platform/http/syntax.h"
#include "security/crypto.h"

namespace millrace::service {
namespace {

constexpr char kSignatureHeader[] = "millrace-signature";
constexpr int64_t kSignatureMs = 300'000;

}  // namespace

http::Fields::value_type signature_header(std::string_view secret, int64_t wall_ms, std::string_view url,
                                          std::string_view body) {
  const Bytes code = security::hmac(security::Hash::sha256, as_bytes(secret),
                                    as_bytes(fmt::format("{}\n{}\n{}", wall_ms, url, body)));
  return {kSignatureHeader, fmt::format("{}:{}", wall_ms, security::to_base64(code))};
}

bool is_signed(const http::Request& request, std::string_view secret, int64_t wall_ms,
               const std::string& own_url) {
  const std::string_view given = request.header(kSignatureHeader);
  const auto signed_ms =
      static_cast<int64_t>(parse_integer<uint64_t>(given.substr(0, given.find(':'))).value_or(0));
  if (secret.empty() || signed_ms <= wall_ms - kSignatureMs || signed_ms >= wall_ms + kSignatureMs)
    return false;
  const auto expected = signature_header(secret, signed_ms, own_url + request.target, request.body);
  return security::equal_secrets(as_bytes(given), as_bytes(expected.second));
}

}  // namespace millrace::service
