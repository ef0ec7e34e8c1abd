#include "platform/registry/client/client.h"

#include <fmt/core.h>

#include <chrono>
#include <list>
#include <map>
#include <mutex>
#include <nlohmann/json.hpp>
#include <thread>

#include "base/strings/hex.h"
#include "base/strings/text.h"
#include "io/posix_clock.h"
#include "platform/registry/client/contract.h"
#include "platform/serde/framing.h"

namespace millrace::registry {
namespace {

Error error_of_response(const http::Response& response, std::string_view path) {
  constexpr int64_t kSchemaNotFound = 40403;
  const int status = response.status;
  ErrorCode code = ErrorCode::invalid_argument;
  if (status == 404) code = ErrorCode::not_found;
  // A wrong URL gets the status 404, too, and must not look like an unknown schema.
  if (status == 404 && (path.starts_with("/schemas/ids/") || path.starts_with("/schemas/guids/")) &&
      serde::integer_member(object_of(response.body), "error_code") != kSchemaNotFound)
    code = ErrorCode::invalid_argument;
  if (status == 409) code = ErrorCode::policy_violation;
  if (status == 401 || status == 403) code = ErrorCode::permission_denied;
  if (status == 408 || status == 429 || status >= 500) code = ErrorCode::io_error;
  return Error(code, serde::string_member(object_of(response.body), "message")
                         .value_or(fmt::format("the schema registry answered with the status {}", status)));
}

std::string version_path(std::string_view subject, int32_t version) {
  return fmt::format("/subjects/{}/versions/{}", http::percent_encode(subject),
                     version == kLatestVersion ? "latest" : std::to_string(version));
}

std::string posted_body(const SchemaContent* posted) {
  return posted != nullptr ? fmt::format("{{{}}}", content_members(*posted)) : "";
}

http::ClientConfig with_short_timeout(http::ClientConfig config) {
  constexpr int64_t kRefreshMs = 2'000;
  config.timeout_ms = kRefreshMs;
  return config;
}

}  // namespace

/// Answers by the path and body of their request.
class Client::Cache {
 public:
  explicit Cache(size_t bytes_max) : bytes_max_(bytes_max) {}

  /// The answer and the time at which it expires.
  std::optional<std::pair<RegisteredSchema, int64_t>> find(const std::string& key) {
    const std::lock_guard lock(mutex_);
    const auto found = index_.find(key);
    if (found == index_.end()) return std::nullopt;
    entries_.splice(entries_.begin(), entries_, found->second);
    return std::pair(found->second->schema, found->second->expiry_ms);
  }

  void erase(const std::string& key) {
    const std::lock_guard lock(mutex_);
    if (const auto old = index_.find(key); old != index_.end()) drop(old->second);
  }

  void put(const std::string& key, const RegisteredSchema& schema, int64_t expiry_ms) {
    constexpr size_t kOverheadBytes = 1024;
    const SchemaContent& content = *schema.content;
    const std::lock_guard lock(mutex_);
    if (const auto old = index_.find(key); old != index_.end()) drop(old->second);
    entries_.push_front({key, schema, expiry_ms,
                         kOverheadBytes + key.size() + content.text.size() + content.metadata.size() +
                             content.rule_set.size()});
    index_[entries_.front().key] = entries_.begin();
    bytes_ += entries_.front().bytes;
    while (bytes_ > bytes_max_) drop(std::prev(entries_.end()));
  }

 private:
  struct Entry {
    std::string key;
    RegisteredSchema schema;
    int64_t expiry_ms;
    size_t bytes;
  };

  void drop(std::list<Entry>::iterator entry) {
    bytes_ -= entry->bytes;
    index_.erase(entry->key);
    entries_.erase(entry);
  }

