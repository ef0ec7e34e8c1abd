#include "platform/connectors/s3/bucket.h"

#include <openssl/evp.h>
#include <re2/re2.h>

#include "base/strings/text.h"
#include "io/posix_host.h"
#include "platform/connectors/s3/xml.h"
#include "platform/connectors/transport/http_target.h"
#include "security/crypto.h"

namespace millrace::connectors::s3 {
namespace {

using connect::wrong_setting;

constexpr int64_t kRequestTimeoutMs = 300'000;
constexpr int64_t kShortTimeoutMs = 3'000;

/// In base64. Empty if OpenSSL has MD5 disabled.
std::string md5_of(ByteView bytes) {
  uint8_t digest[16];
  const bool made = EVP_Digest(bytes.data(), bytes.size(), digest, nullptr, EVP_md5(), nullptr) == 1;
  return made ? security::to_base64(digest) : "";
}

/// `expected` is text that the body of a success contains.
Status status_of(const http::Response& response, std::string_view method, std::string_view name_key,
                 std::string_view expected = "") {
  // CompleteMultipartUpload sends the status 200 before it knows the outcome, and may then fail or break off.
  const bool failed_late = method != "GET" && response.status == 200 &&
                           (response.body.contains("<Error>") || !response.body.contains(expected));
  if (response.status / 100 == 2 && !failed_late) return {};
  const std::string code = element_of(response.body, "Code");
  std::string message = fmt::format("HTTP {} {}: {}", response.status, bounded_text(code),
                                    bounded_text(element_of(response.body, "Message")));
  if (const auto region = http::find_field(response.headers, "x-amz-bucket-region");
      region && response.status != 403)
    message += fmt::format(" (the bucket's region is {})", bounded_text(*region));
  // NoSuchUpload may answer the repetition of a completion that has succeeded. The next task writes the object again.
  if (failed_late || is_transient_status(response.status) || response.status == 409 ||
      RE2::FullMatch(code, "NoSuchUpload|RequestTimeout|BadDigest|RequestTimeTooSkewed|SlowDown|.*Throttl.*"))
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
        "this is not the name of a bucket, which has no scheme and no slash; folders belong in topics.dir");
  if (url.empty() ? !is_aws_region(endpoint.region) : !RE2::FullMatch(endpoint.region, "[A-Za-z0-9_-]+"))
    return wrong_setting(address.region.key, "this is not the name of a region, such as eu-west-1");
  if (url.empty()) {
    endpoint.host = aws_host("s3", endpoint.region);
  } else if (!RE2::FullMatch(url, R"((https?)://([\w.:\[\]-]+)((?:/[\w.~-]+)*)/?)", &endpoint.scheme,
                             &endpoint.host, &endpoint.path)) {
    return wrong_setting(address.url.key, "expected http://HOST:PORT or https://HOST:PORT, without a login");
  }
  // Amazon's certificates match only one label before the endpoint.
  if (address.path_style || (url.empty() && bucket.contains('.'))) {
    endpoint.path += "/" + bucket;
  } else {
    endpoint.host = bucket + "." + endpoint.host;
  }
  return endpoint;
}

Status choose_provider(const service::Options& options, CredentialsConfig& config) {
  using enum CredentialsConfig::Source;
  // The classes of both of Java's SDKs begin with these words.
  constexpr std::pair<std::string_view, CredentialsConfig::Source> kProviders[] = {
      {"Default", any},
      {"AwsAssumeRole", any},
      {"EnvironmentVariable", environment},
      {"WebIdentityToken", web_identity},
      {"Profile", profile},
      {"Container", container},
      {"EC2Container", any},
      {"InstanceProfile", instance}};
  const std::string prefix = "s3.credentials.provider.", given = options.text(prefix + "class");
  const std::string name = given.empty() ? "Default" : given.substr(given.rfind('.') + 1);
  const auto* provider =
      std::ranges::find_if(kProviders, [&](const auto& known) { return name.starts_with(known.first); });
  if (provider == std::end(kProviders))
    return wrong_setting(
        prefix + "class",
        "custom Java classes are not supported; leave the key out to search as AWS's default chain does");
  config.source = provider->second;
  if (name.starts_with("EC2Container")) {
    const bool is_container = !(io::environment_text("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") +
                                io::environment_text("AWS_CONTAINER_CREDENTIALS_FULL_URI"))
                                   .empty();
    config.source = is_container ? container : instance;
  }
  config.role = {options.text(prefix + "sts.role.arn"), options.text(prefix + "sts.role.session.name"),
                 options.text(prefix + "sts.role.external.id")};
  if (name.starts_with("AwsAssumeRole") == config.role.arn.empty())
    return wrong_setting(
        prefix + "sts.role.arn",
        "set both this key and s3.credentials.provider.class=AwsAssumeRoleCredentialsProvider, or neither");
  if (const std::string region = options.text(prefix + "sts.region"); !region.empty()) config.region = region;
  return {};
}

}  // namespace

