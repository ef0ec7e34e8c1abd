#include "broker/backup/cut_run.h"

#include "base/strings/text.h"
#include "broker/backup/cut_participant.h"
#include "broker/quorum/peers.h"
#include "broker/request/view_publisher.h"
#include "broker/tiering/tier_commit.h"
#include "meta/coordinator_topics.h"
#include "meta/topic_config.h"

namespace millrace::broker {
namespace {

using CutStep = tier::CutMessage::Step;

constexpr int64_t kCutRequestMs = 5'000;
constexpr int64_t kHoldPollMs = 2;
constexpr int64_t kUploadPollMsMax = 500;
constexpr int64_t kHurryAgainMs = 1'000;

class CutRun : public std::enable_shared_from_this<CutRun> {
 public:
  CutRun(const BackupContext& context, int64_t deadline_ms, std::function<void(Result<ClusterCut>)> done)
      : c_(context), deadline_ms_(deadline_ms), done_(std::move(done)) {}

  void start(const std::vector<Uuid>& topics) {
    const Status planned = plan(topics);
    planned ? hold() : finish(planned);
  }

 private:
  using Leaders = std::map<meta::TierKey, BrokerId>;
  struct Stage {
    std::vector<Uuid> topics;
    Leaders leaders;
  };
  enum StageNumber : uint8_t { kCoordinators, kOffsets, kData, kSchemas, kStages };

  const meta::Image& before() const { return *cut_.image; }
  int64_t now_ms() const { return c_.env.clock->now().mono_ms; }

  StageNumber stage_of(const std::string& topic) const {
    const auto matches = [&](std::string_view key) { return is_named_by(c_.config, before(), key, topic); };
    if (meta::is_coordinator_topic(topic)) return kCoordinators;
    return matches("backup.offset.topics") ? kOffsets : matches("backup.schema.topics") ? kSchemas : kData;
  }

  Status add_leaders(const meta::Topic& topic, Leaders& leaders) const {
    for (int32_t number = 0; const meta::Partition& partition : topic.partitions) {
      const meta::TierKey key{topic.id, PartitionId(number++)};
      if (partition.leader == kNoBroker)
        return Error(ErrorCode::leader_not_available, partition_text(before(), key) + " has no leader");
      leaders[key] = partition.leader;
    }
    return {};
  }

  Status plan(std::vector<Uuid> topics) {
    is_whole_cluster_ = topics.empty();
    before().topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
      if (is_whole_cluster_ && meta::is_backed_up(before(), name)) topics.push_back(topic->id);
    });
    for (const Uuid& id : topics) {
      const meta::Topic* topic = before().topic(id);
      if (topic == nullptr) return Error(ErrorCode::unknown_topic_id, "the topic was deleted");
      Stage& stage = stages_[stage_of(topic->name)];
      stage.topics.push_back(id);
      TRY(add_leaders(*topic, stage.leaders));
    }
    if (const meta::Topic* transactions = before().topic(meta::kTransactionsTopic))
      TRY(add_leaders(*transactions, coordinators_));
    return {};
  }

  /// Asks each of the leaders' brokers once. Adds the positions that are of the expected leader epochs to `found`.
  void ask_all(const Leaders& leaders, const tier::CutMessage& request, tier::CutPositions& found,
               std::function<void(Status)> done) {
    std::set<BrokerId> brokers;
    for (const auto& [key, leader] : leaders) brokers.insert(leader);
    if (brokers.empty()) return done({});
    struct Round {
      size_t left;
      Status status{};
    };
    const auto round = std::make_shared<Round>(Round{brokers.size()});
    for (const BrokerId broker : brokers) {
      ask_participant(
          c_, broker, request,
          [this, self = shared_from_this(), &leaders, &found, broker, round,
           done](const Result<tier::CutMessage>& reply) {
            if (!reply) {
              round->status =
                  Error(ErrorCode::broker_not_available, fmt::format("broker {} has not answered", broker.v));
            } else if (reply->step == CutStep::refused) {
              round->status =
                  Error(ErrorCode::request_timed_out,
                        fmt::format("broker {} could not hold its commits for so long", broker.v));
            } else {
              for (const auto& [key, position] : reply->positions) {
                if (leaders.contains(key) && before().partition(key.topic_id, key.partition)->leader_epoch ==
                                                 position.cut.leader_epoch)
                  found[key] = position;
              }
            }
            if (--round->left == 0) done(round->status);
          });
    }
  }

  void after(int64_t ms, void (CutRun::*step)()) {
    if (c_.stopping) return finish(Error(ErrorCode::closed, "the broker is stopping"));
    c_.env.control_loop->call_after(ms, [self = shared_from_this(), step] { (self.get()->*step)(); });
  }

