// What a healthy server does not write into its binary log, or only after gigabytes. tests/e2e/cdc/mysql has the rest.
#include <nlohmann/json.hpp>

#include "platform/connectors/cdc/mysql/lineage.h"
#include "support/binlog_events.h"
#include "support/catch.h"

namespace millrace::connectors::cdc::mysql {
namespace {

struct BinlogReader {
  /// Whether the event ends a transaction.
  Result<bool> add(const Bytes& packet) {
    TRY(events.feed(packet));
    TRY_ASSIGN(const Event* event, events.next());
    return transactions.add(*event, "bin.000001");
  }

  EventParser events;
  TransactionParser transactions{{.kept_bytes_max = 1000}};
};

Bytes format_packet(bool has_checksums) {
  Bytes body(62);
  body[56] = kEventHeaderBytes;
  body[57] = has_checksums ? 1 : 0;
  return event_packet(EventType::format_description, body);
}

TEST_CASE("an unknown event of the binary log is an error, unless the server marks it as ignorable") {
  BinlogReader reader;
  const auto unknown = static_cast<EventType>(99);
  CHECK(reader.add(event_packet(unknown, {}, 0, 0x80)).ok());
  CHECK_FALSE(reader.transactions.is_inside());
  const Result<bool> added = reader.add(event_packet(unknown, {}));
  REQUIRE_FALSE(added.ok());
  CHECK(added.error().message.contains("type 99"));
}

TEST_CASE("an event of the binary log with a wrong checksum is an error") {
  BinlogReader reader;
  REQUIRE(reader.add(format_packet(true)).ok());
  const Result<bool> added = reader.add(query_packet("BEGIN1234"));
  REQUIRE_FALSE(added.ok());
  CHECK(added.error().message.contains("checksum"));
}

TEST_CASE("a transaction that a crash has cut off in the binary log is dropped") {
  BinlogReader reader;
  for (const Bytes& packet : {query_packet("BEGIN"), query_packet("DELETE FROM t"), format_packet(false)})
    CHECK_FALSE(*reader.add(packet));
  CHECK(*reader.add(query_packet("DROP TABLE t")));
  CHECK(reader.transactions.transaction().kept.size() == 1);
}

TEST_CASE("positions in the binary log go on beyond 4 GiB") {
  BinlogReader reader;
  for (const uint32_t next : {0x7000'0000U, 0xFFFF'FFF0U, 0x100U, 0x200U})
    REQUIRE(reader.add(event_packet(EventType::ignorable, {}, next)).ok());
  CHECK(reader.events.position().offset == 0x1'0000'0200);
  CHECK(Position{"bin.999999", 9} < Position{"bin.1000000", 4});
}

TEST_CASE("sets of GTIDs merge their intervals, and keep their tags") {
  const std::string uuid = "0a0b0c0d-1111-2222-3333-444455556666", other = "f" + uuid.substr(1);
  GtidSet set = *GtidSet::parse(other + ":tag:4,\n" + uuid + ":1-3:5:9:Load:2");
  set.add({uuid, 4});
  set.add({uuid + ":load", 1});
  CHECK(set.text() == uuid + ":1-5:9-9:load:1-2," + other + ":tag:4-4");
  CHECK(GtidSet::decode(set.encode())->text() == set.text());

  GtidSet domains = *GtidSet::parse("0-2-9,0-1-7,1-1-3");
  domains.add({"1-5", 4, true});
  CHECK(domains.text() == "0-2-9,1-5-4");
  for (const std::string& wrong : {uuid + ":0", uuid + ":5-3", uuid + ":1,0-1-2", std::string("0-1-2'")})
    CHECK_FALSE(GtidSet::parse(wrong).ok());
}

TEST_CASE("sets of GTIDs show what a server lacks, and what was before a transaction") {
  const std::string uuid = "0a0b0c0d-1111-2222-3333-444455556666";
  const auto missing = [](const std::string& ours, const std::string& theirs) {
    return GtidSet::parse(ours)
        ->missing_in(*GtidSet::parse(theirs), [](std::string_view id) { return id != "9-1"; })
        .text();
  };
  CHECK(missing(uuid + ":1-9:tag:1", uuid + ":1-3:5:9-20") == uuid + ":4-4:6-8:tag:1-1");
  CHECK(missing(uuid + ":2-9", uuid + ":1-9").empty());
  CHECK(missing("0-1-7,1-1-3,2-1-4,9-1-1", "0-2-9,1-1-2") == "1-1-3,2-1-4");

  CHECK(GtidSet::parse(uuid + ":1-9")->without(Gtid::parse(uuid + ":5"), {}).text() == uuid + ":1-4:6-9");
  CHECK(GtidSet::parse("0-1-7,1-1-3")->without(Gtid::parse("0-1-7"), Gtid::parse("0-2-6")).text() ==
        "0-2-6,1-1-3");
  CHECK(GtidSet::parse("0-1-1")->without(Gtid::parse("0-1-1"), {}).empty());
  for (const std::string& wrong :
       {uuid + ":1-2", uuid + ":0", std::string("0-1-2,1-1-1"), std::string("0-1'-2")})
    CHECK(Gtid::parse(wrong).empty());
}

TEST_CASE("the lineage of an offset in the binary log holds only for its file") {
  const Lineage lineage{
      "1", 1'700'000'000,
      TransactionMark{{"bin.000001", 400}, Gtid::parse("0-1-7"), Gtid::parse("0-2-6"), 5, UINT32_MAX}};
  serde::Json offset{{"file", "bin.000002"}, {"pos", 4}};
  CHECK(Lineage::of_offset(offset) == Lineage());
  lineage.add_to(offset);
  CHECK(Lineage::of_offset(offset) == lineage);
  offset["file"] = "bin.000003";
  CHECK(Lineage::of_offset(offset) == Lineage());
}

}  // namespace
}  // namespace millrace::connectors::cdc::mysql
