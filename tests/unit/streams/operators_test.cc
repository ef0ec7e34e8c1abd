// The rules of docs/concepts/stream-operators.md, one story each. tests/differential/streams/compare checks combinations against Kafka Streams.
#include "support/catch.h"
#include "unit/streams/text_topology.h"

namespace millrace::streams::text {
namespace {

TopologyPtr aggregated(Windows windows, Emit emit = Emit::on_update) {
  Builder b;
  return b.show(b.aggregate(b.events("in"), concatenation("all", windows, emit)));
}

TopologyPtr joined_streams(JoinKind kind, JoinWindow window) {
  Builder b;
  const Stream left = b.events("l");
  return b.show(b.join(left, b.events("r"), pairing(kind), window));
}

PerTask<Predicate> is_short() {
  return each_task([](const Record& r, ProcessorContext&) { return r.value.as_string().size() < 3; });
}

TEST_CASE("operators: merge, filter, flat map and a new key") {
  Builder b;
  const FlatMapper twice = [](const Record& r, ProcessorContext& context) {
    return context.arena().array({r.value, r.key}).items();
  };
  const Stream first = b.filter(b.events("a"), is_short());
  const Stream both = b.merge(first, b.flat_map(b.events("b"), each_task(twice)));
  check_story(b.show(b.aggregate(b.rekey(both, by_initial()), concatenation("all"))), R"(
      a 1=x1@1   -> x=x1@1
      a 2=xxx@2  ->
      a 3=_@3    ->
      b y=x2@4   -> x=x1x2@4 y=y@4)",
              {.partitions = 4});
}

TEST_CASE("operators: an aggregate skips nulls and has the greatest timestamp") {
  check_story(aggregated({}), R"(
      in k=a@5 -> k=a@5
      in k=-@6 ->
      in -=b@7 ->
      in k=c@2 -> k=ac@5)");
}

TEST_CASE("operators: the cache sends the last update, also of a window that has expired") {
  check_story(aggregated({WindowKind::tumbling, 10}), R"(
      in k=a@1   ->
      in k=b@2   ->
      in k=c@500 ->
      commit     -> k[0,10]=ab@2 k[500,510]=c@500
      commit     ->)",
              {.cache = true});
}

TEST_CASE("operators: hopping windows accept records until their grace ends") {
  check_story(aggregated({WindowKind::hopping, 10, 5, 2}), R"(
      in k=a@4  -> k[0,10]=a@4
      in j=b@11 -> j[5,15]=b@11 j[10,20]=b@11
      in k=c@9  -> k[0,10]=ac@9 k[5,15]=c@9
      in j=d@12 -> j[5,15]=bd@12 j[10,20]=bd@12
      in k=e@9  -> k[5,15]=ce@9)");
}

TEST_CASE("operators: sliding windows") {
  check_story(aggregated({WindowKind::sliding, 10, 0, 50}), R"(
      in k=a@0  -> k[0,10]=a@0
      in k=b@5  -> k[1,11]=b@5 k[0,10]=ab@5
      in k=c@12 -> k[6,16]=c@12 k[2,12]=bc@12
      in k=d@11 -> k[6,16]=cd@12 k[2,12]=bcd@12 k[1,11]=bd@11 k[12,22]=c@12)");
}

TEST_CASE("operators: a record merges the sessions that are still retained") {
  const std::string start = "in k=a@1 -> k[1,1]=a@1 \n in k=b@21 -> k[21,21]=b@21 \n in k=c@11 -> ";
  check_story(aggregated({WindowKind::session, 10, 0, 20}),
              start + "k[1,1]=-@1 k[21,21]=-@21 k[1,21]=abc@21");
  check_story(aggregated({WindowKind::session, 10}), start + "k[21,21]=-@21 k[11,21]=bc@21");
}

TEST_CASE("operators: a window is emitted once on close, also if time jumps past its retention") {
  check_story(aggregated({WindowKind::tumbling, 10, 0, 2}, Emit::on_close), R"(
      in k=a@1      ->
      in k=b@11     ->
      in j=c@3      ->
      in k=d@12     -> j[0,10]=c@3 k[0,10]=a@1
      in k=e@4      ->
      in k=f@900000 -> k[10,20]=bd@12)");
  check_story(aggregated({WindowKind::session, 10}, Emit::on_close), R"(
      in k=a@1  ->
      in k=b@5  ->
      in j=c@15 ->
      in j=d@16 -> k[1,5]=ab@5)");
}

TEST_CASE("operators: the aggregate of a table undoes old rows") {
  Builder b;
  check_story(b.show(b.aggregate(b.rows("t"), by_initial(), concatenation("all"))), R"(
      t 1=x1@1 -> x=x1@1
      t 2=x2@2 -> x=x1x2@2
      t 1=x3@3 -> x=x2x3@3
      t 2=y2@4 -> x=x3@4 y=y2@4
      t 1=-@5  -> x=@5
      t 9=-@6  ->)",
              {.partitions = 3});
}

TEST_CASE("operators: a filter deletes only rows that it has passed; the initial state is no row") {
  Builder b;
  check_story(b.show(b.filter(b.aggregate(b.events("in"), concatenation("all")), is_short())), R"(
      in j=long@1 ->
      in k=ab@2   -> k=ab@2
      in k=c@3    -> k=-@3
      in k=d@4    ->)");
}

TEST_CASE("operators: streams match from before to after") {
  check_story(joined_streams(JoinKind::inner, {2, 5, 100}), R"(
      r k=a@7  ->
      r k=b@8  ->
      l k=L@10 -> k=L/b@10
      r k=c@16 ->
      r k=d@15 -> k=L/d@15)");
}

