// Every rule: a history that breaks it and nothing else, and neighbours that do not.
#include "check/rules.h"

#include "check/history_file.h"
#include "check/timeline.h"
#include "support/catch.h"
#include "support/history_text.h"
#include "unit/check/history_rig.h"

namespace millrace::check {
namespace {

/// "lost-write lost-write": what is found, in order of the rules.
std::string found(const History& h) {
  std::string out;
  for (const Violation& v : check(h).violations) {
    if (!out.empty()) out += ' ';
    out += rule_name(v.rule);
    CHECK_FALSE(v.what.empty());
    CHECK_FALSE(timeline(h, v).empty());
    for (const uint32_t n : v.operations) CHECK(n < h.operations.size());
  }
  return out;
}
Operation& committed(Operation& o) {
  o.isolation = Isolation::read_committed;
  return o;
}
Operation& in_txn(Operation& o, int64_t txn) {
  o.txn = txn;
  return o;
}
void end_txn(HistoryRig& r, int64_t txn, HistoryRig::At at, Outcome outcome = Outcome::ok,
             Kind kind = Kind::txn_commit) {
  in_txn(r.add(kind, "p", at, {}, outcome), txn);
}
Operation& in_group(HistoryRig& r, Kind kind, std::string_view client, HistoryRig::At at,
                    std::vector<Item> items = {}, Outcome outcome = Outcome::ok) {
  Operation& o = r.add(kind, client, at, std::move(items), outcome);
  o.group = static_cast<int32_t>(r.h.groups.number("g"));
  return o;
}
/// As found(), and checks that the history gives the same result when it is read from a file.
std::string found_in_file(const History& h) {
  HistoryReader reader;
  REQUIRE(reader.feed(encode_history(h)).ok());
  const Result<History> back = reader.finish();
  REQUIRE(back.ok());
  CHECK(found(*back) == found(h));
  return found(h);
}

}  // namespace

TEST_CASE("an offset has one value") {
  HistoryRig r;
  r.send({1, 2}, 0, 10);
  r.poll({3, 4}, {r.item(0, 10)});
  CHECK(found(r.h).empty());
  r.poll({3, 4}, {r.item(0, 11)}, "d");
  CHECK(found(r.h) == "inconsistent-offset");
}

TEST_CASE("the same offset of two partitions may hold two values") {
  HistoryRig r;
  r.poll({3, 4}, {r.item(0, 10), r.item(0, 11, "t-1")});
  CHECK(found(r.h).empty());
}

TEST_CASE("duplicates are wrong only where idempotence was asked for") {
  HistoryRig r;
  Operation& o = r.send({1, 2}, kUnknown, 10);
  r.poll({3, 4}, {r.item(0, 10), r.item(1, 10)});
  CHECK(found(r.h).empty());
  r.h.operations[0].idempotent = true;
  (void)o;
  CHECK(found(r.h) == "duplicate");
  r.h.add_deletion(0, 3, 1);  // after the second one was stored
  r.h.add_deletion(0, 1, 0);  // the first one stays
  CHECK(found(r.h) == "duplicate");
  r.h.add_deletion(0, 1, 1);
  CHECK(found(r.h).empty());
}

TEST_CASE("an acknowledged value that readers passed is lost") {
  HistoryRig r;
  r.send({1, 2}, 0, 10);
  r.send({3, 4}, 1, 11);
  r.send({5, 6}, 2, 12);
  SECTION("not passed yet") {
    r.poll({7, 8}, {r.item(0, 10)});
    CHECK(found(r.h).empty());
    r.h.final_reads_complete = true;
    CHECK(found(r.h) == "lost-write lost-write");
  }
  SECTION("passed") {
    r.poll({7, 8}, {r.item(0, 10)});
    r.poll({9, 10}, {r.item(2, 12)}, "d");
    CHECK(found(r.h) == "lost-write");
  }
  SECTION("of unknown outcome: may be anywhere") {
    r.h.operations[1].outcome = Outcome::info;
    r.poll({7, 8}, {r.item(0, 10), r.item(2, 12)});
    r.h.final_reads_complete = true;
    CHECK(found(r.h).empty());
  }
}

TEST_CASE("what failed or was aborted is not read") {
  HistoryRig r;
  SECTION("failed") {
    r.send({1, 2}, kUnknown, 10, Outcome::fail);
    r.poll({3, 4}, {r.item(0, 10)});
    CHECK(found(r.h) == "aborted-read");
  }
  SECTION("aborted") {
    in_txn(r.send({1, 2}, 0, 10), 7);
    end_txn(r, 7, {3, 4}, Outcome::ok, Kind::txn_abort);
    r.poll({5, 6}, {r.item(0, 10)});
    CHECK(found(r.h).empty());  // read_uncommitted may
    committed(r.poll({7, 8}, {r.item(0, 10)}, "d"));
    CHECK(found(r.h) == "aborted-read");
  }
  SECTION("not committed yet") {
    in_txn(r.send({1, 2}, 0, 10), 7);
    committed(r.poll({3, 4}, {r.item(0, 10)}));
    end_txn(r, 7, {5, 6});
    CHECK(found(r.h) == "aborted-read");
  }
  SECTION("while the commit is under way") {
    in_txn(r.send({1, 2}, 0, 10), 7);
    end_txn(r, 7, {3, 9});
    committed(r.poll({4, 5}, {r.item(0, 10)}));
    CHECK(found(r.h).empty());
  }
  SECTION("of unknown fate") {
    in_txn(r.send({1, 2}, 0, 10), 7);
    end_txn(r, 7, {3, INT64_MAX}, Outcome::info);
    committed(r.poll({4, 5}, {r.item(0, 10)}));
    CHECK(found(r.h).empty());
  }
  SECTION("nobody ever asked for a commit") {
    in_txn(r.send({1, 2}, 0, 10), 7);
    committed(r.poll({4, 5}, {r.item(0, 10)}));
    CHECK(found(r.h) == "aborted-read");
  }
  SECTION("a transaction's own") {
    in_txn(r.send({1, 2}, 0, 10), 7);
    in_txn(committed(r.poll({4, 6}, {r.item(0, 10)})), 7);
    end_txn(r, 7, {5, 9});
    CHECK(found(r.h) == "aborted-read");
  }
}

TEST_CASE("a reader goes forward and leaves nothing out") {
  HistoryRig r;
  r.send({1, 2}, 0, 10);
  r.send({3, 4}, 1, 11);
  r.send({5, 6}, 2, 12);
  r.poll({7, 8}, {r.item(0, 10), r.item(1, 11), r.item(2, 12)}, "all");
  SECTION("back") {
    r.poll({9, 10}, {r.item(1, 11)});
    r.poll({11, 12}, {r.item(0, 10)});
    CHECK(found(r.h) == "poll-order");
  }
  SECTION("back after a rebalance") {
    r.poll({9, 10}, {r.item(1, 11)});
    r.poll({11, 12}, {r.item(0, 10)}).position_reset = true;
    CHECK(found(r.h).empty());
  }
  SECTION("back in the middle of a transaction") {
    in_txn(r.poll({9, 10}, {r.item(1, 11)}), 7);
    in_txn(r.poll({11, 12}, {r.item(0, 10)}), 7).position_reset = true;
    CHECK(found(r.h) == "poll-order");
  }
  SECTION("a step over") {
    r.poll({9, 10}, {r.item(0, 10)});
    r.poll({11, 12}, {r.item(2, 12)});
    CHECK(found(r.h) == "poll-order");
  }
  SECTION("a step over what nobody has acknowledged") {
    r.h.operations[1].outcome = Outcome::info;
    r.poll({9, 10}, {r.item(0, 10), r.item(2, 12)});
    CHECK(found(r.h).empty());
  }
  SECTION("two readers") {
    r.poll({9, 10}, {r.item(1, 11)});
    r.poll({11, 12}, {r.item(0, 10)}, "d");
    CHECK(found(r.h).empty());
  }
}

TEST_CASE("what is sent after an acknowledgement is stored after it") {
  HistoryRig r;
  r.send({1, 2}, 5, 10);
  r.send({2, 4}, 4, 11);  // began as the other returned: together
  CHECK(found(r.h).empty());
  r.send({3, 4}, 3, 12);
  CHECK(found(r.h) == "send-order");
}

TEST_CASE("a circle of reads between transactions") {
  HistoryRig r;
  in_txn(r.send({1, 2}, 0, 10), 1);
  in_txn(r.send({1, 2}, 1, 11), 2);
  in_txn(committed(r.poll({10, 30}, {r.item(1, 11)}, "a")), 1);
  end_txn(r, 1, {11, 40});
  end_txn(r, 2, {12, 40});
  committed(r.poll({50, 60}, {r.item(0, 10), r.item(1, 11)}));
  CHECK(found(r.h).empty());
  in_txn(committed(r.poll({10, 30}, {r.item(0, 10)}, "b")), 2);
  CHECK(found(r.h) == "circular-reads");
}

TEST_CASE("a committed transaction is there as a whole") {
  HistoryRig r;
  in_txn(r.send({1, 2}, 0, 10), 1);
  in_txn(r.send({3, 4}, 1, 11), 1);
  r.send({4, 5}, 3, 12);
  end_txn(r, 1, {5, INT64_MAX}, Outcome::info);
  SECTION("not there at all") {
    committed(r.poll({8, 9}, {r.item(3, 12)}));
    CHECK(found(r.h).empty());
  }
  SECTION("in part, the rest not passed") {
    committed(r.poll({8, 9}, {r.item(0, 10)}));
    CHECK(found(r.h).empty());
  }
  SECTION("in part") {
    committed(r.poll({8, 9}, {r.item(0, 10)}));
    committed(r.poll({8, 9}, {r.item(3, 12)}, "d"));
    CHECK(found(r.h) == "lost-write torn-transaction");
  }
}

TEST_CASE("a group's offsets are a register") {
  HistoryRig r;
  const auto commit = [&r](HistoryRig::At at, int64_t offset, Outcome outcome = Outcome::ok) {
    r.add(Kind::commit, "m", at, {r.item(offset, kUnknown)}, outcome).group =
        static_cast<int32_t>(r.h.groups.number("g"));
  };
  const auto fetched = [&r](HistoryRig::At at, int64_t offset) {
    r.add(Kind::fetch_commit, "m", at, {r.item(offset, kUnknown)}).group =
        static_cast<int32_t>(r.h.groups.number("g"));
  };
  fetched({0, 1}, kUnknown);
  commit({2, 3}, 5);
  fetched({4, 5}, 5);
  commit({6, 9}, 8);
  SECTION("while it is written: either") {
    fetched({7, 8}, 5);
    fetched({7, 8}, 8);
    CHECK(found(r.h).empty());
  }
  SECTION("old") {
    fetched({10, 11}, 5);
    CHECK(found(r.h) == "group-offsets");
  }
  SECTION("gone") {
    fetched({10, 11}, kUnknown);
    CHECK(found(r.h) == "group-offsets");
  }
  SECTION("invented") {
    fetched({10, 11}, 6);
    CHECK(found(r.h) == "group-offsets");
  }
  SECTION("a commit of unknown fate may come late") {
    commit({10, INT64_MAX}, 12, Outcome::info);
    commit({11, 12}, 13);
    fetched({13, 14}, 13);
    fetched({15, 16}, 12);
    CHECK(found(r.h).empty());
  }
  SECTION("back on purpose") {
    commit({10, 11}, 2);
    fetched({12, 13}, 2);
    CHECK(found(r.h).empty());
  }
  SECTION("a failed commit is not read") {
    commit({10, 11}, 12, Outcome::fail);
    fetched({12, 13}, 12);
    CHECK(found(r.h) == "group-offsets");
  }
  SECTION("of unknown fate, read and gone") {
    commit({10, INT64_MAX}, 12, Outcome::info);
    fetched({12, 13}, 12);
    SECTION("while it is read: either") {
      fetched({12, 14}, 8);
      CHECK(found(r.h).empty());
    }
    SECTION("afterwards") {
      fetched({14, 15}, 8);
      CHECK(found(r.h) == "group-offsets");
    }
    SECTION("another one of unknown fate may have come") {
      commit({11, INT64_MAX}, 11, Outcome::info);
      fetched({14, 15}, 11);
      CHECK(found(r.h).empty());
    }
  }
  SECTION("deleted") {
    commit({10, 11}, kUnknown);
    fetched({12, 13}, kUnknown);
    SECTION("for good") {
      fetched({14, 15}, kUnknown);
      CHECK(found(r.h).empty());
    }
    SECTION("and back") {
      fetched({14, 15}, 8);
      CHECK(found(r.h) == "group-offsets");
    }
  }
  SECTION("expired") {
    commit({10, 11}, 12);
    r.h.operations.back().expires = 20;
    SECTION("too early") {
      fetched({18, 19}, kUnknown);
      CHECK(found(r.h) == "group-offsets");
    }
    SECTION("in time, or later") {
      fetched({19, 20}, 12);
      fetched({22, 23}, kUnknown);
      fetched({24, 25}, kUnknown);
      CHECK(found(r.h).empty());
    }
    SECTION("and back") {
      fetched({22, 23}, kUnknown);
      fetched({24, 25}, 12);
      CHECK(found(r.h) == "group-offsets");
    }
    SECTION("one that does not expire came later") {
      commit({12, 13}, 14);
      fetched({22, 23}, kUnknown);
      CHECK(found(r.h) == "group-offsets");
    }
  }
}

TEST_CASE("a generation gives a partition to one member") {
  HistoryRig r;
  const auto assign = [&r](std::string_view client, HistoryRig::At at, int64_t generation) {
    Operation& o = r.add(Kind::assign, client, at, {r.item(kUnknown, kUnknown)});
    o.group = static_cast<int32_t>(r.h.groups.number("g"));
    o.generation = generation;
  };
  const auto commit = [&r](std::string_view client, HistoryRig::At at, int64_t generation) {
    Operation& o = r.add(Kind::commit, client, at, {r.item(3, kUnknown)});
    o.group = static_cast<int32_t>(r.h.groups.number("g"));
    o.generation = generation;
  };
  assign("a", {1, 2}, 1);
  assign("b", {3, 4}, 2);
  SECTION("one after the other") {
    commit("a", {3, 5}, 1);  // began before the new generation was known
    commit("b", {6, 7}, 2);
    CHECK(found(r.h).empty());
  }
  SECTION("two at once") {
    assign("c", {5, 6}, 2);
    CHECK(found(r.h) == "group-offsets");
  }
  SECTION("a commit from the past") {
    commit("a", {5, 6}, 1);
    CHECK(found(r.h) == "group-offsets");
  }
}

TEST_CASE("a compacted topic keeps the last value of a key") {
  HistoryRig r;
  r.h.set_compacted(r.h.partitions.number("t-0"));
  r.add(Kind::send, "p", {1, 2}, {r.keyed(0, 10, "k")});
  r.add(Kind::send, "p", {3, 4}, {r.keyed(1, 11, "l")});
  r.add(Kind::send, "p", {5, 6}, {r.keyed(2, 12, "k")});
  r.h.final_reads_complete = true;
  SECTION("the last ones") {
    r.poll({7, 8}, {r.keyed(1, 11, "l"), r.keyed(2, 12, "k")});
    CHECK(found(r.h).empty());
  }
  SECTION("an old one") {
    r.poll({7, 8}, {r.keyed(0, 10, "k"), r.keyed(1, 11, "l")});
    CHECK(found(r.h) == "compacted-value");
  }
  SECTION("deleted") {
    r.h.items[2].tombstone = true;
    r.poll({7, 8}, {r.keyed(1, 11, "l")});
    CHECK(found(r.h).empty());
  }
  SECTION("deleted by a tombstone whose producer had no answer") {
    r.add(Kind::send, "q", {5, 6}, {r.keyed(kUnknown, 13, "k")}).outcome = Outcome::info;
    r.poll({7, 8}, {r.keyed(1, 11, "l")});
    CHECK(found(r.h) == "compacted-value");
    r.h.items[3].tombstone = true;
    CHECK(found(r.h).empty());
  }
}

TEST_CASE("who reads past the last record of a key gets it") {
  HistoryRig r;
  r.h.set_compacted(r.h.partitions.number("t-0"), 20);
  r.add(Kind::send, "p", {1, 2}, {r.keyed(0, 10, "k")});
  r.add(Kind::send, "p", {3, 4}, {r.keyed(1, 11, "l")});
  r.add(Kind::send, "p", {5, 6}, {r.keyed(2, 12, "k")});
  r.add(Kind::send, "p", {7, 8}, {r.keyed(3, 13, "m")});
  SECTION("what was replaced may be gone") {
    r.poll({9, 10}, {r.item(1, 11), r.item(3, 13)}, "d");
    CHECK(found(r.h) == "compacted-value");  // offset 2
    r.h.items[r.h.items.size() - 1].offset = kUnknown;
    CHECK(found(r.h).empty());
  }
  SECTION("not before its successor was sent") {
    r.poll({4, 5}, {r.item(0, 10)}, "d");
    r.add(Kind::send, "p", {11, 12}, {r.keyed(4, 14, "l")});
    r.poll({9, 10}, {r.item(2, 12)}, "d");
    CHECK(found(r.h) == "compacted-value");
    r.h.operations.back().returned = 12;
    CHECK(found(r.h).empty());
  }
  SECTION("a successor of unknown fate may have come") {
    r.add(Kind::send, "p", {9, INT64_MAX}, {r.keyed(kUnknown, 14, "k")}, Outcome::info);
    r.poll({11, 12}, {r.item(1, 11), r.item(3, 13)});
    CHECK(found(r.h).empty());
  }
  SECTION("a reader that jumped read past nothing") {
    r.poll({9, 10}, {r.item(1, 11)});
    r.poll({11, 12}, {r.item(3, 13)}).position_reset = true;
    CHECK(found(r.h).empty());
  }
  SECTION("a tombstone") {
    r.h.items[2].tombstone = true;
    SECTION("that is gone too early") {
      r.poll({9, 24}, {r.item(1, 11), r.item(3, 13)});
      CHECK(found(r.h) == "compacted-value");
    }
    SECTION("whose time is over") {
      r.poll({9, 25}, {r.item(1, 11), r.item(3, 13)});
      CHECK(found(r.h).empty());
    }
    SECTION("whose time is over, and the value is back") {
      r.poll({25, 26}, {r.item(0, 10), r.item(1, 11), r.item(3, 13)});
      CHECK(found(r.h) == "compacted-value");
    }
    SECTION("that is kept for an unknown time") {
      r.h.set_compacted(0);
      r.poll({9, 10}, {r.item(0, 10), r.item(1, 11), r.item(3, 13)});
      CHECK(found(r.h).empty());
    }
  }
}

TEST_CASE("the bank's sum") {
  HistoryRig r;
  r.add(Kind::state, "c", {1, 2}, {r.item(kUnknown, 100)});
  r.add(Kind::state, "c", {3, 4}, {r.item(kUnknown, 100), r.item(kUnknown, 7, "other")});
  CHECK(found(r.h).empty());
  r.add(Kind::state, "c", {5, 6}, {r.item(kUnknown, 99)});
  CHECK(found(r.h) == "sum-changed");
}

TEST_CASE("an end does not go back, nor do epochs") {
  HistoryRig r;
  r.send({1, 2}, 4, 10);
  r.add(Kind::list_end, "c", {2, 3}, {r.item(0, kUnknown)});  // together with the send
  CHECK(found(r.h).empty());
  SECTION("below what was acknowledged") {
    r.add(Kind::list_end, "c", {5, 6}, {r.item(4, kUnknown)});
    CHECK(found(r.h) == "end-offset");
  }
  SECTION("below what was said") {
    r.add(Kind::list_end, "c", {5, 6}, {r.item(9, kUnknown)});
    r.add(Kind::list_end, "d", {7, 8}, {r.item(8, kUnknown)});
    CHECK(found(r.h) == "end-offset");
  }
  SECTION("the last stable offset may be lower") {
    r.add(Kind::list_end, "c", {5, 6}, {r.item(9, kUnknown)});
    committed(r.add(Kind::list_end, "d", {7, 8}, {r.item(3, kUnknown)}));
    CHECK(found(r.h).empty());
    committed(r.add(Kind::list_end, "d", {9, 10}, {r.item(2, kUnknown)}));
    CHECK(found(r.h) == "end-offset");
  }
  SECTION("a deposed leader may tell less, its successor may not") {
    const auto told = [&r](int64_t end, int32_t epoch) {
      Item i = r.item(end, kUnknown);
      i.epoch = epoch;
      return i;
    };
    Item read = r.item(4, 10);
    read.epoch = 3;
    r.poll({3, 4}, {read});
    r.add(Kind::list_end, "c", {5, 6}, {told(8, 4)});
    r.add(Kind::list_end, "d", {7, 8}, {told(2, 3)});
    CHECK(found(r.h).empty());
    SECTION("within an epoch") {
      r.add(Kind::list_end, "c", {9, 10}, {told(7, 4)});
      CHECK(found(r.h) == "end-offset");
    }
    SECTION("from one to the next") {
      r.add(Kind::list_end, "c", {9, 10}, {told(7, 5)});
      CHECK(found(r.h) == "end-offset");
    }
    SECTION("without records of an earlier epoch") {
      HistoryRig other;
      other.send({1, 2}, 4, 10);
      other.poll({3, 4}, {read});
      other.add(Kind::list_end, "c", {5, 6}, {told(4, 4)});
      CHECK(found(other.h) == "end-offset");
    }
  }
  SECTION("epochs") {
    Item a = r.item(4, 10);
    Item b = r.item(5, 11);
    a.epoch = 3;
    b.epoch = 3;
    r.poll({5, 6}, {a, b});
    CHECK(found(r.h).empty());
    b.offset = 6;
    b.value = 12;
    b.epoch = 2;
    r.poll({7, 8}, {b});
    CHECK(found(r.h) == "end-offset");
  }
}

TEST_CASE("the rest of many violations is counted") {
  HistoryRig r;
  for (int i = 0; i < 100; ++i) r.send({i, i + 1}, i, i);
  r.send({200, 201}, 100, 100);
  r.poll({300, 301}, {r.item(100, 100)});
  const Verdict v = check(r.h);
  CHECK(v.violations.size() == kViolationsToldMax);
  CHECK(v.count(Rule::lost_write) == 100);
  CHECK(v.operations == 102);
}

TEST_CASE("a timeline shows the evidence and its neighbours") {
  HistoryRig r;
  r.send({10, 20}, 5, 101);
  r.send({15, INT64_MAX}, kUnknown, 102, Outcome::info);
  r.poll({30, 40}, {r.item(5, 101), r.item(6, 102)}, "c1");
  r.poll({50, 60}, {r.item(5, 103)}, "c2");
  const Verdict v = check(r.h);
  REQUIRE(v.violations.size() == 1);
  const std::string t = timeline(r.h, v.violations.front());
  CHECK(t.find("inconsistent-offset: t-0 offset 5 holds 101 and 103") == 0);
  CHECK(t.contains("> ["));
  CHECK(t.contains("p send ok 10..20 t-0@5=101"));
  CHECK(t.contains("c2 poll ok 50..60 t-0@5=103"));
  CHECK(describe(r.h, r.h.operations[1]) == "p send info 15..never t-0@?=102");
}

TEST_CASE("a transaction does not commit after its producer was fenced, or after its timeout") {
  const auto with = [](HistoryRig::At rival, int64_t expires, Outcome outcome) {
    HistoryRig r;
    in_group(r, Kind::txn_init, "p", {1, 3});
    in_group(r, Kind::txn_init, "rival", rival);
    in_txn(r.add(Kind::txn_commit, "p", {10, 12}, {}, outcome), 1).expires = expires;
    return found_in_file(r.h);
  };
  CHECK(with({4, 5}, 20, Outcome::ok) == "fencing");
  CHECK(with({4, 5}, 9, Outcome::info).empty());
  CHECK(with({2, 5}, 20, Outcome::ok).empty());  // the rival may have been first
  CHECK(with({4, 11}, 11, Outcome::ok).empty());
  CHECK(with({4, 11}, 9, Outcome::ok) == "fencing");
}

TEST_CASE("records and offsets of a transaction with an unknown result take effect together") {
  const auto with = [](bool record, bool offset) {
    HistoryRig r;
    in_txn(r.send({1, 2}, 0, 10), 1);
    in_txn(in_group(r, Kind::commit, "p", {3, 4}, {r.item(7, kUnknown)}), 1);
    end_txn(r, 1, {5, 6}, Outcome::info);
    if (record) committed(r.poll({7, 8}, {r.item(0, 10)}));
    in_group(r, Kind::fetch_commit, "c", {9, 10}, {r.item(offset ? 7 : kUnknown, kUnknown)});
    r.h.final_reads_complete = true;
    return found(r.h);
  };
  CHECK(with(true, true).empty());
  CHECK(with(false, false).empty());
  CHECK(with(true, false) == "group-offsets");
  CHECK(with(false, true) == "lost-write");
}

TEST_CASE("DeleteRecords may remove a part of a transaction") {
  HistoryRig r;
  in_txn(r.send({1, 2}, 0, 10), 1);
  in_txn(r.send({3, 4}, 1, 11), 1);
  end_txn(r, 1, {5, 6});
  r.poll({7, 8}, {r.item(0, 10)}, "other");
  committed(r.poll({10, 11}, {r.item(1, 11)}));
  CHECK(found(r.h) == "torn-transaction");
  r.h.add_deletion(0, 9, 1);
  CHECK(found(r.h).empty());
}

TEST_CASE("an aborted record does not replace the value of its key") {
  HistoryRig r;
  r.add(Kind::send, "p", {1, 2}, {r.keyed(0, 10, "k")});
  in_txn(r.add(Kind::send, "p", {3, 4}, {r.keyed(1, 11, "k")}), 1);
  r.poll({5, 6}, {r.item(1, 11)});
  r.h.set_compacted(0);
  r.h.final_reads_complete = true;
  CHECK(found(r.h) == "compacted-value");
  end_txn(r, 1, {7, 8});
  CHECK(found(r.h).empty());
}

TEST_CASE("a commit with an old member epoch is refused if the partition has moved") {
  // Member a owns t-0 in epoch 1, and commits it in that epoch after another assignment.
  const auto after = [](std::string_view client, std::string_view partition, int64_t epoch) {
    HistoryRig r;
    in_group(r, Kind::assign, "a", {1, 2}, {r.item(kUnknown, kUnknown)}).generation = 1;
    in_group(r, Kind::assign, client, {3, 4}, {r.item(kUnknown, kUnknown, partition)}).generation = epoch;
    in_group(r, Kind::commit, "a", {5, 6}, {r.item(7, kUnknown)}).generation = 1;
    for (Operation& o : r.h.operations) o.member_epoch = true;
    return found_in_file(r.h);
  };
  CHECK(after("b", "t-0", 2) == "fencing");
  CHECK(after("a", "t-1", 2) == "fencing");
  CHECK(after("b", "t-0", 1) == "group-offsets");
  CHECK(after("b", "t-1", 2).empty());
  CHECK(after("a", "t-0", 2).empty());
  CHECK(after("a", "t-1", 1).empty());
}

TEST_CASE("a share group gets every record until it is acknowledged, one member at a time") {
  HistoryRig r;
  const auto record = [&r](int16_t deliveries, int32_t epoch = 5) {
    Item i = r.item(0, 10);
    i.deliveries = deliveries;
    i.epoch = epoch;
    return std::vector{i};
  };
  const auto then = [&r](Kind kind, HistoryRig::At at, std::vector<Item> items) {
    HistoryRig longer = r;
    in_group(longer, kind, "b", at, std::move(items));
    return found_in_file(longer.h);
  };
  const auto drained = [&](int16_t limit) {
    return then(Kind::drained, {50, 51}, {Item{.deliveries = limit}});
  };
  r.send({1, 2}, 0, 10);
  CHECK(drained(2) == "share-delivery");
  in_group(r, Kind::acquire, "a", {3, 4}, record(1)).expires = 10;
  SECTION("locked") {
    CHECK(then(Kind::acquire, {5, 6}, record(2)) == "share-delivery");
    CHECK(then(Kind::acquire, {5, 11}, record(2)).empty());
    CHECK(then(Kind::acquire, {5, 6}, record(1, 6)).empty());
  }
  SECTION("accepted") {
    in_group(r, Kind::accept, "a", {10, 12}, record(1));
    CHECK(then(Kind::acquire, {13, 14}, record(1, 6)) == "share-delivery");
    CHECK(then(Kind::acquire, {13, 14}, record(1, 4)).empty());  // from a replaced leader
    CHECK(drained(2).empty());
  }
  SECTION("accepted with an unknown result") {
    in_group(r, Kind::accept, "a", {10, 12}, record(1), Outcome::info);
    CHECK(then(Kind::acquire, {13, 14}, record(1)).empty());
    CHECK(drained(2).empty());
  }
  SECTION("released") {
    in_group(r, Kind::release, "a", {10, 12}, record(1));
    CHECK(then(Kind::acquire, {13, 14}, record(1, 6)) == "share-delivery");
    CHECK(then(Kind::acquire, {13, 14}, record(2, 6)).empty());
    CHECK(drained(2) == "share-delivery");
    in_group(r, Kind::acquire, "a", {13, 14}, {Item()}, Outcome::info);
    CHECK(drained(2).empty());
    CHECK(drained(3) == "share-delivery");
  }
  SECTION("deleted") {
    r.h.add_deletion(0, 20, 1);
    in_group(r, Kind::drained, "b", {50, 51}, {Item{.deliveries = 2}});
    CHECK(found(r.h).empty());
  }
  SECTION("aborted") {
    in_txn(r.h.operations[0], 1);
    CHECK(drained(2).empty());
    committed(r.h.operations[1]);
    CHECK(found(r.h) == "aborted-read");
  }
}

}  // namespace millrace::check
