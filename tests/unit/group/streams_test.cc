// Streams groups (KIP-1071): topologies, the task assignor, and members that send heartbeats to a shard.
#include <random>

#include "group/streams/streams_assignor.h"
#include "group/streams/streams_protocol.h"
#include "unit/group/shard_host.h"
#include "wire/messages/streams_group_describe.h"
#include "wire/messages/streams_group_topology_description_update.h"

namespace millrace::group::streams_test {
namespace {

using Beat = wire::StreamsGroupHeartbeatRequest;
using Counts = std::map<std::string, int32_t>;

// "0" reads `in` and writes `shuffle`. "1" joins `shuffle` with `table`, and has a store.
Beat::Topology joining_topology() {
  Beat::Topology t;
  t.subtopologies.push_back({"0", {"in"}, {}, {}, {"shuffle"}, {}, {}});
  t.subtopologies.push_back({"1",
                             {"table"},
                             {},
                             {{"store", 0, 0, {{"cleanup.policy", "compact"}}}},
                             {},
                             {{"shuffle", 0, 0, {}}},
                             {{{0}, {}, {0}}}});
  return t;
}

TaskLayout layout_with(const Beat::Topology& sent, Counts existing) {
  REQUIRE(check_topology(topology_of(sent)).ok());
  return lay_out(topology_of(sent), [&](const std::string& name) { return existing[name]; });
}

// A stream thread. Like the Java client, it reports its tasks only after a change or a failed heartbeat.
struct Thread {
  std::string process;
  int32_t epoch = 0;
  int32_t endpoint_epoch = -1;
  Tasks running{};
  bool report = false;
  std::optional<std::string> instance{};
};

struct App : testing::ShardHost {
  Beat::Topology topology = joining_topology();
  std::map<std::string, Thread> threads;
  StreamsHeartbeatReply last;