  // A broker whose hold has ended would begin it again, but not before this time is over.
  void hold() {
    ask_all(coordinators_, {CutStep::hold, id_}, held_, [this](const Status& asked) {
      if (!asked) return release(asked);
      if (now_ms() - began_ms_ >= CutParticipant::kHoldMs * 3 / 4)
        return release(Error(ErrorCode::request_timed_out,
                             "the transaction coordinators have not finished their markers in time"));
      held_.size() == coordinators_.size() ? note() : after(kHoldPollMs, &CutRun::hold);
    });
  }

  void note() {
    const size_t number = next_stage_++;
    if (number == kStages) return release({});
    ask_all(stages_[number].leaders, {CutStep::note, id_, stages_[number].topics}, cut_.positions,
            [this, number](const Status& asked) {
              if (!asked) return release(asked);
              for (const auto& [key, leader] : stages_[number].leaders) {
                if (!cut_.positions.contains(key))
                  return release(Error(ErrorCode::leader_not_available,
                                       "the leader of " + partition_text(before(), key) +
                                           " does not serve yet, or is replacing a damaged backup"));
              }
              const int64_t pause_ms = c_.config.tier_sizes.cut_pause_ms;
              pause_ms > 0 ? after(pause_ms, &CutRun::note) : note();
            });
  }

  void release(const Status& noted) {
    ask_all(coordinators_, {CutStep::release, id_}, held_, [this, noted](const Status& released) {
      if (!noted || !released) return finish(noted ? released : noted);
      const int64_t time_ms = std::max<int64_t>(c_.env.clock->now().wall_ms, 0);
      for (auto& [key, position] : cut_.positions) position.cut.time_ms = time_ms;
      cut_.time_ms = time_ms;
      commit_points(c_, {}, [this, self = shared_from_this()](const Status& synced) {
        const Status confirmed = synced ? confirm(c_.views.image()) : synced;
        if (!confirmed) return finish(confirmed);
        // The order of the stages does not matter from here on.
        for (Stage& stage : stages_) {
          all_.topics.append_range(stage.topics);
          all_.leaders.merge(stage.leaders);
        }
        await_reconciliation();
      });
    });
  }

  // A replaced leader could have reported an old end. A new topic could have the output of a group whose offsets are in the cut.
  Status confirm(const meta::Image& now) const {
    const auto changed = [](std::string what) {
      return Error(ErrorCode::leader_not_available, std::move(what) + " during the cut");
    };
    for (const tier::CutPositions* positions : {&held_, &cut_.positions}) {
      for (const auto& [key, position] : *positions) {
        const meta::Partition* partition = now.partition(key.topic_id, key.partition);
        if (partition != nullptr && partition->leader_epoch != position.cut.leader_epoch)
          return changed("the leader of " + partition_text(now, key) + " has changed");
      }
    }
    Status status;
    now.topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
      const meta::Topic* was = before().topic(topic->id);
      const bool counts = is_whole_cluster_ || name == meta::kTransactionsTopic ||
                          cut_.positions.contains({topic->id, PartitionId(0)});
      if (counts && (was == nullptr || was->partitions.size() != topic->partitions.size()))
        status = changed("partitions of " + name + " were created");
    });
    return status;
  }

  void await_reconciliation() {
    ask_all(all_.leaders, {CutStep::reconcile, id_, all_.topics}, reconciled_, [this](const Status& asked) {
      if (!asked) return finish(asked);
      const meta::Image& now = c_.views.image();
      const auto late = std::ranges::find_if(all_.leaders, [&](const auto& led) {
        return !reconciled_.contains(led.first) && now.topic(led.first.topic_id) != nullptr;
      });
      if (late == all_.leaders.end()) {
        waiting_ = cut_.positions;
        return await_uploads();
      }
      if (const Status unchanged = confirm(now); !unchanged) return finish(unchanged);
      if (now_ms() < deadline_ms_) return after(poll_ms(), &CutRun::await_reconciliation);
      finish(Error(ErrorCode::request_timed_out,
                   "the leader of " + partition_text(now, late->first) + " has not read its manifest yet"));
    });
  }

  int64_t poll_ms() const { return std::clamp((now_ms() - began_ms_) / 8, kHoldPollMs, kUploadPollMsMax); }

  void await_uploads() {
    const meta::Image& now = c_.views.image();
    std::map<BrokerId, tier::CutMessage> requests;
    for (auto at = waiting_.begin(); at != waiting_.end();) {
      const auto& [key, position] = *at;
      const meta::Partition* partition = now.partition(key.topic_id, key.partition);
      const Result<meta::TierState> uploaded =
          partition == nullptr ? meta::TierState() : state_at_cut(now, key, position);
      if (uploaded) {
        at = waiting_.erase(at);
        continue;
      }
      if (uploaded.code() != ErrorCode::operation_not_attempted) return finish(uploaded.error());
      if (now_ms() >= deadline_ms_)
        return finish(Error(ErrorCode::request_timed_out, uploaded.error().message));
      if (now_ms() >= hurry_at_ms_ && partition->leader != kNoBroker)
        requests.try_emplace(partition->leader, tier::CutMessage{CutStep::upload})
            .first->second.positions.insert(*at);
      ++at;
    }
    if (waiting_.empty()) return finish({});
    if (!upload_problem_.empty()) return finish(Error(ErrorCode::kafka_storage_error, upload_problem_));
    if (!requests.empty()) hurry_at_ms_ = now_ms() + kHurryAgainMs;
    // The metadata show the result.
    for (const auto& [leader, request] : requests) {
      ask_participant(c_, leader, request,
                      [self = shared_from_this()](const Result<tier::CutMessage>& reply) {
                        if (reply && !reply->problem.empty()) self->upload_problem_ = reply->problem;
                      });
    }
    after(poll_ms(), &CutRun::await_uploads);
  }

  void finish(const Status& status) {
    c_.env.control_loop->post([self = shared_from_this(), status] {
      status ? self->done_(std::move(self->cut_)) : self->done_(status.error());
    });
  }

  const BackupContext& c_;
  const int64_t deadline_ms_;
  const std::function<void(Result<ClusterCut>)> done_;
  const uint64_t id_ = c_.env.random->next_u64();
  const int64_t began_ms_ = now_ms();
  ClusterCut cut_{c_.views.newest().image};
  bool is_whole_cluster_ = false;
  std::array<Stage, kStages> stages_;
  Stage all_;  // takes over the stages after the cut
  size_t next_stage_ = 0;
  Leaders coordinators_;
  tier::CutPositions held_;  // the coordinators that are ready
  tier::CutPositions reconciled_;
  tier::CutPositions waiting_;  // for their uploads
  int64_t hurry_at_ms_ = 0;
  std::string upload_problem_;
};

}  // namespace