TEST_CASE("operators: a record without a partner is sent when its window closes") {
  check_story(joined_streams(JoinKind::outer, {10, 10}), R"(
      l k=A@0  ->
      l k=B@0  ->
      l -=N@1  -> -=N/-@1
      r j=a@10 ->
      l i=C@11 -> k=A/-@0 k=B/-@0
      r i=b@12 -> i=C/b@12
      r h=c@99 -> j=-/a@10)");
  check_story(joined_streams(JoinKind::left, {10, 10, 0, true}), R"(
      l k=A@0 -> k=A/-@0
      r k=a@1 -> k=A/a@1)");
}

TEST_CASE("operators: records of the same key and time count separately for the next release") {
  check_story(joined_streams(JoinKind::outer, {10, 10}), R"(
      l a=A@0  ->
      l b=B@2  ->
      r c=c@3  ->
      r c=d@3  ->
      l e=E@9  ->
      l f=F@11 -> a=A/-@0
      l g=G@14 -> b=B/-@2 c=-/c@3 c=-/d@3)");
}

TEST_CASE("operators: a late record waits for its partner during the grace period (KAFKA-19536)") {
  check_story(joined_streams(JoinKind::left, {10, 10, 50}), R"(
      r x=x@100 ->
      l k=A@89  ->
      l j=B@40  ->
      l i=C@39  -> i=C/-@39
      r k=a@90  -> k=A/a@90
      r x=x@999 -> j=B/-@40)");
}

TEST_CASE("operators: a stream looks up the current row, also in the cache") {
  Builder b;
  const Table rows = b.filter(b.rows("t"), is_short());
  check_story(b.show(b.join(b.rekey(b.events("s"), by_initial()), rows, pairing(JoinKind::left))), R"(
      t x=a@9    ->
      s 1=x1@2   -> x=x1/a@2
      t x=long@3 ->
      s 2=x2@4   -> x=x2/-@4
      s 3=_@5    -> -=_/-@5)",
              {.partitions = 3, .cache = true});
}

TEST_CASE("operators: a join of tables is deleted if both rows are deleted before a flush") {
  Builder b;
  const Table left = b.rows("l");
  check_story(b.show(b.join(left, b.rows("r"), pairing(JoinKind::inner))), R"(
      l k=A@5 ->
      r k=a@2 -> k=A/a@5
      l k=-@6 -> k=-@6
      r k=-@7 ->
      commit  ->)",
              {.cache = true});
}

TEST_CASE("operators: a table joined with views of itself gives one result for each update") {
  Builder b;
  const Table rows = b.rows("t");
  const Table initials = b.materialize(b.project(rows, initial()), {"initials", formats()});
  const Table pairs = b.join(rows, initials, pairing(JoinKind::inner));
  const TopologyPtr topology = b.show(b.join(pairs, b.filter(rows, is_short()), pairing(JoinKind::left)));
  check_story(topology, R"(
      t k=ab@1  -> k=ab/a/ab@1
      t k=cde@2 -> k=cde/c/-@2
      t k=fgh@3 -> k=fgh/f/-@3
      t k=-@4   -> k=-@4
      t k=-@5   ->)",
              {.cache = GENERATE(false, true)});
}

TEST_CASE("operators: a join by foreign key follows both tables across partitions") {
  Builder b;
  const Table left = b.rows("l");
  check_story(b.show(b.join(left, b.rows("r"), initial(), pairing(JoinKind::inner), {"all", formats()})), R"(
      l 1=x1@1 ->
      r x=X@2  -> 1=x1/X@2
      r y=Y@3  ->
      l 2=y2@4 -> 2=y2/Y@4
      l 1=y1@5 -> 1=y1/Y@5
      r x=-@6  ->
      r y=Z@7  -> 1=y1/Z@7 2=y2/Z@7
      l 2=z2@8 -> 2=-@8
      l 1=-@9  -> 1=-@9)",
              {.partitions = 5});
}

TEST_CASE("operators: windowed keys pass through a topic and join by key and window") {
  Builder b;
  const Windows windows{GENERATE(WindowKind::tumbling, WindowKind::session), 10};
  const Table rows = b.aggregate(b.events("in"), concatenation("all", windows));
  const Stream updates = b.repartition(b.to_stream(rows), "again", formats());
  check_story(
      b.show(b.join(updates, rows, pairing(JoinKind::inner))),
      windows.kind == WindowKind::session ? "in k=a@12 -> k[12,12]=a/a@12" : "in k=a@12 -> k[10,20]=a/a@12",
      {.partitions = 7});
}

TEST_CASE("operators: malformed records in internal topics are reported and skipped") {
  Builder b;
  const Table left = b.aggregate(b.rows("l"), by_initial(), concatenation("groups"));
  TestDriver driver(
      b.show(b.join(left, b.rows("r"), initial(), pairing(JoinKind::left), {"all", formats()})));
  for (const char* topic : {"app-groups-repartition", "app-j-subscription-registration-topic",
                            "app-j-subscription-response-topic"}) {
    for (const std::optional<Bytes>& value :
         std::vector<std::optional<Bytes>>{std::nullopt, Bytes{}, Bytes{2}, Bytes{1, 2}, Bytes{8, 0, 2},
                                           Bytes{0, 7}, Bytes{0x81, 9, 0, 0, 0, 7}}) {
      REQUIRE(driver.pipe({topic, to_bytes("k"), value}).ok());
      CHECK(driver.take_problems().size() == 1);
    }
  }
  CHECK(driver.take_output().empty());
}

}  // namespace
}  // namespace millrace::streams::text
