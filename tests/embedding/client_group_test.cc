// The client library against real brokers: groups.
#include "client/admin/groups/group_description.h"
#include "embedding/client_rig.h"
#include "platform/blocking/membership.h"
#include "wire/messages/leave_group.h"

namespace millrace::blocking::testing {
namespace {

/// A consumer in the rig's group that records what its listener is told.
struct ListeningMember {
  ListeningMember(const ClientRig& rig, bool cooperative) : consumer(*rig.session, kFromStart) {
    client::GroupOptions options;
    options.group = rig.name;
    options.topics = {rig.name};
    options.heartbeat_interval_ms = 20;
    options.cooperative = cooperative;
    const auto noting = [this](const std::string& what) {
      return [this, what](const client::Partitions& which) {
        told.push_back(what + " " + std::to_string(which.size()));
        if (what == "revoked") consumer.done_with(consumer.positions());
      };
    };
    consumer.subscribe(options, {noting("assigned"), noting("revoked"), noting("lost")});
  }
  void poll() {
    for (const auto& batch : must(consumer.poll(5))) append_values(batch, values);
  }

  Consumer consumer;
  Values told;
  Values values;
};

TEST_CASE("revoked partitions are reported, and their new owner repeats no record", "[client]") {
  const bool cooperative = GENERATE(false, true);
  ClientRig rig(4);
  for (int32_t p = 0; p < 4; ++p) rig.write(p, {"old"});
  ListeningMember a(rig, cooperative);
  rig.read(a.consumer, 4);
  ListeningMember b(rig, cooperative);
  const auto poll_until = [&](const std::function<bool()>& condition) {
    rig.until([&] {
      a.poll();
      b.poll();
      return condition();
    });
  };
  poll_until([&] { return !b.told.empty(); });
  for (int32_t p = 0; p < 4; ++p) rig.write(p, {"new"});
  poll_until([&] { return a.values.size() + b.values.size() >= 4; });
  CHECK(a.values == Values{"new", "new"});
  CHECK(b.values == Values{"new", "new"});
  CHECK(a.told ==
        (cooperative ? Values{"assigned 4", "revoked 2"} : Values{"assigned 4", "revoked 4", "assigned 2"}));
  CHECK(b.told == Values{"assigned 2"});

  const client::GroupDescription group = must(describe_group(*rig.session, rig.name));
  CHECK(group.assignor == (cooperative ? "cooperative-sticky" : "range"));
  CHECK(group.lag(b.consumer.partitions()[0], 2) == 1);
  must(b.consumer.commit(rig.name, b.consumer.positions()));
  must(b.consumer.close());
  rig.until([&] {
    a.poll();
    return a.consumer.positions().size() == 4;
  });
  for (const auto& [where, position] : a.consumer.positions()) CHECK(position == 2);
}

TEST_CASE("offsets in a transaction: a removed member is refused, the next owner waits", "[client]") {
  ClientRig rig(1);
  rig.write(0, {"a", "b"});
  ListeningMember member(rig, true);
  Consumer& consumer = member.consumer;
  rig.read(consumer, 1);
  Producer producer(*rig.session, {.transactional_id = rig.name});
  must(producer.init_transactions());
  must(producer.send_offsets(consumer.identity(), consumer.positions()));

  wire::LeaveGroupRequest removal;
  removal.group_id = rig.name;
  removal.members.emplace_back().member_id = consumer.identity().member_id;
  must(rig.session->call(client::Target::coordinator(rig.name), removal));
  rig.until([&] { return consumer.partitions().empty(); });
  Producer late(*rig.session, {.transactional_id = rig.name + "-late"});
  must(late.init_transactions());
  CHECK(late.send_offsets(consumer.identity(), {{rig.at(0), 2}}).code() == ErrorCode::unknown_member_id);
  CHECK(late.commit_transaction().code() == ErrorCode::unknown_member_id);
  must(late.abort_transaction());

  rig.until([&] {
    member.poll();
    return member.told.size() == 3;
  });
  CHECK(member.told == Values{"assigned 1", "lost 1", "assigned 1"});
  CHECK(must(consumer.poll(100)).empty());
  must(producer.commit_transaction());
  CHECK(rig.read(consumer, 1) == Values{"b"});
}

TEST_CASE("a group with another protocol type elects the member with the lowest number", "[client]") {
  const std::string type = GENERATE("sr", "connect");
  ClientRig rig(1);
  struct Candidate {
    std::atomic<uint8_t> number;
    std::atomic<int> elected = 0;  // -1: failed
    std::optional<BlockingMembership> membership{};
  };
  const auto join = [&](Candidate& c, const std::string& as) {
    client::GroupProtocol p;
    p.type = as;
    p.offers = [&c] { return client::GroupProtocol::Offers{{"v0", Bytes{c.number.load()}}}; };
    p.assign = [](const std::string&, const std::vector<client::JoinedMember>& members, auto done) {
      Bytes lowest = members[0].metadata;
      for (const auto& m : members) lowest[0] = std::min(lowest[0], m.metadata[0]);
      client::GroupProtocol::Assignments out;
      for (const auto& m : members) out[m.member_id] = lowest;
      done(out);
    };
    p.on_assigned = [&c](const client::Generation& g) { c.elected = g.assignment.at(0); };
    p.on_lost = p.on_rebalance = [](auto ready) { ready(); };
    p.on_failed = [&c](const Error&) { c.elected = -1; };
    c.membership.emplace(*rig.session,
                         client::MembershipOptions{.group = rig.name, .heartbeat_interval_ms = 20}, p);
  };
  Candidate a{5};
  Candidate b{7};
  join(a, type);
  join(b, type);
  rig.until([&] { return a.elected == 5 && b.elected == 5; });
  CHECK(must(list_groups(*rig.session)).at(rig.name).protocol_type == type);
  b.number = 3;
  b.membership->rejoin();
  rig.until([&] { return a.elected == 3 && b.elected == 3; });
  b.membership.reset();
  rig.until([&] { return a.elected == 5; });
  join(b, "another");
  rig.until([&] { return b.elected == -1; });
}

}  // namespace
}  // namespace millrace::blocking::testing
