// DescribeUserScramCredentials (50) and AlterUserScramCredentials (51), version 0 (KIP-554). No response
// contains a key.
#include "broker/handlers/security_change.h"
#include "wire/messages/alter_user_scram_credentials.h"
#include "wire/messages/describe_user_scram_credentials.h"

namespace millrace::broker {

// Without a list of users, or with an empty one, all users are described.
void handle(Call call, wire::DescribeUserScramCredentialsRequest& request) {
  wire::DescribeUserScramCredentialsResponse response;
  const Status allowed = check_cluster_permission(call, Operation::describe);
  put_outcome(control::Outcome::of(allowed), response);
  if (!allowed.ok()) return call.reply(response);
  const auto& users = call.view().image->users();
  const bool rotates = request.asks_for_rotation && call.view().image->format_level() >= meta::kFormatTeams;
  std::map<std::string_view, size_t> mentions;
  if (request.users) {
    for (const auto& user : *request.users) ++mentions[user.name];
  }
  if (mentions.empty())
    users.for_each([&](const std::string& name, const meta::UserRef&) { ++mentions[name]; });
  for (const auto& [name, count] : mentions) {
    auto& result = response.results.emplace_back();
    result.user = name;
    const meta::UserRef* user = users.find(name);
    if (count > 1) {
      put_outcome({ErrorCode::duplicate_resource, "The user is named twice."}, result);
    } else if (user == nullptr) {
      put_outcome({ErrorCode::resource_not_found, "The user has no credentials."}, result);
    } else {
      put_outcome({}, result);
      for (const auto& [mechanism, credential] : **user)
        result.credential_infos.push_back({static_cast<int8_t>(mechanism), credential.iterations,
                                           rotates ? credential.salt : Bytes(),
                                           rotates && credential.has_old_password()});
    }
  }
  call.reply(response);
}

void handle(Call call, wire::AlterUserScramCredentialsRequest& request) {
  control::AlterCredentials ask;
  for (const auto& d : request.deletions)
    ask.users[d.name].push_back({.mechanism = static_cast<security::ScramMechanism>(d.mechanism),
                                 .remove = true,
                                 .rotates = d.rotates});
  for (auto& u : request.upsertions) {
    ask.users[u.name].push_back({.mechanism = static_cast<security::ScramMechanism>(u.mechanism),
                                 .iterations = u.iterations,
                                 .salt = std::move(u.salt),
                                 .salted_password = std::move(u.salted_password),
                                 .rotates = u.rotates,
                                 .stored_key = std::move(u.stored_key),
                                 .server_key = std::move(u.server_key)});
  }
  std::map<std::string, const char*> subjects;  // of the audit log, by user
  for (const auto& [user, changes] : ask.users) {
    const control::CredentialChange& last = changes.back();
    subjects[user] = last.rotates ? (last.remove ? "retired password of user " : "second password of user ")
                                  : (last.remove ? "deleted credential of user " : "user ");
  }
  auto respond = [users = std::move(subjects)](const Call& answered, const Result<control::Outcomes>& reply) {
    wire::AlterUserScramCredentialsResponse response;
    for (const auto& [user, subject] : users) {
      const control::Outcome outcome = outcome_at(reply, response.results.size());
      response.results.emplace_back().user = user;
      put_outcome(outcome, response.results.back());
      answered.audit(subject + user, outcome.error);
    }
    return response;
  };
  change_security(call, check_cluster_permission(call, Operation::alter), std::move(ask), std::move(respond));
}

}  // namespace millrace::broker
