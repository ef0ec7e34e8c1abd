// The messages with which nodes find, create ("found") and join the metadata quorum, and with which a node
// forwards a request to another: plain structs and their encoding (proto/controller.proto). They are sent as
// private APIs of the internal listener.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "io/network.h"
#include "raft/types.h"
#include "wire/api_table.h"

namespace millrace::ledger {

// Private APIs; all of version 0. Raft messages get no response.
inline constexpr auto kRaftApi = static_cast<wire::ApiKey>(wire::kFirstPrivateApi);
inline constexpr auto kHelloApi = static_cast<wire::ApiKey>(wire::kFirstPrivateApi + 1);
inline constexpr auto kJoinApi = static_cast<wire::ApiKey>(wire::kFirstPrivateApi + 2);
inline constexpr auto kControllerApi = static_cast<wire::ApiKey>(wire::kFirstPrivateApi + 3);
inline constexpr auto kForwardApi = static_cast<wire::ApiKey>(wire::kFirstPrivateApi + 4);
/// Answered with an empty response when the node has applied the given entry of the metadata log and made it
/// visible to clients.
inline constexpr auto kPublishedApi = static_cast<wire::ApiKey>(wire::kFirstPrivateApi + 5);
// These two take a MemberRequest, and are answered with a JoinReply.
inline constexpr auto kAutoJoinApi = static_cast<wire::ApiKey>(wire::kFirstPrivateApi + 6);
inline constexpr auto kSafeStopApi = static_cast<wire::ApiKey>(wire::kFirstPrivateApi + 7);
/// Request and response are a tier::CutMessage.
inline constexpr auto kCutApi = static_cast<wire::ApiKey>(wire::kFirstPrivateApi + 8);
/// Takes a tier::FindRequest, and is answered with a tier::FindReply.
inline constexpr auto kFindObjectApi = static_cast<wire::ApiKey>(wire::kFirstPrivateApi + 9);

/// The file in the first data directory that says how the quorum of this node began (StoredIdentity).
inline constexpr std::string_view kFoundingFile = "quorum-founding";
/// In each data directory (GenerationFile).
inline constexpr std::string_view kGenerationFile = "generation";
inline constexpr int64_t kGenerationMs = 10'000;  // between two numbers

/// Compares the texts: two names of one host are different.
inline bool same_address(const io::Endpoint& a, const io::Endpoint& b) {
  return a.host == b.host && a.port == b.port;
}

struct NodeAddress {
  BrokerId node = kNoBroker;
  io::Endpoint endpoint;
  bool operator==(const NodeAddress& o) const { return node == o.node && same_address(endpoint, o.endpoint); }
};

struct FoundingVoter {
  BrokerId node = kNoBroker;
  Uuid directory;
  bool operator==(const FoundingVoter&) const = default;
};

/// Where a quorum came from that ledger/quorum_recovery.h has made.
struct Recovery {
  Uuid replaced_quorum;
  LogIndex index{0};  // the last entry that was taken over from that quorum
  Term term{0};       // of that entry
  bool operator==(const Recovery&) const = default;
};

/// The voters with which this node's metadata quorum was created.
struct Founding {
  Uuid cluster_id;
  std::vector<FoundingVoter> voters;  // ascending by node
  bool may_vote = true;               // false: this directory replaces one that a voter has lost
  std::optional<Recovery> recovery{};

  std::vector<BrokerId> nodes() const;
  /// The initial Raft membership: these voters, each with its directory.
  raft::VoterSet membership() const;
  /// Whether `node` is a founding voter with this directory.
  bool names(BrokerId node, const Uuid& directory) const;
  /// The id of this quorum. Unlike a configured cluster id, it is never the same for two quorums.
  Uuid quorum_id() const {
    return voters.front().directory.is_zero() ? cluster_id : voters.front().directory;
  }
  bool replaces(const Uuid& quorum) const { return recovery && recovery->replaced_quorum == quorum; }
  bool operator==(const Founding&) const = default;
};

/// A node's role in the quorum, stored outside the metadata log so that the loss of that log is noticed.
/// The file holds two identical copies; one valid copy is enough. Each copy is a CRC-32C (u32, big-endian)
/// followed by the StoredIdentity (controller.proto) that it covers.
struct StoredIdentity {
  Founding founding;
  Uuid directory;      // the node's directory id in the quorum; zero: the data directory's own id
  bool begun = false;  // a metadata log has been created
  // Whether other nodes vote, according to the last membership in the metadata log. Absent: as in `founding`.
  std::optional<bool> others_vote = {};
  bool restored = false;  // from a backup, and the broker has not registered since

