#include "client/admin/users.h"

#include "wire/messages/alter_user_scram_credentials.h"
#include "wire/messages/describe_user_scram_credentials.h"

namespace millrace::client {

Result<ScramUsers> describe_users(Session& session) {
  wire::DescribeUserScramCredentialsRequest request;
  request.users.reset();
  TRY_ASSIGN(const auto response, session.call(Target::any(), std::move(request)));
  TRY(status_of_result(response));
  ScramUsers users;
  for (const auto& result : response.results) {
    TRY(status_of_result(result));
    for (const auto& info : result.credential_infos)
      users[result.user][static_cast<security::ScramMechanism>(info.mechanism)] = info.iterations;
  }
  return users;
}

// A request may name a user only once, so each mechanism needs its own.
Status store_password(Session& session, const std::string& user, const std::string& password,
                      const std::function<Bytes(size_t)>& random_bytes) {
  for (const security::ScramMechanism mechanism : security::kScramMechanisms) {
    wire::AlterUserScramCredentialsRequest request;
    auto& upsertion = request.upsertions.emplace_back();
    upsertion.name = user;
    upsertion.mechanism = static_cast<int8_t>(mechanism);
    upsertion.iterations = security::kScramIterationsDefault;
    upsertion.salt = random_bytes(security::kScramSaltBytes);
    upsertion.salted_password =
        security::pbkdf2(hash_of(mechanism), password, upsertion.salt, upsertion.iterations);
    TRY(session.change(std::move(request), &wire::AlterUserScramCredentialsResponse::results));
  }
  return {};
}

Status delete_user(Session& session, const std::string& user) {
  TRY_ASSIGN(const ScramUsers users, describe_users(session));
  if (!users.contains(user)) return Error(ErrorCode::not_found, "there is no user " + user);
  for (const auto& [mechanism, iterations] : users.at(user)) {
    wire::AlterUserScramCredentialsRequest request;
    auto& deletion = request.deletions.emplace_back();
    deletion.name = user;
    deletion.mechanism = static_cast<int8_t>(mechanism);
    TRY(session.change(std::move(request), &wire::AlterUserScramCredentialsResponse::results));
  }
  return {};
}

}  // namespace millrace::client
