#include "broker/backup/cut_run.h"

#include "base/strings/text.h"
#include "broker/backup/cut_participant.h"
#include "broker/quorum/peers.h"
#include "broker/request/view_publisher.h"
#include "meta/coordinator_topics.h"
#include "meta/topic_config.h"

namespace millrace::broker {
namespace {

using CutStep = tier::CutMessage::Step;

constexpr int64_t kCutRequestMs = 5'000;
constexpr int64_t kHoldPollMs = 2;
constexpr int64_t kUploadPollMsMax = 500;
constexpr int64_t kHurryAgainMs = 1'000;
constexpr std::string_view kDeletedSinceCut = "has lost records that were deleted after the cut";

class CutRun {
 public:
  CutRun(const BackupContext& context, CutRequest request) : c_(context), request_(std::move(request)) {}

  tier::Task<ClusterCut> run() {
    CO_TRY(plan());
    const Status status = co_await cut_and_upload();
    if (!status || request_.point != 0) {
      waiting_.clear();
      kept_.clear();
      hurry();
    }
    CO_TRY(status);
    ASSERT(cut_.states.size() == all_.leaders.size());
    co_return std::move(cut_);
  }

 private:
  using Leaders = std::map<meta::TierKey, BrokerId>;
  struct Stage {
    std::vector<Uuid> topics;
    Leaders leaders;
  };
  enum StageNumber : uint8_t { kCoordinators, kOffsets, kData, kSchemas, kStages };
  /// The latest replies to `upload`, which may come after the run has ended.
  struct Complaints {
    std::string problem;
    std::set<meta::TierKey> lost;
  };

  const meta::Image& before() const { return *cut_.image; }

  tier::Task<> cut_and_upload() {
    tier::CutPositions starts;
    CO_TRY(co_await note(all_, starts));
    const Status noted = co_await hold_and_note();
    const Status released = co_await ask_all(coordinators_, CutStep::release, {}, held_);
    CO_TRY(noted);
    CO_TRY(released);
    cut_.time_ms = std::max<int64_t>(c_.env.clock->now().wall_ms, 0);
    for (auto& [key, position] : waiting_) position.cut.time_ms = cut_.time_ms;
    CO_TRY(co_await c_.commit({}));
    CO_TRY(confirm(c_.views.image()));
    CO_TRY(take_restoring());
    CO_TRY(co_await await_reconciliation());
    CO_TRY(co_await await_uploads());
    waiting_ = std::exchange(kept_, {});  // no point has kept the states that a branch took early
    co_return co_await await_uploads();
  }

  StageNumber stage_of(const std::string& topic) const {
    const auto matches = [&](std::string_view key) { return is_named_by(c_.config, before(), key, topic); };
    if (meta::is_coordinator_topic(topic)) return kCoordinators;
    return matches("backup.offset.topics") ? kOffsets : matches("backup.schema.topics") ? kSchemas : kData;
  }

  Status add_leaders(const meta::Topic& topic, Leaders& leaders) const {
    for (int32_t number = 0; const meta::Partition& partition : topic.partitions) {
      const meta::TierKey key{topic.id, PartitionId(number++)};
      leaders[key] = partition.leader;
      if (partition.leader != kNoBroker) continue;
      const bool may_leave_out = request_.topics.empty() && !meta::is_coordinator_topic(topic.name);
      return Error(ErrorCode::leader_not_available,
                   partition_text(before(), key) + " has no leader. Start one of its brokers" +
                       (may_leave_out ? ", or set backup.enable=false on that topic meanwhile" : ""));
    }
    return {};
  }

  Status plan() {
    all_.topics = request_.topics;
    before().topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
      if (request_.topics.empty() && meta::is_backed_up(before(), name)) all_.topics.push_back(topic->id);
    });
    for (const Uuid& id : all_.topics) {
      const meta::Topic* topic = before().topic(id);
      if (topic == nullptr) return Error(ErrorCode::unknown_topic_id, "the topic was deleted");
      Stage& stage = stages_[stage_of(topic->name)];
      stage.topics.push_back(id);
      TRY(add_leaders(*topic, stage.leaders));
    }
    for (const Stage& stage : stages_) all_.leaders.insert_range(stage.leaders);
    const meta::Topic* transactions = before().topic(meta::kTransactionsTopic);
    if (transactions != nullptr && !all_.topics.empty()) TRY(add_leaders(*transactions, coordinators_));
    return {};
  }

