// One login with all that the console has learnt through it. Nothing is shared between logins, so no cache can show a
// user more than the brokers would. Without logins there is one visitor.
#pragma once

#include <deque>

#include "client/admin/groups/lag.h"
#include "platform/console/console_config.h"
#include "platform/console/survey/history.h"
#include "platform/registry/client/client.h"
#include "platform/service/callers.h"

namespace millrace::console {

/// Thread-safe.
class Visitor : public service::Caller {
 public:
  Visitor(Login& login, const ConsoleConfig& config);

  /// With which this visitor was made; a token may have been renewed since. Of the kind `none` without separate logins.
  const http::Credentials& first_credentials() const { return credentials_; }
  /// Null without a registry. `login` is Call::credentials().
  std::shared_ptr<registry::Client> schemas(const http::Credentials& login);
  /// Asks the brokers whether this login has Alter on the cluster (KIP-430). Errors: permission_denied
  /// with the message `refusal`, and those of the request.
  Status check_administrator(std::string_view refusal);

  /// Stores the reading, and returns the latest one of that group that is old enough to compare it with.
  std::optional<client::GroupReading> earlier_than(const std::string& group, const client::GroupReading& now);

  /// Returns the last result of `ask` for a minute, and then calls it again.
  std::set<std::string> connect_topics(const std::function<Result<std::set<std::string>>()>& ask);

  History history;

 private:
  const http::Credentials credentials_;
  const UpstreamConfig& registry_;
  std::mutex mutex_;  // guards the members below
  std::shared_ptr<registry::Client> schemas_;
  std::string schemas_secret_;  // with which that client logs in
  std::set<std::string> connect_topics_;
  int64_t connect_topics_due_ms_ = INT64_MIN;
  std::deque<std::pair<std::string, client::GroupReading>> readings_;  // the oldest first
};

}  // namespace millrace::console
