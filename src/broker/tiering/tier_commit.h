// Sends a change of a partition's tiered records to the controller.
#pragma once

#include "broker/cluster/controller_channel.h"

namespace millrace::broker {

/// From any loop; `done` runs on `home`. After timed_out or closed the change may still be committed.
inline void commit_tier(ControllerChannel& controller, io::Loop& home, control::CommitTier request,
                        std::function<void(Status)> done) {
  controller.ask_from(
      home, std::move(request), [done = std::move(done)](const Result<control::CommitTierReply>& reply) {
        if (!reply) return done(reply.error());
        done(reply->outcome.ok() ? Status() : Error(reply->outcome.error, reply->outcome.message));
      });
}

/// Succeeds if the points were committed, and `image` has that change. So an empty request brings a broker's metadata up to date.
inline Status seen_outcome(const Result<control::CommitPointsReply>& reply, const meta::Image& image) {
  if (!reply) return Error(reply.code(), "the controller cannot be reached: " + reply.error().message);
  if (!reply->outcome.ok()) return Error(reply->outcome.error, reply->outcome.message);
  if (image.applied_index() >= reply->index) return {};
  return Error(ErrorCode::request_timed_out, "this broker's metadata are behind");
}

/// The request with which `leader` moves the log start of a tiered partition.
inline control::CommitTier start_move(const Uuid& topic_id, PartitionId partition, Offset start,
                                      BrokerId leader, LeaderEpoch epoch) {
  return {control::CommitTier::Change::move_start,
          {topic_id, partition, meta::TierState{.start = start}},
          leader,
          epoch};
}

}  // namespace millrace::broker
