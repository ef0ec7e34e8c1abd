// Each part of an upload is a block. The service discards the blocks that no list has named after a week.
#include "platform/connectors/azure/blobs.h"

#include <cctz/time_zone.h>
#include <re2/re2.h>

#include "base/strings/hex.h"
#include "base/strings/text.h"
#include "io/posix_random.h"
#include "platform/connectors/transport/http_target.h"
#include "security/crypto.h"

namespace millrace::connectors::azure {
namespace {

/// RFC 9110, section 5.6.7. The process keeps the locale "C".
std::string http_date(int64_t wall_ms) {
  const auto time = std::chrono::system_clock::time_point(std::chrono::milliseconds(wall_ms));
  return cctz::format("%a, %d %b %Y %H:%M:%S GMT", time, cctz::utc_time_zone());
}

/// Source: "Authorize with Shared Key". `request` has its URL and all headers; `query` is not encoded.
std::string shared_key_signature(const Login& login, const http::ClientRequest& request, http::Fields query) {
  const auto header = [&](std::string_view name) {
    return http::find_field(request.headers, name).value_or("");
  };
  const bool has_body = !request.body.empty();
  std::string text = fmt::format("{}\n\n\n{}\n{}\n{}\n\n\n\n\n\n{}\n", request.method,
                                 has_body ? std::to_string(request.body.size()) : "", header("content-md5"),
                                 has_body ? request.content_type : "", header("range"));
  http::Fields headers = request.headers;
  std::ranges::sort(headers);
  for (const auto& [name, value] : headers) {
    if (name.starts_with("x-ms-")) text += fmt::format("{}:{}\n", name, value);
  }
  std::string_view path =
      std::string_view(request.url).substr(login.endpoint.scheme.size() + 3 + login.endpoint.host.size());
  text += fmt::format("/{}{}", login.account, take_until(path, '?'));
  std::ranges::sort(query);
  for (const auto& [name, value] : query) text += fmt::format("\n{}:{}", name, value);
  return security::to_base64(security::hmac(security::Hash::sha256, login.key, as_bytes(text)));
}

class Container final : public s3::CloudStore {
 public:
  Container(const Address& address, Login login, connect::RequestContext& context)
      : CloudStore(login.endpoint, address.link, login.grant, context),
        login_(std::move(login)),
        name_key_(address.container.key) {}

  Status add_part(s3::Upload& upload, std::string bytes) override {
    // A former owner can write the same blob, so each upload has its own ids. All must have one length.
    if (upload.id.empty()) upload.id = hex_of(io::PosixRandom().uuid().bytes);
    std::string block = security::to_base64(as_bytes(fmt::format("{}{:07}", upload.id, upload.etags.size())));
    TRY(send({"PUT", upload.object, {{"comp", "block"}, {"blockid", block}}, std::move(bytes)}));
    upload.etags.push_back(std::move(block));
    return {};
  }

  Status complete(s3::Upload& upload, std::string rest) override {
    if (upload.id.empty()) {
      TRY(send({"PUT", upload.object, {}, std::move(rest), {{"x-ms-blob-type", "BlockBlob"}}}));
      return {};
    }
    if (!rest.empty()) TRY(add_part(upload, std::move(rest)));
    std::string xml = R"(<?xml version="1.0" encoding="utf-8"?><BlockList>)";
    for (const std::string& block : upload.etags) xml += fmt::format("<Latest>{}</Latest>", block);
    TRY(send({"PUT", upload.object, {{"comp", "blocklist"}}, xml + "</BlockList>"}));
    upload.id.clear();
    return {};
  }

  void abort(const s3::Upload& /*upload*/) override {}

 private:
  /// Where a listing continues after the last key of a page.
  struct Continuation {
    std::string marker;
    int64_t wall_ms = 0;
  };

  Status address(const Call& call, http::ClientRequest& request) override {
    request.url = url_of(endpoint_, call.object, call.query);
    request.headers.emplace_back("x-ms-version", "2021-12-02");
    request.headers.emplace_back("x-ms-date", http_date(context_.wall_ms()));
    if (std::string md5 = request.body.empty() ? "" : md5_of(as_bytes(request.body)); !md5.empty())
      request.headers.emplace_back("content-md5", std::move(md5));
    if (!login_.signature.empty()) request.url += (call.query.empty() ? "?" : "&") + login_.signature;
    if (!login_.token.empty()) request.headers.emplace_back("authorization", "Bearer " + login_.token);
    if (login_.key.empty()) return {};
    const std::string signature = shared_key_signature(login_, request, call.query);
    request.headers.emplace_back("authorization", fmt::format("SharedKey {}:{}", login_.account, signature));
    return {};
  }