std::string partition_text(const meta::Image& image, const meta::TierKey& key) {
  return fmt::format("{}-{}", image.topic(key.topic_id)->name, key.partition.v);
}

bool is_named_by(const BrokerConfig& config, const meta::Image& image, std::string_view key,
                 const std::string& topic) {
  const std::string texts = config.setting(image, key).value_or("");
  return std::ranges::any_of(split_list(texts), [&](std::string_view text) { return topic.contains(text); });
}

void ask_participant(const BackupContext& context, BrokerId broker, const tier::CutMessage& request,
                     std::function<void(Result<tier::CutMessage>)> done) {
  if (broker == context.config.node_id)
    return context.env.control_loop->post(
        [reply = context.ask_self(request), done = std::move(done)] { done(reply); });
  context.peers.ask(broker, ledger::kCutApi, request.encode(), kCutRequestMs,
                    [done = std::move(done)](const Result<MutableByteView>& reply) {
                      reply ? done(tier::CutMessage::decode(*reply)) : done(reply.error());
                    });
}

void make_cut(const BackupContext& context, std::vector<Uuid> topics, int64_t deadline_ms,
              std::function<void(Result<ClusterCut>)> done) {
  std::make_shared<CutRun>(context, deadline_ms, std::move(done))->start(topics);
}

Result<meta::TierState> state_at_cut(const meta::Image& image, const meta::TierKey& key,
                                     const tier::CutPosition& position) {
  const meta::TierRef known = image.tier(key.topic_id, key.partition);
  meta::TierState state = known ? *known : meta::TierState();
  state.start = std::max(state.start, position.start);
  if (state.reaches(position.cut)) return state.cut_at(position.cut);

  const auto never = [&](std::string_view why) {
    return Error(ErrorCode::cancelled, fmt::format("{} {}", partition_text(image, key), why));
  };
  if (!meta::is_backed_up(image, image.topic(key.topic_id)->name)) return never("is no longer backed up");
  if (state.compacted_end > position.cut.stable && !state.cut) return never("was compacted beyond the cut");
  if (image.partition(key.topic_id, key.partition)->unclean_epoch > position.cut.leader_epoch)
    return never("had an unclean election");
  return Error(ErrorCode::operation_not_attempted,
               fmt::format("{} is not uploaded up to offset {}. `millrace tier status` shows failing "
                           "uploads; an open transaction "
                           "delays them, too",
                           partition_text(image, key), position.cut.end.v));
}

void commit_points(const BackupContext& context, control::CommitPoints request,
                   std::function<void(Status)> done) {
  context.ask_to_commit(std::move(request),
                        [&context, done = std::move(done)](const Result<control::CommitPointsReply>& reply) {
                          done(seen_outcome(reply, context.views.image()));
                        });
}

}  // namespace millrace::broker