Result<BucketConfig> BucketConfig::at(const Address& address) {
  const AccessKey key{address.key_id.value, address.secret.value, address.session_token};
  BucketConfig config{.name_key = address.bucket.key,
                      .credentials = {.key = key, .region = address.region.value, .proxy = address.proxy},
                      .grant = address.grant,
                      .http = {.tls = address.tls, .timeout_ms = kRequestTimeoutMs, .proxy = address.proxy}};
  const std::string own_url = worker_endpoint_url("S3");
  const std::string url = address.url.value.empty() ? own_url : address.url.value;
  TRY_ASSIGN(config.endpoint, endpoint_of(address, url));
  if (address.grant || (!key.id.empty() && !key.secret.empty())) return config;
  if (!key.id.empty() || !key.secret.empty())
    return wrong_setting(key.id.empty() ? address.key_id.key : address.secret.key, "a value is required");
  if (address.is_from_operator) return config;
  // Outside AWS, BUCKET.HOST is a host that the settings have chosen.
  if (!url.empty() && (url != own_url || !address.path_style))
    return wrong_setting(address.key_id.key,
                         fmt::format("a value is required. The worker's credentials apply only if {} is not "
                                     "set or equals its AWS_ENDPOINT_URL",
                                     address.url.key));
  if (proxy_could_read(config.endpoint, config.http))
    return wrong_setting(
        address.key_id.key,
        "a value is required. The proxy could read the worker's credentials, unless the store has "
        "https and the connector has no ssl.* keys");
  return config;
}

