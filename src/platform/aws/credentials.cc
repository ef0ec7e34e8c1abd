#include "platform/aws/credentials.h"

#include <re2/re2.h>

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "io/local_file.h"
#include "io/posix_host.h"
#include "platform/aws/xml.h"
#include "platform/http/transient.h"
#include "platform/serde/json/document.h"
#include "platform/serde/time/iso_time.h"

namespace millrace::aws {
namespace {

/// A key is renewed this long before it expires. One without an expiry is read again this often, since its file can change.
constexpr int64_t kRenewalMs = 300'000;
constexpr int64_t kRenewalRetryMs = 10'000;
constexpr int kProfileChainMax = 8;

/// Has no id if the source is not configured on this machine.
struct ExpiringKey {
  AccessKey key{};
  int64_t expires_ms = INT64_MAX;
};

using Profile = std::map<std::string, std::string>;

Error unavailable(std::string why) {
  return Error(ErrorCode::closed, std::move(why));
}

Result<std::string> read_token_file(const std::string& path) {
  const Result<std::string> text = io::read_local_file(path);
  if (!text) return unavailable("the file with the token cannot be read: " + text.error().message);
  return std::string(trim(*text));
}

std::string variable_or(const char* name, std::string otherwise) {
  std::string value = io::environment_text(name);
  return value.empty() ? otherwise : value;
}

/// Adds the entries of one section of an INI file. A file that cannot be read has none: a service is often denied its home.
void read_section(const std::string& path, std::initializer_list<std::string> titles, Profile& profile) {
  const Result<std::string> text = io::read_local_file(path);
  if (!text) return;
  bool is_inside = false;
  for (std::string_view rest = *text; !rest.empty();) {
    std::string_view line = trim(take_until(rest, '\n'));
    line = line.substr(0, std::min(line.find(" #"), line.find(" ;")));
    if (take_prefix(line, "[")) {
      is_inside = std::ranges::count(titles, trim(take_until(line, ']'))) > 0;
    } else if (is_inside && line.contains('=')) {
      const std::string name = lower_case(trim(take_until(line, '=')));
      profile[name] = trim(line);
    }
  }
}

/// `member` returns a part of the answer of `server` by its name.
Result<ExpiringKey> key_in_answer(std::string_view server, const char* token_name, const auto& member) {
  const ExpiringKey found{{member("AccessKeyId"), member("SecretAccessKey"), member(token_name)},
                          serde::parse_iso_time(member("Expiration")).value_or(INT64_MAX)};
  if (found.key.id.empty() || found.key.secret.empty())
    return unavailable(fmt::format("the answer of {} has no credentials", server));
  return found;
}

/// One search for credentials. No message quotes a successful answer.
class KeySearch {
 public:
  KeySearch(const CredentialsConfig& config, const Caller& caller) : config_(config), caller_(caller) {}

  Result<ExpiringKey> run() {
    TRY_ASSIGN(ExpiringKey found, config_.key.id.empty() ? of_worker() : ExpiringKey{config_.key});
    if (config_.role.arn.empty()) return found;
    return assume(config_.role, found.key, "");
  }

 private:
  using Source = CredentialsConfig::Source;

  Result<ExpiringKey> of_worker() {
    for (const Source source :
         {Source::environment, Source::web_identity, Source::profile, Source::container, Source::instance}) {
      if (config_.source != Source::any && config_.source != source) continue;
      // An error ends the search, because the next source would be another identity.
      TRY_ASSIGN(ExpiringKey found, from(source));
      if (!found.key.id.empty()) return found;
    }
    return Error(ErrorCode::invalid_config, std::string(kNone));
  }

  Result<ExpiringKey> from(Source source) {
    if (source == Source::profile)
      return from_profile(config_.profile.empty() ? variable_or("AWS_PROFILE", "default") : config_.profile,
                          0);
    if (source == Source::container) return from_container();
    if (source == Source::instance) return from_instance();
    if (source == Source::web_identity) {
      const Role role{io::environment_text("AWS_ROLE_ARN"), io::environment_text("AWS_ROLE_SESSION_NAME")};
      const std::string file = io::environment_text("AWS_WEB_IDENTITY_TOKEN_FILE");
      return role.arn.empty() || file.empty() ? ExpiringKey() : assume(role, {}, file);
    }
    const AccessKey key{variable_or("AWS_ACCESS_KEY_ID", io::environment_text("AWS_ACCESS_KEY")),
                        variable_or("AWS_SECRET_ACCESS_KEY", io::environment_text("AWS_SECRET_KEY")),
                        io::environment_text("AWS_SESSION_TOKEN")};
    return key.secret.empty() ? ExpiringKey() : ExpiringKey{key};
  }

