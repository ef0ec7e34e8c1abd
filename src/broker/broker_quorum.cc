// The metadata quorum: how this node founds, finds or joins it, and how it answers other nodes about it.
#include "broker/broker.h"

#include <algorithm>

#include "base/contains.h"
#include "base/plants.h"

namespace millrace::broker {
namespace {

constexpr int64_t kJoinEveryMs = 500;
// Election timeouts without a message, after which a voter sends a join request: it may have been removed.
constexpr int64_t kForgottenElections = 4;
constexpr int64_t kLearnerSilenceMs = 10'000;
constexpr size_t kJoinedMax = 10'000;
constexpr int64_t kJoinTimeoutMs = 2'000;

}  // namespace

void Broker::on_directories_open(const Status& status) {
  if (!status.ok()) return started(status);
  if (const Status kept = leave_lost_seat(); !kept.ok()) return started(kept);
  for (const ledger::NodeAddress& v : config_.voters) peers_.set_address(v.node, v.endpoint);
  QuorumFounding::Params params;
  params.self = config_.node_id;
  params.directory = quorum_directory();
  if (!host_.data_directories().cluster_id().empty()) {
    const Result<Uuid> id = Uuid::parse(host_.data_directories().cluster_id());
    if (!id.ok()) {
      return started(Error(ErrorCode::invalid_config, "cluster.id " + host_.data_directories().cluster_id() +
                                                          " is not a 22-character uuid"));
    }
    params.configured_cluster = *id;
  }
  watch_disks();
  params.proposed_cluster = host_.data_directories()
                                .metadata_directory()
                                .id();  // does not change if the node crashes while it founds
  params.voters = config_.voters;
  params.bootstrap = config_.bootstrap;
  params.may_found = config_.is_controller;
  finding_ =
      std::make_unique<QuorumFounding>(peers_, *env_.control_loop, *env_.clock, trace_, std::move(params));
  find_quorum();
}

// The metadata log records the votes that this node gave. Without the log it must not vote again as the same
// voter: it follows with a new directory id, and gets a vote again when the old one was removed.
Status Broker::leave_lost_seat() {
  if (!seat_ || !seat_->begun || !ledger_.runner().is_blank()) return {};
  if (seat_->votes_alone(config_.node_id)) {
    return Error(ErrorCode::corrupt, host_.data_directories().metadata_path() +
                                         ": the metadata log is missing; without it the partitions in "
                                         "the data directories belong to no topic");
  }
  trace_.warn(
      "{}: the metadata log is missing; it is fetched anew, and this node does not vote until it has "
      "been replaced (millrace cluster replace {})",
      host_.data_directories().metadata_path(), config_.node_id.v);
  if (planted(Plant::vote_after_lost_log)) return {};
  seat_->founding.may_vote = false;
  seat_->directory = env_.random->uuid();
  seat_->begun = false;
  return {};
}

Uuid Broker::quorum_directory() const {
  const Uuid& own = seat_ ? seat_->directory : new_directory_;
  return own.is_zero() ? host_.data_directories().metadata_directory().id() : own;
}

void Broker::find_quorum() {
  if (seat_) {
    const ledger::Founding& founding = seat_->founding;
    if (founding.may_vote && contains(founding.nodes(), config_.node_id) &&
        !founding.names(config_.node_id, quorum_directory())) {
      return started(Error(ErrorCode::invalid_config, host_.data_directories().metadata_directory().path() +
                                                          " is not the directory that node " +
                                                          std::to_string(config_.node_id.v) + " votes with"));
    }
    if (seat_->begun) return start_quorum();
    // A node that crashed while it founded continues with that; one that has lost its log looks for others.
    const bool founds = founding.may_vote && contains(founding.nodes(), config_.node_id);
    return founds || knows_others() ? take_part() : find_others();
  }
  if (!ledger_.runner().is_blank()) {
    return started(Error(ErrorCode::corrupt,
                         io::join_path(host_.data_directories().metadata_directory().path(), kFoundingFile) +
                             " is missing: nobody knows to which quorum the metadata log belongs"));
  }
  finding_->begin([this](Result<ledger::Founding> found) {
    if (!found.ok()) return started(found.error());
    seat_ = ledger::QuorumSeat{std::move(*found), new_directory_, false};
    take_part();
  });
}

bool Broker::knows_others() const {
  const std::vector<ledger::NodeAddress> known = peers_.addresses();
  return std::any_of(known.begin(), known.end(),
                     [this](const ledger::NodeAddress& a) { return a.node != config_.node_id; });
}

// The addresses of the other nodes were in the metadata log that is lost.
void Broker::find_others() {
  finding_->settled(seat_->founding);  // so that no cluster is founded with this node
  finding_->begin([this](Result<ledger::Founding> found) {
    if (!found.ok()) return started(found.error());
    if (knows_others()) return take_part();
    started(Error(ErrorCode::invalid_config,
                  host_.data_directories().metadata_path() +
                      ": the metadata log is missing, and nobody is known who has the metadata: name other "
                      "nodes in controller.quorum.bootstrap.servers"));
  });
}

// Records this node's seat before its first vote or message in the quorum. The order of the writes ensures
// that a crash leaves no metadata log without a quorum, and no vote that could be forgotten.
void Broker::take_part() {
  auto status = std::make_shared<Status>();
  run_at_start(
      [this, seat = *seat_, status]() mutable {
        const std::string path =
            io::join_path(host_.data_directories().metadata_directory().path(), kFoundingFile);
        *status = [&]() -> Status {
          TRY(host_.data_directories().claim(seat.founding.cluster_id.to_string()));
          TRY(env_.disk->replace_file(path, ledger::encode(seat)));
          if (ledger_.runner().is_blank()) TRY(ledger_.runner().take_part());
          seat.begun = true;
          return env_.disk->replace_file(path, ledger::encode(seat));
        }();
      },
      [this, status] {
        if (!status->ok()) return started(*status);
        seat_->begun = true;
        start_quorum();
      });
}

void Broker::start_quorum() {
  if (stopping_) return;
  const ledger::Founding& founding = seat_->founding;
  finding_->settled(founding);
  peers_.set_quorum(founding.quorum_id());
  MetadataLedger::Start start;
  start.quorum.self = config_.node_id;
  start.quorum.initial = founding.membership();
  start.quorum.may_vote = founding.may_vote;
  start.quorum.directory = quorum_directory();
  start.quorum.election_timeout_ms = config_.election_timeout_ms;
  start.quorum.append_bytes_max = config_.metadata_append_bytes;
  start.quorum.heartbeat_ms = std::max<int64_t>(config_.election_timeout_ms / 5, 1);
  start.quorum.trailing_entries = config_.metadata_log.trailing_entries;
  start.quorum.snapshot_chunk_bytes = config_.metadata_log.snapshot_chunk_bytes;
  start.snapshot_every_bytes = config_.metadata_log.snapshot_every_bytes;
  start.cluster_id = founding.cluster_id;
  start.settings = config_.settings;
  start.on_committed = [this](std::shared_ptr<const meta::Image> image, meta::Delta delta,
                              std::function<void()> published) {
    on_committed(std::move(image), std::move(delta), std::move(published));
  };
  start.on_leader = [this](BrokerId leader) { on_leader(leader); };
  start.on_failure = [this](const Error& why) { started(why); };
  leader_heard_ms_ = env_.clock->now().mono_ms;
  ledger_.start(std::move(start));
  keep_joined();
}

// A node that is not a member of the quorum asks to be admitted, and asks again if no messages arrive. A node
// that does not vote sends each new leader the directory id with which it follows; so does a voter that has
// lost its directory. A voter without messages for a long time asks, too: it may have been removed, and a
// removed node is not notified.
void Broker::keep_joined() {
  if (stopping_ || !ledger_.runner().started()) return;
  env_.control_loop->call_after(kJoinEveryMs, [this] { keep_joined(); });
  forget_silent_learners();
  note_others_vote();
  const raft::Membership& members = ledger_.runner().membership();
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
  request.cluster_id = seat_->founding.cluster_id;
  request.quorum_id = seat_->founding.quorum_id();
  request.directory = quorum_directory();
  request.address = {config_.node_id, {config_.internal->host, config_.internal->port}};
  joining_ = true;
  peers_.ask(ask, ledger::kJoinApi, ledger::encode(request), kJoinTimeoutMs,
             [this, ask, term](Result<MutableByteView> answer) {
               joining_ = false;
               if (!answer.ok()) return;
               const Result<ledger::JoinReply> reply = ledger::decode_join_reply(*answer);
               if (!reply.ok()) return;
               if (reply->error == ErrorCode::none) {
                 told_leader_ = ask;
                 told_term_ = term;
                 return;
               }
               if (reply->error == ErrorCode::not_controller && reply->leader != kNoBroker) {
                 join_hint_ = reply->leader;
               } else if (reply->error != ErrorCode::not_controller) {
                 trace_.warn("the quorum does not let this node in: {}", reply->message);
               }
             });
}

// Records whether other nodes vote. A node that votes alone has the only copy of the metadata: if that is
// lost, it must not try to fetch it from others.
void Broker::note_others_vote() {
  const ledger::RaftRunner& raft = ledger_.runner();
  const bool others = raft.membership().voters != std::vector{config_.node_id};
  if (noting_voters_ || ledger_.failed() || seat_->votes_alone(config_.node_id) == !others) return;
  if (!others && (!ledger_.leading() || raft.commit_index() < raft.end_index())) return;
  noting_voters_ = true;
  auto seat = std::make_shared<ledger::QuorumSeat>(*seat_);
  seat->others_vote = others;
  auto written = std::make_shared<Status>();
  env_.disk->run(
      *env_.control_loop,
      [this, seat, written] {
        const std::string path =
            io::join_path(host_.data_directories().metadata_directory().path(), kFoundingFile);
        *written = env_.disk->replace_file(path, ledger::encode(*seat));
      },
      [this, seat, written] {
        noting_voters_ = false;
        uint64_t held_back = 0;
        if (written->ok()) {
          seat_->others_vote = seat->others_vote;
        } else if (not_noted_.admit(env_.clock->now().mono_ms, held_back)) {
          trace_.warn("{}", written->error().message);
        }
      });
}

// A member that neither votes nor is registered as a broker, and is silent, is removed. If it comes back, it
// asks to be admitted again.
void Broker::forget_silent_learners() {
  if (!ledger_.leading()) return;
  const int64_t now_ms = env_.clock->now().mono_ms;
  const raft::Membership& members = ledger_.runner().membership();
  for (const raft::PeerStatus& p : ledger_.runner().peers()) {
    if (!members.is_learner(p.node) || now_ms - p.last_heard_mono_ms < kLearnerSilenceMs) continue;
    if (ledger_.controller()->image().broker(p.node) != nullptr) continue;
    trace_.info("node {} follows the metadata log no more", p.node.v);
    (void)ledger_.runner().change_membership(raft::ChangeKind::remove, p.node);  // if it fails: next time
    return;                                                                      // one change at a time
  }
}

void Broker::on_raft_message(raft::Message message) {
  if (stopping_ || !ledger_.runner().started()) return;
  if (message.from == leader_) leader_heard_ms_ = env_.clock->now().mono_ms;
  ledger_.runner().step(std::move(message));
}

ledger::HelloReply Broker::on_hello(const ledger::HelloRequest&) {
  if (!finding_) return {config_.node_id, {}, {}, {}, {}, kNoBroker, {}};  // the directories are not open yet
  ledger::HelloReply reply = finding_->hello(leader_);
  if (config_.internal) {
    reply.addresses.push_back({config_.node_id, {config_.internal->host, config_.internal->port}});
  }
  return reply;
}

ledger::JoinReply Broker::on_join(const ledger::JoinRequest& request) {
  if (!seat_ || !ledger_.leading()) return {ErrorCode::not_controller, "not the leader", leader_};
  if (request.cluster_id != seat_->founding.cluster_id) {
    return {ErrorCode::inconsistent_cluster_id, "this is cluster " + seat_->founding.cluster_id.to_string(),
            config_.node_id};
  }
  if (!request.quorum_id.is_zero() && request.quorum_id != seat_->founding.quorum_id()) {
    return {ErrorCode::inconsistent_cluster_id, "this is another quorum, though of the same cluster id",
            config_.node_id};
  }
  const BrokerId node = request.address.node;
  if (node == config_.node_id) return {ErrorCode::invalid_request, "the leader has this node id", node};
  peers_.set_address(node, request.address.endpoint);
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

}  // namespace millrace::broker
