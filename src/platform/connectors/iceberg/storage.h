// The files of a table: s3://BUCKET/NAME (also s3a and s3n), gs://BUCKET/NAME, an azure::Location, or a local path with
// or without file:. The catalog names them, so each local path must pass the worker's allowed.paths. No file is written twice.
//
// Errors: not_found, unavailable() (also for a full disk), and others that fail the task.
#pragma once

#include "platform/connectors/azure/login.h"
#include "platform/connectors/iceberg/format/metadata.h"
#include "platform/connectors/s3/bucket.h"

namespace millrace::connectors::iceberg {

/// "s3://BUCKET/NAME" or "/PATH". Writers spell one location differently: Java turns file:///a into file:/a.
std::string canonical_location(std::string_view location);

/// Applies the keys `client.assume-role.*`.
void set_role(const Properties& properties, s3::CredentialsConfig& config);

class Storage {
 public:
  /// A file that is written in parts. Each but the last must have s3::kPartBytesMin.
  struct Output {
    std::string location{};
    int64_t bytes = 0;
    s3::Upload upload{};
  };

  Storage(security::TlsConfig tls, connect::Context& context) : tls_(std::move(tls)), context_(context) {}

  /// The keys of Iceberg's S3FileIO, GCSFileIO and ADLSFileIO. They may change while files are open.
  void configure(Properties properties);
  /// Whether the location can be used. Changes nothing.
  Status probe(const std::string& location);

  /// After the `last` part the file is durable.
  Status append(Output& output, std::string bytes, bool last);
  void abort(const Output& output);
  Status write(const std::string& location, std::string bytes);
  /// The whole file if `size` is 0, else at most that range; at most 128 MiB.
  Result<std::string> read(const std::string& location, uint64_t position = 0, uint64_t size = 0);
  Status remove(const std::string& location);

 private:
  struct Place {
    s3::CloudStore* bucket;  // null for a local file
    std::string name;
  };

  Result<Place> place_of(std::string_view location);
  using OpenedStore = Result<std::unique_ptr<s3::CloudStore>>;
  s3::Setting setting(std::string_view key, std::string_view otherwise = "") const;
  Result<s3::Link> link() const;
  OpenedStore open_s3(const std::string& bucket) const;
  OpenedStore open_google(const std::string& bucket) const;
  OpenedStore open_azure(const azure::Location& location) const;

  const security::TlsConfig tls_;
  connect::Context& context_;
  Properties properties_;
  std::map<std::string, std::unique_ptr<s3::CloudStore>> buckets_;  // by their locations
};

}  // namespace millrace::connectors::iceberg
