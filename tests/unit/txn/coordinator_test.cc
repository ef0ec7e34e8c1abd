// The answers of the coordinator. Unless a test says otherwise, they are those of Apache Kafka 4.3.1.
// tests/e2e/protocol/test_transactions.py has the cases that depend on the versions of requests or on partitions.
#include "support/catch.h"
#include "txn_rig.h"

namespace millrace::txn {
namespace {

using enum ErrorCode;

Producer at_epoch(int epoch, int64_t id = 7) {
  return {ProducerId(id), ProducerEpoch(static_cast<int16_t>(epoch))};
}

// The transactional id "x" with a timeout of 3 s; its producer has id 7 and epoch 0.
struct OneId : Host {
  const Partitions two{{"a", 0}, {"b", 1}};
  std::vector<Response> responses;  // by token; `cancelled` while the request is held
  std::vector<WriteMarkers> sent;
  ProducerId fresh{7};

  OneId() { REQUIRE(ask(Init{3'000}).producer == at_epoch(0)); }

  Response ask(const decltype(Request::what)& what, const std::string& id = "x") {
    for (Request request{id, what};; request.fresh_id = std::exchange(fresh, fresh + 1)) {
      Output out;
      machine->handle(Token(responses.size()), request, {}, now, out);
      responses.push_back({cancelled});
      take(out);
      if (!responses.back().needs_fresh_id) return responses.back();
    }
  }
  void take(Output& out) {
    append(out);
    for (const Output::Reply& r : out.replies) responses[r.token.v] = r.response;
    sent.insert(sent.end(), out.messages.begin(), out.messages.end());
  }
  void begin(Producer p, bool version2 = true) { REQUIRE(ask(Add{p, two, version2}).error == none); }
  void marked(const Partitions& failed = {}) {
    Output out;
    machine->on_event(MarkersWritten{"x", failed}, now, out);
    take(out);
  }
  void wait(int64_t ms) {
    pass(ms);
    Output out;
    machine->tick(now, out);
    take(out);
  }
  Transaction stored() const { return *decode_value(*records.back().value); }
};

TEST_CASE_METHOD(OneId, "version 2: each end raises the epoch, and the markers have the new one") {
  for (int e = 0; e < 3; ++e) {
    begin(at_epoch(e));
    CHECK(ask(End{at_epoch(e), e != 1, true}).producer == at_epoch(e + 1));
    CHECK(sent.back().producer == at_epoch(e + 1));
    CHECK(sent.back().partitions == two);
    marked();
  }
  std::vector<int> states;
  for (const Output::Record& r : records) {
    CHECK((*r.value)[1] == 1);  // the version of the value
    CHECK(decode_value(*r.value)->version2 == !states.empty());
    states.push_back(static_cast<int>(decode_value(*r.value)->state));
  }
  CHECK(states == std::vector<int>{0, 1, 2, 4, 1, 3, 5, 1, 2, 4});
}

TEST_CASE_METHOD(OneId, "version 1 keeps the epoch, and only added partitions are verified") {
  CHECK(ask(End{at_epoch(0), false, false}).error == invalid_txn_state);
  CHECK(ask(Verify{at_epoch(0), two}).missing == two);
  begin(at_epoch(0), false);
  CHECK(ask(Verify{at_epoch(0), {{"a", 0}, {"a", 1}}}).missing == Partitions{{"a", 1}});
  CHECK(ask(End{at_epoch(0), true, false}).error == none);
  CHECK(sent.back().producer == at_epoch(0));
  CHECK(ask(Verify{at_epoch(0), two}).missing == two);
  marked();
  CHECK(ask(End{at_epoch(0), true, false}).error == none);
  CHECK(ask(End{at_epoch(0), false, false}).error == invalid_txn_state);
  begin(at_epoch(0), false);
}

TEST_CASE_METHOD(OneId, "an adopted id repeats its last end, and its next producer gets a new id") {
  const Producer theirs = at_epoch(5, 100);
  REQUIRE(ask(Adopt{theirs, State::complete_commit, 3'000}, "y").error == none);
  CHECK(stored().adopted);
  CHECK(ask(End{theirs, true, false}, "y").error == none);
  CHECK(ask(End{at_epoch(4, 100), true, true}, "y").error == none);
  CHECK(ask(End{at_epoch(4, 100), true, false}, "y").error == producer_fenced);
  CHECK(ask(End{theirs, false, false}, "y").error == invalid_txn_state);
  CHECK(ask(Add{theirs, two, true}, "y").error == invalid_producer_id_mapping);

  ask(Adopt{at_epoch(4, 100), State::empty, 3'000}, "y");
  CHECK(stored().producer == theirs);
  ask(Adopt{at_epoch(6, 100), State::complete_abort, 3'000}, "y");
  CHECK(ask(End{at_epoch(6, 100), true, false}, "y").error == invalid_txn_state);
  CHECK(ask(Adopt{at_epoch(7, 100), State::ongoing, 3'000}, "y").error == invalid_request);

  CHECK(ask(Init{3'000}, "y").producer == at_epoch(0, 8));
  ask(Adopt{at_epoch(9, 100), State::empty, 3'000, INT64_MAX}, "y");
  CHECK(ask(Add{at_epoch(0, 8), two, true}, "y").error == none);
}

TEST_CASE_METHOD(OneId, "a mirror replaces an own id only if it has been unused since the way back began") {
  const auto adopt = [this](Producer producer, int64_t before_ms) {
    REQUIRE(ask(Adopt{producer, State::complete_commit, 3'000, before_ms}).error == none);
    return stored().adopted;
  };
  CHECK_FALSE(adopt(at_epoch(5, 100), 0));
  CHECK_FALSE(adopt(at_epoch(5, 100), now.wall_ms));
  CHECK_FALSE(adopt(at_epoch(0), now.wall_ms + 1));
  CHECK(adopt(at_epoch(5, 100), now.wall_ms + 1));
}

TEST_CASE_METHOD(OneId, "version 2 may abort, but not commit, without a transaction") {
  CHECK(ask(End{at_epoch(0), true, true}).error == invalid_txn_state);
  CHECK(ask(End{at_epoch(0), false, true}).producer == at_epoch(1));
  CHECK(stored().state == State::complete_abort);
  CHECK(ask(Add{at_epoch(0), two, true}).error == producer_fenced);
}

TEST_CASE_METHOD(OneId, "a repeated end gets the same answer; unlike in Kafka also before the markers") {
  begin(at_epoch(0));
  for (int step = 0; step < 4; ++step) {
    if (step == 2) marked();
    if (step == 3) load();
    CHECK(ask(End{at_epoch(0), true, true}).producer == at_epoch(1));
    CHECK(ask(End{at_epoch(0), false, true}).error == invalid_txn_state);
  }
  CHECK(sent.size() == 1);
  begin(at_epoch(1));
  CHECK(ask(End{at_epoch(0), true, true}).error == producer_fenced);
}

TEST_CASE_METHOD(OneId, "a second producer aborts the open transaction and fences the first") {
  begin(at_epoch(0));
  CHECK(ask(Init{3'000}).error == cancelled);
  CHECK(sent.back().producer == at_epoch(1));
  CHECK_FALSE(sent.back().commit);
  marked();
  CHECK(responses.back().producer == at_epoch(2));
  for (const int e : {0, 1}) {
    CHECK(ask(End{at_epoch(e), false, true}).error == producer_fenced);
    CHECK(ask(Init{3'000, at_epoch(e)}).error == producer_fenced);
  }
}

TEST_CASE_METHOD(OneId, "a producer renews its own epoch, and may repeat the request") {
  begin(at_epoch(0), false);
  ask(Init{3'000, at_epoch(0)});
  marked();
  CHECK(responses.back().producer == at_epoch(2));
  CHECK(ask(Init{3'000, at_epoch(0)}).producer == at_epoch(2));
  CHECK(ask(Init{3'000}).producer == at_epoch(3));
  CHECK(ask(Init{3'000, at_epoch(0)}).error == producer_fenced);
}

TEST_CASE_METHOD(OneId, "no commit succeeds after the timeout") {
  begin(at_epoch(0));
  wait(2'000);
  CHECK(ask(Add{at_epoch(0), {{"c", 0}}, true}).error == none);  // does not extend the time
  if (GENERATE(false, true)) load();
  wait(999);
  CHECK(sent.empty());
  SECTION("the timer aborts") {
    wait(1);
    CHECK(sent.size() == 1);
  }
  SECTION("the timer is late") {
    pass(1);
  }
  CHECK(ask(End{at_epoch(0), true, true}).error == invalid_txn_state);
  CHECK(ask(End{at_epoch(0), true, false}).error == producer_fenced);
  marked();
  const Transaction shown = ask(Describe{}).transactions.at(0).second;
  CHECK(shown.state == State::complete_abort);
  CHECK(shown.started_wall_ms == -1);
  CHECK(ask(End{at_epoch(0), false, true}).producer == at_epoch(1));
  begin(at_epoch(1));
}

TEST_CASE_METHOD(OneId, "a producer whose epochs are used up gets a new id") {
  load("x", at_epoch(32766));
  begin(at_epoch(32766));
  const bool commit = GENERATE(true, false);
  if (commit) CHECK(ask(End{at_epoch(32766), true, true}).producer == at_epoch(0, 8));
  wait(3'000);
  CHECK(sent.at(0).producer == at_epoch(32767));
  marked();
  CHECK(ask(Add{at_epoch(32767), two, true}).error == producer_fenced);
  for (int i = 0; i < 2; ++i) CHECK(ask(End{at_epoch(32766), commit, true}).producer == at_epoch(0, 8));
  begin(at_epoch(0, 8));
  load("x", at_epoch(32766));
  CHECK(ask(Init{3'000}).producer == at_epoch(0, 9));
}

TEST_CASE_METHOD(OneId, "the next transaction waits for the markers, but not for ever") {
  begin(at_epoch(0));
  ask(End{at_epoch(0), true, true});
  CHECK(ask(Add{at_epoch(1), two, true}).error == cancelled);
  wait(Coordinator::kHoldMs);
  CHECK(responses.back().error == concurrent_transactions);
  ask(Add{at_epoch(1), {{"c", 0}}, true});
  marked();
  CHECK(responses.back().error == none);
  CHECK(stored().partitions == Partitions{{"c", 0}});
}

TEST_CASE_METHOD(OneId, "markers are sent again until they are written or their topic is deleted") {
  begin(at_epoch(0));
  ask(End{at_epoch(0), true, true});
  marked({{"b", 1}});
  wait(10);
  CHECK(sent.at(1).partitions == Partitions{{"b", 1}});
  settings.exists = [](const TopicPartition& p) { return p.topic != "b"; };
  load();
  wait(0);
  CHECK(sent.at(2).partitions == two);
  refuses = true;
  marked({{"b", 1}});
  CHECK(stored().state == State::prepare_commit);
  refuses = false;
  wait(250);
  CHECK(stored().state == State::complete_commit);
}

TEST_CASE_METHOD(OneId, "wrong requests change nothing") {
  CHECK(ask(Init{900'001}).error == invalid_transaction_timeout);
  CHECK(ask(Init{0}).error == invalid_transaction_timeout);
  CHECK(ask(Init{1}, "").error == invalid_request);
  CHECK(ask(Init{1}, std::string(32'768, 'y')).error == invalid_request);
  CHECK(ask(Add{at_epoch(1), two}).error == producer_fenced);
  CHECK(ask(Add{at_epoch(0, 8), two}).error == invalid_producer_id_mapping);
  CHECK(ask(Add{at_epoch(0), two}, "y").error == invalid_producer_id_mapping);
  CHECK(records.size() == 1);
}

TEST_CASE_METHOD(OneId, "room is made only from the user's own ids that have long been unused") {
  ask(Init{1}, "foreign");
  ask(Init{1}, "old");
  pass(Coordinator::kDropAfterMs);
  ask(Init{1}, "recent");
  begin(at_epoch(0));
  const auto dropped_for = [&](const std::string& id) {
    Output out;
    machine->handle(Token(0), Request{id, Init{1}, fresh}, {}, now, out);
    machine->make_room("u", [](ByteView key) { return *decode_key(key) != "foreign"; }, now, out);
    std::vector<std::string> ids;
    for (const Output::Record& r : out.records) {
      if (!r.value) ids.push_back(*decode_key(r.key));
    }
    return ids;
  };
  CHECK(dropped_for("new") == std::vector<std::string>{"old"});
  CHECK(dropped_for("old").empty());
}

TEST_CASE_METHOD(OneId, "an unused id expires") {
  wait(settings.id_expiration_ms - 1);
  load();
  wait(0);
  CHECK(ask(Describe{}).error == none);
  wait(1);
  CHECK(ask(Describe{}).error == transactional_id_not_found);
  CHECK(machine->next_deadline_mono_ms() == kNoDeadline);
}

TEST_CASE_METHOD(OneId, "a coordinator whose clock is not trusted counts the age of an id from its load") {
  wait(settings.id_expiration_ms - 1);
  settings.clock_trusted = [](Now) { return false; };
  load();
  wait(settings.id_expiration_ms - 1);
  CHECK(ask(Describe{}).error == none);
  wait(1);
  CHECK(ask(Describe{}).error == transactional_id_not_found);
}

TEST_CASE("a partition fences markers, and a marker cancels a verification") {
  Leader leader;
  const auto marker = [](int epoch, int32_t coordinator_epoch, bool raises = false) {
    return log::TxnMarker{{ProducerId(7), at_epoch(epoch).epoch, true, coordinator_epoch}, raises};
  };
  const log::Verification early = *leader.begin(at_epoch(1));
  CHECK(leader.mark(marker(1, 5)) == none);
  const log::Verification late = *leader.begin(at_epoch(1));
  leader.guard.confirm(early, false);
  CHECK(leader.produce(at_epoch(1), 0, 1) == concurrent_transactions);
  leader.guard.confirm(late, false);
  CHECK(leader.produce(at_epoch(1), 0, 1) == none);
  CHECK(leader.mark(marker(1, 4)) == transaction_coordinator_fenced);
  CHECK(leader.mark(marker(0, 5)) == invalid_producer_epoch);
  CHECK(leader.mark(marker(1, 5, true)) == invalid_producer_epoch);
  log::TxnMarker of_operator = marker(1, 5);
  of_operator.first_offset = of_operator.last_offset = Offset(1);
  CHECK(leader.produce(at_epoch(1), 1, 2) == none);
  CHECK(leader.mark(of_operator) == invalid_txn_state);
  CHECK(leader.committed.empty());
}

}  // namespace
}  // namespace millrace::txn
