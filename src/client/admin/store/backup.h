// Restore points and branches (docs/operating/backup.md). Only Millrace has them; other brokers give unsupported_version.
// Errors carry the broker's message.
#pragma once

#include "client/session.h"
#include "wire/backup_action.h"
#include "wire/messages/backup.h"

namespace millrace::client {

/// Sends the request to the live broker with the lowest id, and waits up to `wait_ms` for its work. It is never repeated.
///
///   action           takes                         returns
///   list             cluster                       points, oldest first; an error message if new points keep failing
///   make_point                                     the point
///   verify           cluster, at_ms                the point, and its topics with their problems
///   restore_cluster  cluster, at_ms                the point and the new topics
///   restore_topic    topic, new_topic, at_ms       the point and the new topic
///   branch           topic, new_topic, offsets     the new topic
///   list_clusters                                  the newest point of each cluster in the store; its time is -1 if there is none
///   list_deleted                                   the names of the deleted topics that can be restored, and the newest point of each
///   list_timelines   cluster                       for each history with points: its id as a topic's name, a note as its problem, and its newest point
///   take_over                                      the ids of the timelines that it has retired, as the names of topics
///
/// `timeline` chooses a history in the folder of another cluster. A restored topic has a problem if one of its tiered objects is missing.
/// `make_point` and `verify` also return an error message without a code if the point needs the folder of another cluster.
/// `cluster` is zero for the broker's own. `at_ms` chooses the newest point up to that time, and -1 the newest of all. `offsets` is
/// empty, or has the end of the branch for each partition; -1 is the current end. A topic's `ends` are the offsets at which the
/// copied records end; -1 if the partition was not backed up.
Result<wire::BackupResponse> ask_backup(Session& session, BackupAction action, wire::BackupRequest request,
                                        int32_t wait_ms);
/// Makes a broker forget what it has read from the object store, so that its next reads notice a lost object.
Status clear_remote_cache(Session& session, int32_t broker);

}  // namespace millrace::client