  /// Asks each of the leaders' brokers once. Adds the positions that are of the expected leader epochs to `found`.
  tier::Task<> ask_all(const Leaders& leaders, CutStep step, std::vector<Uuid> topics,
                       tier::CutPositions& found) {
    std::set<BrokerId> distinct;
    for (const auto& [key, leader] : leaders) distinct.insert(leader);
    const std::vector<BrokerId> brokers(distinct.begin(), distinct.end());
    const tier::CutMessage request{step, id_, std::move(topics)};
    Status status;
    CO_TRY(co_await tier::for_each_at_once(brokers.size(), SIZE_MAX, [&](size_t i) -> tier::Task<> {
      const Result<tier::CutMessage> reply = co_await ask_participant(c_, brokers[i], request);
      if (!reply) {
        status =
            Error(ErrorCode::broker_not_available, fmt::format("broker {} has not answered", brokers[i].v));
      } else if (reply->step == CutStep::refused) {
        status = Error(ErrorCode::request_timed_out,
                       fmt::format("broker {} could not hold its commits for so long", brokers[i].v));
      } else {
        if (!reply->problem.empty()) missing_marker_ = reply->problem;
        for (const auto& [key, position] : reply->positions) {
          if (leaders.contains(key) &&
              before().partition(key.topic_id, key.partition)->leader_epoch == position.cut.leader_epoch)
            found[key] = position;
        }
      }
      co_return {};
    }));
    co_return status;
  }

  tier::Task<> note(const Stage& stage, tier::CutPositions& found) {
    for (const auto& [key, leader] : stage.leaders) holders_.insert(leader);
    CO_TRY(co_await ask_all(stage.leaders, CutStep::note, stage.topics, found));
    for (const auto& [key, leader] : stage.leaders) {
      if (!found.contains(key))
        co_return Error(
            ErrorCode::leader_not_available,
            "the leader of " + partition_text(before(), key) +
                " does not serve yet, or is replacing a damaged backup; see `millrace tier status`");
    }
    const int64_t pause_ms = c_.config.tier_sizes.cut_pause_ms;
    if (pause_ms > 0) CO_TRY(co_await pause(pause_ms));
    co_return {};
  }

  // A broker whose hold has ended would begin it again, but not before this time is over.
  tier::Task<> hold_and_note() {
    const int64_t until_ms = c_.now_ms() + CutParticipant::kHoldMs * 3 / 4;
    while (true) {
      CO_TRY(co_await ask_all(coordinators_, CutStep::hold, all_.topics, held_));
      if (c_.now_ms() >= until_ms)
        co_return Error(ErrorCode::request_timed_out,
                        missing_marker_.empty() ? "the transaction coordinators have not answered in time"
                                                : missing_marker_ + ". Check the replicas of that partition");
      if (held_.size() == coordinators_.size()) break;
      CO_TRY(co_await pause(kHoldPollMs));
    }
    for (const Stage& stage : stages_) CO_TRY(co_await note(stage, waiting_));
    co_return {};
  }

  tier::Task<> pause(int64_t ms) {
    if (c_.stopping) co_return Error(ErrorCode::closed, "the broker is stopping");
    if (request_.point != 0 && !c_.views.image().points().contains(request_.point))
      co_return Error(ErrorCode::invalid_update_version, "another restore point was begun");
    co_return co_await tier::sleep_for(*c_.env.control_loop, ms);
  }

  int64_t poll_ms() const { return std::clamp((c_.now_ms() - began_ms_) / 8, kHoldPollMs, kUploadPollMsMax); }

