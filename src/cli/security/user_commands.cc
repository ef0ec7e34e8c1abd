#include "cli/security/user_commands.h"

#include <unistd.h>

#include <fstream>

#include "base/strings/text_decoder.h"
#include "cli/output/table.h"
#include "cli/security/credential_files.h"
#include "client/admin/security/connections.h"
#include "client/admin/security/users.h"
#include "client/client_properties.h"
#include "io/local_file.h"

namespace millrace::cli {
namespace {

constexpr size_t kPasswordBytesMax = 1024;

/// The first line of a file, which may be a pipe.
Result<std::string> read_password(const std::string& path) {
  char line[kPasswordBytesMax + 1] = {};
  std::string password;
  if (path == "-" && ::isatty(STDIN_FILENO) == 1) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): only this thread reads the terminal
    if (const char* typed = ::getpass("Password: ")) password = typed;
  } else if (std::ifstream file(path == "-" ? "/dev/stdin" : path); file.getline(line, sizeof(line))) {
    TRY_ASSIGN(password,
               decode_text({line, static_cast<size_t>(file.gcount()) - (file.eof() ? 0 : 1)}, path));
  }
  if (password.ends_with('\n')) password.pop_back();
  if (password.empty())
    return Error(ErrorCode::invalid_argument,
                 path + ": cannot read a password of 1 to " + std::to_string(kPasswordBytesMax) + " bytes");
  return password;
}

/// Files with the addresses and the CA that this command uses itself.
Result<FileTexts> prepare_client_dir(const UserPassword& options, const std::string& password,
                                     const ConnectionOptions& connection) {
  TRY_ASSIGN(const client::ClientProperties own, read_client_properties(connection));
  if (!own.tls || !own.login)
    return Error(ErrorCode::invalid_argument, "--client-dir needs a SASL_SSL connection");
  std::string trusted = own.tls->trusted_pem;
  if (!own.tls->truststore_location.empty()) {
    TRY_ASSIGN(trusted, io::read_local_file(own.tls->truststore_location));
  }
  if (!trusted.empty() && (!trusted.contains("BEGIN CERTIFICATE") || trusted.contains("PRIVATE KEY")))
    return Error(ErrorCode::invalid_argument,
                 "--client-dir needs a PEM trust store that has only certificates");
  if (options.create) TRY(check_unused(options.client_dir));
  TRY(write_private_files(options.client_dir, {}));
  TRY_ASSIGN(const std::string sql_url, client_property(connection, "ksql.url"));
  TRY_ASSIGN(const std::string connect_url, client_property(connection, "connect.url"));
  return client_files(options.client_dir, {own.bootstrap, trusted, options.name, password, own.registry_urls,
                                           sql_url, connect_url});
}

}  // namespace

Status execute(const UserPassword& options, const CommandContext& context) {
  const bool generated = options.password_file.empty();
  TRY_ASSIGN(const std::string password,
             generated ? random_password() : read_password(options.password_file));
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(const client::ScramUsers users, client::describe_users(*session));
  if (!options.create && !users.contains(options.name))
    return Error(ErrorCode::not_found, "there is no user " + options.name);
  if (options.create && users.contains(options.name))
    return Error(ErrorCode::duplicate_resource,
                 "the user exists; \"millrace user password\" sets a new password");
  FileTexts files;
  if (!options.client_dir.empty()) {
    TRY_ASSIGN(files, prepare_client_dir(options, password, context.connection));
  }
  Status done = (options.keeps_old ? client::add_password : client::store_password)(*session, options.name,
                                                                                    password, random_bytes);
  if (done.code() == ErrorCode::cluster_authorization_failed ||
      (options.keeps_old &&
       (done.code() == ErrorCode::policy_violation || done.code() == ErrorCode::unsupported_version)))
    return done;
  if (done.ok() && !files.empty()) done = write_private_files(options.client_dir, files);
  // After a failure the password is printed, too. Otherwise administrators could lose their own login.
  if (!done.ok()) complain("the new password may be in effect in spite of the following error");
  Table table({{"user", "USER"}, {"password", "PASSWORD"}});
  table.add({options.name, password});
  if (generated && (files.empty() || !done.ok())) TRY(print(table.render(context.output)));
  return done;
}

Status execute(const UserRetirePassword& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  if (!options.force) TRY(client::check_old_password_unused(*session, options.name));
  return client::retire_old_password(*session, options.name);
}

Status execute(const UserDelete& options, const CommandContext& context) {
  TRY(confirm(options.yes, "deleting the user " + options.name));
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  return client::delete_user(*session, options.name);
}

Status execute(const UserList&, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(const client::ScramUsers users, client::describe_users(*session));
  TRY_ASSIGN(const std::set<std::string> rotating, client::users_with_old_passwords(*session));
  Table table({{"user", "USER"},
               {"mechanism", "MECHANISM"},
               {"iterations", "ITERATIONS"},
               {"passwords", "PASSWORDS"}});
  for (const auto& [user, credentials] : users) {
    for (const auto& [mechanism, iterations] : credentials)
      table.add({user, std::string(security::name_of(mechanism)), iterations,
                 int64_t{rotating.contains(user) ? 2 : 1}});
  }
  return print(table.render(context.output));
}

}  // namespace millrace::cli
