// An upload in parts is a resumable upload. Its chunks must be multiples of 256 KiB, and the last one names the total.
#include "platform/connectors/gcs/objects.h"

#include <re2/re2.h>

#include <nlohmann/json.hpp>

#include "base/binary/crc32c.h"
#include "base/binary/endian.h"
#include "base/strings/text.h"
#include "io/posix_host.h"
#include "platform/connectors/gcs/login.h"
#include "platform/connectors/transport/http_target.h"
#include "platform/http/syntax.h"
#include "platform/serde/json/document.h"
#include "security/crypto.h"

namespace millrace::connectors::gcs {
namespace {

constexpr size_t kChunkUnitBytes = 256 << 10;
constexpr int kResumeIncomplete = 308;

std::string checksum_header(uint32_t checksum) {
  uint8_t bytes[sizeof checksum];
  store_be(bytes, checksum);
  return "crc32c=" + security::to_base64(bytes);
}

class GoogleBucket final : public s3::CloudStore {
 public:
  GoogleBucket(const Address& address, s3::Endpoint endpoint, std::optional<OAuthGrant> grant,
               connect::RequestContext& context)
      : CloudStore(std::move(endpoint), address.link, std::move(grant), context),
        bucket_(address.bucket),
        token_(address.token) {}

  Status add_part(s3::Upload& upload, std::string bytes) override {
    if (upload.id.empty()) TRY(begin_session(upload));
    upload.checksum = crc32c(as_bytes(bytes), upload.checksum);
    upload.unsent = upload.unsent.empty() ? std::move(bytes) : upload.unsent + bytes;
    upload.etags.emplace_back();
    // At least one byte stays for the last chunk.
    while (upload.unsent.size() > kChunkUnitBytes)
      TRY(send_chunk(upload, (upload.unsent.size() - 1) / kChunkUnitBytes * kChunkUnitBytes, false));
    upload.unsent.shrink_to_fit();
    return {};
  }

  Status complete(s3::Upload& upload, std::string rest) override {
    upload.checksum = crc32c(as_bytes(rest), upload.checksum);
    if (upload.id.empty()) {
      TRY(send({"POST",
                upload.object,
                {{"uploadType", "media"}},
                std::move(rest),
                {{"x-goog-hash", checksum_header(upload.checksum)}}}));
      return {};
    }
    upload.unsent += rest;
    while (!upload.id.empty()) TRY(send_chunk(upload, upload.unsent.size(), true));
    return {};
  }

  void abort(const s3::Upload& upload) override {
    if (upload.id.empty() || !aborts_work_) return;
    const Result<http::Response> aborted =
        send({.method = "DELETE", .object = upload.object, .query = session_of(upload), .is_hurried = true});
    aborts_work_ = aborted.ok() || !connect::is_transient(aborted.error());
  }

 private:
  static http::Fields session_of(const s3::Upload& upload) {
    return {{"uploadType", "resumable"}, {"upload_id", upload.id}};
  }

  /// Only the id is taken from the session's address, so that no response can send the token to another host.
  Status begin_session(s3::Upload& upload) {
    TRY_ASSIGN(const http::Response begun, send({"POST", upload.object, {{"uploadType", "resumable"}}}));
    const std::string location(http::find_field(begun.headers, "location").value_or(""));
    if (RE2::PartialMatch(location, R"([?&]upload_id=([\w-]+))", &upload.id)) return {};
    return Error(ErrorCode::parse_error, "the store's answer has no upload_id");
  }

  /// Removes from `unsent` what the store has kept, which can be less than `size`.
  Status send_chunk(s3::Upload& upload, size_t size, bool is_last) {
    const uint64_t end = upload.bytes + size;
    http::Fields headers{{"content-range", fmt::format("bytes {}-{}/{}", upload.bytes, end - 1,
                                                       is_last ? std::to_string(end) : "*")}};
    if (is_last) headers.emplace_back("x-goog-hash", checksum_header(upload.checksum));
    TRY_ASSIGN(const http::Response response, send({"PUT", upload.object, session_of(upload),
                                                    upload.unsent.substr(0, size), std::move(headers)}));
    if (is_last && response.status != kResumeIncomplete) {
      upload.id.clear();
      upload.unsent = {};
      return {};
    }
    const std::string_view range = http::find_field(response.headers, "range").value_or("");
    const uint64_t kept = parse_integer<uint64_t>(range.substr(range.find('-') + 1)).value_or(UINT64_MAX) + 1;
    if (kept <= upload.bytes || kept > end || (is_last && kept == end))
      return connect::unavailable("the store has not accepted a part of " + upload.object);
    upload.unsent.erase(0, kept - std::exchange(upload.bytes, kept));
    return {};
  }

  Status address(const Call& call, http::ClientRequest& request) override {
    const bool is_upload = http::find_field(call.query, "uploadType").has_value();
    s3::Endpoint at = endpoint_;
    at.path += fmt::format("{}/storage/v1/b/{}/o", is_upload ? "/upload" : "", bucket_.value);
    http::Fields query = call.query;
    if (is_upload) query.emplace_back("name", call.object);
    if (!is_upload && !call.object.empty()) at.path += "/" + http::percent_encode(call.object);
    request.url = url_of(at, "", std::move(query));
    if (!token_.empty()) request.headers.emplace_back("authorization", "Bearer " + token_);
    return {};
  }