  // A replaced leader could have reported an old end. A new topic could have the output of a group whose offsets are in the cut.
  Status confirm(const meta::Image& now) const {
    const auto changed = [](std::string what) {
      return Error(ErrorCode::cancelled, std::move(what) + " during the cut");
    };
    for (const tier::CutPositions* positions : {&held_, &waiting_}) {
      for (const auto& [key, position] : *positions) {
        const meta::Partition* partition = now.partition(key.topic_id, key.partition);
        if (partition != nullptr && partition->leader_epoch != position.cut.leader_epoch)
          return changed("the leader of " + partition_text(now, key) + " has changed");
      }
    }
    Status status;
    now.topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
      const meta::Topic* was = before().topic(topic->id);
      const bool counts = request_.topics.empty() || name == meta::kTransactionsTopic ||
                          all_.leaders.contains({topic->id, PartitionId(0)});
      if (counts && (was == nullptr || was->partitions.size() != topic->partitions.size()))
        status = changed("partitions of " + name + " were created");
    });
    return status;
  }

  // A partition takes no writes before its download has ended, so it is still the copy that its state describes.
  Status take_restoring() {
    for (const auto& [key, position] : waiting_) {
      if (!position.is_restoring) continue;
      const meta::TierRef state = before().tier(key.topic_id, key.partition);
      if (!state || !state->cut || request_.point == 0)
        return Error(ErrorCode::leader_not_available,
                     partition_text(before(), key) + " is still being restored");
      meta::TierState& taken = cut_.states[key] = *state;
      taken.cut->time_ms = cut_.time_ms;
    }
    std::erase_if(waiting_, [](const auto& entry) { return entry.second.is_restoring; });
    return {};
  }

  tier::Task<> await_reconciliation() {
    tier::CutPositions reconciled;
    while (true) {
      hurry_if_due();
      CO_TRY(co_await ask_all(all_.leaders, CutStep::reconcile, all_.topics, reconciled));
      const auto late = std::ranges::find_if(waiting_, [&](const auto& entry) {
        return !reconciled.contains(entry.first) && c_.views.image().topic(entry.first.topic_id) != nullptr;
      });
      if (late == waiting_.end()) co_return co_await c_.commit({});  // to see what the leaders have committed
      CO_TRY(confirm(c_.views.image()));
      CO_TRY(co_await wait_for("the leader of " + partition_text(before(), late->first) +
                               " has not read its manifest yet"));
    }
  }

  tier::Task<> await_uploads() {
    while (true) {
      for (auto at = waiting_.begin(); at != waiting_.end();) {
        const Result<bool> is_taken = co_await take_state(at->first, at->second);
        if (is_taken.code() == ErrorCode::cancelled)
          co_return Error(ErrorCode::cancelled,
                          partition_text(before(), at->first) + " " + is_taken.error().message);
        CO_TRY(is_taken);
        if (*is_taken && request_.point == 0) kept_.insert(*at);
        at = *is_taken ? waiting_.erase(at) : std::next(at);
      }
      if (waiting_.empty()) co_return {};
      if (!complaints_->problem.empty())
        co_return Error(ErrorCode::kafka_storage_error, complaints_->problem);
      hurry_if_due();
      const auto& [key, position] = *waiting_.begin();
      CO_TRY(co_await wait_for(
          fmt::format("{} is not uploaded up to offset {}. `millrace tier status` shows failing uploads; an "
                      "open transaction "
                      "delays them, too (`millrace transaction list`, `millrace transaction find-hanging`)",
                      partition_text(before(), key), position.cut.end.v)));
    }
  }

  tier::Task<bool> take_state(const meta::TierKey& key, const tier::CutPosition& position) {
    const meta::TierRef known = c_.views.image().tier(key.topic_id, key.partition);
    CO_TRY_ASSIGN(std::optional<meta::TierState> state, state_at_cut(c_.views.image(), key, position));
    bool is_lost = !state && complaints_->lost.contains(key) && complaints_->problem.empty();
    if (state && known && known->start > position.start && position.start < position.cut.end) {
      CO_TRY_ASSIGN(const auto manifest,
                    co_await tier::read_manifest(c_.store(), *c_.env.remote, state->manifest));
      is_lost = manifest->extents.front().begin > position.start;
    }
    if (is_lost) co_return Error(ErrorCode::cancelled, std::string(kDeletedSinceCut));
    if (state) cut_.states[key] = std::move(*state);
    co_return state.has_value();
  }

  tier::Task<> wait_for(std::string what) {
    if (c_.now_ms() >= request_.deadline_ms) co_return Error(ErrorCode::request_timed_out, std::move(what));
    if (request_.on_wait) request_.on_wait(what);
    co_return co_await pause(poll_ms());
  }

  void hurry_if_due() {
    if (c_.now_ms() < hurry_at_ms_) return;
    hurry_at_ms_ = c_.now_ms() + kHurryAgainMs;
    hurry();
  }

  // Also ends the holds of the partitions that it does not name. The metadata show the result.
  void hurry() {
    const tier::CutMessage nothing{CutStep::upload, id_};
    std::map<BrokerId, tier::CutMessage> requests;
    for (const BrokerId broker : std::exchange(holders_, {})) requests.emplace(broker, nothing);
    for (const tier::CutPositions* positions : {&waiting_, &kept_}) {
      for (const auto& [key, position] : *positions) {
        const meta::Partition* partition = c_.views.image().partition(key.topic_id, key.partition);
        if (partition == nullptr || partition->leader == kNoBroker) continue;
        requests.try_emplace(partition->leader, nothing).first->second.positions[key] = position;
        holders_.insert(partition->leader);
      }
    }
    for (auto& [broker, request] : requests)
      ask_to_upload(c_, broker, std::move(request), complaints_).spawn();
  }

  static tier::Task<> ask_to_upload(const BackupContext& context, BrokerId broker, tier::CutMessage request,
                                    std::shared_ptr<Complaints> complaints) {
    CO_TRY_ASSIGN(const tier::CutMessage reply,
                  co_await ask_participant(context, broker, std::move(request)));
    if (!reply.problem.empty()) complaints->problem = reply.problem;
    for (const auto& [key, position] : reply.positions) complaints->lost.insert(key);
    co_return {};
  }

  const BackupContext& c_;
  const CutRequest request_;
  const uint64_t id_ = c_.env.random->next_u64();
  const int64_t began_ms_ = c_.now_ms();
  ClusterCut cut_{c_.views.newest().image};
  std::array<Stage, kStages> stages_;
  Stage all_;
  Leaders coordinators_;
  tier::CutPositions held_;  // the coordinators that are ready
  std::string missing_marker_;
  tier::CutPositions waiting_;  // for their uploads
  tier::CutPositions kept_;     // of a branch: those that are uploaded
  std::set<BrokerId> holders_;  // they may keep records for this cut
  int64_t hurry_at_ms_ = 0;
  const std::shared_ptr<Complaints> complaints_ = std::make_shared<Complaints>();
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

