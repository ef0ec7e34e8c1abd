// A blocking client of a schema registry: Millrace's, or any other with Confluent's interface.
#pragma once

#include "platform/http/client.h"
#include "platform/registry/client/schema_content.h"

namespace millrace::registry {

struct ClientConfig {
  std::string urls = "http://localhost:8081";  ///< separated by commas; the next is used when one fails
  http::ClientConfig http{};
  int retries = 3;                    ///< after each URL was tried once
  size_t cache_bytes_max = 16 << 20;  ///< of schema text; the least recently used entries are dropped
  int64_t latest_cache_ms = 10'000;   ///< how long the latest version of a subject is cached
  /// How long other answers are cached: an id can get another meaning when a registry loses its topic. While the
  /// registry does not answer, expired answers are used, and one refresh is tried in this time.
  int64_t cache_ms = 60'000;
};

struct RegisteredSchema {
  int32_t id = 0;         ///< can be 0 from by_guid()
  std::string subject{};  ///< empty if the registry did not report it
  int32_t version = 0;    ///< 0 if the registry did not report it
  Uuid guid{};            ///< zero if the registry did not report it
  ContentPtr content{};
  serde::ParsedSchemaPtr parsed{};
};

/// Thread-safe. All functions but call() and parse() cache their successes. Errors, with the registry's
/// message: not_found, permission_denied, policy_violation (incompatible), invalid_argument (other refusals),
/// io_error (5xx), corrupt (not a registry's answer), and those of http::Client::send() and parse_content().
class Client {
 public:
  explicit Client(ClientConfig config);
  ~Client();

  /// `subject` selects the context.
  Result<RegisteredSchema> by_id(int32_t id, std::string_view subject = "");
  Result<RegisteredSchema> by_guid(const Uuid& guid);
  Result<RegisteredSchema> by_version(std::string_view subject, int32_t version = kLatestVersion);
  Result<RegisteredSchema> register_schema(std::string_view subject, const SchemaContent& content,
                                           bool normalize = false);
  /// Finds a schema among the versions of `subject`.
  Result<RegisteredSchema> look_up(std::string_view subject, const SchemaContent& content,
                                   bool normalize = false);
  /// Parses a schema of `subject`, and fetches its references for that.
  Result<serde::ParsedSchemaPtr> parse(const SchemaContent& content, std::string_view subject = "");

  /// Any request. `path` is percent-encoded and may have a query; `body` is JSON. Returns the body of a 2xx
  /// response. A DELETE whose outcome is unknown is not repeated.
  Result<serde::Json> call(std::string_view method, std::string_view path, std::string body = "");

 private:
  class Cache;

  /// Sends a GET, or a POST of `posted`. Neither caches nor parses the schema.
  Result<RegisteredSchema> fetch(const std::string& path, const SchemaContent* posted, bool refresh);
  /// Parses the schema as one of `subject`, if that is given.
  Result<RegisteredSchema> fetch_cached(const std::string& path, std::optional<std::string_view> subject,
                                        const SchemaContent* posted);
  /// A `refresh` tries each URL once, and briefly.
  Result<serde::Json> send(std::string_view method, std::string_view path, std::string body, bool refresh);

  const ClientConfig config_;
  const http::Client http_;
  const http::Client refresher_;
  const std::unique_ptr<Cache> cache_;
  std::atomic<size_t> url_index_{0};
  std::atomic<int64_t> no_refresh_before_ms_{0};
};

}  // namespace millrace::registry
