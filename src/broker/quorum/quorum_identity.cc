#include "broker/quorum/quorum_identity.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/quorum/discovery.h"
#include "broker/quorum/founding.h"
#include "broker/quorum/metadata_ledger.h"
#include "broker/storage/partition_host.h"
#include "ledger/quorum_recovery.h"

namespace millrace::broker {
namespace {

constexpr size_t kAddressesFileMax = size_t{8} << 20;

// A start that found no quorum leaves a metadata log without these two files.
bool has_metadata(io::Disk& disk, const std::string& directory) {
  const std::string hard_state =
      io::join_path(std::string(ledger::kMetadataLogDirectory), ledger::kHardStateFile);
  return disk.exists(io::join_path(directory, ledger::kFoundingFile)) ||
         disk.exists(io::join_path(directory, hard_state));
}

// Apache Kafka has a file of the same name, in JSON.
bool has_kafka_metadata(io::Disk& disk, const std::string& directory) {
  const std::string log = io::join_path(directory, ledger::kMetadataLogDirectory);
  const Result<Bytes> state = disk.read_file(io::join_path(log, ledger::kHardStateFile), kAddressesFileMax);
  return state.ok() && as_text(*state).starts_with("{\"");
}

bool holds_partitions(io::Disk& disk, const std::string& directory) {
  const Result<std::vector<io::DirectoryEntry>> entries = disk.list(directory);
  return entries.ok() && std::ranges::any_of(*entries, [](const io::DirectoryEntry& entry) {
           const std::optional<log::PartitionName> name = log::parse_partition_directory(entry.name);
           return entry.is_directory && name && !name->being_deleted && name->topic != kMetadataTopic;
         });
}

}  // namespace

QuorumIdentity::QuorumIdentity(const BrokerEnvironment& env, const BrokerConfig& config, PartitionHost& host,
                               Peers& peers, MetadataLedger& metadata)
    : env_(env), config_(config), host_(host), peers_(peers), ledger_(metadata) {}

QuorumIdentity::~QuorumIdentity() = default;

std::string QuorumIdentity::path_of(std::string_view name) const {
  return io::join_path(host_.data_directories().metadata_directory().path(), name);
}

Status QuorumIdentity::check(Stored& stored) const {
  io::Disk& disk = *env_.disk;
  const std::vector<std::string>& directories = config_.log_dirs;
  if (directories.empty()) return {};  // opening them reports it
  for (const std::string& directory : directories) {
    if (disk.exists(io::join_path(directory, ledger::kFoundingFile)) || !has_kafka_metadata(disk, directory))
      continue;
    return Error(
        ErrorCode::inconsistent_cluster_id,
        directory +
            " belongs to a node of Apache Kafka, whose metadata Millrace cannot read: give this node "
            "an empty directory, and see docs/start/moving-from-kafka.md");
  }
  const bool in_first = has_metadata(disk, directories.front());
  for (size_t i = 1; i < directories.size(); ++i) {
    if (!has_metadata(disk, directories[i])) continue;
    const std::string text =
        in_first
            ? fmt::format(
                  "{} and {} both hold a metadata log, and only one can be this node's: put that "
                  "directory first in log.dirs, and rename {} and {} in the other",
                  directories.front(), directories[i], ledger::kMetadataLogDirectory, ledger::kFoundingFile)
            : fmt::format("the metadata log is in {0}, but log.dirs begins with {1}: put {0} first",
                          directories[i], directories.front());
    return Error(ErrorCode::inconsistent_cluster_id, text);
  }
  if (in_first) return {};
  const auto data =
      std::ranges::find_if(directories, [&](const auto& d) { return holds_partitions(disk, d); });
  if (data == directories.end()) return {};
  stored.data = *data;
  if (!addresses_to_ask(config_).empty()) return {};
  return Error(ErrorCode::inconsistent_cluster_id, refusal_to_found(config_, stored.data));
}

Status QuorumIdentity::load(Stored& stored) {
  if (env_.disk->exists(file_path())) {
    TRY_ASSIGN(stored.identity, ledger::read_stored_identity(*env_.disk, config_.log_dirs.front()));
  }
  stored.has_served = env_.disk->exists(path_of(log::kRecoveryPointCheckpoint));
  if (stored.identity && env_.disk->exists(path_of(kAddressesFile))) {
    TRY_ASSIGN(const Bytes bytes, env_.disk->read_file(path_of(kAddressesFile), kAddressesFileMax));
    // A damaged file is written again; until then the settings name the other nodes.
    if (auto known = ledger::decode_known_addresses(bytes); known.ok())
      stored.addresses = std::move(known->addresses);
  }
  return open_metadata_log(stored.identity);
}

Status QuorumIdentity::open_metadata_log(const std::optional<ledger::StoredIdentity>& identity) {
  const std::string path = host_.data_directories().metadata_path();
  const bool alone = identity && identity->votes_alone(config_.node_id);
  // Before the log is opened, which would create it.
  if (alone && identity->begun && !env_.disk->exists(io::join_path(path, ledger::kHardStateFile))) {
    return Error(ErrorCode::corrupt,
                 path +
                     ": the metadata log is missing; without it the partitions in the data "
                     "directories belong to no topic");
  }
  Status opened = ledger_.open(path, alone);
  if (opened.code() != ErrorCode::corrupt || !identity || alone) return opened;
  // Not done automatically: without this node's vote the quorum may lose its majority.
  return Error(
      ErrorCode::corrupt,
      fmt::format("{}; other nodes have the metadata, too: rename {} and start again, then give this "
                  "node its vote back (millrace cluster replace {})",
                  opened.error().message, path, config_.node_id.v));
}

void QuorumIdentity::adopt(Stored stored) {
  identity_ = std::move(stored.identity);
  data_ = std::move(stored.data);
  stored_addresses_ = std::move(stored.addresses);
  process_ = env_.random->uuid();
  if (!identity_ && stored.has_served) new_directory_ = env_.random->uuid();
}

Status QuorumIdentity::prepare() {
  leave_lost_identity();
  for (const ledger::NodeAddress& a : stored_addresses_) peers_.set_address(a.node, a.endpoint);
  for (const ledger::NodeAddress& v : config_.voters) peers_.set_address(v.node, v.endpoint);
  QuorumFounding::Params params;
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
  params.data = data_;
  finding_ = std::make_unique<QuorumFounding>(env_, config_, peers_, std::move(params));
  if (identity_) finding_->settled(identity_->founding);  // so that no cluster is founded with this node
  return {};
}

// The metadata log records the votes that this node gave. Without the log it must not vote again as the same
// voter: it follows with a new directory id, and gets a vote again when the old one was removed.
void QuorumIdentity::leave_lost_identity() {
  if (!identity_ || !identity_->begun || !ledger_.runner().is_blank()) return;
  trace_.warn(
      "{}: the metadata log is missing; it is fetched from the other nodes, and this node does not vote "
      "until it has been replaced (millrace cluster replace {})",
      host_.data_directories().metadata_path(), config_.node_id.v);
  identity_->founding.may_vote = false;
  identity_->directory = env_.random->uuid();
  identity_->begun = false;
}

Uuid QuorumIdentity::directory() const {
  const Uuid& own = identity_ ? identity_->directory : new_directory_;
  return own.is_zero() ? host_.data_directories().metadata_directory().id() : own;
}

void QuorumIdentity::find(const std::function<void(const Status&)>& done) {
  if (identity_) {
    const ledger::Founding& founding = identity_->founding;
    if (founding.may_vote && std::ranges::contains(founding.nodes(), config_.node_id) &&
        !founding.names(config_.node_id, directory())) {
      return done(Error(ErrorCode::invalid_config, host_.data_directories().metadata_directory().path() +
                                                       " is not the directory that node " +
                                                       std::to_string(config_.node_id.v) + " votes with"));
    }
    if (identity_->begun) return done({});
    // A node that crashed while it founded continues with that; one that has lost its log looks for others.
    const bool founds = founding.may_vote && std::ranges::contains(founding.nodes(), config_.node_id);
    if (founds || peers_.knows_any() || !addresses_to_ask(config_).empty()) return done({});
    return done(Error(ErrorCode::invalid_config,
                      host_.data_directories().metadata_path() +
                          ": the metadata log is missing, and no node with the metadata is known: name other "
                          "nodes in controller.quorum.bootstrap.servers"));
  }
  if (!ledger_.runner().is_blank()) {
    return done(Error(ErrorCode::corrupt,
                      file_path() + " is missing: the quorum of the metadata log cannot be determined"));
  }
  finding_->begin([this, done](Result<ledger::Founding> found) {
    if (!found.ok()) return done(found.error());
    identity_ = ledger::StoredIdentity{std::move(*found), new_directory_, false};
    done({});
  });
}

// Records this node's identity before its first vote or message in the quorum. The order of the writes ensures
// that a crash leaves no metadata log without a quorum, and no vote that could be forgotten.
Status QuorumIdentity::record() const {
  ledger::StoredIdentity identity = *identity_;
  const std::string path = file_path();
  TRY(host_.data_directories().claim(identity.founding.cluster_id.to_string()));
  TRY(env_.disk->replace_file(path, ledger::encode(identity)));
  if (ledger_.runner().is_blank()) TRY(ledger_.runner().take_part());
  identity.begun = true;
  return env_.disk->replace_file(path, ledger::encode(identity));
}

void QuorumIdentity::settle() {
  identity_->begun = true;
  finding_->settled(identity_->founding);
  const Uuid id = identity_->founding.quorum_id();
  peers_.set_quorum(id);
  if (id != quorum_ids_.back()) settled_quorum_ = &quorum_ids_.emplace_back(id);
}

Uuid QuorumIdentity::settled_quorum() const {
  return *settled_quorum_;
}

void QuorumIdentity::stop() {
  if (finding_) finding_->stop();
}

std::string QuorumIdentity::obstacle() const {
  return finding_ ? finding_->obstacle() : std::string();
}

ledger::HelloReply QuorumIdentity::hello(BrokerId leader) const {
  if (!finding_) return {config_.node_id, {}, {}, {}, {}, kNoBroker, {}};  // the directories are not open yet
  ledger::HelloReply reply = finding_->hello(leader);
  reply.directory = directory();
  reply.process = process_;
  if (config_.internal) {
    reply.addresses.push_back({config_.node_id, {config_.internal->host, config_.internal->port}});
  }
  return reply;
}

// Records whether other nodes vote. A node that votes alone has the only copy of the metadata: if that is
// lost, it must not try to fetch it from others.
void QuorumIdentity::update_file() {
  if (rewriting_ || ledger_.failed()) return;
  const ledger::RaftRunner& raft = ledger_.runner();
  const bool others = !raft.membership().is_only_voter(config_.node_id);
  const bool settled = others || (ledger_.leading() && raft.commit_index() >= raft.end_index());
  const bool voters_changed = settled && identity_->votes_alone(config_.node_id) == others;
  if (!voters_changed && identity_->restored == restored()) return;
  ledger::StoredIdentity identity = *identity_;
  if (voters_changed) identity.others_vote = others;
  identity.restored = restored();
  rewrite(identity);
}

// With its old directory id the node could still form a majority with other former voters.
void QuorumIdentity::move_to(const ledger::Founding& recovered) {
  if (rewriting_) return;
  ledger::StoredIdentity identity{recovered, env_.random->uuid(), true, true, restored()};
  identity.founding.may_vote = false;
  ledger_.runner().replace_directory(identity.directory);
  rewrite(identity);
}

void QuorumIdentity::rewrite(const ledger::StoredIdentity& identity) {
  rewriting_ = true;
  auto written = std::make_shared<Status>();
  env_.disk->run(
      *env_.control_loop,
      [this, identity, written] {
        *written = env_.disk->replace_file(file_path(), ledger::encode(identity));
      },
      [this, identity, written] {
        rewriting_ = false;
        uint64_t held_back = 0;
        if (written->ok()) {
          identity_ = identity;
          settle();
        } else if (not_noted_.admit(env_.clock->now().mono_ms, held_back)) {
          trace_.warn("{}", written->error().message);
        }
      });
}

}  // namespace millrace::broker
