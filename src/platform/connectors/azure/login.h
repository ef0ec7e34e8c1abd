// Where a container of Azure Blob Storage is, and how to log in. The variables are those of Azure's SDKs and its CLI.
#pragma once

#include "platform/connectors/s3/cloud_store.h"

namespace millrace::connectors::azure {

/// As the settings have it. Without any login, the process's own applies, if the host is Azure's or the process has
/// chosen it.
struct Address {
  struct Application {
    s3::Setting tenant{}, id{}, secret{};
  };

  s3::Setting container{};
  s3::Setting account{};
  s3::Setting url{};  ///< of the account
  s3::Setting key{};
  s3::Setting signature{};  ///< a shared access signature
  s3::Setting connection_string{};
  Application application{};
  std::string token{};  ///< is not renewed
  s3::Link link{};
  bool is_from_operator = false;  ///< the process's own login may then go to any host
};

/// Exactly one of `key`, `signature`, `token` and `grant` is set.
struct Login {
  s3::Endpoint endpoint{};  ///< of the container
  std::string account{};
  Bytes key{};
  std::string signature{};  ///< as a query
  std::string token{};
  std::optional<OAuthGrant> grant{};

  /// Does not connect. Error: invalid_config; it quotes no secret.
  static Result<Login> of(Address address);
};

/// For abfs, abfss, wasb or wasbs://CONTAINER@ACCOUNT.dfs.DOMAIN/PATH, which Hadoop and Iceberg use.
struct Location {
  std::string container, account, host, path;

  static std::optional<Location> parse(const std::string& text);
  /// The account's address; empty in Azure's public cloud, where it follows from the account.
  std::string url() const;
};

}  // namespace millrace::connectors::azure
