#include "ledger/raft_codec.h"

#include "ledger/quorum_messages.h"

#include "proto/controller.pb.h"
#include "proto/raft.pb.h"
#include "support/catch.h"

using namespace millrace;
using namespace millrace::ledger;

namespace {

raft::Message raft_message(decltype(raft::Message::body) body) {
  return {raft::NodeId(1), raft::NodeId(2), Term(7), std::move(body), 15};
}

const raft::VoterSet kThree{
    {raft::NodeId(1), raft::NodeId(2)}, {raft::NodeId(3)}, {{raft::NodeId(2), Uuid{{4, 2}}}}};

}  // namespace

TEST_CASE("every raft message survives encoding") {
  const raft::SnapshotMeta meta{LogIndex(9), Term(4), kThree};
  const std::vector<raft::Message> messages = {
      raft_message(raft::VoteRequest{true, true, LogIndex(3), Term(2)}),
      raft_message(raft::VoteReply{true, true}),
      raft_message(raft::AppendRequest{
          LogIndex(3),
          Term(2),
          LogIndex(1),
          {{LogIndex(4), Term(2), raft::EntryKind::membership, Slice(raft::encode_membership(kThree))},
           {LogIndex(5), Term(3), raft::EntryKind::payload, Slice(to_bytes("x"))}}}),
      raft_message(raft::AppendReply{true, LogIndex(1), LogIndex(2), LogIndex(3), Term(4)}),
      raft_message(raft::SnapshotRequest{meta, 5, 10, Slice(to_bytes("piece"))}),
      raft_message(raft::SnapshotReply{LogIndex(9), 5}),
      raft_message(raft::TimeoutNow{}),
      raft_message(raft::VoteRequest{false, true, LogIndex(3), Term(2), Uuid{{7}}})};
  for (const raft::Message& m : messages) {
    const Bytes bytes = encode_raft_message(m);
    const auto back = decode_raft_message(bytes);
    REQUIRE(back.ok());
    CHECK(back->from == m.from);
    CHECK(back->to == m.to);
    CHECK(back->term == m.term);
    CHECK(back->asked_mono_ms == 15);
    CHECK(back->body.index() == m.body.index());
    CHECK(encode_raft_message(*back) == bytes);
  }
  const auto vote = decode_raft_message(encode_raft_message(messages.back()));
  CHECK(std::get<raft::VoteRequest>(vote->body).voter_directory == Uuid{{7}});
  const auto append = decode_raft_message(encode_raft_message(messages[2]));
  const auto& entries = std::get<raft::AppendRequest>(append->body).entries;
  REQUIRE(entries.size() == 2);
  CHECK(entries[0].kind == raft::EntryKind::membership);
  CHECK(as_text(entries[1].payload.view()) == "x");
  const auto snapshot = decode_raft_message(encode_raft_message(messages[4]));
  CHECK(std::get<raft::SnapshotRequest>(snapshot->body).meta == meta);
}

TEST_CASE("snapshot labels survive encoding") {
  const raft::SnapshotMeta meta{LogIndex(9), Term(4), kThree};
  CHECK(decode_snapshot_meta(encode_snapshot_meta(meta)).value() == meta);
}

TEST_CASE("what is no raft message is corrupt") {
  namespace pb = millrace::internal::v1;
  CHECK(decode_raft_message(as_bytes("\xff\xff")).code() == ErrorCode::corrupt);
  CHECK(decode_raft_message({}).code() == ErrorCode::corrupt);  // no body
  CHECK(decode_snapshot_meta(as_bytes("\xff\xff")).code() == ErrorCode::corrupt);
  CHECK(decode_snapshot_meta({}).code() == ErrorCode::corrupt);  // no voters

  pb::RaftMessage unknown_kind;
  unknown_kind.mutable_append_request()->add_entries()->set_kind(9);
  CHECK(decode_raft_message(as_bytes(unknown_kind.SerializeAsString())).code() == ErrorCode::corrupt);

  pb::RaftMessage unsorted;
  auto* membership = unsorted.mutable_snapshot_request()->mutable_meta()->mutable_membership();
  membership->add_voters(2);
  membership->add_voters(1);
  CHECK(decode_raft_message(as_bytes(unsorted.SerializeAsString())).code() == ErrorCode::corrupt);
}

