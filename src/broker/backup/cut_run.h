// Makes a consistent cut through some topics, and waits until the object store has the records below it. Runs on the control loop.
//
//   1. The leaders note their log starts, and keep the records from there on (partition/held_log.h). The starts come first, so no
//      group is behind the start of its input.
//   2. The transaction coordinators hold new commits, and finish the markers of the earlier ones. So no transaction is committed
//      in one partition of the cut and open in another.
//   3. The leaders note their high watermarks, stage by stage. Topics with positions come first, so no group is ahead of its
//      input or output. Schemas come last.
//   4. The commits continue, and the metadata log shows that none of these leaders and coordinators was replaced meanwhile.
//   5. New leaders compare their state with the store. After a restore of older disks, it can name objects that are gone.
//   6. The leaders upload. The cut takes the first state of each partition that has its records.
#pragma once

#include "broker/request/broker_config.h"
#include "control/broker_requests.h"
#include "tier/cut_messages.h"
#include "tier/store.h"

namespace millrace::broker {

class ControllerChannel;
class Peers;
class ViewPublisher;

struct BackupContext {
  const BrokerEnvironment& env;
  const BrokerConfig& config;
  const ViewPublisher& views;
  ControllerChannel& controller;
  Peers& peers;
  std::function<tier::CutMessage(const tier::CutMessage&)> ask_self;
  /// See commit_points(). Tests give the answer themselves.
  std::function<tier::Callback<>(control::CommitPoints)> commit;
  bool stopping = false;

  tier::Store store() const { return {*env.control_loop, env.remote->store}; }
  int64_t now_ms() const { return env.clock->now().mono_ms; }
};

struct CutRequest {
  std::vector<Uuid> topics{};  ///< empty for all that are backed up
  int64_t deadline_ms = 0;     ///< monotonic
  /// The unfinished restore point that keeps the collectors from the states of the cut. A branch has none, so its leaders keep their
  /// current states fit for the cut until some seconds after it.
  int64_t point = 0;
  std::function<void(const std::string&)> on_wait{};  ///< optional; gets what the uploads wait for
};

using CutStates = std::map<meta::TierKey, meta::TierState>;

struct ClusterCut {
  std::shared_ptr<const meta::Image> image;  ///< the topics and settings, from just before the cut
  CutStates states{};                        ///< each with its cut
  int64_t time_ms = 0;
};

/// For example `orders-3`. The image must have the topic.
std::string partition_text(const meta::Image& image, const meta::TierKey& key);

/// Whether the topic's name contains one of the texts in the setting `key`, such as backup.schema.topics.
bool is_named_by(const BrokerConfig& config, const meta::Image& image, std::string_view key,
                 const std::string& topic);

/// Sends `request` to the CutParticipant of `broker`, which may be this one.
tier::Callback<tier::CutMessage> ask_participant(const BackupContext& context, BrokerId broker,
                                                 tier::CutMessage request);

/// An error says what the cut waited for, and what to do. After `cancelled`, a new cut can succeed at once.
tier::Task<ClusterCut> make_cut(const BackupContext& context, CutRequest request);

/// The state that a copy gets for the partition; nullopt while its upload is not committed in `now`. If the state's start lies
/// below that in `now`, only the manifest shows whether it still has those records. Error: cancelled, if no upload can help.
Result<std::optional<meta::TierState>> state_at_cut(const meta::Image& now, const meta::TierKey& key,
                                                    const tier::CutPosition& position);

}  // namespace millrace::broker
