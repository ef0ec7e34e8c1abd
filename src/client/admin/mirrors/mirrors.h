// Mirrors (docs/operating/mirrors.md). Only Millrace has them; other brokers give unsupported_version.
#pragma once

#include "client/session.h"
#include "wire/messages/mirror.h"
#include "wire/mirror_action.h"

namespace millrace::client {

/// wire/mirror_action.h describes the actions. Errors carry the broker's message. A change is not repeated after a lost connection.
Result<wire::MirrorResponse> ask_mirror(Session& session, MirrorAction action, wire::MirrorRequest request);

/// Whether a mirror can copy from this broker. Errors: unsupported_version, and those of Client::reach().
void check_mirror_source(Client& source, Done<void> done);
/// ListTransactions silently leaves out the ids that the user may not describe. This asks for one that no ACL names.
/// Errors: transactional_id_authorization_failed, and those of Client::call().
void check_sees_all_transactional_ids(Client& source, Done<void> done);

/// The sums over the partitions of one topic.
struct MirrorLag {
  explicit MirrorLag(const wire::MirrorResponse::TopicStatus& topic);

  int64_t records = 0;
  int64_t ms = 0;       ///< of the partition that is furthest behind
  int64_t unknown = 0;  ///< the partitions whose end in the source is not known
  int64_t aborted = 0;
  std::string problem;  ///< that of the topic, or else that leaders have not reported
};

}  // namespace millrace::client
