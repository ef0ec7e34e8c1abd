#include "client/admin/security/users.h"

#include "wire/messages/alter_user_scram_credentials.h"
#include "wire/messages/describe_user_scram_credentials.h"

namespace millrace::client {
namespace {

using StoredPasswords = std::vector<wire::DescribeUserScramCredentialsResponse::CredentialInfo>;

// A broker that sends no salt would also ignore the field Rotates, and replace or delete the password.
Result<StoredPasswords> describe_for_rotation(Session& session, const std::string& user) {
  wire::DescribeUserScramCredentialsRequest request;
  request.users.emplace().push_back({user});
  request.asks_for_rotation = true;
  TRY_ASSIGN(const auto response, session.call(Target::any(), std::move(request)));
  TRY(status_of_result(response));
  if (response.results.empty() || response.results[0].credential_infos.empty())
    return Error(ErrorCode::not_found, "there is no user " + user);
  if (response.results[0].credential_infos[0].salt.empty())
    return Error(ErrorCode::unsupported_version,
                 "two passwords need a Millrace cluster whose upgrade is finalized");
  return response.results[0].credential_infos;
}

}  // namespace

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

Status add_password(Session& session, const std::string& user, const std::string& password,
                    const std::function<Bytes(size_t)>& random_bytes) {
  TRY_ASSIGN(const StoredPasswords stored, describe_for_rotation(session, user));
  wire::AlterUserScramCredentialsRequest request;
  for (const security::ScramMechanism mechanism : security::kScramMechanisms) {
    auto& upsertion = request.upsertions.emplace_back();
    upsertion.name = user;
    upsertion.mechanism = static_cast<int8_t>(mechanism);
    const auto present =
        std::ranges::find(stored, upsertion.mechanism, &StoredPasswords::value_type::mechanism);
    upsertion.rotates = present != stored.end();
    upsertion.iterations = upsertion.rotates ? present->iterations : security::kScramIterationsDefault;
    upsertion.salt = upsertion.rotates ? present->salt : random_bytes(security::kScramSaltBytes);
    if (upsertion.iterations < security::kScramIterationsMin ||
        upsertion.iterations > security::kScramIterationsMax)
      return Error(ErrorCode::corrupt, "the broker reports an impossible number of iterations");
    upsertion.salted_password =
        security::pbkdf2(hash_of(mechanism), password, upsertion.salt, upsertion.iterations);
  }
  TRY(session.change(std::move(request), &wire::AlterUserScramCredentialsResponse::results));
  return {};
}

Status retire_old_password(Session& session, const std::string& user) {
  TRY_ASSIGN(const StoredPasswords stored, describe_for_rotation(session, user));
  wire::AlterUserScramCredentialsRequest request;
  for (const auto& credential : stored) {
    if (credential.has_old_password) request.deletions.push_back({user, credential.mechanism, true});
  }
  if (request.deletions.empty()) return Error(ErrorCode::not_found, user + " has only one password");
  TRY(session.change(std::move(request), &wire::AlterUserScramCredentialsResponse::results));
  return {};
}

Result<std::set<std::string>> users_with_old_passwords(Session& session) {
  wire::DescribeUserScramCredentialsRequest request;
  request.users.reset();
  request.asks_for_rotation = true;
  TRY_ASSIGN(const auto response, session.call(Target::any(), std::move(request)));
  TRY(status_of_result(response));
  std::set<std::string> users;
  for (const auto& result : response.results) {
    if (std::ranges::any_of(result.credential_infos, &StoredPasswords::value_type::has_old_password))
      users.insert(result.user);
  }
  return users;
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