  Result<ExpiringKey> from_profile(const std::string& name, int depth) {
    const std::string folder = io::environment_text("HOME") + "/.aws/";
    Profile profile;
    const std::string title = "profile " + name;
    read_section(variable_or("AWS_CONFIG_FILE", folder + "config"), {title, name == "default" ? name : title},
                 profile);
    read_section(variable_or("AWS_SHARED_CREDENTIALS_FILE", folder + "credentials"), {name}, profile);
    const auto wrong = [&](std::string_view why) {
      return Error(ErrorCode::invalid_config, fmt::format("the worker's AWS profile '{}' {}", name, why));
    };
    if (profile.empty() && name != "default") return wrong("was not found in any readable file");
    ExpiringKey found{
        {profile["aws_access_key_id"], profile["aws_secret_access_key"], profile["aws_session_token"]}};
    const Role role{profile["role_arn"], profile["role_session_name"], profile["external_id"]};
    if (role.arn.empty()) {
      for (const char* key : {"credential_process", "sso_session", "sso_start_url"}) {
        if (found.key.id.empty() && profile.contains(key))
          return wrong(fmt::format("uses {}, which is not supported", key));
      }
      return found;
    }
    if (const std::string file = profile["web_identity_token_file"]; !file.empty())
      return assume(role, {}, file);
    if (const std::string source = profile["credential_source"]; !source.empty()) {
      if (source != "Environment" && source != "EcsContainer" && source != "Ec2InstanceMetadata")
        return wrong("has an unknown credential_source");
      TRY_ASSIGN(found, from(source == "Environment"    ? Source::environment
                             : source == "EcsContainer" ? Source::container
                                                        : Source::instance));
    } else if (const std::string other = profile["source_profile"]; !other.empty() && other != name) {
      if (depth == kProfileChainMax) return wrong("is in a loop of source_profile");
      TRY_ASSIGN(found, from_profile(other, depth + 1));
    }
    if (found.key.id.empty()) return wrong("has no credentials with which to assume its role");
    return assume(role, found.key, "");
  }

