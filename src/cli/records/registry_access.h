// What the commands that use the schema registry share: finding it, logging in, and reading schema files.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "cli/context.h"
#include "platform/registry/client/client.h"

namespace millrace::cli {

/// The login for the brokers as credentials for a service, or none unless all `urls` are https.
Result<http::Credentials> cluster_login_for_http(const client::ClientProperties& properties,
                                                 std::string_view urls);

/// Does not connect yet. Errors: those of read_client_properties().
Result<std::unique_ptr<registry::Client>> open_registry(const CommandContext& context);

/// An error of the registry's client, changed so that it names the registry's address and fail() gives no advice
/// about brokers.
Error registry_error(const Error& error, const CommandContext& context);

Error unexpected_registry_answer();
/// These read the registry's lists of subjects and of versions. Error: unexpected_registry_answer().
Result<std::vector<std::string>> subjects_in(const serde::Json& answer);
Result<std::vector<int32_t>> versions_in(const serde::Json& answer);

/// Without `format`, the file's extension decides: .avsc, .proto or .json.
/// Errors: invalid_argument, and those of io::read_local_file().
Result<registry::SchemaContent> read_schema_file(const std::string& path,
                                                 std::optional<serde::Format> format);

}  // namespace millrace::cli
