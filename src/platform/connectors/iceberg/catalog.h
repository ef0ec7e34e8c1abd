// A client of Iceberg's REST catalog. Source: its rest-catalog-open-api.yaml.
//
// Errors: not_found (404), already_exists (409, also for a commit whose requirements fail), unavailable(), and others that
// fail the task. No error proves that a change was not made, because the HTTP client may send a request twice.
#pragma once

#include "platform/connectors/iceberg/format/metadata.h"
#include "platform/connectors/s3/cloud_store.h"
#include "platform/connectors/transport/oauth.h"

namespace millrace::connectors::iceberg {

/// "NAMESPACE.TABLE", with one or more levels of namespaces. A name can come from a record and becomes part of paths,
/// so it has only letters, digits, `_` and `-`.
bool is_table_name(std::string_view name);
/// Replaces ${topic}.
std::string table_for_topic(std::string pattern, std::string topic);

struct CatalogConfig {
  s3::Endpoint endpoint{};
  Properties properties{};  ///< the settings after "iceberg.catalog."
  http::ClientConfig http{};
  http::Fields headers{};
  std::optional<OAuthGrant> grant{};
  std::optional<s3::CredentialsConfig> signing{};

  /// Error: wrong_setting().
  static Result<CatalogConfig> of(const service::Options& options, connect::Context& context);
};

class Catalog {
 public:
  /// `config` must outlive it. Does not connect.
  Catalog(const CatalogConfig& config, connect::Context& context);

  /// Gets the catalog's own settings. Call it first.
  Status connect();
  /// The answer has the member `metadata`.
  Result<serde::Json> load(const std::string& table);
  /// Where a new table will probably lie: below the location of its namespace, or in a warehouse in S3. Empty if
  /// neither is known. Only a staged creation would be sure, but a catalog that lacks it would create the table.
  std::string likely_location(const std::string& table);
  /// Also creates the namespaces. Succeeds if the table exists.
  Status create(const std::string& table, const Field& row, const PartitionSpec& spec,
                const Properties& properties);
  /// Both are JSON objects, separated by commas. The answer has the member `metadata`.
  Result<serde::Json> commit(const std::string& table, std::string_view requirements,
                             std::string_view updates);

  /// For Storage, from an answer of load(). The connector's settings come before those of the catalog.
  Properties storage_properties(const serde::Json& loaded, std::string_view location) const;

 private:
  Result<serde::Json> call(const std::string& path, std::string body = {}, const http::Fields& query = {});
  std::string path_of(std::string_view table) const;
  /// The table's folder below the location of its namespace; empty if that has none.
  std::string location_in_namespace(const std::string& table);

  const CatalogConfig& config_;
  connect::Context& context_;
  http::Client client_;
  std::optional<OAuthTokens> tokens_;
  std::optional<s3::Credentials> credentials_;
  Properties offered_;  // the catalog's settings
  std::string namespaces_path_;
};

}  // namespace millrace::connectors::iceberg
