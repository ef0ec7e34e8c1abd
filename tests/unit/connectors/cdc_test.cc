// The core of change data capture and Debezium's transforms, in cases that a server gives only with effort.
#include "platform/connectors/cdc/postgres/postgres.h"
#include "platform/connectors/cdc/recorder.h"
#include "support/catch.h"
#include "support/connect_plugins.h"

namespace millrace::connectors::cdc {
namespace {

/// Captures the table public.t, whose columns are text and begin with the key.
struct RecorderRig : connect::BuiltInPlugins {
  explicit RecorderRig(Values values, std::vector<std::string> columns = {"id"}) {
    values["topic.prefix"] = "p";
    for (const char* key : {"database.hostname", "database.user", "database.dbname"}) values[key] = "x";
    const service::Settings settings(std::move(values));
    const auto options = service::Options::read(postgres_cdc_source().info.options, settings);
    REQUIRE(options.ok());
    recorder = std::move(*Recorder::make(*options, context, product));
    recorder->listener.on_change = [](const Table&, const Change*, bool) {};
    recorder->use(batch);
    TableShape shape{.name = {.schema = "public", .name = "t"}, .columns = {}, .key = {0}};
    for (std::string& name : columns)
      shape.columns.push_back({std::move(name), recorder->types().plain(serde::Type::string).schema});
    table = *recorder->prepare(std::move(shape));
  }

  void write(Change::Operation operation, std::initializer_list<std::string_view> cells,
             std::vector<size_t> unavailable = {}) {
    std::vector<Value> row;
    for (const std::string_view cell : cells) row.push_back(batch.arena.string(cell));
    REQUIRE(recorder->change({operation, *table, {}, row, unavailable}, {}, 0).ok());
  }

  const Product product{.name = "test",
                        .group_noun = "schema",
                        .default_time_mode = "adaptive",
                        .source_fields = [](const TypeModes&) { return std::vector<serde::Field>(); },
                        .open = nullptr,
                        .check = nullptr,
                        .test_connection = nullptr};
  connect::SourceBatch batch;
  std::unique_ptr<Recorder> recorder;
  std::shared_ptr<const Table> table;
};

TEST_CASE("cdc: the placeholder of an unchanged value is neither hashed nor cut") {
  RecorderRig rig({{"column.mask.hash.v2.MD5.with.salt.s", ".*hashed"},
                   {"column.truncate.to.3.chars", ".*cut"},
                   {"column.mask.with.2.chars", ".*hidden"}},
                  {"id", "hashed", "cut", "hidden"});
  rig.write(Change::Operation::update, {"1", "unchanged", "unchanged", "unchanged"}, {1, 2, 3});
  rig.write(Change::Operation::update, {"1", "secret", "secret", "secret"});
  const Value kept = rig.batch.records[0].value.value[1], masked = rig.batch.records[1].value.value[1];
  CHECK(kept[1].as_string() == "unchanged");
  CHECK(kept[2].as_string() == "unchanged");
  CHECK(kept[3].as_string() == "**");
  CHECK(masked[1].as_string().size() == 32);
  CHECK(masked[2].as_string() == "sec");
}

TEST_CASE("cdc: some batches of a backlog end between two transactions") {
  RecorderRig rig(RecorderRig::Values{});
  int whole_batches = 0;
  const auto end_batch_if_full = [&] {
    if (!rig.recorder->is_full()) return;
    whole_batches += rig.recorder->in_transaction() ? 0 : 1;
    rig.batch.records.clear();
    rig.recorder->use(rig.batch);
  };
  for (int i = 0; i < 20'000; ++i) {
    rig.recorder->begin("", 0);
    rig.write(Change::Operation::insert, {"1"});
    end_batch_if_full();
    rig.recorder->commit("", 0);
    end_batch_if_full();
  }
  CHECK(whole_batches == 2);
}

TEST_CASE("cdc: a table whose name differs in case is not the signal table") {
  for (const char* setting : {"public.signals", "shop.PUBLIC.Signals"}) {
    const RecorderRig rig(
        RecorderRig::Values{{"signal.data.collection", setting}, {"table.include.list", "none"}});
    CHECK(rig.recorder->captures({.schema = "public", .name = "signals"}));
    CHECK(!rig.recorder->captures({.schema = "public", .name = "SIGNALS"}));
  }
}

TEST_CASE("cdc: a payload of the outbox that fits no struct stays a string") {
  RecorderRig rig({}, {"id", "aggregatetype", "aggregateid", "payload"});
  const auto router = rig.transform("EventRouter", {{"table.expand.json.payload", "true"}});
  REQUIRE(router.ok());
  for (const auto& [payload, kind] : {std::pair{R"({"a":[1,2.5]})", serde::Kind::record},
                                      {R"({"a":[1,"x"]})", serde::Kind::string},
                                      {R"({"a":1.123456789012345678})", serde::Kind::string},
                                      {R"({"a":[9007199254740993,0.5]})", serde::Kind::string}}) {
    rig.write(Change::Operation::insert, {"1", "Order", "7", payload});
    connect::Record& record = rig.batch.records.back();
    REQUIRE((*router)->apply(record, rig.batch.arena).ok());
    CHECK(record.topic == "outbox.event.Order");
    CHECK(record.value.value.kind() == kind);
  }
}

}  // namespace
}  // namespace millrace::connectors::cdc
