// Sends a change of a partition's tiered records to the controller.
#pragma once

#include "broker/cluster/controller_channel.h"
#include "broker/request/view_publisher.h"
#include "tier/task.h"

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

inline tier::Callback<> commit_tier(ControllerChannel& controller, io::Loop& home,
                                    control::CommitTier request) {
  return tier::Callback<>([&controller, &home, request = std::move(request)](tier::Done<void> done) {
    commit_tier(controller, home, request, std::move(done));
  });
}

/// Succeeds if the points were committed, and `image` has that change. So an empty request brings a broker's metadata up to date.
inline Status seen_outcome(const Result<control::CommitPointsReply>& reply, const meta::Image& image) {
  if (!reply) return Error(reply.code(), "the controller cannot be reached: " + reply.error().message);
  if (!reply->outcome.ok()) return Error(reply->outcome.error, reply->outcome.message);
  if (image.applied_index() >= reply->index) return {};
  return Error(ErrorCode::request_timed_out, "this broker's metadata are behind");
}

/// On the control loop. When it has succeeded, `views` have all changes of the metadata up to it.
inline tier::Callback<> commit_points(ControllerChannel& controller, const ViewPublisher& views,
                                      control::CommitPoints request) {
  return tier::Callback<>([&controller, &views, request = std::move(request)](const tier::Done<void>& done) {
    controller.ask(request, [&views, done](const Result<control::CommitPointsReply>& reply) {
      done(seen_outcome(reply, views.image()));
    });
  });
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