  Result<ExpiringKey> from_container() {
    const std::string path = io::environment_text("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    const std::string url = path.empty() ? io::environment_text("AWS_CONTAINER_CREDENTIALS_FULL_URI")
                                         : "http://169.254.170.2" + path;
    if (url.empty()) return ExpiringKey();
    const std::string file = io::environment_text("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    TRY_ASSIGN(const std::string token, file.empty()
                                            ? io::environment_text("AWS_CONTAINER_AUTHORIZATION_TOKEN")
                                            : read_token_file(file));
    return fetch_key("the container's endpoint for credentials", url,
                     token.empty() ? http::Fields() : http::Fields{{"authorization", token}});
  }

  Result<ExpiringKey> from_instance() {
    constexpr std::string_view kServer = "the instance metadata service";
    if (lower_case(io::environment_text("AWS_EC2_METADATA_DISABLED")) == "true") return ExpiringKey();
    std::string url = variable_or("AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://169.254.169.254");
    if (url.ends_with('/')) url.pop_back();
    const Result<http::Response> session =
        local_client_.send({.method = "PUT",
                            .url = url + "/latest/api/token",
                            .headers = {{"x-aws-ec2-metadata-token-ttl-seconds", "60"}}});
    // A service that is down for a moment looks the same as a machine that has none.
    if (!session) return unavailable(fmt::format("{} (no answer from {})", kNone, kServer));
    http::Fields headers;  // version 1 of the service has no sessions
    if (session->status == 200) headers.emplace_back("x-aws-ec2-metadata-token", trim(session->body));
    url += "/latest/meta-data/iam/security-credentials/";
    const Result<std::string> roles = fetch(kServer, url, headers);
    if (roles.code() == ErrorCode::not_found) return ExpiringKey();
    TRY(roles);
    std::string_view lines = *roles;
    return fetch_key(kServer, url.append(trim(take_until(lines, '\n'))), headers);
  }

  Result<std::string> fetch(std::string_view server, const std::string& url,
                            const http::Fields& headers) const {
    Result<http::Response> response = local_client_.send({.url = url, .headers = headers});
    if (!response) return http::transport_error(response.error(), server);
    if (response->status == 200) return std::move(response->body);
    return Error(http::is_transient_status(response->status) ? ErrorCode::closed
                 : response->status == 404                   ? ErrorCode::not_found
                                                             : ErrorCode::invalid_config,
                 fmt::format("{} answers HTTP {}", server, response->status));
  }

  Result<ExpiringKey> fetch_key(std::string_view server, const std::string& url,
                                const http::Fields& headers) const {
    const Result<std::string> body = fetch(server, url, headers);
    // The callers would take not_found for a missing object.
    if (!body) return body.code() == ErrorCode::not_found ? unavailable(body.error().message) : body.error();
    const serde::Json answer = serde::parse_json_or_null(*body);
    return key_in_answer(server, "Token", [&](const char* name) { return serde::text_member(answer, name); });
  }

  Result<Endpoint> sts_endpoint() const {
    Endpoint sts{.scheme = "https", .region = config_.region, .service = "sts"};
    if (const std::string url = worker_endpoint_url("STS"); !url.empty()) {
      if (RE2::FullMatch(url, R"((https?)://([^/]+)(.*?)/?)", &sts.scheme, &sts.host, &sts.path)) return sts;
      return Error(ErrorCode::invalid_config,
                   "the worker's AWS_ENDPOINT_URL_STS or AWS_ENDPOINT_URL is no URL");
    }
    if (!is_aws_region(sts.region))
      return Error(ErrorCode::invalid_config, "a role needs the name of a region of AWS");
    sts.host = aws_host("sts", sts.region);
    return sts;
  }

  /// With `key`, or else with the web identity in `token_file`.
  Result<ExpiringKey> assume(const Role& role, const AccessKey& key, const std::string& token_file) const {
    TRY_ASSIGN(const Endpoint sts, sts_endpoint());
    http::ClientRequest request{.method = "POST",
                                .url = fmt::format("{}://{}{}/", sts.scheme, sts.host, sts.path),
                                .content_type = "application/x-www-form-urlencoded",
                                .cancelled = caller_.cancelled};
    request.body =
        fmt::format("Action=AssumeRole{}&Version=2011-06-15&RoleArn={}&RoleSessionName={}",
                    token_file.empty() ? "" : "WithWebIdentity", http::percent_encode(role.arn),
                    http::percent_encode(role.session_name.empty() ? "millrace" : role.session_name));
    if (token_file.empty()) {
      if (!role.external_id.empty()) request.body += "&ExternalId=" + http::percent_encode(role.external_id);
      sign(request, sts, "", {}, key, caller_.wall_ms);
    } else {
      TRY_ASSIGN(const std::string token, read_token_file(token_file));
      request.body += "&WebIdentityToken=" + http::percent_encode(token);
    }
    const Result<http::Response> response =
        http::Client({.timeout_ms = 10'000,
                      .use_proxy = sts.scheme == "https",
                      .proxy = sts.scheme == "https" ? config_.proxy : http::Proxy()})
            .send(request);
    if (!response) return http::transport_error(response.error(), sts.host);
    const auto member = [&](const char* name) { return element_of(response->body, name); };
    if (response->status == 200) return key_in_answer("STS", "SessionToken", member);
    const std::string code = member("Code");
    // The owner of an expired token's file replaces it.
    const bool is_transient = http::is_transient_status(response->status) || code == "Throttling" ||
                              code == "IDPCommunicationError" || code.starts_with("ExpiredToken");
    return Error(is_transient ? ErrorCode::closed : ErrorCode::invalid_config,
                 fmt::format("the role {} cannot be assumed: HTTP {} {}: {:.400}", role.arn, response->status,
                             bounded_text(code), member("Message")));
  }

  static constexpr std::string_view kNone =
      "the settings have no access key, and the worker has no AWS credentials in its environment, web "
      "identity, profile, container or instance";

  const CredentialsConfig& config_;
  const Caller& caller_;
  const http::Client local_client_{
      {.connect_timeout_ms = 1000, .timeout_ms = 2000, .body_bytes_max = 1 << 20}};
};

}  // namespace

std::string worker_endpoint_url(std::string_view service) {
  return variable_or(fmt::format("AWS_ENDPOINT_URL_{}", service).c_str(),
                     io::environment_text("AWS_ENDPOINT_URL"));
}

bool is_aws_region(const std::string& region) {
  return RE2::FullMatch(region, "[a-z]+(-[a-z]+)+-[0-9]+");
}

std::string aws_host(std::string_view service, std::string_view region) {
  return fmt::format("{}.{}.amazonaws.{}", service, region,
                     region.starts_with("cn-")     ? "com.cn"
                     : region.starts_with("eusc-") ? "eu"
                                                   : "com");
}

Result<AccessKey> Credentials::key(const Caller& caller) {
  const int64_t now_ms = caller.wall_ms;
  if (now_ms < renew_at_ms_) return key_;
  Result<ExpiringKey> found = KeySearch(config_, caller).run();
  if (found) {
    key_ = std::move(found->key);
    expires_ms_ = found->expires_ms;
    // A source may return the same key until shortly before its end, so the time between two attempts has a minimum.
    const int64_t left_ms = expires_ms_ - now_ms;
    renew_at_ms_ =
        now_ms + (expires_ms_ == INT64_MAX ? kRenewalMs
                                           : std::max({left_ms - kRenewalMs, left_ms / 2, int64_t{1000}}));
    return key_;
  }
  if (now_ms >= expires_ms_) return found.error();
  caller.trace.warn("the AWS credentials were not renewed: {}", found.error().message);
  renew_at_ms_ = std::min(now_ms + kRenewalRetryMs, expires_ms_);
  return key_;
}

}  // namespace millrace::aws
