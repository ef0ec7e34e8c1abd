// Logins for Google Cloud Storage. Source: Google's AIP 4110 to 4117, on application default credentials.
#pragma once

#include "platform/connectors/transport/oauth.h"

namespace millrace::connectors::gcs {

/// Who has written a file of credentials. Those of an external account name files and addresses that the process reads
/// and sends elsewhere, so a connector's settings must not have them.
enum class Author : uint8_t { operator_of_process, user_of_connector };

/// From the JSON of a service account, a user, an external account or an impersonated service account. Error:
/// invalid_config; it does not quote the text.
Result<OAuthGrant> grant_of_json(std::string_view json, Author author);

/// The process's own login: the file in GOOGLE_APPLICATION_CREDENTIALS, that of gcloud, or else the metadata server. With
/// `only_named` there is none unless a variable names it. Does not connect. Error: invalid_config.
Result<std::optional<OAuthGrant>> default_grant(bool only_named);

}  // namespace millrace::connectors::gcs
