// Whether a position belongs to a server's history, with orders of messages that a real server gives only by chance.
#include <nlohmann/json.hpp>

#include "platform/connectors/cdc/postgres/history.h"
#include "support/catch.h"

namespace millrace::connectors::cdc::postgres {
namespace {

Message wal_message(Message::Kind kind, Lsn lsn, uint32_t xid = 0, int64_t unix_micros = 0) {
  Message message;
  message.kind = kind;
  message.lsn = lsn;
  message.xid = xid;
  message.unix_micros = unix_micros;
  return message;
}

/// A letter for each message: r(epeat), e(mitted) or x for the refusal. Then "!" if the check has passed.
std::string verdicts(HistoryCheck check, const std::vector<Message>& messages) {
  std::string letters;
  for (const Message& message : messages) {
    const Result<bool> is_repeat = check.is_repeat(message);
    letters += is_repeat.code() == ErrorCode::offset_out_of_range ? 'x' : *is_repeat ? 'r' : 'e';
  }
  return check.has_passed() ? letters + "!" : letters;
}

TEST_CASE("postgres history: the stream must repeat the marked transaction, and no other") {
  using enum Message::Kind;
  const Position position{.complete = 500, .mark = {300, 7, 1000}};
  const HistoryCheck behind(position, 100);
  const Message marked = wal_message(begin, 300, 7, 1000), its_end = wal_message(commit, 340);
  CHECK(behind.start() == 300);
  CHECK(verdicts(behind, {wal_message(keepalive, 300), marked, wal_message(insert, 200), its_end,
                          wal_message(logical, 400), wal_message(begin, 500, 8)}) == "errrre!");
  CHECK(verdicts(behind, {marked, its_end, wal_message(keepalive, 499)}) == "rre");
  CHECK(verdicts(behind, {marked, its_end, wal_message(begin, 499, 8)}) == "rrx");
  CHECK(verdicts(behind, {wal_message(begin, 300, 7, 1001)}) == "x");
  CHECK(verdicts(behind, {wal_message(keepalive, 301)}) == "x");

  CHECK(verdicts(HistoryCheck(position, 340), {wal_message(begin, 400, 8)}) == "x");
  CHECK(verdicts(HistoryCheck(position, 340), {wal_message(keepalive, 500)}) == "e!");
  CHECK(HistoryCheck(position, 500).has_passed());
}

TEST_CASE("postgres history: a transaction that was emitted in part must come first") {
  using enum Message::Kind;
  const Position position{
      .complete = 500, .partial = {{450, 1}}, .kind = insert, .xid = 7, .mark = {600, 7, 1000}};
  const HistoryCheck check(*Position::of_offset(position.offset(false)), 500);
  CHECK(check.start() == 500);
  CHECK(verdicts(check, {wal_message(begin, 600, 7, 1000)}) == "e!");
  CHECK(verdicts(check, {wal_message(begin, 600, 7, 2000)}) == "x");
}

TEST_CASE("postgres history: an offset without a history is accepted") {
  const Result<Position> stored = Position::of_offset({{"lsn", 500}, {"lsn_commit", 400}, {"txId", 7}});
  const Result<Position> moved = move_to_server(*stored, {"1", 3}, "");
  REQUIRE(moved.ok());
  CHECK(moved->server.timeline == 3);
  CHECK(HistoryCheck(*moved, 100).has_passed());
}

TEST_CASE("postgres history: the server's timeline must have all that was read") {
  const auto start_on = [](int64_t timeline, Lsn mark) -> Lsn {
    const Result<Position> moved =
        move_to_server({.complete = 0x500, .server = {"1", timeline}, .mark = {mark, 7, 0}}, {"1", 4},
                       "1\t0/400\tno recovery target\n\n3\t0/900\treason\n");
    return moved.ok() ? moved->complete : 0;
  };
  CHECK(start_on(4, 0x400) == 0x500);
  CHECK(start_on(3, 0x400) == 0x500);
  CHECK(start_on(2, 0x100) == 0);
  CHECK(start_on(5, 0x100) == 0);
  CHECK(start_on(1, 0x3ff) == 0x400);
  CHECK(start_on(1, 0x400) == 0);
  CHECK(!move_to_server({.complete = 1, .server = {"2", 1}}, {"1", 1}, "").ok());
}

}  // namespace
}  // namespace millrace::connectors::cdc::postgres
