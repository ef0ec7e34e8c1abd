#include "ledger/quorum_messages.h"

#include <algorithm>
#include <limits>

#include "base/binary/crc32c.h"
#include "base/binary/endian.h"
#include "base/binary/protobuf_bytes.h"
#include "proto/controller.pb.h"

namespace millrace::ledger {
namespace {

namespace pb = millrace::internal::v1;

constexpr int kVotersMax = 1000;
constexpr int kListMax = 10'000;
constexpr int64_t kGenerationMax = int64_t{1} << 62;
constexpr size_t kChecksumBytes = 4;
constexpr uint8_t kFoundingBegins = 0x0a;  // the tag of its first field

Error not_quorum(const char* what) {
  return Error(ErrorCode::corrupt, std::string("quorum message: ") + what);
}

template <class Message>
Status parse_into(ByteView bytes, Message& message) {
  return parse_protobuf(bytes, message) ? Status() : not_quorum("not protobuf");
}

/// An empty string gives the zero id.
Status get_uuid(const std::string& in, Uuid& out) {
  out = {};
  if (in.empty()) return {};
  return parse_protobuf_uuid(in, out) ? Status() : not_quorum("a uuid of a wrong length");
}

void put_address(const NodeAddress& in, pb::NodeAddress& out) {
  out.set_node_id(in.node.v);
  out.set_host(in.endpoint.host);
  out.set_port(in.endpoint.port);
}

Status get_address(const pb::NodeAddress& in, NodeAddress& out) {
  if (in.port() > std::numeric_limits<uint16_t>::max()) return not_quorum("a port out of range");
  out.node = BrokerId(in.node_id());
  out.endpoint = {in.host(), static_cast<uint16_t>(in.port())};
  return {};
}

void put_founding(const Founding& in, pb::Founding& out) {
  out.set_cluster_id(protobuf_uuid(in.cluster_id));
  for (const FoundingVoter& v : in.voters) {
    pb::FoundingVoter& voter = *out.add_voters();
    voter.set_node_id(v.node.v);
    voter.set_directory_id(protobuf_uuid(v.directory));
  }
  out.set_may_vote(in.may_vote);
  if (!in.recovery) return;
  pb::Recovery& recovery = *out.mutable_recovery();
  recovery.set_replaced_quorum(protobuf_uuid(in.recovery->replaced_quorum));
  recovery.set_index(in.recovery->index.v);
  recovery.set_term(in.recovery->term.v);
}

Status get_founding(const pb::Founding& in, Founding& out) {
  TRY(get_uuid(in.cluster_id(), out.cluster_id));
  if (in.voters_size() == 0 || in.voters_size() > kVotersMax)
    return not_quorum("a number of voters out of range");
  for (const pb::FoundingVoter& v : in.voters()) {
    FoundingVoter voter;
    voter.node = BrokerId(v.node_id());
    TRY(get_uuid(v.directory_id(), voter.directory));
    if (!out.voters.empty() && !(out.voters.back().node < voter.node))
      return not_quorum("voters out of order");
    out.voters.push_back(voter);
  }
  out.may_vote = in.may_vote();
  if (!in.has_recovery()) return {};
  out.recovery = Recovery{{}, LogIndex(in.recovery().index()), Term(in.recovery().term())};
  return get_uuid(in.recovery().replaced_quorum(), out.recovery->replaced_quorum);
}

void put_generation(const Generation& in, pb::Generation& out) {
  out.set_node_id(in.node.v);
  out.set_series(protobuf_uuid(in.series));
  out.set_process_id(protobuf_uuid(in.process));
  out.set_number(in.number);
}

Status get_generation(const pb::Generation& in, Generation& out) {
  if (in.number() < 0 || in.number() > kGenerationMax) return not_quorum("a generation out of range");
  out.node = BrokerId(in.node_id());
  out.number = in.number();
  TRY(get_uuid(in.series(), out.series));
  return get_uuid(in.process_id(), out.process);
}

/// Converts the elements of a repeated field with `get`.
template <class Field, class T, class Get>
Status get_all(const Field& in, std::vector<T>& out, Get get) {
  if (in.size() > kListMax) return not_quorum("a list that is too long");
  for (const auto& element : in) TRY(get(element, out.emplace_back()));
  return {};
}

/// The framing of a file: see StoredIdentity.
Bytes in_two_copies(const Bytes& message) {
  Bytes file;
  for (int copy = 0; copy < 2; ++copy) {
    file.resize(file.size() + kChecksumBytes);
    store_be(file.data() + file.size() - kChecksumBytes, crc32c(message));
    file.insert(file.end(), message.begin(), message.end());
  }
  return file;
}

Result<ByteView> valid_copy(ByteView file) {
  const size_t half = file.size() / 2;
  for (const ByteView copy : {file.subspan(0, half), file.subspan(half), file}) {
    if (copy.size() < kChecksumBytes) continue;
    const ByteView message = copy.subspan(kChecksumBytes);
    if (load_be<uint32_t>(copy.data()) == crc32c(message)) return message;
  }
  return not_quorum("the checksum does not match");
}

ErrorCode get_error(int32_t code) {
  if (code < std::numeric_limits<int16_t>::min() || code > std::numeric_limits<int16_t>::max())
    return ErrorCode::unknown_server_error;
  return error_from_wire(static_cast<int16_t>(code));
}

Slice slice_of(const std::string& bytes) {
  return Slice::copy_of(as_bytes(bytes));
}

}  // namespace

std::vector<BrokerId> Founding::nodes() const {
  std::vector<BrokerId> out;
  for (const FoundingVoter& v : voters) out.push_back(v.node);
  return out;
}

raft::VoterSet Founding::membership() const {
  raft::VoterSet m;
  for (const FoundingVoter& v : voters) {
    m.voters.push_back(v.node);
    if (!v.directory.is_zero()) m.directories.emplace_back(v.node, v.directory);
  }
  return m;
}

bool Founding::names(BrokerId node, const Uuid& directory) const {
  return std::ranges::contains(voters, FoundingVoter{node, directory});
}

Bytes encode(const StoredIdentity& m) {
  pb::StoredIdentity out;
  put_founding(m.founding, *out.mutable_founding());
  if (!m.directory.is_zero()) out.set_directory_id(protobuf_uuid(m.directory));
  out.set_begun(m.begun);
  out.set_restored(m.restored);
  if (m.others_vote) out.set_others_vote(*m.others_vote);
  return in_two_copies(protobuf_bytes(out));
}

Result<StoredIdentity> decode_stored_identity(ByteView bytes) {
  if (const Result<ByteView> message = valid_copy(bytes); message.ok()) {
    pb::StoredIdentity in;
    TRY(parse_into(*message, in));
    StoredIdentity m;
    TRY(get_founding(in.founding(), m.founding));
    TRY(get_uuid(in.directory_id(), m.directory));
    m.begun = in.begun();
    m.restored = in.restored();
    if (in.has_others_vote()) m.others_vote = in.others_vote();
    return m;
  }
  // Older files have no checksum and hold only a Founding. They were written after the metadata log was
  // created.
  StoredIdentity before;
  pb::Founding in;
  if (bytes.empty() || bytes[0] != kFoundingBegins || !parse_into(bytes, in).ok() ||
      !get_founding(in, before.founding).ok() || before.founding.cluster_id.is_zero())
    return not_quorum("the checksum does not match");
  before.begun = true;
  return before;
}

Bytes encode(const KnownAddresses& m) {
  pb::KnownAddresses out;
  for (const NodeAddress& a : m.addresses) put_address(a, *out.add_addresses());
  return in_two_copies(protobuf_bytes(out));
}

Result<KnownAddresses> decode_known_addresses(ByteView bytes) {
  TRY_ASSIGN(const ByteView message, valid_copy(bytes));
  pb::KnownAddresses in;
  TRY(parse_into(message, in));
  KnownAddresses m;
  TRY(get_all(in.addresses(), m.addresses, get_address));
  return m;
}

Bytes encode(const GenerationFile& m) {
  pb::GenerationFile out;
  put_generation(m.own, *out.mutable_own());
  out.set_directory_id(protobuf_uuid(m.directory));
  for (const auto& [id, number] : m.directories) {
    pb::DirectoryGeneration& directory = *out.add_directories();
    directory.set_directory_id(protobuf_uuid(id));
    directory.set_number(number);
  }
  for (const Generation& g : m.others) put_generation(g, *out.add_others());
  return in_two_copies(protobuf_bytes(out));
}

Result<GenerationFile> decode_generation_file(ByteView bytes) {
  TRY_ASSIGN(const ByteView message, valid_copy(bytes));
  pb::GenerationFile in;
  TRY(parse_into(message, in));
  GenerationFile m;
  TRY(get_generation(in.own(), m.own));
  if (m.own.series.is_zero()) return not_quorum("no generation");
  TRY(get_uuid(in.directory_id(), m.directory));
  TRY(get_all(in.directories(), m.directories, [](const pb::DirectoryGeneration& d, auto& out) {
    out.second = d.number();
    return get_uuid(d.directory_id(), out.first);
  }));
  TRY(get_all(in.others(), m.others, get_generation));
  return m;
}

Bytes encode(const HelloRequest& m) {
  pb::HelloRequest out;
  out.set_node_id(m.node.v);
  out.set_directory_id(protobuf_uuid(m.directory));
  if (m.quorum_id.is_zero()) return protobuf_bytes(out);
  out.set_quorum_id(protobuf_uuid(m.quorum_id));
  out.set_process_id(protobuf_uuid(m.process));
  put_address({m.node, m.address}, *out.mutable_address());
  for (const Generation& g : m.generations) put_generation(g, *out.add_generations());
  return protobuf_bytes(out);
}

Result<HelloRequest> decode_hello_request(ByteView bytes) {
  pb::HelloRequest in;
  TRY(parse_into(bytes, in));
  HelloRequest m;
  m.node = BrokerId(in.node_id());
  TRY(get_uuid(in.directory_id(), m.directory));
  TRY(get_uuid(in.quorum_id(), m.quorum_id));
  TRY(get_uuid(in.process_id(), m.process));
  NodeAddress address;
  TRY(get_address(in.address(), address));
  m.address = std::move(address.endpoint);
  TRY(get_all(in.generations(), m.generations, get_generation));
  return m;
}

Bytes encode(const HelloReply& m) {
  pb::HelloReply out;
  out.set_node_id(m.node.v);
  out.set_directory_id(protobuf_uuid(m.directory));
  out.set_cluster_id(protobuf_uuid(m.cluster_id));
  out.set_proposed_cluster(protobuf_uuid(m.proposed_cluster));
  if (m.founding) put_founding(*m.founding, *out.mutable_founding());
  out.set_leader(m.leader.v);
  out.set_format_level_max(m.format_level_max);
  for (const NodeAddress& a : m.addresses) put_address(a, *out.add_addresses());
  out.set_process_id(protobuf_uuid(m.process));
  for (const BrokerId node : m.founders) out.add_founders(node.v);
  out.set_is_duplicate(m.is_duplicate);
  out.set_machine_time_ms(m.clock.machine_ms);
  if (m.clock.cluster_ms) out.set_cluster_time_ms(*m.clock.cluster_ms);
  out.set_committed(m.committed.v);
  for (const Generation& g : m.generations) put_generation(g, *out.add_generations());
  return protobuf_bytes(out);
}

Result<HelloReply> decode_hello_reply(ByteView bytes) {
  pb::HelloReply in;
  TRY(parse_into(bytes, in));
  HelloReply m;
  m.node = BrokerId(in.node_id());
  TRY(get_uuid(in.directory_id(), m.directory));
  TRY(get_uuid(in.cluster_id(), m.cluster_id));
  TRY(get_uuid(in.proposed_cluster(), m.proposed_cluster));
  if (in.has_founding()) TRY(get_founding(in.founding(), m.founding.emplace()));
  m.leader = BrokerId(in.leader());
  m.format_level_max = in.format_level_max();
  TRY(get_all(in.addresses(), m.addresses, get_address));
  TRY(get_uuid(in.process_id(), m.process));
  for (const int32_t node : in.founders()) m.founders.emplace_back(node);
  m.is_duplicate = in.is_duplicate();
  m.clock.machine_ms = in.machine_time_ms();
  if (in.has_cluster_time_ms()) m.clock.cluster_ms = in.cluster_time_ms();
  m.committed = LogIndex(in.committed());
  TRY(get_all(in.generations(), m.generations, get_generation));
  return m;
}

Bytes encode(const JoinRequest& m) {
  pb::JoinRequest out;
  out.set_node_id(m.address.node.v);
  out.set_directory_id(protobuf_uuid(m.directory));
  out.set_cluster_id(protobuf_uuid(m.cluster_id));
  if (!m.quorum_id.is_zero()) out.set_quorum_id(protobuf_uuid(m.quorum_id));
  put_address(m.address, *out.mutable_address());
  out.set_process_id(protobuf_uuid(m.process));
  return protobuf_bytes(out);
}

Result<JoinRequest> decode_join_request(ByteView bytes) {
  pb::JoinRequest in;
  TRY(parse_into(bytes, in));
  JoinRequest m;
  TRY(get_uuid(in.directory_id(), m.directory));
  TRY(get_uuid(in.cluster_id(), m.cluster_id));
  TRY(get_uuid(in.quorum_id(), m.quorum_id));
  TRY(get_address(in.address(), m.address));
  TRY(get_uuid(in.process_id(), m.process));
  if (m.address.node.v < 0) return not_quorum("no node id");
  return m;
}

Bytes encode(const JoinReply& m) {
  pb::JoinReply out;
  out.set_error_code(static_cast<int32_t>(wire_code(m.error)));
  out.set_message(m.message);
  out.set_leader(m.leader.v);
  return protobuf_bytes(out);
}

Result<JoinReply> decode_join_reply(ByteView bytes) {
  pb::JoinReply in;
  TRY(parse_into(bytes, in));
  return JoinReply{get_error(in.error_code()), in.message(), BrokerId(in.leader())};
}

Bytes encode(const MemberRequest& m) {
  pb::MemberRequest out;
  out.set_node_id(m.node.v);
  out.set_directory_id(protobuf_uuid(m.directory));
  out.set_quorum_id(protobuf_uuid(m.quorum_id));
  out.set_is_stopping(m.is_stopping);
  return protobuf_bytes(out);
}

Result<MemberRequest> decode_member_request(ByteView bytes) {
  pb::MemberRequest in;
  TRY(parse_into(bytes, in));
  MemberRequest m;
  m.node = BrokerId(in.node_id());
  m.is_stopping = in.is_stopping();
  TRY(get_uuid(in.directory_id(), m.directory));
  TRY(get_uuid(in.quorum_id(), m.quorum_id));
  return m;
}

Bytes encode(const ForwardRequest& m) {
  pb::ForwardRequest out;
  if (m.needs_authorizer) {
    out.set_checked_api_key(m.api_key);
  } else {
    out.set_api_key(m.api_key);
  }
  out.set_principal(m.principal);
  out.set_by_token(m.by_token);
  out.set_client_host(m.client_host);
  out.mutable_caller_addresses()->Add(m.caller_addresses.begin(), m.caller_addresses.end());
  out.mutable_groups()->Add(m.groups.begin(), m.groups.end());
  out.set_api_version(m.api_version);
  out.set_client_id(m.client_id);
  out.set_listener(m.listener);
  out.set_body(m.body.data(), m.body.size());
  return protobuf_bytes(out);
}

Result<ForwardRequest> decode_forward_request(ByteView bytes) {
  pb::ForwardRequest in;
  TRY(parse_into(bytes, in));
  constexpr int32_t kMax = std::numeric_limits<int16_t>::max();
  const bool checked = in.checked_api_key() != 0;
  if (checked) in.set_api_key(in.checked_api_key());
  if (in.api_key() < 0 || in.api_key() > kMax || in.api_version() < 0 || in.api_version() > kMax)
    return not_quorum("not an api");
  return ForwardRequest{static_cast<int16_t>(in.api_key()),
                        static_cast<int16_t>(in.api_version()),
                        in.client_id(),
                        in.listener(),
                        slice_of(in.body()),
                        in.principal(),
                        in.by_token(),
                        in.client_host(),
                        checked,
                        {in.caller_addresses().begin(), in.caller_addresses().end()},
                        {in.groups().begin(), in.groups().end()}};
}

Bytes encode(const ForwardReply& m) {
  pb::ForwardReply out;
  out.set_error_code(static_cast<int32_t>(wire_code(m.error)));
  out.set_body(m.body.data(), m.body.size());
  out.set_applied_index(m.applied_index.v);
  return protobuf_bytes(out);
}

Result<ForwardReply> decode_forward_reply(ByteView bytes) {
  pb::ForwardReply in;
  TRY(parse_into(bytes, in));
  return ForwardReply{get_error(in.error_code()), slice_of(in.body()), LogIndex(in.applied_index())};
}

Bytes encode(const PublishedRequest& m) {
  Bytes out(sizeof(int64_t));
  store_be(out.data(), m.index.v);
  return out;
}

Result<PublishedRequest> decode_published_request(ByteView bytes) {
  if (bytes.size() != sizeof(int64_t)) return Error(ErrorCode::corrupt, "not the index of an entry");
  return PublishedRequest{LogIndex(load_be<int64_t>(bytes.data()))};
}

}  // namespace millrace::ledger