  const size_t bytes_max_;
  std::mutex mutex_;
  std::list<Entry> entries_;  // the most recently used first
  std::map<std::string_view, std::list<Entry>::iterator> index_;
  size_t bytes_ = 0;
};

Client::Client(ClientConfig config)
    : config_(std::move(config)),
      http_(config_.http),
      refresher_(with_short_timeout(config_.http)),
      cache_(std::make_unique<Cache>(config_.cache_bytes_max)) {}

Client::~Client() = default;

Result<RegisteredSchema> Client::by_id(int32_t id, std::string_view subject) {
  const std::string path = fmt::format("/schemas/ids/{}{}{}", id,
                                       subject.empty() ? "" : "?subject=", http::percent_encode(subject));
  TRY_ASSIGN(RegisteredSchema schema, fetch_cached(path, subject, nullptr));
  schema.id = id;
  return schema;
}

Result<RegisteredSchema> Client::by_guid(const Uuid& guid) {
  return fetch_cached(fmt::format("/schemas/guids/{}", serde::tag_text(guid)), "", nullptr);
}

Result<RegisteredSchema> Client::by_version(std::string_view subject, int32_t version) {
  return fetch_cached(version_path(subject, version), subject, nullptr);
}

Result<RegisteredSchema> Client::register_schema(std::string_view subject, const SchemaContent& content,
                                                 bool normalize) {
  return fetch_cached(
      fmt::format("/subjects/{}/versions?normalize={}", http::percent_encode(subject), normalize), subject,
      &content);
}

Result<RegisteredSchema> Client::look_up(std::string_view subject, const SchemaContent& content,
                                         bool normalize) {
  return fetch_cached(fmt::format("/subjects/{}?normalize={}", http::percent_encode(subject), normalize),
                      subject, &content);
}

Result<serde::ParsedSchemaPtr> Client::parse(const SchemaContent& content, std::string_view subject) {
  return parse_content(content, subject, [this](const SubjectVersion& target) -> Result<ContentPtr> {
    // Old records can have a soft-deleted schema whose references are soft-deleted, too.
    const bool latest = target.version == kLatestVersion;
    const std::string path = version_path(target.subject, target.version) + (latest ? "" : "?deleted=true");
    TRY_ASSIGN(const RegisteredSchema schema,
               latest ? fetch(path, nullptr, false) : fetch_cached(path, std::nullopt, nullptr));
    return schema.content;
  });
}

Result<RegisteredSchema> Client::fetch_cached(const std::string& path,
                                              std::optional<std::string_view> subject,
                                              const SchemaContent* posted) {
  const std::string key = path + posted_body(posted);
  const bool latest = path.ends_with("/latest");
  const int64_t now_ms = io::PosixClock().now().mono_ms;
  auto cached = cache_->find(key);
  const bool refresh = cached && !latest;
  if (cached && (now_ms < cached->second || (refresh && now_ms < no_refresh_before_ms_)))
    return std::move(cached->first);

  Result<RegisteredSchema> fetched = fetch(path, posted, refresh);
  if (refresh && !fetched.ok()) {
    const ErrorCode code = fetched.code();
    if (code == ErrorCode::io_error || code == ErrorCode::timed_out || code == ErrorCode::closed) {
      no_refresh_before_ms_ = io::PosixClock().now().mono_ms + config_.cache_ms;
      return std::move(cached->first);
    }
    cache_->erase(key);
  }
  TRY_ASSIGN(RegisteredSchema schema, std::move(fetched));
  if (refresh && *schema.content == *cached->first.content && schema.content->references.empty()) {
    schema.parsed = cached->first.parsed;
  } else if (subject) {
    TRY_ASSIGN(schema.parsed, parse(*schema.content, schema.subject.empty() ? *subject : schema.subject));
  }
  cache_->put(key, schema, now_ms + (latest ? config_.latest_cache_ms : config_.cache_ms));
  return schema;
}

Result<RegisteredSchema> Client::fetch(const std::string& path, const SchemaContent* posted, bool refresh) {
  TRY_ASSIGN(const serde::Json answer,
             send(posted != nullptr ? "POST" : "GET", path, posted_body(posted), refresh));
  Result<SchemaContent> content = content_from_json(answer);
  const auto id = serde::integer_member(answer, "id");
  // Older registries answer a registration with the id alone.
  if (content.ok() && content->text.empty() && posted != nullptr && id) content = *posted;
  if (!content.ok() || content->text.empty())
    return Error(ErrorCode::corrupt, "the schema registry's answer has no schema");
  return RegisteredSchema{
      .id = static_cast<int32_t>(id.value_or(0)),
      .subject = serde::text_member(answer, "subject"),
      .version = static_cast<int32_t>(serde::integer_member(answer, "version").value_or(0)),
      .guid = uuid_of_text(serde::text_member(answer, "guid")).value_or(Uuid()),
      .content = std::make_shared<const SchemaContent>(std::move(*content))};
}

Result<serde::Json> Client::call(std::string_view method, std::string_view path, std::string body) {
  return send(method, path, std::move(body), false);
}

Result<serde::Json> Client::send(std::string_view method, std::string_view path, std::string body,
                                 bool refresh) {
  const std::vector<std::string_view> urls = split_list(config_.urls);
  if (urls.empty()) return Error(ErrorCode::invalid_config, "the URL of the schema registry is not set");
  http::ClientRequest request{
      .method = std::string(method), .body = std::move(body), .content_type = std::string(kMediaType)};
  size_t index = url_index_;
  for (int retry = 1 - static_cast<int>(urls.size());; ++retry) {
    if (retry > 0) std::this_thread::sleep_for(std::chrono::milliseconds(50 << std::min(retry, 5)));
    const std::string_view url = urls[index % urls.size()];
    request.url = std::string(url.substr(0, url.find_last_not_of('/') + 1)).append(path);
    const Result<http::Response> response = (refresh ? refresher_ : http_).send(request);
    if (response.ok() && response->status / 100 == 2) {
      Result<serde::Json> answer = serde::parse_json(response->body.empty() ? "null" : response->body,
                                                     {.bytes_max = config_.http.body_bytes_max});
      if (!answer.ok())
        return Error(ErrorCode::corrupt,
                     "the schema registry's answer is not JSON: " + answer.error().message);
      return answer;
    }
    Error error = response.ok() ? error_of_response(*response, path) : response.error();
    const bool unknown_outcome = error.code == ErrorCode::io_error || error.code == ErrorCode::timed_out;
    if (!unknown_outcome && error.code != ErrorCode::closed) return error;
    url_index_ = ++index;
    if (retry >= (refresh ? 0 : config_.retries) || (unknown_outcome && method == "DELETE")) return error;
  }
}

}  // namespace millrace::registry