TEST_CASE("a raft message of another cluster is refused") {
  const raft::Message m = raft_message(raft::TimeoutNow{});
  const Uuid ours{{1}};
  CHECK(decode_raft_message(encode_raft_message(m, ours), ours).ok());
  CHECK(decode_raft_message(encode_raft_message(m, ours)).ok());  // not known yet
  CHECK(decode_raft_message(encode_raft_message(m), ours).ok());  // who does not say
  CHECK(decode_raft_message(encode_raft_message(m, Uuid{{2}}), ours).code() ==
        ErrorCode::inconsistent_cluster_id);
}

TEST_CASE("a raft message names the directories of its sender and of the candidate") {
  raft::Message m = raft_message(raft::VoteReply{false, true, Uuid{{5}}});
  m.directory = Uuid{{6}};
  const auto back = decode_raft_message(encode_raft_message(m));
  REQUIRE(back.ok());
  CHECK(back->directory == Uuid{{6}});
  CHECK(std::get<raft::VoteReply>(back->body).candidate_directory == Uuid{{5}});
}

TEST_CASE("a stored identity survives its file, and any flipped bit of it") {
  const StoredIdentity identity{
      {Uuid{{1}}, {{BrokerId(1), Uuid{{2}}}, {BrokerId(2), Uuid{{3}}}}, false}, Uuid{{4}}, true};
  const Bytes file = encode(identity);
  const Result<StoredIdentity> read = decode_stored_identity(file);
  REQUIRE(read.ok());
  CHECK(read->founding == identity.founding);
  CHECK(read->directory == identity.directory);
  CHECK(read->begun);
  CHECK_FALSE(read->others_vote.has_value());
  for (size_t bit = 0; bit < file.size() * 8; ++bit) {
    Bytes flipped = file;
    flipped[bit / 8] = static_cast<uint8_t>(flipped[bit / 8] ^ (1u << (bit % 8)));
    const Result<StoredIdentity> again = decode_stored_identity(flipped);
    REQUIRE(again.ok());
    CHECK(again->founding == identity.founding);
    // The other copy, too.
    const size_t twin = (bit / 8 + file.size() / 2) % file.size();
    flipped[twin] = static_cast<uint8_t>(flipped[twin] ^ 1u);
    CHECK_FALSE(decode_stored_identity(flipped).ok());
  }
  CHECK_FALSE(decode_stored_identity({}).ok());
}

TEST_CASE("who votes alone: as founded, until the metadata log says something else") {
  StoredIdentity identity{{Uuid{{1}}, {{BrokerId(1), Uuid{{2}}}}, true}, {}, true};
  CHECK(identity.votes_alone(BrokerId(1)));
  CHECK_FALSE(identity.votes_alone(BrokerId(2)));
  for (const bool others : {true, false}) {
    identity.others_vote = others;
    const Result<StoredIdentity> read = decode_stored_identity(encode(identity));
    REQUIRE(read.ok());
    CHECK(read->votes_alone(BrokerId(1)) == !others);
  }
}

TEST_CASE("an identity of before there were checksums is read") {
  millrace::internal::v1::Founding old;
  old.set_cluster_id(std::string(16, 'c'));
  auto* voter = old.add_voters();
  voter->set_node_id(1);
  voter->set_directory_id(std::string(16, 'd'));
  old.set_may_vote(true);
  const Result<StoredIdentity> read = decode_stored_identity(as_bytes(old.SerializeAsString()));
  REQUIRE(read.ok());
  CHECK(read->founding.may_vote);
  CHECK(read->begun);
  CHECK(read->votes_alone(BrokerId(1)));
}