  /// Whether this node, `self`, is the only voter.
  bool votes_alone(BrokerId self) const {
    return others_vote ? !*others_vote : founding.nodes() == std::vector{self};
  }
};

/// The content of the file quorum-addresses, which is framed like a StoredIdentity.
struct KnownAddresses {
  std::vector<NodeAddress> addresses;
};

/// How far the data directories of a node had come; see broker/quorum/generations.h.
struct Generation {
  BrokerId node = kNoBroker;
  Uuid series;   // only numbers of one series can be compared
  Uuid process;  // the process that stored `number`
  int64_t number = 0;
};

/// The content of a data directory's file `generation`, which is framed like a StoredIdentity.
struct GenerationFile {
  Generation own;
  Uuid directory;  // the data directory that holds the file
  // Only in the first data directory:
  std::vector<std::pair<Uuid, int64_t>> directories{};  // the numbers that the node's other directories have
  std::vector<Generation> others{};                     // of other nodes, and of this node's other series
};

struct HelloRequest {
  BrokerId node = kNoBroker;
  Uuid directory;
  // Set by a node that belongs to a quorum:
  Uuid quorum_id{};
  Uuid process{};
  io::Endpoint address{};  // of the sender's internal listener
  std::vector<Generation> generations{};
};

/// The time of a node in Unix milliseconds; see broker/cluster/cluster_clock.h.
struct ClockReading {
  int64_t machine_ms = 0;
  std::optional<int64_t> cluster_ms;  // absent: the node has not seen a majority of clocks that agree
};

struct HelloReply {
  BrokerId node = kNoBroker;
  Uuid directory;
  Uuid cluster_id;                   // configured; zero: none
  Uuid proposed_cluster;             // the id to use if a new cluster is founded
  std::optional<Founding> founding;  // the sender's quorum; absent if its directory is empty
  BrokerId leader = kNoBroker;
  std::vector<NodeAddress> addresses;
  int32_t format_level_max = 0;  // the highest level of millrace.version that the sender supports
  Uuid process{};                // new at each start
  /// Without `founding`: the voters with which the sender would found a quorum, ascending. Empty: with none.
  std::vector<BrokerId> founders{};
  bool is_duplicate = false;  // another process has the sender's node id and came first
  std::vector<Generation> generations{};
  ClockReading clock{};
  LogIndex committed{0};  // the last entry of the metadata log that the sender knows to be committed
};

struct JoinRequest {
  Uuid cluster_id;
  Uuid quorum_id;  // zero: not given
  Uuid directory;
  NodeAddress address;
  Uuid process{};  // as in HelloReply
};

struct JoinReply {
  ErrorCode error = ErrorCode::none;
  std::string message;
  BrokerId leader = kNoBroker;
};

/// See broker/quorum/auto_join.h and broker/cluster/safe_stop.h.
struct MemberRequest {
  BrokerId node = kNoBroker;
  Uuid directory;
  Uuid quorum_id;
  bool is_stopping = false;  // the node no longer waits for a permission
};

struct ForwardRequest {
  int16_t api_key = 0;
  int16_t api_version = 0;
  std::string client_id;
  std::string listener;
  Slice body;
  std::string principal{};  // of the client
  bool by_token = false;    // the client logged in with a delegation token
  std::string client_host{};
  bool needs_authorizer = false;                // a node that does not check ACLs must refuse the request
  std::vector<std::string> caller_addresses{};  // see link::ConnectionContext
  std::vector<std::string> groups{};            // see security::Principal
};

struct ForwardReply {
  ErrorCode error = ErrorCode::none;
  Slice body;
  LogIndex applied_index{0};
};

struct PublishedRequest {
  LogIndex index{0};  // the whole encoding is this number, 8 bytes, big-endian
};

Bytes encode(const PublishedRequest& m);
Bytes encode(const StoredIdentity& m);
Bytes encode(const KnownAddresses& m);
Bytes encode(const GenerationFile& m);
Bytes encode(const HelloRequest& m);
Bytes encode(const HelloReply& m);
Bytes encode(const JoinRequest& m);
Bytes encode(const JoinReply& m);
Bytes encode(const MemberRequest& m);
Bytes encode(const ForwardRequest& m);
Bytes encode(const ForwardReply& m);

// Error of every decode: corrupt.
Result<StoredIdentity> decode_stored_identity(ByteView bytes);
Result<KnownAddresses> decode_known_addresses(ByteView bytes);
Result<GenerationFile> decode_generation_file(ByteView bytes);
Result<HelloRequest> decode_hello_request(ByteView bytes);
Result<HelloReply> decode_hello_reply(ByteView bytes);
Result<JoinRequest> decode_join_request(ByteView bytes);
Result<JoinReply> decode_join_reply(ByteView bytes);
Result<MemberRequest> decode_member_request(ByteView bytes);
Result<ForwardRequest> decode_forward_request(ByteView bytes);
Result<PublishedRequest> decode_published_request(ByteView bytes);
Result<ForwardReply> decode_forward_reply(ByteView bytes);

}  // namespace millrace::ledger