  Status judge(const Call& /*call*/, const http::Response& response) const override {
    if (response.status / 100 == 2) return {};
    const std::string code = s3::element_of(response.body, "Code"),
                      why = s3::element_of(response.body, "Message");
    std::string message = fmt::format("HTTP {} {}: {}", response.status, bounded_text(code),
                                      bounded_text(why.substr(0, why.find('\n'))));
    // Another writer's list has discarded the blocks, so the next task writes the blob again. A wrong clock has no code.
    if (is_transient_status(response.status) ||
        RE2::FullMatch(code, "Md5Mismatch|InvalidBlockList|InvalidBlobOrBlock") ||
        (code == "AuthenticationFailed" && response.body.contains("Request date header too old")))
      return connect::unavailable(std::move(message));
    if (code == "ContainerNotFound") return connect::wrong_setting(name_key_, message);
    return Error(code == "BlobNotFound"                      ? ErrorCode::not_found
                 : code == "AuthorizationPermissionMismatch" ? ErrorCode::permission_denied
                                                             : ErrorCode::invalid_request,
                 std::move(message));
  }

  /// The API cannot start after a key. Without the marker of the page that ended there, it starts at the first one.
  Result<Page> list_page(const PageRequest& request) override {
    http::Fields query{
        {"restype", "container"}, {"comp", "list"}, {"maxresults", request.wants_one ? "1" : "1000"}};
    if (!request.prefix.empty()) query.emplace_back("prefix", request.prefix);
    if (request.subfolders) query.emplace_back("delimiter", "/");
    const std::string marker =
        request.token.empty() ? take_marker(std::string(request.after)) : request.token;
    if (!marker.empty()) query.emplace_back("marker", marker);
    TRY_ASSIGN(const http::Response response,
               send({.query = std::move(query), .is_hurried = request.is_hurried}));
    if (!response.body.contains("</EnumerationResults>"))
      return Error(ErrorCode::parse_error, "the store's answer is not the listing that was asked for");
    Page page{.token = s3::element_of(response.body, "NextMarker")};
    page.is_last = page.token.empty();
    for (std::string_view xml = response.body; !xml.empty();) {
      const std::string_view blob = s3::take_element(xml, request.subfolders ? "BlobPrefix" : "Blob");
      if (std::string name = s3::element_of(blob, "Name"); !name.empty())
        page.objects.push_back(
            {std::move(name), parse_integer<uint64_t>(s3::element_of(blob, "Content-Length")).value_or(0)});
    }
    if (!page.is_last && !page.objects.empty() && !request.wants_one)
      keep_marker(page.objects.back().key, page.token);
    return page;
  }

  void keep_marker(const std::string& last_key, const std::string& marker) {
    constexpr size_t kContinuationsMax = 1000;
    const std::scoped_lock lock(mutex_);
    if (continuations_.size() >= kContinuationsMax) continuations_.clear();
    continuations_[last_key] = {marker, context_.wall_ms()};
  }

  /// An old marker would pass over the blobs that were added since.
  std::string take_marker(const std::string& last_key) {
    constexpr int64_t kMarkerAgeMaxMs = 10'000;
    const std::scoped_lock lock(mutex_);
    const auto found = continuations_.extract(last_key);
    return found && std::abs(context_.wall_ms() - found.mapped().wall_ms) < kMarkerAgeMaxMs
               ? found.mapped().marker
               : "";
  }

  const Login login_;
  const std::string_view name_key_;
  std::mutex mutex_;
  std::map<std::string, Continuation> continuations_;
};

}  // namespace

Result<std::unique_ptr<s3::CloudStore>> open_container(const Address& address,
                                                       connect::RequestContext& context) {
  TRY_ASSIGN(Login login, Login::of(address));
  return {std::make_unique<Container>(address, std::move(login), context)};
}

}  // namespace millrace::connectors::azure
