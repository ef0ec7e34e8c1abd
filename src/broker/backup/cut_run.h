// Makes a consistent cut through some topics, and waits until the object store has the records below it. Runs on the control loop.
//
//   1. The transaction coordinators hold new commits, and finish the markers of the earlier ones. So no transaction is committed
//      in one partition of the cut and open in another.
//   2. The leaders note their high watermarks, stage by stage. Topics with positions come first, so no group is ahead of its
//      input or output. Schemas come last.
//   3. The commits continue.
//   4. The metadata log shows that none of these leaders and coordinators was replaced meanwhile.
//   5. New leaders compare their state with the store. After a restore of older disks, it can name objects that are gone.
//   6. The leaders upload.
#pragma once

#include "broker/request/broker_config.h"
#include "control/broker_requests.h"
#include "tier/cut_messages.h"

namespace millrace::broker {

class ControllerChannel;
class Peers;
class ViewPublisher;

struct BackupContext {
  using CommitDone = std::function<void(Result<control::CommitPointsReply>)>;

  const BrokerEnvironment& env;
  const BrokerConfig& config;
  const ViewPublisher& views;
  ControllerChannel& controller;
  Peers& peers;
  std::function<tier::CutMessage(const tier::CutMessage&)> ask_self;
  /// Sends the request through `controller`. Tests give the answer themselves.
  std::function<void(control::CommitPoints, CommitDone)> ask_to_commit;
  bool stopping = false;
};

struct ClusterCut {
  std::shared_ptr<const meta::Image> image;  ///< from just before the cut
  tier::CutPositions positions{};
  int64_t time_ms = 0;
};

/// For example `orders-3`. The image must have the topic.
std::string partition_text(const meta::Image& image, const meta::TierKey& key);

/// Whether the topic's name contains one of the texts in the setting `key`, such as backup.schema.topics.
bool is_named_by(const BrokerConfig& config, const meta::Image& image, std::string_view key,
                 const std::string& topic);

/// Sends `request` to the CutParticipant of `broker`, which may be this one. `done` runs later.
void ask_participant(const BackupContext& context, BrokerId broker, const tier::CutMessage& request,
                     std::function<void(Result<tier::CutMessage>)> done);

/// `topics` is empty for all that are backed up. `deadline_ms` is monotonic. `done` runs later; an error says what the cut waited for.
void make_cut(const BackupContext& context, std::vector<Uuid> topics, int64_t deadline_ms,
              std::function<void(Result<ClusterCut>)> done);

/// The state that a restore point or a branch gets for the partition. Errors: operation_not_attempted (its upload is not committed
/// in `image` yet), and others if that will never happen.
Result<meta::TierState> state_at_cut(const meta::Image& image, const meta::TierKey& key,
                                     const tier::CutPosition& position);

/// Sends the request. When it has succeeded, `done` sees all changes of the metadata up to it.
void commit_points(const BackupContext& context, control::CommitPoints request,
                   std::function<void(Status)> done);

}  // namespace millrace::broker
