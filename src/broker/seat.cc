#include "broker/seat.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/contains.h"
#include "base/plants.h"
#include "broker/founding.h"
#include "broker/metadata_ledger.h"
#include "broker/partition_host.h"

namespace millrace::broker {
namespace {

constexpr size_t kFoundingFileMax = 64 * 1024;

}  // namespace

Seat::Seat(const BrokerEnvironment& env, const BrokerConfig& config, PartitionHost& host, Peers& peers,
           MetadataLedger& metadata)
    : env_(env), config_(config), host_(host), peers_(peers), ledger_(metadata) {}

Seat::~Seat() = default;

std::string Seat::file_path() const {
  return io::join_path(host_.data_directories().metadata_directory().path(), kFoundingFile);
}

Status Seat::load(Stored& stored) {
  TRY_ASSIGN(stored.seat, read_seat());
  stored.has_served = env_.disk->exists(
      io::join_path(host_.data_directories().metadata_directory().path(), log::kRecoveryPointCheckpoint));
  return open_metadata_log(stored.seat);
}

Result<std::optional<ledger::QuorumSeat>> Seat::read_seat() const {
  const std::string path = file_path();
  if (!env_.disk->exists(path)) return std::optional<ledger::QuorumSeat>();
  TRY_ASSIGN(const Bytes bytes, env_.disk->read_file(path, kFoundingFileMax));
  Result<ledger::QuorumSeat> seat = ledger::decode_quorum_seat(bytes);
  if (!seat.ok()) return Error(ErrorCode::corrupt, path + ": " + seat.error().message);
  return std::optional(std::move(*seat));
}

Status Seat::open_metadata_log(const std::optional<ledger::QuorumSeat>& seat) {
  const std::string path = host_.data_directories().metadata_path();
  const bool alone = seat && seat->votes_alone(config_.node_id);
  Status opened = ledger_.open(path, alone);
  if (opened.code() != ErrorCode::corrupt || !seat || alone) return opened;
  // Not done automatically: without this node's vote the quorum may lose its majority.
  return Error(
      ErrorCode::corrupt,
      fmt::format("{}; other nodes have the metadata, too: rename {} and start again, then give this "
                  "node its vote back (millrace cluster replace {})",
                  opened.error().message, path, config_.node_id.v));
}

void Seat::adopt(Stored stored) {
  seat_ = std::move(stored.seat);
  if (!seat_ && stored.has_served) new_directory_ = env_.random->uuid();
}

Status Seat::prepare() {
  TRY(leave_lost_seat());
  for (const ledger::NodeAddress& v : config_.voters) peers_.set_address(v.node, v.endpoint);
  QuorumFounding::Params params;
  params.self = config_.node_id;
  params.directory = directory();
  if (!host_.data_directories().cluster_id().empty()) {
    const Result<Uuid> id = Uuid::parse(host_.data_directories().cluster_id());
    if (!id.ok()) {
      return Error(ErrorCode::invalid_config,
                   "cluster.id " + host_.data_directories().cluster_id() + " is not a 22-character uuid");
    }
    params.configured_cluster = *id;
  }
  params.proposed_cluster = host_.data_directories()
                                .metadata_directory()
                                .id();  // does not change if the node crashes while it founds
  params.voters = config_.voters;
  params.bootstrap = config_.bootstrap;
  params.may_found = config_.is_controller;
  finding_ =
      std::make_unique<QuorumFounding>(peers_, *env_.control_loop, *env_.clock, trace_, std::move(params));
  return {};
}

// The metadata log records the votes that this node gave. Without the log it must not vote again as the same
// voter: it follows with a new directory id, and gets a vote again when the old one was removed.
Status Seat::leave_lost_seat() {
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

Uuid Seat::directory() const {
  const Uuid& own = seat_ ? seat_->directory : new_directory_;
  return own.is_zero() ? host_.data_directories().metadata_directory().id() : own;
}

void Seat::find(const std::function<void(const Status&)>& done) {
  if (seat_) {
    const ledger::Founding& founding = seat_->founding;
    if (founding.may_vote && contains(founding.nodes(), config_.node_id) &&
        !founding.names(config_.node_id, directory())) {
      return done(Error(ErrorCode::invalid_config, host_.data_directories().metadata_directory().path() +
                                                       " is not the directory that node " +
                                                       std::to_string(config_.node_id.v) + " votes with"));
    }
    if (seat_->begun) return done({});
    // A node that crashed while it founded continues with that; one that has lost its log looks for others.
    const bool founds = founding.may_vote && contains(founding.nodes(), config_.node_id);
    return founds || knows_others() ? done({}) : find_others(done);
  }
  if (!ledger_.runner().is_blank()) {
    return done(Error(ErrorCode::corrupt,
                      file_path() + " is missing: nobody knows to which quorum the metadata log belongs"));
  }
  finding_->begin([this, done](Result<ledger::Founding> found) {
    if (!found.ok()) return done(found.error());
    seat_ = ledger::QuorumSeat{std::move(*found), new_directory_, false};
    done({});
  });
}

bool Seat::knows_others() const {
  const std::vector<ledger::NodeAddress> known = peers_.addresses();
  return std::any_of(known.begin(), known.end(),
                     [this](const ledger::NodeAddress& a) { return a.node != config_.node_id; });
}

// The addresses of the other nodes were in the metadata log that is lost.
void Seat::find_others(const std::function<void(const Status&)>& done) {
  finding_->settled(seat_->founding);  // so that no cluster is founded with this node
  finding_->begin([this, done](Result<ledger::Founding> found) {
    if (!found.ok()) return done(found.error());
    if (knows_others()) return done({});
    done(Error(ErrorCode::invalid_config,
               host_.data_directories().metadata_path() +
                   ": the metadata log is missing, and nobody is known who has the metadata: name other "
                   "nodes in controller.quorum.bootstrap.servers"));
  });
}

// Records this node's seat before its first vote or message in the quorum. The order of the writes ensures
// that a crash leaves no metadata log without a quorum, and no vote that could be forgotten.
Status Seat::record() const {
  ledger::QuorumSeat seat = *seat_;
  const std::string path = file_path();
  TRY(host_.data_directories().claim(seat.founding.cluster_id.to_string()));
  TRY(env_.disk->replace_file(path, ledger::encode(seat)));
  if (ledger_.runner().is_blank()) TRY(ledger_.runner().take_part());
  seat.begun = true;
  return env_.disk->replace_file(path, ledger::encode(seat));
}

void Seat::settle() {
  seat_->begun = true;
  finding_->settled(seat_->founding);
  peers_.set_quorum(seat_->founding.quorum_id());
}

void Seat::stop() {
  if (finding_) finding_->stop();
}

ledger::HelloReply Seat::hello(BrokerId leader) const {
  if (!finding_) return {config_.node_id, {}, {}, {}, {}, kNoBroker, {}};  // the directories are not open yet
  ledger::HelloReply reply = finding_->hello(leader);
  if (config_.internal) {
    reply.addresses.push_back({config_.node_id, {config_.internal->host, config_.internal->port}});
  }
  return reply;
}

// Records whether other nodes vote. A node that votes alone has the only copy of the metadata: if that is
// lost, it must not try to fetch it from others.
void Seat::note_others_vote() {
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
        const std::string path = file_path();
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

}  // namespace millrace::broker
