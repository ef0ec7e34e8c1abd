// Keeps a program from copying records that their new topic would delete at its next check of the retention.
#pragma once

#include <map>

#include "client/session.h"

namespace millrace::client {

class ExpiryCheck {
 public:
  explicit ExpiryCheck(Session& session) : session_(session) {}

  /// Checks the timestamp of a record for `topic`; a negative one stands for the current time. The topic's settings
  /// are read once. Errors: invalid_argument, which names the age and the retention; those of describe_configs().
  Status check(const std::string& topic, int64_t timestamp_ms);

 private:
  struct Limit {
    int64_t age_ms = INT64_MAX;
    bool is_known = true;  // false if the user may not read the settings; `age_ms` is then Kafka's default
  };
  Result<Limit> read_limit(const std::string& topic);

  Session& session_;
  std::map<std::string, Limit> limits_;  // callers bound the number of their topics
};

}  // namespace millrace::client
