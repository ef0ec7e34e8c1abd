#include "platform/connectors/s3/bucket.h"

#include <re2/re2.h>

#include "base/strings/text.h"
#include "io/posix_host.h"
#include "platform/connectors/transport/http_target.h"
#include "security/crypto.h"

namespace millrace::connectors::s3 {
namespace {

using connect::wrong_setting;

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
  } else {
    TRY_ASSIGN(endpoint, parse_endpoint({address.url.key, url}));
    endpoint.region = address.region.value;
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
                      .credentials = {.key = key, .region = address.region.value, .proxy = address.proxy}};
  config.link.http.tls = address.tls;
  config.link.http.proxy = address.proxy;
  const std::string own_url = worker_endpoint_url("S3");
  const std::string url = address.url.value.empty() ? own_url : address.url.value;
  TRY_ASSIGN(config.endpoint, endpoint_of(address, url));
  if (!key.id.empty() && !key.secret.empty()) return config;
  if (!key.id.empty() || !key.secret.empty())
    return wrong_setting(key.id.empty() ? address.key_id.key : address.secret.key, "a value is required");
  if (address.is_from_operator) return config;
  // Outside AWS, BUCKET.HOST is a host that the settings have chosen.
  if (!url.empty() && (url != own_url || !address.path_style))
    return wrong_setting(address.key_id.key,
                         fmt::format("a value is required. The worker's credentials apply only if {} is not "
                                     "set or equals its AWS_ENDPOINT_URL",
                                     address.url.key));
  if (proxy_could_read(config.endpoint, config.link.http))
    return wrong_setting(
        address.key_id.key,
        "a value is required. The proxy could read the worker's credentials, unless the store has "
        "https and the connector has no ssl.* keys");
  return config;
}

