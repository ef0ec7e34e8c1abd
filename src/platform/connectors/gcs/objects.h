// A bucket of Google Cloud Storage, through its JSON API.
#pragma once

#include "platform/connectors/s3/cloud_store.h"

namespace millrace::connectors::gcs {

inline constexpr std::string_view kGoogleStorageUrl = "https://storage.googleapis.com";

struct Address {
  s3::Setting bucket{};
  s3::Setting url{};  ///< empty for the process's STORAGE_EMULATOR_HOST, or else Google
  /// The JSON of gcs/login.h. Without this and a token, the process's own login applies, if the process has chosen the
  /// host. A store without TLS is taken for an emulator, which needs no login.
  s3::Setting credentials{};
  std::string token{};  ///< is not renewed
  s3::Link link{};
  bool is_from_operator = false;  ///< the process's own login may then go to any host
};

/// Does not connect. Error: invalid_config.
Result<std::unique_ptr<s3::CloudStore>> open_bucket(const Address& address, connect::RequestContext& context);

}  // namespace millrace::connectors::gcs
