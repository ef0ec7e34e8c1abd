// `millrace user import` gives the users of a Kafka cluster their old passwords, which nobody has to know.
#include "cli/output/table.h"
#include "cli/security/kafka_users.h"
#include "cli/security/user_commands.h"
#include "client/admin/cluster/features.h"
#include "client/admin/security/users.h"
#include "wire/messages/alter_user_scram_credentials.h"

namespace millrace::cli {
namespace {

/// One request, so that the user never has two different passwords.
Status import_user(client::Session& session, const std::string& name,
                   const KafkaUsers::mapped_type& credentials, const client::ScramUsers& present) {
  wire::AlterUserScramCredentialsRequest request;
  for (const auto& [mechanism, credential] : credentials) {
    auto& upsertion = request.upsertions.emplace_back();
    upsertion.name = name;
    upsertion.mechanism = static_cast<int8_t>(mechanism);
    upsertion.iterations = credential.iterations;
    upsertion.salt = credential.salt;
    upsertion.stored_key = credential.stored_key;
    upsertion.server_key = credential.server_key;
  }
  for (const security::ScramMechanism mechanism : security::kScramMechanisms) {
    if (credentials.contains(mechanism) || !present.contains(name) || !present.at(name).contains(mechanism))
      continue;
    auto& deletion = request.deletions.emplace_back();
    deletion.name = name;
    deletion.mechanism = static_cast<int8_t>(mechanism);
  }
  TRY(session.change(std::move(request), &wire::AlterUserScramCredentialsResponse::results));
  return {};
}

}  // namespace

Status execute(const UserImport& options, const CommandContext& context) {
  TRY_ASSIGN(const KafkaUsers users, read_kafka_users(options.directory));
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  // Kafka would ignore the keys, and store an empty password.
  TRY_ASSIGN(const bool is_millrace, client::is_millrace(*session));
  if (!is_millrace)
    return Error(ErrorCode::invalid_argument, "this is not a Millrace cluster; name the new cluster with -b");
  TRY_ASSIGN(const client::ScramUsers present, client::describe_users(*session));
  Table table({{"user", "USER"}, {"result", "RESULT"}});
  Status done;
  for (const auto& [name, credentials] : users) {
    const bool is_kept = present.contains(name) && !options.replace;
    if (!is_kept && !options.dry_run) done = import_user(*session, name, credentials, present);
    if (!done) {
      done = about("user " + name, done.error());
      break;
    }
    table.add({name, std::string(is_kept                  ? "exists, and keeps its password"
                                 : options.dry_run        ? "would be imported"
                                 : present.contains(name) ? "replaced"
                                                          : "imported")});
  }
  if (done) return print_table(table, context.output, "the metadata log has no SCRAM users");
  TRY(print(table.render(context.output)));
  return done;
}

}  // namespace millrace::cli
