#include "broker/cluster/credentials.h"

#include <fmt/format.h>

#include "base/strings/properties.h"

namespace millrace::broker {
namespace {

constexpr size_t kFirstUserLinesMax = 100;

const security::ScramCredential* find_first_user(const std::vector<meta::ScramCredentialRecord>& users,
                                                 std::string_view user, security::ScramMechanism mechanism) {
  for (const meta::ScramCredentialRecord& r : users) {
    if (r.user == user && r.mechanism == mechanism) return &*r.credential;
  }
  return nullptr;
}

// Empty if the line is not valid.
std::vector<meta::ScramCredentialRecord> credentials_of_line(const Property& line, io::Random& random) {
  std::vector<meta::ScramCredentialRecord> records;
  if (line.value.starts_with("SCRAM-")) {
    if (const auto parsed = security::parse_scram_credential(line.value))
      records.push_back({line.key, parsed->first, parsed->second});
  } else if (!line.value.empty()) {
    for (const security::ScramMechanism mechanism : security::kScramMechanisms) {
      Bytes salt(security::kScramSaltBytes);
      random.fill(salt);
      records.push_back(
          {line.key, mechanism,
           security::credential_of_password(mechanism, line.value, salt, security::kScramIterationsDefault)});
    }
  }
  return records;
}

}  // namespace

Result<std::vector<meta::ScramCredentialRecord>> parse_first_users(std::string_view text,
                                                                   io::Random& random) {
  const auto invalid = [](const std::string& why) {
    return Error(ErrorCode::invalid_config, "bootstrap.users.file: " + why);
  };
  const Result<std::vector<Property>> lines = parse_properties(text);
  if (!lines.ok()) return invalid(lines.error().message);
  if (lines->size() > kFirstUserLinesMax)
    return invalid(fmt::format("more than {} entries", kFirstUserLinesMax));
  std::vector<meta::ScramCredentialRecord> users;
  for (const Property& line : *lines) {
    const std::vector<meta::ScramCredentialRecord> records = credentials_of_line(line, random);
    if (records.empty())
      return invalid(fmt::format("line {} has neither a password nor a valid credential", line.line));
    for (const meta::ScramCredentialRecord& r : records) {
      if (find_first_user(users, r.user, r.mechanism) != nullptr)
        return invalid(fmt::format("line {} repeats a user", line.line));
      users.push_back(r);
    }
  }
  return users;
}

const security::ScramCredential* scram_credential(const BrokerConfig& config, const meta::Image& image,
                                                  std::string_view user, security::ScramMechanism mechanism) {
  return image.has_had_users() ? image.scram_credential(user, mechanism)
                               : find_first_user(config.first_users, user, mechanism);
}

}  // namespace millrace::broker