  Status judge(const Call& call, const http::Response& response) const override {
    const int status = response.status;
    const bool is_chunk = http::find_field(call.query, "upload_id").has_value();
    if (is_chunk && (status == kResumeIncomplete || (call.method == "DELETE" && status / 100 == 4)))
      return {};
    const auto checksum = http::find_field(call.headers, "x-goog-hash");
    if (status / 100 == 2 && !checksum) return {};
    const serde::Json answer = serde::parse_json_or_null(response.body);
    if (status / 100 == 2) {
      if ("crc32c=" + serde::text_member(answer, "crc32c") == *checksum) return {};
      return connect::unavailable("the store has not confirmed the checksum of the object");
    }
    const serde::Json* error = serde::find_member(answer, "error");
    const std::string why = error != nullptr ? serde::text_member(*error, "message") : "";
    std::string message = fmt::format("HTTP {}: {:.400}", status, why);
    // The next task writes an object again whose session is lost. The API has no code for a wrong checksum or bucket.
    if (is_transient_status(status) || status == 409 || (is_chunk && (status == 404 || status == 410)) ||
        (status == 400 && checksum && lower_case(why).contains("crc32c")))
      return connect::unavailable(std::move(message));
    if (status == 404 &&
        (call.object.empty() || call.method == "POST" || why.contains("bucket does not exist")))
      return connect::wrong_setting(bucket_.key, message + "; the bucket does not exist");
    return Error(status == 404   ? ErrorCode::not_found
                 : status == 403 ? ErrorCode::permission_denied
                                 : ErrorCode::invalid_request,
                 std::move(message));
  }

  Call reading(const std::string& object) const override {
    return {.object = object, .query = {{"alt", "media"}}};
  }

  Result<Page> list_page(const PageRequest& request) override {
    http::Fields query{{"prefix", std::string(request.prefix)},
                       {"maxResults", request.wants_one ? "1" : "1000"},
                       {"fields", "kind,nextPageToken,prefixes,items(name,size)"}};
    if (request.subfolders) query.emplace_back("delimiter", "/");
    if (!request.after.empty()) query.emplace_back("startOffset", request.after);
    if (!request.token.empty()) query.emplace_back("pageToken", request.token);
    TRY_ASSIGN(const http::Response response,
               send({.query = std::move(query), .is_hurried = request.is_hurried}));
    const serde::Json answer = serde::parse_json_or_null(response.body);
    if (serde::text_member(answer, "kind") != "storage#objects")
      return Error(ErrorCode::parse_error, "the store's answer is not the listing that was asked for");
    Page page{.token = serde::text_member(answer, "nextPageToken")};
    page.is_last = page.token.empty();
    const serde::Json* entries = serde::find_member(answer, request.subfolders ? "prefixes" : "items");
    if (entries == nullptr) return page;
    for (const serde::Json& entry : *entries) {
      page.objects.push_back(
          {entry.is_string() ? entry.get<std::string>() : serde::text_member(entry, "name"),
           parse_integer<uint64_t>(serde::text_member(entry, "size")).value_or(0)});
    }
    return page;
  }

  const s3::Setting bucket_;
  const std::string token_;
  bool aborts_work_ = true;
};

/// `own_url` is the address that the process has chosen.
Result<std::optional<OAuthGrant>> grant_for(const Address& address, const s3::Endpoint& endpoint,
                                            const std::string& own_url) {
  if (!address.credentials.value.empty()) {
    Result<OAuthGrant> grant =
        grant_of_json(address.credentials.value,
                      address.is_from_operator ? Author::operator_of_process : Author::user_of_connector);
    if (!grant) return connect::wrong_setting(address.credentials.key, grant.error().message);
    return std::optional(std::move(*grant));
  }
  const bool is_own_host = address.url.value.empty() || address.url.value == own_url;
  const bool is_trusted =
      address.is_from_operator || (is_own_host && !s3::proxy_could_read(endpoint, address.link.http));
  const bool has_tls = endpoint.scheme == "https";
  if (!address.token.empty() || (!is_trusted && !has_tls)) return std::optional<OAuthGrant>();
  if (is_trusted) return default_grant(!has_tls);
  return connect::wrong_setting(address.credentials.key,
                                fmt::format("a value is required. The worker's own login applies only if {} "
                                            "is not set, and no proxy could read it",
                                            address.url.key));
}

}  // namespace

Result<std::unique_ptr<s3::CloudStore>> open_bucket(const Address& address,
                                                    connect::RequestContext& context) {
  if (!RE2::FullMatch(address.bucket.value, "[A-Za-z0-9][A-Za-z0-9._-]{0,254}"))
    return connect::wrong_setting(address.bucket.key,
                                  "this is not the name of a bucket, which has no scheme and no slash");
  std::string own_url = io::environment_text("STORAGE_EMULATOR_HOST");
  if (!own_url.contains("://"))
    own_url = own_url.empty() ? std::string(kGoogleStorageUrl) : "http://" + own_url;
  TRY_ASSIGN(s3::Endpoint endpoint,
             s3::parse_endpoint({address.url.key, address.url.value.empty() ? own_url : address.url.value}));
  TRY_ASSIGN(std::optional<OAuthGrant> grant, grant_for(address, endpoint, own_url));
  return {std::make_unique<GoogleBucket>(address, std::move(endpoint), std::move(grant), context)};
}

}  // namespace millrace::connectors::gcs
