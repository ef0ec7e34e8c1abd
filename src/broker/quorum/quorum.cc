#include "broker/quorum/quorum.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/cluster/cluster_clock.h"
#include "broker/quorum/generations.h"
#include "broker/quorum/quorum_identity.h"
#include "ledger/quorum_recovery.h"

namespace millrace::broker {
namespace {

constexpr int64_t kStepMs = 500;
// Election timeouts without a message, after which a voter sends a join request: it may have been removed.
constexpr int64_t kForgottenElections = 4;
constexpr int64_t kLearnerSilenceMs = 10'000;
constexpr size_t kJoinedMax = 10'000;
// While a longer timeout is rolled out, the nodes that still have the default must get enough heartbeats.
constexpr int64_t kRaftHeartbeatMsMax = 300;
constexpr int64_t kHandOverTimeoutMs = 1'500;
constexpr int64_t kHandOverStepMs = 20;
constexpr int64_t kVoterChangeStepMs = 20;
constexpr int64_t kVoterChangeTimeoutMs = 10'000;
constexpr char kNoLeaderAnswers[] = "no active controller answers";

}  // namespace

Quorum::Quorum(const BrokerEnvironment& env, const BrokerConfig& config, QuorumIdentity& identity,
               Peers& peers, MetadataLedger& metadata, Generations& generations)
    : env_(env),
      config_(config),
      identity_(identity),
      peers_(peers),
      ledger_(metadata),
      generations_(generations),
      discovery_(env, config, identity, peers, metadata.runner(), generations) {}

void Quorum::discover(Events events) {
  if (stopping_) return;
  events_ = std::move(events);
  identity_.settle();
  discovery_.start(
      {.on_cleared = events_.on_cleared, .on_refused = [this](const Error& why) { refuse(why); }});
  step();
}

void Quorum::begin_stop() {
  stopping_ = true;
  discovery_.stop();
}

void Quorum::refuse(const Error& why) {
  if (!ledger_.runner().started()) {
    begin_stop();
    return events_.on_failure(why);
  }
  discovery_.stop();
  ledger_.abandon(why);
  note_leader(kNoBroker);  // which ends the heartbeats
}

void Quorum::start() {
  if (stopping_) return;
  const ledger::Founding& founding = identity_.founding();
  MetadataLedger::Start start;
  start.quorum.self = config_.node_id;
  start.quorum.initial = founding.membership();
  start.quorum.may_vote = founding.may_vote;
  start.quorum.directory = identity_.directory();
  start.quorum.election_timeout_ms = config_.election_timeout_ms;
  start.quorum.campaign_timeout_ms = config_.campaign_timeout_ms;
  start.quorum.campaign_backoff_ms_max = config_.campaign_backoff_ms_max;
  start.quorum.append_bytes_max = config_.metadata_append_bytes;
  start.quorum.heartbeat_ms = std::clamp<int64_t>(config_.election_timeout_ms / 5, 1, kRaftHeartbeatMsMax);
  start.quorum.trailing_entries = config_.metadata_log.trailing_entries;
  start.quorum.snapshot_chunk_bytes = config_.metadata_log.snapshot_chunk_bytes;
  start.snapshot_every_bytes = config_.metadata_log.snapshot_every_bytes;
  start.cluster_id = founding.cluster_id;
  start.settings = config_.settings;
  start.first_users.assign(config_.first_users.begin(), config_.first_users.end());
  start.clock_trusted = [this](Now now) { return env_.cluster_clock->trusted(now); };
  start.on_committed = events_.on_committed;
  start.on_leader = [this](BrokerId leader) { note_leader(leader); };
  start.on_failure = events_.on_failure;
  leader_heard_ms_ = env_.clock->now().mono_ms;
  ledger_.start(std::move(start));
  discovery_.compare_clocks();
  refuse_if_behind();
  follow_recovery();
  keep_joined();
}

// Hands the metadata log to the voter that has most of it: then the next election does not wait for a
// timeout.
void Quorum::hand_over(std::function<void()> done) {
  BrokerId to = kNoBroker;
  if (ledger_.leading()) {
    LogIndex best{-1};
    for (const raft::PeerStatus& p : ledger_.runner().peers()) {
      if (!p.votes || p.match <= best) continue;
      best = p.match;
      to = p.node;
    }
  }
  if (to == kNoBroker || !ledger_.runner().transfer_leadership(to).ok()) return done();
  const int64_t until_ms = env_.clock->now().mono_ms + kHandOverTimeoutMs;
  auto wait = std::make_shared<std::function<void()>>();
  *wait = [this, until_ms, done = std::move(done), weak = std::weak_ptr<std::function<void()>>(wait)] {
    const auto self = weak.lock();
    if (!ledger_.leading() || env_.clock->now().mono_ms >= until_ms || !self) return done();
    env_.control_loop->call_after(kHandOverStepMs, [self] { (*self)(); });
  };
  env_.control_loop->call_after(kHandOverStepMs, [wait] { (*wait)(); });
}

Uuid Quorum::settled_id() const {
  return identity_.settled_quorum();
}

Uuid Quorum::id() const {
  return identity_.known() ? identity_.founding().quorum_id() : Uuid();
}

void Quorum::note_leader(BrokerId leader) {
  leader_ = leader;
  told_leader_ = kNoBroker;
  joined_directories_.clear();  // nodes send their ids to each new leader
  leader_heard_ms_ = env_.clock->now().mono_ms;
  if (leader != kNoBroker) {
    had_leader_ = true;
    refusal_.clear();
    trace_.info("node {} leads the metadata log", leader.v);
  }
  events_.on_leader(leader);
}

// A node without a vote starts no election, so it keeps a leader that has long been silent.
bool Quorum::has_leader() const {
  const int64_t silent_ms = env_.clock->now().mono_ms - leader_heard_ms_;
  return leader_ == config_.node_id || (leader_ != kNoBroker && silent_ms < 2 * config_.election_timeout_ms);
}

std::string Quorum::waiting_for() const {
  if (!identity_.known()) {
    const std::string obstacle = identity_.obstacle();
    return "the metadata quorum" + (obstacle.empty() ? "" : ": " + obstacle);
  }
  if (has_leader() || ledger_.failed()) return {};
  return refusal_.empty() ? discovery_.waiting_for() : "admission to the metadata quorum: " + refusal_;
}

void Quorum::step() {
  if (stopping_) return;
  env_.control_loop->call_after(kStepMs, [this] { step(); });
  discovery_.step(has_leader() ? leader_ : kNoBroker);
  discovery_.compare_clocks();
  if (!ledger_.runner().started()) return;
  if (!ledger_.failed())
    generations_.step(has_leader(), peers_.knows_any(), [this] { discovery_.ask_voters(); });
  forget_silent_learners();
  identity_.update_file();
  refuse_if_behind();
  follow_recovery();
  keep_joined();
}

// Nothing is committed without the only voter. If it lacks a committed entry, it was started from a copy that the
// generations do not reveal, and would write other entries under the same terms and indexes.
void Quorum::refuse_if_behind() {
  const ledger::RaftRunner& raft = ledger_.runner();
  if (!raft.started() || ledger_.failed() || !raft.may_vote() ||
      !raft.membership().is_only_voter(config_.node_id))
    return;
  const ledger::HelloReply* witness = discovery_.committed_beyond(raft.end_index());
  if (witness == nullptr) return;
  refuse(Error(
      ErrorCode::inconsistent_cluster_id,
      fmt::format(
          "{} is an old copy: its metadata log ends at entry {}, but node {} has entry {}. Start this node "
          "with its current directories, or see \"Restoring a backup\" in docs/operating/recovery.md",
          config_.log_dirs.front(), raft.end_index().v, witness->node.v, witness->committed.v)));
}

// The recovered quorum has every committed entry of this node, unless this node's log is the more recent one
// (thesis 3.6.1). A node that has followed a leader is not ended for that: its quorum may be well, and the
// recovery a mistake.
void Quorum::follow_recovery() {
  const ledger::Founding* recovered = discovery_.successor();
  if (recovered == nullptr || has_leader() || ledger_.failed()) return;
  const raft::EntryLog& log = ledger_.runner().core()->log();
  const ledger::Recovery& from = *recovered->recovery;
  const BrokerId survivor = recovered->voters.front().node;
  if (std::pair(log.last_term(), log.last_index()) <= std::pair(from.term, from.index)) {
    trace_.warn("the metadata quorum was recovered on node {}: this node follows it, without a vote",
                survivor.v);
    return identity_.move_to(*recovered);
  }
  refusal_ = fmt::format(
      "the metadata quorum was recovered on node {} from entry {} of term {}, but this node has entry {} of "
      "term {}. To keep the later metadata, follow \"The quorum was recovered on the wrong node\" in "
      "docs/operating/recovery.md. Or, "
      "to give up the later metadata with their topics, settings and moves, rename {} in {} and start this "
      "node again",
      survivor.v, from.index.v, from.term.v, log.last_index().v, log.last_term().v,
      ledger::kMetadataLogDirectory, config_.log_dirs.front());
  if (!had_leader_) refuse(Error(ErrorCode::inconsistent_cluster_id, refusal_));
}

// A node that is not a member of the quorum asks to be admitted, and asks again if no messages arrive. A node
// that does not vote sends each new leader the directory id with which it follows; so does a voter that has
// lost its directory. A voter without messages for a long time asks, too: it may have been removed, and a
// removed node is not notified.
void Quorum::keep_joined() {
  if (!ledger_.runner().started()) return;
  const raft::VoterSet& members = ledger_.runner().membership();
  const int64_t silent_ms = env_.clock->now().mono_ms - leader_heard_ms_;
  const bool outside = !members.contains(config_.node_id);
  const bool votes = members.is_voter(config_.node_id) && ledger_.runner().may_vote();
  const bool forgotten = votes && silent_ms >= kForgottenElections * config_.election_timeout_ms;
  if ((votes && !forgotten) || joining_ || !config_.internal || leader_ == config_.node_id) return;
  // A node that leads again, in a new term, does not have the directory id any more.
  const Term term = ledger_.runner().term();
  const bool untold = leader_ != kNoBroker && (told_leader_ != leader_ || told_term_ != term);
  const bool silent = silent_ms >= config_.election_timeout_ms;
  if (!outside && !untold && !silent) return;
  std::vector<ledger::NodeAddress> known = peers_.addresses();
  // If the leader is silent, another node is asked.
  if (silent && known.size() > 1) {
    std::erase_if(known, [this](const ledger::NodeAddress& a) { return a.node == leader_; });
  }
  BrokerId ask = join_hint_.value_or(untold && !silent ? leader_ : kNoBroker);
  join_hint_.reset();
  if (ask == kNoBroker && !known.empty()) ask = known[env_.random->next_u64() % known.size()].node;
  if (ask == kNoBroker) return;
  ledger::JoinRequest request;
  request.cluster_id = identity_.founding().cluster_id;
  request.quorum_id = identity_.founding().quorum_id();
  request.directory = identity_.directory();
  request.address = {config_.node_id, {config_.internal->host, config_.internal->port}};
  request.process = identity_.process();
  joining_ = true;
  peers_.ask(ask, ledger::kJoinApi, ledger::encode(request), config_.quorum_request_timeout_ms,
             [this, ask, term](Result<MutableByteView> answer) {
               joining_ = false;
               if (!answer.ok()) return;
               const Result<ledger::JoinReply> reply = ledger::decode_join_reply(*answer);
               if (reply.ok()) on_join_reply(*reply, ask, term);
             });
}

// While another process has this node's place, this one has no leader. So it sends no heartbeats, and the
// other can register.
void Quorum::on_join_reply(const ledger::JoinReply& reply, BrokerId from, Term term) {
  if (stopping_ || ledger_.failed()) return;
  if (reply.error == ErrorCode::none) {
    refusal_.clear();
    if (leader_ == kNoBroker && ledger_.runner().leader() == from) note_leader(from);
    told_leader_ = from;
    told_term_ = term;
  } else if (reply.error != ErrorCode::not_controller) {
    refusal_ = reply.message;
    if (reply.error == ErrorCode::duplicate_broker_registration && leader_ != kNoBroker)
      note_leader(kNoBroker);
  } else if (reply.leader != kNoBroker) {
    join_hint_ = reply.leader;
  }
}

// A member that neither votes nor is registered as a broker, and is silent, is removed. If it comes back, it
// asks to be admitted again.
void Quorum::forget_silent_learners() {
  if (!ledger_.leading()) return;
  const int64_t now_ms = env_.clock->now().mono_ms;
  const raft::VoterSet& members = ledger_.runner().membership();
  for (const raft::PeerStatus& p : ledger_.runner().peers()) {
    if (!members.is_learner(p.node) || now_ms - p.last_heard_mono_ms < kLearnerSilenceMs) continue;
    if (ledger_.controller()->image().broker(p.node) != nullptr) continue;
    trace_.info("node {} no longer follows the metadata log", p.node.v);
    (void)ledger_.runner().change_membership(raft::ChangeKind::remove, p.node);  // if it fails: next time
    return;                                                                      // one change at a time
  }
}

ledger::MemberRequest Quorum::member_request() const {
  return {config_.node_id, identity_.directory(), id()};
}

void Quorum::ask_leader(wire::ApiKey api, const ledger::MemberRequest& request,
                        const std::function<void(const ledger::JoinReply&)>& done) {
  peers_.ask(leader_, api, ledger::encode(request), config_.quorum_request_timeout_ms,
             [done](const Result<MutableByteView>& answer) {
               const Result<ledger::JoinReply> reply =
                   answer.ok() ? ledger::decode_join_reply(*answer) : answer.error();
               done(reply.ok() ? *reply : ledger::JoinReply{ErrorCode::not_controller, kNoLeaderAnswers});
             });
}

Status Quorum::check(const ledger::MemberRequest& request) const {
  if (!ledger_.leading() || stopping_) return Error(ErrorCode::not_controller, kNoLeaderAnswers);
  if (request.quorum_id == id()) return {};
  return Error(ErrorCode::inconsistent_cluster_id, "the controller of another quorum answers");
}

void Quorum::on_raft_message(raft::Message message) {
  if (stopping_ || !ledger_.runner().started()) return;
  if (!ledger_.runner().leading()) {
    if (!discovery_.has_answered(message.from)) return discovery_.ask(message.from);
  } else if (!message.directory.is_zero() && ledger_.runner().membership().contains(message.from)) {
    joined_directories_[message.from] = message.directory;
  }
  // A leader that has stepped down still asks for votes.
  if (message.from == leader_ && !std::holds_alternative<raft::VoteRequest>(message.body))
    leader_heard_ms_ = env_.clock->now().mono_ms;
  ledger_.runner().step(std::move(message));
}

ledger::HelloReply Quorum::on_hello(const ledger::HelloRequest& request) {
  ledger::HelloReply reply = identity_.hello(leader_);
  discovery_.on_hello(request, reply);
  reply.committed = ledger_.committed();
  reply.format_level_max = meta::kFormatLatest;
  reply.clock = env_.cluster_clock->reading();
  return reply;
}

ledger::JoinReply Quorum::on_join(const ledger::JoinRequest& request) {
  if (!identity_.known() || !ledger_.leading()) return {ErrorCode::not_controller, "not the leader", leader_};
  if (request.cluster_id != identity_.founding().cluster_id) {
    return {ErrorCode::inconsistent_cluster_id,
            "this is cluster " + identity_.founding().cluster_id.to_string(), config_.node_id};
  }
  if (!request.quorum_id.is_zero() && request.quorum_id != identity_.founding().quorum_id()) {
    return {ErrorCode::inconsistent_cluster_id, "this is a different quorum with the same cluster id",
            config_.node_id};
  }
  const BrokerId node = request.address.node;
  if (node == config_.node_id)
    return {ErrorCode::invalid_request, "the quorum leader has the same node.id", node};
  if (const Status own = discovery_.claim(request.address, request.directory, request.process); !own.ok())
    return {own.code(), own.error().message, config_.node_id};
  if (joined_directories_.size() < kJoinedMax) joined_directories_[node] = request.directory;
  if (ledger_.runner().membership().contains(node)) {
    ledger_.runner().restart_peer(node);
    return {};
  }
  const Result<LogIndex> added = ledger_.runner().change_membership(raft::ChangeKind::add_learner, node);
  if (!added.ok() && added.code() != ErrorCode::concurrent_transactions) {
    return {added.code(), added.error().message, config_.node_id};
  }
  return {};
}

Result<QuorumDescription> Quorum::describe() const {
  if (!ledger_.leading()) return Error(ErrorCode::not_controller, "this node does not lead the metadata log");
  const ledger::RaftRunner& raft = ledger_.runner();
  QuorumDescription q;
  q.leader = config_.node_id;
  q.term = raft.term();
  q.committed = raft.commit_index();
  const Now now = env_.clock->now();
  const std::vector<raft::PeerStatus> peers = raft.peers();
  const std::vector<ledger::NodeAddress> addresses = peers_.addresses();
  const auto add = [&](BrokerId node, bool voter, const Uuid& directory, bool heard) {
    QuorumDescription::Replica& r = q.replicas.emplace_back();
    r.node = node;
    r.voter = voter;
    r.directory = directory;
    if (node == config_.node_id) {
      r.end = raft.end_index();
      r.heard_wall_ms = now.wall_ms;
      r.endpoint = config_.internal;
      return;
    }
    for (const raft::PeerStatus& p : peers) {
      if (p.node != node || !heard) continue;
      r.end = p.match;
      if (p.last_heard_mono_ms > 0) r.heard_wall_ms = now.wall_ms - (now.mono_ms - p.last_heard_mono_ms);
    }
    for (const ledger::NodeAddress& a : addresses) {
      if (a.node != node || !config_.internal) continue;
      r.endpoint = *config_.internal;
      r.endpoint->host = a.endpoint.host;
      r.endpoint->port = a.endpoint.port;
    }
  };
  // A voter that follows with another directory is listed twice: as a silent voter, and as a node without a
  // vote.
  for (const BrokerId v : raft.membership().voters) {
    const Uuid directory = voting_directory(v);
    const auto joined = joined_directories_.find(v);
    const bool lost =
        joined != joined_directories_.end() && joined->second != directory && v != config_.node_id;
    add(v, true, directory, !lost);
    if (lost) add(v, false, joined->second, true);
  }
  for (const BrokerId l : raft.membership().learners) {
    const auto joined = joined_directories_.find(l);
    add(l, false, joined == joined_directories_.end() ? Uuid{} : joined->second, true);
  }
  return q;
}

Uuid Quorum::voting_directory(BrokerId node) const {
  if (const Uuid* directory = ledger_.runner().membership().directory_of(node)) return *directory;
  for (const ledger::FoundingVoter& v : identity_.founding().voters) {
    if (v.node == node) return v.directory;
  }
  return {};
}

void Quorum::change_voters(raft::ChangeKind kind, BrokerId node, const Uuid& directory,
                           const std::function<void(Status)>& done) {
  try_change({kind, node, directory, done, env_.clock->now().mono_ms, ledger_.committed()});
}

Result<Uuid> Quorum::check_change(const VoterChange& change) const {
  if (!ledger_.leading() || stopping_)
    return Error(ErrorCode::not_controller, "this node does not lead the log");
  const raft::VoterSet& members = ledger_.runner().membership();
  const BrokerId node = change.node;
  if (change.kind != raft::ChangeKind::promote_learner) {
    if (!members.is_voter(node)) return Error(ErrorCode::voter_not_found, "it does not vote");
    if (!change.directory.is_zero() && voting_directory(node) != change.directory)
      return Error(ErrorCode::voter_not_found,
                   "it votes with directory " + voting_directory(node).to_string());
    return Uuid();
  }
  if (members.is_voter(node)) return Error(ErrorCode::duplicate_voter, "it votes already");
  if (!members.is_learner(node))
    return Error(ErrorCode::invalid_request, "no such node follows the metadata log: start it first");
  const auto joined = joined_directories_.find(node);
  if (joined == joined_directories_.end())
    return Error(ErrorCode::invalid_request, "the node has not reported its directory id yet: try again");
  if (!change.directory.is_zero() && joined->second != change.directory)
    return Error(ErrorCode::invalid_request, "the node has the directory id " + joined->second.to_string());
  return joined->second;
}

// New voters take effect at once (thesis 4.1), so without their majority not even the way back could be committed.
// Only answers to messages that were sent after the request count, because a voter may have died just before it.
Status Quorum::check_live_majority(const VoterChange& change) const {
  std::vector<BrokerId> voters = ledger_.runner().membership().voters;
  if (std::erase(voters, change.node) == 0) voters.push_back(change.node);
  std::vector<int32_t> silent;
  for (const raft::PeerStatus& p : ledger_.runner().peers()) {
    const bool answers = p.answered_mono_ms > change.asked_mono_ms && p.match >= change.committed;
    if (std::ranges::contains(voters, p.node) && !(answers && (p.votes || p.node == change.node)))
      silent.push_back(p.node.v);
  }
  if (silent.empty() || 2 * silent.size() < voters.size()) return {};
  return Error(
      ErrorCode::invalid_request,
      fmt::format(
          "this would stop the cluster: the {} voters after the change need a majority, but node {} is down, "
          "is behind or has lost its directory. Start, replace or remove that node first",
          voters.size(), fmt::join(silent, " and node ")));
}

void Quorum::try_change(const VoterChange& change) {
  const std::function<void(Status)>& done = change.done;
  const Result<Uuid> votes_with = check_change(change);
  if (!votes_with.ok()) return done(votes_with.error());
  if (const Status live = check_live_majority(change); !live.ok()) {
    if (env_.clock->now().mono_ms - change.asked_mono_ms >= 2 * config_.election_timeout_ms)
      return done(live);
    env_.control_loop->call_after(kVoterChangeStepMs, [this, change] { try_change(change); });
    return;
  }
  // A removed voter is not notified. Until it asked to be admitted again, it would get no metadata, and be fenced.
  const int64_t recently_ms = env_.clock->now().mono_ms - config_.election_timeout_ms;
  const auto is_running = [&](const raft::PeerStatus& p) {
    return p.node == change.node && p.answered_mono_ms >= recently_ms;
  };
  const bool keeps_following =
      change.kind == raft::ChangeKind::remove && std::ranges::any_of(ledger_.runner().peers(), is_running);
  const Result<LogIndex> changed = ledger_.runner().change_membership(change.kind, change.node, *votes_with);
  if (!changed.ok()) {
    const ErrorCode code =
        changed.code() == ErrorCode::invalid_argument ? ErrorCode::invalid_request : changed.code();
    return done(Error(code, changed.error().message));
  }
  ledger_.when_published(*changed, kVoterChangeTimeoutMs, [this, index = *changed, change, keeps_following] {
    if (ledger_.committed() < index)
      return change.done(Error(ErrorCode::request_timed_out, "the change is not committed yet"));
    if (keeps_following && ledger_.leading() && !stopping_)
      (void)ledger_.runner().change_membership(raft::ChangeKind::add_learner,
                                               change.node);  // otherwise it asks
    change.done({});
  });
}

}  // namespace millrace::broker