tier::Callback<tier::CutMessage> ask_participant(const BackupContext& context, BrokerId broker,
                                                 tier::CutMessage request) {
  return tier::Callback<tier::CutMessage>(
      [&context, broker, request = std::move(request)](const tier::Done<tier::CutMessage>& done) {
        if (broker == context.config.node_id)
          return context.env.control_loop->post([reply = context.ask_self(request), done] { done(reply); });
        context.peers.ask(broker, ledger::kCutApi, request.encode(), kCutRequestMs,
                          [done](const Result<MutableByteView>& reply) {
                            reply ? done(tier::CutMessage::decode(*reply)) : done(reply.error());
                          });
      });
}

tier::Task<ClusterCut> make_cut(const BackupContext& context, CutRequest request) {
  CutRun cut(context, std::move(request));
  co_return co_await cut.run();
}

Result<std::optional<meta::TierState>> state_at_cut(const meta::Image& now, const meta::TierKey& key,
                                                    const tier::CutPosition& position) {
  const meta::TierRef known = now.tier(key.topic_id, key.partition);
  meta::TierState state = known ? *known : meta::TierState();
  const bool has_moved_start = state.start > position.start;
  state.start = position.start;
  const bool has_records = !state.manifest.key.empty() || state.start >= position.cut.end;
  if (has_records && state.reaches(position.cut)) return std::optional(state.cut_at(position.cut));

  const auto never = [](std::string_view why) { return Error(ErrorCode::cancelled, std::string(why)); };
  const meta::Partition* partition = now.partition(key.topic_id, key.partition);
  if (partition == nullptr) return never("was deleted before its upload");
  if (!meta::is_backed_up(now, now.topic(key.topic_id)->name)) return never("is no longer backed up");
  if (has_moved_start && state.end >= position.cut.end) return never(kDeletedSinceCut);
  if (state.compacted_end > position.cut.stable && !state.cut) return never("was compacted beyond the cut");
  if (partition->unclean_epoch > position.cut.leader_epoch) return never("had an unclean election");
  return std::optional<meta::TierState>();
}

}  // namespace millrace::broker
