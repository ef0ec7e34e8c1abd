#include "platform/connectors/s3/bucket.h"

#include <openssl/evp.h>
#include <re2/re2.h>

#include "base/text.h"
#include "platform/connectors/http_target.h"
#include "security/crypto.h"

namespace millrace::connectors::s3 {
namespace {

using connect::wrong_setting;

constexpr int64_t kRequestTimeoutMs = 300'000;
constexpr int64_t kImpatientTimeoutMs = 3'000;

std::string variable(const char* name) {
  const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing sets a variable
  return value != nullptr ? value : "";
}

/// In base64. Empty if OpenSSL has MD5 disabled.
std::string md5_of(ByteView bytes) {
  uint8_t digest[16];
  const bool made = EVP_Digest(bytes.data(), bytes.size(), digest, nullptr, EVP_md5(), nullptr) == 1;
  return made ? security::to_base64(digest) : "";
}

/// The content of the next element of this name, still escaped. Removes all up to its end from `xml`.
std::string_view take_element(std::string_view& xml, std::string_view name) {
  const size_t start = xml.find(fmt::format("<{}>", name));
  const size_t end = xml.find(fmt::format("</{}>", name), start);
  const std::string_view all = std::exchange(xml, end == std::string_view::npos ? "" : xml.substr(end));
  return xml.empty() ? "" : all.substr(0, end).substr(start + name.size() + 2);
}

std::string element_of(std::string_view xml, std::string_view name) {
  return std::string(take_element(xml, name));
}

Status status_of(const http::Response& response, std::string_view method, std::string_view name_key) {
  // CompleteMultipartUpload can fail after it has sent the status 200.
  const bool failed_late =
      method != "GET" && response.status == 200 && response.body.find("<Error>") != std::string::npos;
  if (response.status / 100 == 2 && !failed_late) return {};
  const std::string code = element_of(response.body, "Code");
  std::string message = fmt::format("HTTP {} {}: {}", response.status, bounded_text(code),
                                    bounded_text(element_of(response.body, "Message")));
  if (const auto region = http::find_field(response.headers, "x-amz-bucket-region");
      region && response.status != 403)
    message += fmt::format(" (the bucket's s3.region is {})", bounded_text(*region));
  // NoSuchUpload may answer the repetition of a completion that has succeeded. The next task writes the object again.
  if (failed_late || status_may_pass(response.status) || response.status == 409 || code == "NoSuchUpload" ||
      code == "RequestTimeout" || code == "BadDigest")
    return connect::unavailable(std::move(message));
  if (code == "NoSuchBucket") return wrong_setting(name_key, message);
  if (code == "NoSuchKey") return Error(ErrorCode::not_found, std::move(message));
  // Garage has this code for wrong credentials, too.
  const bool lacks_right =
      code == "AccessDenied" && !RE2::PartialMatch(message, "No such key|Invalid signature");
  return Error(lacks_right ? ErrorCode::permission_denied : ErrorCode::invalid_request, std::move(message));
}

Result<Endpoint> endpoint_of(const Address& address, const std::string& url) {
  Endpoint endpoint{.scheme = "https", .region = address.region.value};
  const std::string& bucket = address.bucket.value;
  // Both can become part of a host name, so they must not be able to change the domain.
  if (!RE2::FullMatch(bucket, "[A-Za-z0-9][A-Za-z0-9._-]{0,254}"))
    return wrong_setting(
        address.bucket.key,
        "this is not the name of a bucket, which has no scheme and no slash; folders belong into topics.dir");
  if (!RE2::FullMatch(endpoint.region, url.empty() ? "[a-z]+(-[a-z]+)+-[0-9]+" : "[A-Za-z0-9_-]+"))
    return wrong_setting(address.region.key, "this is not the name of a region, such as eu-west-1");
  if (url.empty()) {
    endpoint.host = fmt::format("s3.{}.amazonaws.com{}", endpoint.region,
                                endpoint.region.starts_with("cn-") ? ".cn" : "");
  } else if (!RE2::FullMatch(url, R"((https?)://([\w.:\[\]-]+)((?:/[\w.~-]+)*)/?)", &endpoint.scheme,
                             &endpoint.host, &endpoint.path)) {
    return wrong_setting(address.url.key, "expected http://HOST:PORT or https://HOST:PORT, without a login");
  }
  if (address.path_style) {
    endpoint.path += "/" + bucket;
  } else {
    endpoint.host = bucket + "." + endpoint.host;
  }
  return endpoint;
}

}  // namespace

AccessKey worker_access_key() {
  return {variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY"), variable("AWS_SESSION_TOKEN")};
}

Result<BucketConfig> BucketConfig::at(const Address& address) {
  BucketConfig config{.name_key = address.bucket.key,
                      .key = {address.key_id.value, address.secret.value, address.session_token},
                      .http = {.timeout_ms = kRequestTimeoutMs}};
  const std::string own_url = variable("AWS_ENDPOINT_URL");
  const std::string url = address.url.value.empty() ? own_url : address.url.value;
  TRY_ASSIGN(config.endpoint, endpoint_of(address, url));
  // Outside AWS, BUCKET.HOST is a host that the settings have chosen.
  const bool own_host = url.empty() || (url == own_url && address.path_style);
  if (config.key.id.empty() && config.key.secret.empty() && own_host) config.key = worker_access_key();
  if (config.key.id.empty() || config.key.secret.empty()) {
    return wrong_setting(
        config.key.id.empty() ? address.key_id.key : address.secret.key,
        fmt::format(
            "a value is required. The worker's AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY apply only "
            "if {} is not set or equals its AWS_ENDPOINT_URL",
            address.url.key));
  }
  return config;
}

Result<BucketConfig> BucketConfig::of(const service::Options& options, connect::Context& context) {
  const auto setting = [&](std::string_view key) { return Address::Setting{key, options.text(key)}; };
  TRY_ASSIGN(BucketConfig config,
             at({setting("store.url"), setting("s3.region"), setting("s3.bucket.name"),
                 setting("aws.access.key.id"), setting("aws.secret.access.key"),
                 options.text("aws.session.token"), options.flag("s3.path.style.access.enabled")}));
  config.retries = options.number("s3.part.retries");
  config.backoff_ms = options.number("s3.retry.backoff.ms");
  TRY_ASSIGN(config.http.tls, tls_of(options, "s3.", context));

  if (const std::string text = options.text("s3.sse.customer.key"); !text.empty()) {
    const std::optional<Bytes> key = security::from_base64(text);
    if (!key || key->size() != 32) return wrong_setting("s3.sse.customer.key", "expected 32 bytes in base64");
    const std::string prefix = "x-amz-server-side-encryption-customer-";
    config.part_headers = {
        {prefix + "algorithm", "AES256"}, {prefix + "key", text}, {prefix + "key-md5", md5_of(*key)}};
  }
  config.object_headers = config.part_headers;
  const auto add_header = [&](const char* name, std::string_view key) {
    if (!options.text(key).empty()) config.object_headers.emplace_back(name, options.text(key));
  };
  add_header("x-amz-acl", "s3.acl.canned");
  if (config.part_headers.empty()) add_header("x-amz-server-side-encryption", "s3.ssea.name");
  if (!options.text("s3.sse.kms.key.id").empty() && !options.text("s3.ssea.name").starts_with("aws:kms"))
    return wrong_setting("s3.sse.kms.key.id", "this needs s3.ssea.name=aws:kms");
  add_header("x-amz-server-side-encryption-aws-kms-key-id", "s3.sse.kms.key.id");
  return config;
}

Bucket::Bucket(BucketConfig config, connect::Context& context)
    : config_(std::move(config)),
      context_(context),
      client_(config_.http),
      impatient_client_({.tls = config_.http.tls, .timeout_ms = kImpatientTimeoutMs}) {}

Result<http::Response> Bucket::send(std::string_view method, std::string_view object,
                                    const http::Fields& query, std::string body, http::Fields headers) {
  // The one checksum that all stores verify.
  if (std::string md5 = body.empty() ? "" : md5_of(as_bytes(body)); !md5.empty())
    headers.emplace_back("content-md5", std::move(md5));
  http::ClientRequest request{
      .method = std::string(method), .body = std::move(body), .cancelled = &context_.stopping()};
  request.content_type = query.empty() ? "application/octet-stream" : "application/xml";
  for (int64_t attempt = 0;; ++attempt) {
    request.headers = headers;
    sign(request, config_.endpoint, object, query, config_.key, context_.wall_ms());
    Result<http::Response> response = client_.send(request);
    const Status status =
        response ? status_of(*response, method, config_.name_key) : Status(transport_error(response.error()));
    if (status) return response;
    Error error = status.error();
    error.message +=
        fmt::format(" ({} {}{}/{})", method, config_.endpoint.host, config_.endpoint.path, object);
    if (!connect::may_pass(error) || attempt >= config_.retries || context_.stopping()) return error;
    context_.wait_to_retry("waiting for the store: " + error.message,
                           backoff_ms(config_.backoff_ms, attempt));
  }
}

Status Bucket::probe() {
  http::ClientRequest request;
  sign(request, config_.endpoint, "", {{"list-type", "2"}, {"max-keys", "1"}}, config_.key,
       context_.wall_ms());
  const Result<http::Response> response = impatient_client_.send(request);
  if (!response) return transport_error(response.error(), config_.endpoint.host);
  const Status status = status_of(*response, request.method, config_.name_key);
  // A user who may only write cannot list.
  return status.code() == ErrorCode::permission_denied ? Status() : status;
}

Result<bool> Bucket::exists(const std::string& object) {
  // A listing needs no key for an encrypted object, and is allowed to more logins than reading is.
  const Result<http::Response> listing =
      send("GET", "", {{"list-type", "2"}, {"max-keys", "1"}, {"prefix", object}});
  if (listing.code() == ErrorCode::permission_denied) return false;
  TRY(listing);
  return !element_of(listing->body, "Key").empty();  // no other object's name begins with this one
}

Status Bucket::add_part(Upload& upload, std::string bytes) {
  if (upload.id.empty()) {
    TRY_ASSIGN(const http::Response begun,
               send("POST", upload.object, {{"uploads", ""}}, "", config_.object_headers));
    upload.id = element_of(begun.body, "UploadId");
    if (upload.id.empty()) return Error(ErrorCode::parse_error, "the store's answer has no UploadId");
  }
  const http::Fields query{{"partNumber", std::to_string(upload.etags.size() + 1)}, {"uploadId", upload.id}};
  TRY_ASSIGN(const http::Response stored,
             send("PUT", upload.object, query, std::move(bytes), config_.part_headers));
  upload.etags.emplace_back(http::find_field(stored.headers, "etag").value_or(""));
  return {};
}

Status Bucket::complete(Upload& upload, std::string rest) {
  if (upload.id.empty()) {
    TRY(send("PUT", upload.object, {}, std::move(rest), config_.object_headers));
    return {};
  }
  if (!rest.empty()) TRY(add_part(upload, std::move(rest)));
  std::string xml = "<CompleteMultipartUpload xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">";
  for (size_t i = 0; i < upload.etags.size(); ++i)
    xml += fmt::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag></Part>", i + 1, upload.etags[i]);
  TRY(send("POST", upload.object, {{"uploadId", upload.id}}, xml + "</CompleteMultipartUpload>",
           config_.part_headers));
  upload.id.clear();
  return {};
}

Status Bucket::tag(const std::string& object, const http::Fields& tags) {
  std::string xml = "<Tagging><TagSet>";
  for (const auto& [key, value] : tags)
    xml += fmt::format("<Tag><Key>{}</Key><Value>{}</Value></Tag>", key, value);
  TRY(send("PUT", object, {{"tagging", ""}}, xml + "</TagSet></Tagging>"));
  return {};
}

Result<std::string> Bucket::read(const std::string& object, uint64_t position, uint64_t size) {
  http::Fields headers = config_.part_headers;
  if (size > 0) headers.emplace_back("range", fmt::format("bytes={}-{}", position, position + size - 1));
  TRY_ASSIGN(http::Response response, send("GET", object, {}, "", std::move(headers)));
  if (size == 0 || response.status == 206) return std::move(response.body);
  return response.body.substr(std::min<size_t>(position, response.body.size()), size);
}

Status Bucket::remove(const std::string& object) {
  TRY(send("DELETE", object, {}));
  return {};
}

void Bucket::abort(const Upload& upload) {
  if (upload.id.empty() || !aborts_work_) return;
  http::ClientRequest request{.method = "DELETE"};
  sign(request, config_.endpoint, upload.object, {{"uploadId", upload.id}}, config_.key, context_.wall_ms());
  aborts_work_ = impatient_client_.send(request).ok();
}

void Bucket::abort_others(const std::string& object) {
  // MinIO finds uploads by their full name, but not by a folder. No other object's name begins with this one.
  const Result<http::Response> listing = send("GET", "", {{"uploads", ""}, {"prefix", object}});
  if (!listing) return;
  for (std::string_view xml = listing->body; !xml.empty();)
    abort({object, element_of(take_element(xml, "Upload"), "UploadId")});
}

}  // namespace millrace::connectors::s3