Result<BucketConfig> BucketConfig::of(const service::Options& options, connect::Context& context) {
  const auto setting = [&](std::string_view key) { return Setting{key, options.text(key)}; };
  TRY_ASSIGN(const http::Proxy proxy,
             connect::proxy_of(options, {"s3.proxy.url", "", "s3.proxy.user", "s3.proxy.password"}));
  TRY_ASSIGN(const security::TlsConfig tls, tls_of(options, "s3.", context));
  TRY_ASSIGN(BucketConfig config, at({setting("store.url"), setting("s3.region"), setting("s3.bucket.name"),
                                      setting("aws.access.key.id"), setting("aws.secret.access.key"),
                                      options.text("aws.session.token"),
                                      options.flag("s3.path.style.access.enabled"), proxy, tls}));
  TRY(choose_provider(options, config.credentials));
  config.link.retries = options.number("s3.part.retries");
  config.link.backoff_ms = options.number("s3.retry.backoff.ms");

  if (const std::string text = options.text("s3.sse.customer.key"); !text.empty()) {
    const std::optional<Bytes> key = security::from_base64(text);
    if (!key || key->size() != 32) return wrong_setting("s3.sse.customer.key", "expected 32 bytes in base64");
    const std::string prefix = "x-amz-server-side-encryption-customer-";
    config.part_headers = {
        {prefix + "algorithm", "AES256"}, {prefix + "key", text}, {prefix + "key-md5", Bucket::md5_of(*key)}};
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
    : CloudStore(config.endpoint, config.link, std::nullopt, context),
      config_(std::move(config)),
      credentials_(config_.credentials) {}

Status Bucket::address(const Call& call, http::ClientRequest& request) {
  // The one checksum that all stores verify.
  if (std::string md5 = request.body.empty() ? "" : md5_of(as_bytes(request.body)); !md5.empty())
    request.headers.emplace_back("content-md5", std::move(md5));
  if (!call.query.empty()) request.content_type = "application/xml";
  std::unique_lock lock(credentials_mutex_);
  TRY_ASSIGN(const AccessKey key, credentials_.key(caller_in(context_)));
  lock.unlock();
  sign(request, endpoint_, call.object, call.query, key, context_.wall_ms());
  return {};
}

Status Bucket::judge(const Call& call, const http::Response& response) const {
  if (call.method == "DELETE" && !call.query.empty() && response.status == 404)
    return {};  // the upload has gone already
  const bool is_completion = call.method == "POST" && http::find_field(call.query, "uploadId");
  return status_of(response, call.method, config_.name_key,
                   is_completion ? "<CompleteMultipartUploadResult" : "");
}

bool Bucket::renews_login(const http::Response& response) {
  // AWS answers 400 for an expired token. A missing right is no reason for a new key.
  const bool is_refused = response.status == 401 ||
                          ((response.status == 400 || response.status == 403) &&
                           RE2::PartialMatch(element_of(response.body, "Code"), "Token|InvalidAccessKeyId"));
  if (!is_refused) return false;
  const std::scoped_lock lock(credentials_mutex_);
  credentials_.forget();
  return true;
}

Result<CloudStore::Page> Bucket::list_page(const PageRequest& request) {
  http::Fields query{{"list-type", "2"}};
  if (!request.prefix.empty()) query.emplace_back("prefix", request.prefix);
  if (request.wants_one) query.emplace_back("max-keys", "1");
  if (request.subfolders) query.emplace_back("delimiter", "/");
  if (!request.after.empty()) query.emplace_back("start-after", request.after);
  if (!request.token.empty()) query.emplace_back("continuation-token", request.token);
  TRY_ASSIGN(const http::Response response,
             send({.query = std::move(query), .is_hurried = request.is_hurried}));
  const std::string truncated = element_of(response.body, "IsTruncated");
  if (truncated.empty() && !request.wants_one)
    return Error(ErrorCode::parse_error, "the store's answer is not the listing that was asked for");
  Page page{.is_last = truncated != "true", .token = element_of(response.body, "NextContinuationToken")};
  for (std::string_view xml = response.body; !xml.empty();) {
    const std::string_view object = take_element(xml, request.subfolders ? "CommonPrefixes" : "Contents");
    if (std::string key = element_of(object, request.subfolders ? "Prefix" : "Key"); !key.empty())
      page.objects.push_back(
          {std::move(key), parse_integer<uint64_t>(element_of(object, "Size")).value_or(0)});
  }
  return page;
}

Status Bucket::add_part(Upload& upload, std::string bytes) {
  if (upload.id.empty()) {
    TRY_ASSIGN(const http::Response begun,
               send({"POST", upload.object, {{"uploads", ""}}, "", config_.object_headers}));
    upload.id = element_of(begun.body, "UploadId");
    if (upload.id.empty()) return Error(ErrorCode::parse_error, "the store's answer has no UploadId");
  }
  const http::Fields query{{"partNumber", std::to_string(upload.etags.size() + 1)}, {"uploadId", upload.id}};
  TRY_ASSIGN(const http::Response stored,
             send({"PUT", upload.object, query, std::move(bytes), config_.part_headers}));
  upload.etags.emplace_back(http::find_field(stored.headers, "etag").value_or(""));
  return {};
}

Status Bucket::complete(Upload& upload, std::string rest) {
  if (upload.id.empty()) {
    TRY(send({"PUT", upload.object, {}, std::move(rest), config_.object_headers}));
    return {};
  }
  if (!rest.empty()) TRY(add_part(upload, std::move(rest)));
  std::string xml = "<CompleteMultipartUpload xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">";
  for (size_t i = 0; i < upload.etags.size(); ++i)
    xml += fmt::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag></Part>", i + 1, upload.etags[i]);
  TRY(send({"POST",
            upload.object,
            {{"uploadId", upload.id}},
            xml + "</CompleteMultipartUpload>",
            config_.part_headers}));
  upload.id.clear();
  return {};
}

Status Bucket::tag(const std::string& object, const http::Fields& tags) {
  std::string xml = "<Tagging><TagSet>";
  for (const auto& [key, value] : tags)
    xml += fmt::format("<Tag><Key>{}</Key><Value>{}</Value></Tag>", key, value);
  TRY(send({"PUT", object, {{"tagging", ""}}, xml + "</TagSet></Tagging>"}));
  return {};
}

void Bucket::abort(const Upload& upload) {
  if (upload.id.empty() || !aborts_work_) return;
  const Result<http::Response> aborted = send(
      {.method = "DELETE", .object = upload.object, .query = {{"uploadId", upload.id}}, .is_hurried = true});
  aborts_work_ = aborted.ok() || !connect::is_transient(aborted.error());
}

void Bucket::abort_others(const std::string& object) {
  // MinIO finds uploads by their full name, but not by a folder. No other object's name begins with this one.
  const Result<http::Response> listing = send({.query = {{"uploads", ""}, {"prefix", object}}});
  if (!listing) return;
  for (std::string_view xml = listing->body; !xml.empty();)
    abort({object, element_of(take_element(xml, "Upload"), "UploadId")});
}

}  // namespace millrace::connectors::s3
