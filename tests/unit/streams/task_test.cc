#include <fmt/format.h>

#include "base/binary/endian.h"
#include "client/fetched_batch.h"
#include "platform/streams/state/task_state.h"
#include "record/builder.h"
#include "support/catch.h"
#include "unit/streams/text_topology.h"

namespace millrace::streams::text {
namespace {

/// The task of sub-topology 0. Offsets count the records of all inputs.
struct LoneTask final : TaskOutput {
  explicit LoneTask(TopologyPtr built)
      : topology(std::move(built)),
        state(TaskState::in_memory(topology->sub_topologies[0].stores)),
        task(Task::make(topology, 0, 0, *state, *this)) {}

  void send(const OutputRecord& output) override { seen += fmt::format("{};", as_text(*output.value)); }
  Status report(const Problem& problem) override {
    seen += fmt::format("{}:{} {};", problem.topic, problem.offset, problem.message);
    return verdict;
  }
  void add(size_t input, std::initializer_list<const char*> records) {
    for (const char* line : records) task->add(input, as_fetched(parse(fmt::format("- {}", line)), offset++));
  }
  std::string run() {
    REQUIRE(task->process(100).ok());
    return std::exchange(seen, {});
  }

  TopologyPtr topology;
  std::unique_ptr<TaskState> state;
  std::unique_ptr<Task> task;
  std::string seen;
  Status verdict;
  int64_t offset = 0;
};

TEST_CASE("task: reads the records of a batch that have no views yet, and fails at a malformed one") {
  record::BatchBuilder builder;
  for (int i = 0; i < 300; ++i) builder.append(i, as_bytes("k"), as_bytes(std::to_string(i)));
  const Bytes whole = builder.build();
  const record::BatchView view = *record::BatchView::parse(whole);
  const Bytes cut =
      record::assemble_batch(record::BatchHeader::of(view), view.records().first(view.records().size() - 1));
  record::Codecs codecs;
  // From 28 on, the views of the rest end exactly with the batch.
  for (const int64_t from : {0, 28, 290}) {
    Builder b;
    LoneTask t(b.show(b.events("s")));
    std::string expected;
    for (int64_t i = from; i < 300; ++i) expected += fmt::format("k={};", i);
    t.task->add(0, *client::FetchedBatch::read({}, view, from, codecs, 0, 16));
    CHECK(*t.task->process(1000) == static_cast<size_t>(300 - from));
    CHECK(t.seen == expected);
    CHECK((t.task->position(0) == 300 && t.task->stream_time_ms() == 299 && t.task->queued_bytes(0) == 0));
    t.task->add(0, *client::FetchedBatch::read({}, *record::BatchView::parse(cut), 0, codecs, 0, 16));
    CHECK(t.task->process(1000).code() == ErrorCode::corrupt);
  }
}

TEST_CASE("task: keys that are read ahead across batches change no result") {
  const auto results = [](size_t cache_bytes) {
    Builder b;
    const Stream events = b.events("s");
    LoneTask t(b.show(b.join(events, b.rows("t"), pairing(JoinKind::left))));
    t.state->set_cache_bytes(cache_bytes);
    record::Codecs codecs;
    for (int i = 0; i < 30'000;) {
      record::BatchBuilder builder;
      const Offset base(i);
      for (int end = i + 300; i < end; ++i)
        builder.append(i, as_bytes(std::to_string(i * 7919 % 5003)), as_bytes(std::to_string(i)));
      Bytes batch = builder.build();
      store_be(batch.data(), base.v);
      t.task->add(i % 900 == 0,
                  *client::FetchedBatch::read({}, *record::BatchView::parse(batch), 0, codecs, 0, 16));
    }
    while (*t.task->process(1000) > 0) REQUIRE(t.state->checkpoint(Checkpoint::if_due).ok());
    return t.seen;
  };
  CHECK((results(150'000) == results(16 << 20)));
}

TEST_CASE("task: merges its inputs by timestamp, a table first, and waits for an input that lags") {
  Builder b;
  const Stream events = b.events("s");
  LoneTask t(b.show(b.join(events, b.rows("t"), pairing(JoinKind::left))));
  t.task->expect_more(1, true);
  t.add(0, {"k=A@1", "k=B@5", "k=C@2", "k=D@9"});
  CHECK(t.run() == "");
  CHECK(t.task->position(0) == -1);
  t.add(1, {"k=a@5", "k=b@7"});
  CHECK(t.run() == "k=A/-;k=B/a;k=C/a;");
  CHECK(t.task->position(0) == 3);
  CHECK(t.task->stream_time_ms() == 7);
  t.task->expect_more(1, false);
  CHECK(t.run() == "k=D/b;");
  CHECK(t.task->queued_bytes(0) == 0);
}

TEST_CASE("task: a reader's timestamp orders the records; each source of a topic gets them") {
  const SourceReader reader = [](OptionalBytes, OptionalBytes value, Record& out, ProcessorContext& context) {
    out.value = context.arena().string(as_text(*value));
    out.timestamp_ms = value->front() - '0';
    return Status();
  };
  Builder b;
  const Stream timed = b.stream({.topic = "a", .reader = each_task(reader)});
  const Stream both = b.merge(timed, b.events("b"));
  LoneTask t(b.show(b.merge(both, b.events("b"))));
  t.add(0, {"k=1@9", "k=5@-1"});
  t.add(1, {"k=3@3"});
  CHECK(t.run() == "-=1;k=3;k=3;-=5;");
}

TEST_CASE("task: bad records are reported and skipped; other errors are final") {
  Builder b;
  b.sink(b.events("in"), {"out", formats()});
  LoneTask t(*b.build());
  t.add(0, {"k=unreadable@9", "k=a@-1", "k=unwritable@1", "k=b@2"});
  CHECK(t.run() == "in:0 cannot read;in:1 the timestamp -1 is out of range;in:2 cannot write;b;");
  CHECK(t.task->counters().problems == 3);
  CHECK(t.task->stream_time_ms() == 2);

  const bool strict = GENERATE(false, true);
  if (strict) t.verdict = ErrorCode::io_error;
  t.add(0, {strict ? "k=unreadable@3" : "k=fatal@3", "k=c@4"});
  CHECK(t.task->process(9).code() == ErrorCode::io_error);
  CHECK(t.task->process(9).code() == ErrorCode::io_error);
  CHECK(t.task->flush().code() == ErrorCode::io_error);
  CHECK(t.task->position(0) == 4);
  CHECK(t.task->counters().produced == 1);
}

TEST_CASE("task: returns early when the cache of its state is full") {
  Builder b;
  LoneTask t(b.show(b.rows("t")));
  for (int i = 0; i < 60; ++i) t.add(0, {"k=a@1"});
  CHECK(*t.task->process(30) == 30);
  t.state->set_cache_bytes(1);
  CHECK(*t.task->process(30) == 7);
}

TEST_CASE("task: the latest valid clocks are restored") {
  Builder b;
  LoneTask first(b.show(b.events("in"))), second(first.topology);
  const std::string early = first.task->clocks();
  first.add(0, {"k=a@7"});
  first.run();
  second.task->restore_clocks(first.task->clocks() + ";state=0");  // as in the metadata of a commit
  for (const char* other : {early.c_str(), "", "AgAAAA==", "clocks=9", "clocks=9,x", "clocks=9,-5"})
    second.task->restore_clocks(other);
  CHECK(second.task->stream_time_ms() == 7);
}

TEST_CASE("task: a replay on state that is ahead does not begin expired windows again") {
  const WindowKind kind = GENERATE(WindowKind::tumbling, WindowKind::sliding, WindowKind::session);
  Builder b;
  LoneTask t(b.show(b.aggregate(b.events("in"), concatenation("all", {kind, 10}))));
  const auto records = {"k=a@21", "k=b@22", "k=c@95"};
  t.add(0, records);
  t.run();
  t.task = Task::make(t.topology, 0, 0, *t.state, t);
  t.add(0, records);
  CHECK(t.run().find_first_of("ab") == std::string::npos);
  CHECK(t.task->counters().late == 2);
}

TEST_CASE("table reader: selects keys and windows, also in pieces") {
  const size_t piece = GENERATE(1u, 100u);
  const auto rows = [&](WindowKind kind, TableQuery query) {
    Builder b;
    LoneTask t(b.show(b.aggregate(b.events("in"), concatenation("all", {kind, 10, 0, 0, 1000}))));
    t.add(0, {"j=a@1", "k=b@2", "k=c@25", "k=d@47", "kk=e@48"});
    t.run();
    TableReader reader(*t.topology, t.topology->find_store("all").value(), std::move(query));
    std::vector<std::string> values;
    const auto collect = [&](const StoreEntry& row) {
      values.push_back(fmt::format("{}{}", as_text(row.value), row.end));
      return true;
    };
    for (int calls = 0; !*reader.read(*t.state, collect, piece); ++calls) REQUIRE(calls < 10);
    std::sort(values.begin(), values.end());
    return fmt::format("{}", fmt::join(values, " "));
  };
  const Bytes k = to_bytes("k");
  CHECK(rows(WindowKind::none, {}) == "a0 bcd0 e0");
  CHECK(rows(WindowKind::none, {k}) == "bcd0");
  CHECK(rows(WindowKind::tumbling, {k}) == "b10 c30 d50");
  CHECK(rows(WindowKind::tumbling, {.key = k, .start_min_ms = 1, .end_max_ms = 30}) == "c30");
  CHECK(rows(WindowKind::tumbling, {.end_min_ms = 30}) == "c30 d50 e50");
  CHECK(rows(WindowKind::session, {.key = k, .end_max_ms = 46}) == "b2 c25");
  CHECK(rows(WindowKind::session, {.start_min_ms = 2, .start_max_ms = 47}) == "b2 c25 d47");
}

}  // namespace
}  // namespace millrace::streams::text