  App() : ShardHost({}) {
    for (const char* name : {"in", "table", "shuffle", "store"}) add_topic(name, 4);
  }
  Beat request_of(const std::string& id) {
    const Thread& t = threads.try_emplace(id, Thread{id.substr(0, 1)}).first->second;
    Beat r;
    r.group_id = "app";
    r.member_id = id;
    r.member_epoch = t.epoch;
    r.instance_id = t.instance;
    r.endpoint_information_epoch = t.endpoint_epoch;
    if (t.epoch == 0) {
      r.topology = topology;
      r.rebalance_timeout_ms = 10'000;
      r.process_id = t.process;
      r.user_endpoint = {t.process, 80};
    }
    if (t.epoch == 0 || t.report) {
      list_tasks(t.running.active, r.active_tasks.emplace());
      list_tasks(t.running.standby, r.standby_tasks.emplace());
      r.warmup_tasks.emplace();
    }
    return r;
  }
  // The thread does not see the response.
  ErrorCode ask(const Beat& request, int16_t version = 0) {
    ClientContext client;
    client.api_version = version;
    send(request, client);
    last = only_reply<StreamsHeartbeatReply>();
    return error_from_wire(last.response.error_code);
  }
  void beat(const std::string& id) {
    REQUIRE(ask(request_of(id)) == ErrorCode::none);
    Thread& t = threads.at(id);
    const Tasks before = t.running;
    t.epoch = last.response.member_epoch;
    t.endpoint_epoch = last.response.endpoint_information_epoch;
    if (last.response.active_tasks)
      t.running = {task_set(*last.response.active_tasks), task_set(*last.response.standby_tasks)};
    t.report = t.running != before;
  }
  void leave(const std::string& id) {
    threads.at(id).epoch = threads.at(id).instance ? kStaticLeaveEpoch : kLeaveEpoch;
    beat(id);
    threads.erase(id);
  }
  void add_static(const std::string& id, const std::string& instance) {
    threads[id] = {.process = id.substr(0, 1), .instance = instance};
  }
  void run(const std::vector<std::string>& joining = {}) {
    for (const auto& id : joining) beat(id);
    for (int second = 0; second < 7; ++second) {
      advance(1'000);
      for (const auto& [id, t] : threads) beat(id);
    }
  }
  std::vector<int> statuses() const {
    std::vector<int> codes;
    for (const auto& s : *last.response.status) codes.push_back(s.status_code);
    return codes;
  }
  wire::StreamsGroupDescribeResponse::DescribedGroup describe() {
    send(wire::StreamsGroupDescribeRequest{{"app"}, false, true}, {});
    return only_reply<wire::StreamsGroupDescribeResponse>().groups.at(0);
  }
  template <class Request = OffsetCommitRequest>
  ErrorCode commit(const std::string& id, int32_t epoch, int32_t partition) {
    Request r;
    r.group_id = "app";
    r.member_id = id;
    r.generation_id_or_member_epoch = epoch;
    auto& t = r.topics.emplace_back();
    t.name = "in";
    t.topic_id = image.topic("in")->id;
    t.partitions.emplace_back().partition_index = partition;
    ClientContext client;
    client.api_version = std::is_same_v<Request, OffsetCommitRequest> ? 9 : 5;
    send(r, client);
    return error_from_wire(only_reply<typename Request::Response>().topics.at(0).partitions.at(0).error_code);
  }
};

// Checks that no task is active twice, and that no process has two copies of one. Returns the number of copies.
size_t checked_copies(const std::vector<TaskCandidate>& members) {
  TaskSet active;
  std::set<std::pair<std::string, TaskId>> copies;
  bool unique = true;
  for (const auto& [process, tasks, racks] : members) {
    for (const TaskId& task : tasks.active)
      unique &= active.insert(task).second && copies.emplace(process, task).second;
    for (const TaskId& task : tasks.standby) unique &= copies.emplace(process, task).second;
  }
  REQUIRE(unique);
  return copies.size();
}

size_t checked_copies(const App& app) {
  std::vector<TaskCandidate> members;
  for (const auto& [id, t] : app.threads) members.push_back({t.process, t.running});
  return checked_copies(members);
}

TEST_CASE("internal topics get their partitions from the topics that feed or join them", "[streams]") {
  Beat::Topology t = joining_topology();
  const TaskLayout joined = layout_with(t, {{"in", 6}, {"table", 2}});
  CHECK(joined.problem == StreamsStatus::missing_internal_topics);
  CHECK(joined.partitions == Counts{{"in", 6}, {"shuffle", 2}, {"store", 2}, {"table", 2}});
  CHECK(layout_with(t, joined.partitions).subtopologies.at("1").tasks == 2);
  CHECK(layout_with(t, {{"in", 6}}).problem == StreamsStatus::missing_source_topics);
  CHECK(layout_with(t, {{"in", 6}, {"table", 2}, {"store", 3}}).problem ==
        StreamsStatus::incorrectly_partitioned_topics);
  CHECK(layout_with(t, {{"in", 60'000}, {"table", 2}}).problem ==
        StreamsStatus::incorrectly_partitioned_topics);

  t.subtopologies[1].repartition_source_topics[0].partitions = 3;
  CHECK(layout_with(t, {{"in", 6}, {"table", 2}}).problem == StreamsStatus::incorrectly_partitioned_topics);
  t.subtopologies[1].repartition_source_topics[0].partitions = 0;
  t.subtopologies[1].copartition_groups.clear();
  t.subtopologies[1].repartition_sink_topics = {"shuffle"};  // a cycle, as in a foreign-key join
  CHECK(layout_with(t, {{"in", 6}, {"table", 2}}).partitions.at("store") == 6);
}

TEST_CASE("a refused streams heartbeat writes nothing", "[streams]") {
  App app;
  const auto answer = [&](const std::function<void(Beat&)>& change) {
    Beat r = app.request_of("a");
    change(r);
    return app.ask(r);
  };
  CHECK(answer([](Beat& r) { r.member_id = ""; }) == ErrorCode::invalid_request);
  CHECK(answer([](Beat& r) { r.topology.reset(); }) == ErrorCode::invalid_request);
  CHECK(answer([](Beat& r) { r.standby_tasks.reset(); }) == ErrorCode::invalid_request);
  CHECK(answer([](Beat& r) { r.instance_id = ""; }) == ErrorCode::invalid_request);
  CHECK(answer([](Beat& r) { r.rack_id = std::string(20'000, 'r'); }) == ErrorCode::invalid_request);
  const ErrorCode bad = ErrorCode::streams_invalid_topology;
  CHECK(answer([](Beat& r) { r.topology->subtopologies[1].subtopology_id = "0"; }) == bad);
  CHECK(answer([](Beat& r) { r.topology->subtopologies[0].repartition_sink_topics.clear(); }) == bad);
  CHECK(answer([](Beat& r) { r.topology->subtopologies[1].copartition_groups[0].source_topics = {-1}; }) ==
        bad);
  app.threads.at("a").epoch = 7;
  CHECK(app.ask(app.request_of("a")) == ErrorCode::group_id_not_found);
  CHECK(app.log.empty());
  app.beat("b");
  CHECK(app.ask(app.request_of("a")) == ErrorCode::unknown_member_id);
  app.threads.at("b").epoch = 7;
  CHECK(app.ask(app.request_of("b")) == ErrorCode::fenced_member_epoch);
}

TEST_CASE("tasks are balanced, and move only as far as needed", "[streams]") {
  TaskLayout layout;
  layout.subtopologies = {{"0", {12, false}}, {"1", {12, true}}};
  std::vector<TaskCandidate> members;
  for (size_t n = 1; n <= 8; ++n) {
    members.push_back({std::to_string(n)});
    const std::vector<Tasks> result = assign_tasks(layout, members, 2);
    size_t moved = 0;
    for (size_t m = 0; m < n; ++m) {
      CHECK(result[m].active.size() - 24 / n <= 1);
      for (const TaskId& task : result[m].active) moved += 1 - members[m].previous.active.count(task);
      members[m].previous = result[m];
    }
    CHECK(moved == 24 / n);
    CHECK(checked_copies(members) == 12 + 12 * std::min<size_t>(n, 3));
  }
}

TEST_CASE("a task goes to its standby, and a new process gets its share", "[streams]") {
  TaskLayout layout;
  layout.subtopologies = {{"0", {2, true}}};
  const TaskSet first{TaskId{"0", 0}};
  const TaskSet second{TaskId{"0", 1}};
  CHECK(assign_tasks(layout, {{"a", {{}, second}}, {"b", {{}, first}}}, 0)[0].active == second);
  const std::vector<Tasks> spread = assign_tasks(layout, {{"a", {first}}, {"a", {second}}, {"b"}, {"b"}}, 0);
  CHECK(spread[2].active.size() + spread[3].active.size() == 1);
}

TEST_CASE("a streams group waits for its topics and for the initial delay", "[streams]") {
  App app;
  app.remove_topic("store");
  app.beat("a");
  CHECK(app.threads.at("a").epoch == 1);
  CHECK(app.statuses() == std::vector{5, 3});
  REQUIRE(app.last.topics_to_create.size() == 1);
  CHECK(app.last.topics_to_create[0] == Topology::TopicInfo{"store", 4, 0, {{"cleanup.policy", "compact"}}});
  CHECK(app.describe().group_state == "NotReady");
  app.add_topic("store", 4);
  app.advance(2'999);
  app.beat("a");
  CHECK(checked_copies(app) == 0);
  app.advance(1);
  app.beat("a");
  CHECK(checked_copies(app) == 8);
  CHECK(app.describe().group_state == "Stable");
  const size_t records = app.log.size();
  app.reload();
  app.run();
  CHECK(app.log.size() == records);

  app.add_topic("in", 6);
  app.run();
  CHECK(checked_copies(app) == 10);
  app.add_topic("table", 5);
  app.run();
  CHECK(app.statuses() == std::vector{2});
  app.remove_topic("in");
  app.run();
  CHECK(app.statuses() == std::vector{1});
  CHECK(checked_copies(app) == 0);
}

TEST_CASE("a streams group takes a changed topology when its members are gone", "[streams]") {
  App app;
  CHECK(app.commit("", -1, 0) == ErrorCode::none);  // an empty classic group
  app.run({"a"});
  app.topology.subtopologies.pop_back();
  CHECK(app.ask(app.request_of("b")) == ErrorCode::invalid_request);
  SECTION("they left") {
    app.leave("a");
  }
  SECTION("they were killed") {
    app.threads.erase("a");
    app.advance(5'000);
    CHECK(app.ask(app.request_of("b")) == ErrorCode::coordinator_load_in_progress);
    app.advance(40'100);
  }
  app.run({"b"});
  CHECK(checked_copies(app) == 4);
  app.reload();
  CHECK(app.describe().topology->subtopologies->size() == 1);
  CHECK(app.shard().store().contains("app"));  // the offsets

  app.leave("b");
  app.send(DeleteGroupsRequest{{"app"}}, {});
  app.take_replies();
  app.reload();
  CHECK(error_from_wire(app.describe().error_code) == ErrorCode::group_id_not_found);
}

TEST_CASE("a static stream thread gets its tasks back, and the others notice nothing", "[streams]") {
  App app;
  app.add_static("a1", "host");
  app.run({"a1", "b"});
  const Thread before = app.threads.at("a1");
  const int32_t epoch = app.describe().group_epoch;
  app.add_static("a2", "host");
  CHECK(app.ask(app.request_of("a2")) == ErrorCode::unreleased_instance_id);
  app.leave("a1");
  app.reload();
  app.advance(5'000);
  app.beat("b");
  app.beat("a2");
  CHECK(app.threads.at("a2").running == before.running);
  app.run();
  app.reload();
  CHECK(app.describe().group_epoch == epoch);
  CHECK(app.describe().group_state == "Stable");
  CHECK(app.describe().members.at(0).instance_id == "host");
  app.threads["a1"] = before;
  CHECK(app.ask(app.request_of("a1")) == ErrorCode::fenced_instance_id);
  CHECK(app.commit("a1", before.epoch, 0) == ErrorCode::unknown_member_id);
  app.threads.erase("a1");

  app.leave("a2");
  SECTION("it returns in another process") {
    app.add_static("c", "host");
    app.run();
    CHECK(app.threads.at("c").running == before.running);
  }
  SECTION("it does not return") {
    for (int i = 0; i < 8; ++i) app.run();
    CHECK(app.threads.at("b").running.active.size() == 8);
  }
}

TEST_CASE("static stream threads that have left keep neither a shutdown nor an old topology", "[streams]") {
  App app;
  for (const char* id : {"a", "b"}) app.add_static(id, id);
  app.run();
  Beat stop = app.request_of("a");
  stop.shutdown_application = true;
  app.ask(stop);
  for (const char* id : {"a", "b"}) app.leave(id);
  const bool changes = GENERATE(false, true);
  if (changes) app.topology.subtopologies.pop_back();
  app.add_static("a2", "a");
  app.run();
  CHECK(app.statuses().empty());
  CHECK(app.describe().members.size() == (changes ? 1 : 2));
  CHECK(app.threads.at("a2").running.active.size() == 4);
}

TEST_CASE("standby tasks go to other racks", "[streams]") {
  TaskLayout layout;
  layout.subtopologies = {{"0", {8, true}}};
  std::vector<TaskCandidate> members{{"a"}, {"b"}, {"c"}, {"d"}};
  for (size_t m = 0; const Tasks& tasks : assign_tasks(layout, members, 1)) {
    members[m].previous = tasks;
    members[m].racks = {m < 2 ? "east" : "west"};
    ++m;
  }
  std::set<std::pair<TaskId, std::string>> copies;
  for (size_t m = 0; const Tasks& tasks : assign_tasks(layout, members, 1)) {
    for (const TaskSet* role : {&tasks.active, &tasks.standby}) {
      for (const TaskId& task : *role) copies.emplace(task, members[m].racks[0]);
    }
    ++m;
  }
  CHECK(copies.size() == 16);
}

TEST_CASE("a streams group asks one member for the description of its topology, and stores it", "[streams]") {
  App app;
  app.run({"a", "b"});
  CHECK_FALSE(app.describe().topology_description);
  for (const char* id : {"a", "b"}) {
    app.ask(app.request_of(id), 1);
    CHECK(app.last.response.topology_description_required == (*id == 'a'));
  }
  wire::StreamsGroupTopologyDescriptionUpdateRequest update{"app", "stranger", 0, {}};
  update.topology_description.subtopologies.push_back({"0", {}});
  const auto answer = [&] {
    app.send(update, {});
    return error_from_wire(app.only_reply<wire::StreamsGroupTopologyDescriptionUpdateResponse>().error_code);
  };
  CHECK(answer() == ErrorCode::unknown_member_id);
  update.member_id = "a";
  CHECK(answer() == ErrorCode::none);
  app.reload();
  app.run({"c"});
  CHECK(app.describe().topology_description.value().subtopologies.size() == 1);
  for (const char* id : {"a", "b", "c"}) app.leave(id);
  app.beat("d");
  CHECK_FALSE(app.describe().topology_description);
}

TEST_CASE("a stream thread commits only for tasks that it has owned since its epoch", "[streams]") {
  App app;
  app.run({"a"});
  const int32_t old_epoch = app.threads.at("a").epoch;
  app.run({"b"});
  REQUIRE(app.threads.at("b").running.active.contains({"0", 3}));
  CHECK(app.commit<TxnOffsetCommitRequest>("a", app.threads.at("a").epoch, 3) ==
        ErrorCode::illegal_generation);
  CHECK(app.commit<TxnOffsetCommitRequest>("b", app.threads.at("b").epoch, 3) == ErrorCode::none);
  app.leave("b");
  app.run();
  app.reload();
  CHECK(app.commit("a", old_epoch, 0) == ErrorCode::none);
  CHECK(app.commit("a", old_epoch, 3) == ErrorCode::stale_member_epoch);
  CHECK(app.commit("b", old_epoch, 3) == ErrorCode::unknown_member_id);

  OffsetFetchRequest fetch;
  fetch.group.group_id = "app";
  fetch.group.member_id = "a";
  fetch.group.member_epoch = old_epoch;
  app.send(fetch, {});
  CHECK(app.only_reply<OffsetFetchResponse>().error_code == 0);
}

TEST_CASE("a stream thread that does not give up its tasks is removed", "[streams]") {
  App app;
  app.run({"a"});
  app.beat("b");
  CHECK(app.ask(app.request_of("a")) == ErrorCode::none);
  app.advance(9'000);
  CHECK(app.ask(app.request_of("a")) == ErrorCode::none);
  app.beat("b");
  CHECK(app.threads.at("b").running.empty());
  app.advance(1'100);
  app.beat("b");
  CHECK(app.threads.at("b").running.active.size() == 8);
}

TEST_CASE("tasks that a stream thread is still starting do not count as given up", "[streams]") {
  App app;
  app.beat("a");
  app.advance(3'000);
  app.beat("a");
  app.beat("b");
  app.advance(1'000);
  app.reload();
  Beat early = app.request_of("a");
  early.active_tasks.value().clear();
  CHECK(app.ask(early) == ErrorCode::none);
  app.beat("b");
  CHECK(app.threads.at("b").running.empty());
  app.run();
  CHECK(app.threads.at("b").running.active.size() == 4);
}

TEST_CASE("all stream threads get the endpoints and a request to shut down", "[streams]") {
  App app;
  app.run({"a1", "a2", "b1"});
  CHECK_FALSE(app.last.response.partitions_by_user_endpoint);
  Beat stop = app.request_of("b1");
  stop.member_epoch = kLeaveEpoch;
  stop.shutdown_application = true;
  app.ask(stop);
  for (const char* id : {"a1", "a2"}) {
    app.beat(id);
    CHECK(app.statuses() == std::vector{4});
    const auto endpoints = app.last.response.partitions_by_user_endpoint.value();
    REQUIRE(endpoints.size() == 1);
    CHECK(endpoints[0].active_partitions.at(2).topic == "table");
    CHECK(endpoints[0].active_partitions.at(2).partitions == std::vector{0, 1, 2, 3});
  }
  app.leave("a1");
  app.leave("a2");
  app.beat("c1");
  CHECK(app.statuses() == std::vector{5});
}

TEST_CASE("no task runs twice under churn, lost responses, refused appends and failovers", "[streams]") {
  for (uint32_t seed = 1; seed <= 5; ++seed) {
    INFO(seed);
    std::mt19937 dice(seed);
    App app;
    app.set_group_config("app", "streams.num.standby.replicas", "1");
    for (int step = 0; step < 500; ++step) {
      const std::string id{static_cast<char>('a' + dice() % 3), static_cast<char>('1' + dice() % 2)};
      const auto action = app.threads.contains(id) ? dice() % 25 : 25;
      if (action < 2) {
        app.leave(id);
      } else if (action < 8) {
        app.refuse_appends = action < 4;
        app.send(app.request_of(id), {});
        app.refuse_appends = false;
        app.take_replies();
        app.threads.at(id).report = true;
        app.beat(id);
      } else if (action == 8) {
        const auto before = app.describe();
        app.reload();
        CHECK(app.describe() == before);
        for (auto& [name, thread] : app.threads) thread.report = true;  // their connections broke
      } else {
        app.beat(id);
      }
      app.advance(100);
      checked_copies(app);
    }
    app.run({"a1", "b1"});
    CHECK(checked_copies(app) == 12);
    CHECK(app.describe().group_state == "Stable");
  }
}

}  // namespace
}  // namespace millrace::group::streams_test