Result<BucketConfig> BucketConfig::of(const service::Options& options, connect::Context& context) {
  const auto setting = [&](std::string_view key) { return Address::Setting{key, options.text(key)}; };
  TRY_ASSIGN(const http::Proxy proxy,
             connect::proxy_of(options, {"s3.proxy.url", "", "s3.proxy.user", "s3.proxy.password"}));
  TRY_ASSIGN(const security::TlsConfig tls, tls_of(options, "s3.", context));
  TRY_ASSIGN(BucketConfig config, at({setting("store.url"), setting("s3.region"), setting("s3.bucket.name"),
                                      setting("aws.access.key.id"), setting("aws.secret.access.key"),
                                      options.text("aws.session.token"),
                                      options.flag("s3.path.style.access.enabled"), proxy, tls}));
  TRY(choose_provider(options, config.credentials));
  config.retries = options.number("s3.part.retries");
  config.backoff_ms = options.number("s3.retry.backoff.ms");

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

Bucket::Bucket(BucketConfig config, connect::RequestContext& context)
    : config_(std::move(config)),
      context_(context),
      credentials_(config_.credentials, context),
      client_(config_.http),
      short_timeout_client_(
          {.tls = config_.http.tls, .timeout_ms = kShortTimeoutMs, .proxy = config_.http.proxy}) {
  if (config_.grant) tokens_.emplace(*config_.grant, context);
}

Result<http::Response> Bucket::send_as_user(const http::Client& client, http::ClientRequest& request,
                                            std::string_view object, const http::Fields& query) {
  const http::Fields headers = request.headers;
  for (bool is_first = true;; is_first = false) {
    if (std::unique_lock lock(login_mutex_); tokens_) {
      TRY_ASSIGN(const std::string token, tokens_->token(client));
      request.url = url_of(config_.endpoint, object, query);
      request.headers.emplace_back("authorization", "Bearer " + token);
    } else {
      TRY_ASSIGN(const AccessKey key, credentials_.key());
      lock.unlock();
      sign(request, config_.endpoint, object, query, key, context_.wall_ms());
    }
    Result<http::Response> response = client.send(request);
    request.headers = headers;
    if (!response) return transport_error(response.error(), config_.endpoint.host);
    // AWS answers 400 for an expired token. A missing right is no reason for a new key.
    const bool is_refused =
        response->status == 401 ||
        ((response->status == 400 || response->status == 403) &&
         RE2::PartialMatch(element_of(response->body, "Code"), "Token|InvalidAccessKeyId"));
    if (!is_first || !is_refused) return response;
    const std::lock_guard lock(login_mutex_);
    tokens_ ? tokens_->forget() : credentials_.forget();
  }
}

Result<http::Response> Bucket::send(std::string_view method, std::string_view object,
                                    const http::Fields& query, std::string body, http::Fields headers) {
  // The one checksum that all stores verify.
  if (std::string md5 = body.empty() ? "" : md5_of(as_bytes(body)); !md5.empty())
    headers.emplace_back("content-md5", std::move(md5));
  http::ClientRequest request{.method = std::string(method),
                              .body = std::move(body),
                              .headers = std::move(headers),
                              .cancelled = &context_.stopping()};
  request.content_type = query.empty() ? "application/octet-stream" : "application/xml";
  const bool is_completion = method == "POST" && http::find_field(query, "uploadId");
  const std::string_view expected = is_completion ? "<CompleteMultipartUploadResult" : "";
  for (int64_t attempt = 0;; ++attempt) {
    Result<http::Response> response = send_as_user(client_, request, object, query);
    const Status status =
        response ? status_of(*response, method, config_.name_key, expected) : Status(response.error());
    if (status) return response;
    Error error = status.error();
    error.message +=
        fmt::format(" ({} {}{}/{})", method, config_.endpoint.host, config_.endpoint.path, object);
    if (!connect::is_transient(error) || attempt >= config_.retries || context_.stopping()) return error;
    context_.wait_to_retry("waiting for the store: " + error.message,
                           backoff_ms(config_.backoff_ms, attempt));
  }
}

Status Bucket::probe() {
  http::ClientRequest request;
  TRY_ASSIGN(const http::Response response,
             send_as_user(short_timeout_client_, request, "", {{"list-type", "2"}, {"max-keys", "1"}}));
  const Status status = status_of(response, request.method, config_.name_key);
  // A user who may only write cannot list.
  return status.code() == ErrorCode::permission_denied ? Status() : status;
}

// A store may end its scan early, for example among delete markers, and return only a token.
Result<http::Response> Bucket::first_filled_page(const http::Fields& query) {
  for (std::string token; !context_.stopping();) {
    http::Fields continued = query;
    if (!token.empty()) continued.emplace_back("continuation-token", token);
    TRY_ASSIGN(http::Response page, send("GET", "", continued));
    if (element_of(page.body, "IsTruncated") != "true" || page.body.contains("<Contents>") ||
        page.body.contains("<CommonPrefixes>"))
      return page;
    const std::string before = std::exchange(token, element_of(page.body, "NextContinuationToken"));
    if (token.empty() || token == before)
      return Error(ErrorCode::parse_error, "the store's listing does not continue");
  }
  return connect::unavailable("stopped during a listing");
}

Result<bool> Bucket::exists(const std::string& object) {
  // A listing needs no key for an encrypted object, and is allowed to more logins than reading is.
  const Result<http::Response> listing =
      first_filled_page({{"list-type", "2"}, {"max-keys", "1"}, {"prefix", object}});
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

Result<io::ObjectListing> Bucket::list(const std::string& folder, const std::string& after, bool subfolders) {
  http::Fields query{{"list-type", "2"}, {"prefix", folder}};
  if (subfolders) query.emplace_back("delimiter", "/");
  if (!after.empty()) query.emplace_back("start-after", after);
  TRY_ASSIGN(const http::Response response, first_filled_page(query));
  const auto wrong = [] {
    return Error(ErrorCode::parse_error, "the store's answer is not the listing that was asked for");
  };
  const std::string truncated = element_of(response.body, "IsTruncated");
  if (truncated.empty()) return wrong();
  io::ObjectListing listing;
  for (std::string_view xml = response.body; !xml.empty();) {
    const std::string_view object = take_element(xml, subfolders ? "CommonPrefixes" : "Contents");
    const std::string key = element_of(object, subfolders ? "Prefix" : "Key");
    if (!key.starts_with(folder) || key <= after) continue;
    listing.objects.push_back({key, parse_integer<uint64_t>(element_of(object, "Size")).value_or(0)});
    if (truncated == "true") listing.next = std::max(listing.next, key);
  }
  if (truncated == "true" && listing.next.empty()) return wrong();
  return listing;
}

void Bucket::abort(const Upload& upload) {
  if (upload.id.empty() || !aborts_work_) return;
  http::ClientRequest request{.method = "DELETE"};
  aborts_work_ = send_as_user(short_timeout_client_, request, upload.object, {{"uploadId", upload.id}}).ok();
}

void Bucket::abort_others(const std::string& object) {
  // MinIO finds uploads by their full name, but not by a folder. No other object's name begins with this one.
  const Result<http::Response> listing = send("GET", "", {{"uploads", ""}, {"prefix", object}});
  if (!listing) return;
  for (std::string_view xml = listing->body; !xml.empty();)
    abort({object, element_of(take_element(xml, "Upload"), "UploadId")});
}

}  // namespace millrace::connectors::s3
