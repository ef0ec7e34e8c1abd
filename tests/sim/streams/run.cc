// The story of a run is told by one fiber, the driver: it writes the inputs, and causes the accidents that take several
// steps. Short faults strike after a drawn number of events, and so at any step of the servers' work.
#include "run.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "client/admin/groups/group_description.h"
#include "client/admin/topics/topics.h"
#include "judge.h"
#include "platform/blocking/consumer.h"
#include "platform/blocking/producer.h"
#include "platform/streams/runtime/committed_state.h"
#include "platform/streams/runtime/topic_layout.h"
#include "platform/streams/state/task_state.h"
#include "servers.h"
#include "sim/cluster/node.h"
#include "wire/messages/delete_records.h"

namespace millrace::sim {
namespace {

using streams::Offsets;
using streams::TopicRole;

constexpr int64_t kSessionMs = 2'000;
constexpr int64_t kTransactionMs = 3'000;
constexpr int64_t kHangMsMax = 5'000;
constexpr int64_t kTombstoneMs = 6'000;   // delete.retention.ms of the changelogs
constexpr int64_t kPatienceMs = 180'000;  // a query that has failed many times waits for a minute
constexpr uint32_t kFaultEvent = 8;

/// What the broker should have. It goes back with the broker's disk.
struct Truth {
  Inputs inputs;
  Inputs settled;                            // the inputs when the query last had processed all of them
  std::set<client::TopicPartition> skipped;  // partitions whose records were deleted unread
};

class Run final : private TraceSink {
 public:
  Run(uint64_t seed, std::function<void(const std::string&)> narrate)
      : narrate_(std::move(narrate)),
        site_(seed),
        dice_(seed, "run"),
        program_(draw_program(Dice(seed, "program"), [this] { site_.sleep(kTransactionMs * 2 / 3); })),
        broker_(site_.scheduler, site_.network, broker_plan(), nullptr, TraceLevel::error),
        servers_(site_, draw_setup()),
        driver_(std::make_shared<Process>(site_, "driver")) {}

  ~Run() override {
    broker_.kill();
    site_.scheduler.clear();
  }

  StreamsSimOutcome run() {
    broker_.start();
    driver_->start(bootstrap_, [this](blocking::Session& session) {
      session_ = &session;
      if (const Status told = tell_story(); !told.ok()) outcome_.failure = told.error().message;
      over_ = true;
      if (!servers_.finish()) outcome_.failure = "a server does not stop";
    });
    while (!driver_->ended()) {
      ASSERT(site_.scheduler.run_one(INT64_MAX));
      if (counts_toward_fault() && fault_after_events_ > 0 && --fault_after_events_ == 0 && !over_) strike();
    }
    outcome_.hash = site_.scheduler.hash();
    outcome_.counts["simulated seconds"] = static_cast<uint64_t>(now_ms() / 1'000);
    return outcome_;
  }

 private:
  // --- the setting ---

  NodePlan broker_plan() {
    NodePlan plan{.id = BrokerId(1), .seed = site_.seed, .voters = {}, .settings = {}, .metadata_log = {}};
    plan.voters = {{plan.id, {bootstrap_.host, SimNode::kInternalPort}}};
    plan.election_timeout_ms = 100;
    plan.write_path.options.journal.file_bytes = plan.write_path.options.tail_buffer.bytes = 0;
    plan.write_path.options.appends.zeros_bytes = 0;
    plan.settings = std::make_shared<const meta::ConfigValues>(
        meta::ConfigValues{{"auto.create.topics.enable", "false"},
                           {"group.initial.rebalance.delay.ms", "100"},
                           {"group.min.session.timeout.ms", "100"},
                           {"log.cleaner.backoff.ms", "1000"},
                           {"log.dirs.free.bytes.min", "0"},
                           {"log.message.timestamp.after.max.ms", std::to_string(INT64_MAX)},
                           {"log.retention.check.interval.ms", "1000"},
                           {"log.retention.ms", "-1"},
                           {"log.scrub.bytes.per.second", "0"},
                           {"offsets.topic.num.partitions", "1"},
                           {"transaction.state.log.num.partitions", "1"}});
    return plan;
  }

  Servers::Setup draw_setup() {
    const auto number = [this](int64_t low, int64_t high) { return std::to_string(dice_.skewed(low, high)); };
    streams::ApplicationOptions::Values values{
        {"auto.offset.reset", "earliest"},
        {"acceptable.recovery.lag", number(0, 50)},
        {"batch.size", program_.oddity == Program::Oddity::slow_results ? "1" : number(1, 4'000)},
        {"cache.max.bytes.buffering", dice_.percent(50) ? "0" : "1000000"},
        {"commit.interval.ms", number(20, 1'500)},
        {"heartbeat.interval.ms", "500"},
        {"metadata.max.age.ms", number(1'000, 20'000)},
        {"num.standby.replicas", dice_.percent(30) ? "1" : "0"},
        {"num.stream.threads", dice_.percent(20) ? "2" : "1"},
        {"repartition.purge.interval.ms", number(500, 10'000)},
        {"session.timeout.ms", std::to_string(kSessionMs)},
        {"state.cleanup.delay.ms", number(0, 60'000)},
        {"topic.delete.retention.ms", std::to_string(kTombstoneMs)},
        {"topic.min.cleanable.dirty.ratio", "0.01"},
        {"topic.segment.ms", "1000"},
        {"transaction.timeout.ms", std::to_string(kTransactionMs)}};
    // Then a replay often covers several rounds, and meets state in which its windows have expired.
    if (strikes_at_writes_) values["commit.interval.ms"] = std::to_string(dice_.between(500, 1'500));
    if (dice_.percent(75))
      values["processing.guarantee"] = dice_.percent(60) ? "exactly_once_v2" : "at_least_once";
    Servers::Setup setup{.machines = 1 + dice_.index(3),
                         .bootstrap = bootstrap_,
                         .topology = program_.topology,
                         .options = *streams::ApplicationOptions::read(values),
                         .events = {},
                         .static_members = dice_.percent(15),
                         .checkpoint_records = dice_.skewed(1, 200),
                         .sink = this};
    setup.options.whole_topics = {kLookupTopic};
    setup.events.on_problem = [this](const streams::Problem& problem) {
      reported_.insert({std::string(problem.topic), problem.partition});
      if (problem.step != "Source" && program_.oddity != Program::Oddity::large_result)
        outcome_.failure = fmt::format("a record was skipped: {}", problem.message);
      return Status();
    };
    guarantee_ = setup.options.exactly_once ? Guarantee::exactly_once : Guarantee::at_least_once;
    long_hangs_ = setup.options.exactly_once || dice_.percent(25);
    say(fmt::format("{}on {} servers, {} partitions", program_.description, setup.machines, partitions_));
    for (const auto& [key, value] : values) say(fmt::format("  {}={}", key, value));
    note(setup.options.exactly_once ? "exactly once" : "at least once");
    return setup;
  }

  int64_t now_ms() const { return site_.scheduler.now_us() / 1'000; }

  void say(const std::string& line) const {
    const int64_t us = site_.scheduler.now_us();
    if (narrate_) narrate_(fmt::format("{:4}.{:06} {}", us / 1'000'000, us % 1'000'000, line));
  }

  void note(const std::string& what, std::string_view details = {}) {
    ++outcome_.counts[what];
    say(fmt::format("{} {}", what, details));
  }

  void write(TraceLevel, std::string_view component, std::string_view message) override {
    say(fmt::format("  | {}: {}", component, message));
  }

  // --- short faults ---

  /// Few events lie between two writes of a server, such as its changelog and its commit. So some runs count only the
  /// events in which the broker has written, and their faults strike before the writer gets the answer.
  bool counts_toward_fault() {
    const uint64_t used = broker_.disk().device(0).used;
    return !strikes_at_writes_ || std::exchange(broker_bytes_, used) < used;
  }

  /// The machine (or, for size(), the broker) suffers nothing else until `heal` has run.
  void lasts(size_t victim, int64_t ms, std::function<void()> heal) {
    troubled_.insert(victim);
    site_.scheduler.at(site_.scheduler.now_us() + ms * 1'000, kFaultEvent, [this, victim, heal] {
      troubled_.erase(victim);
      if (!over_) heal();
    });
  }

  void start(size_t machine) {
    if (servers_.has_process(machine)) return lasts(machine, 100, [this, machine] { start(machine); });
    note(fmt::format("start {}", servers_.start(machine)), fmt::format("s{}", machine));
  }

  void strike() {
    const size_t victim = dice_.index(servers_.size());
    const uint64_t roll = dice_.below(100);
    if (roll < 10) {
      if (site_.network.cut_one()) note("connection cut");
    } else if (roll < 18 && !troubled_.contains(servers_.size())) {
      note("broker killed");
      broker_.kill();
      lasts(servers_.size(), dice_.skewed(0, 4'000), [this] { broker_.start(); });
    } else if (!troubled_.contains(victim) && servers_.running(victim) != nullptr) {
      strike_server(victim, roll);
    }
  }

  void strike_server(size_t victim, uint64_t roll) {
    const std::string name = fmt::format("s{}", victim);
    Process& process = *servers_.running(victim)->process;
    const int64_t hang_ms = dice_.between(0, long_hangs_ ? kHangMsMax : kSessionMs / 4);
    const bool keeps_session = roll < 70 || (roll >= 82 && roll < 90) || hang_ms <= kSessionMs / 4;
    if (guarantee_ == Guarantee::at_least_once && !keeps_session) {
      guarantee_ = Guarantee::unfenced;
      note("long hang without transactions");
    }
    if (roll < 70) {
      note(roll < 55 ? "crash" : "stop", name);
      roll < 55 ? servers_.crash(victim, dice_.percent(30)) : servers_.stop(victim);
      lasts(victim, dice_.skewed(0, 4 * kTombstoneMs), [this, victim] { start(victim); });
    } else if (roll < 90) {
      note(roll < 82 ? "pause" : "threads stall", name);
      process.pause(roll < 82);
      lasts(victim, hang_ms, [this, &process] {
        process.resume();
        check_reads();
      });
    } else {
      note("isolation", name);
      site_.network.block(process.host(), broker_.host());
      site_.network.block(broker_.host(), process.host());
      lasts(victim, hang_ms, [this, &process] {
        check_reads();
        site_.network.unblock(process.host(), broker_.host());
        site_.network.unblock(broker_.host(), process.host());
      });
    }
  }

  /// A pull query sees at least the records that were once processed and committed, or is refused.
  void check_reads() {
    if (program_.store.empty() || doomed_ || guarantee_ == Guarantee::unfenced) return;
    const streams::StoreLocation store = *program_.topology->find_store(program_.store);
    for (const Row& row : program_.compute(truth_.settled)) {
      const streams::TaskId task{store.sub_topology,
                                 client::partition_of_key(as_bytes(row.key), partitions_)};
      for (size_t machine = 0; machine < servers_.size(); ++machine) {
        const Server* server = servers_.running(machine);
        if (server == nullptr || server->application == nullptr) continue;
        Bag found;
        const Status read = server->application->read(task, -1, [&](streams::TaskState& state) {
          if (const auto value = state.key_value(store.store).get(as_bytes(row.key)))
            found = bag_of(as_text(value->value));
        });
        ++outcome_.counts[read.ok() ? "reads answered" : "reads refused"];
        if (read.ok() &&
            !std::ranges::all_of(row.value, [&](const auto& n) { return found.contains(n.first); }))
          outcome_.failure = fmt::format("s{} answers {} = [{}] from old state, after [{}] was committed",
                                         machine, row.key, text_of(found), text_of(row.value));
      }
    }
  }

  // --- the driver's tools ---

  static Error failure(std::string what) { return Error(ErrorCode::invalid_argument, std::move(what)); }

  /// Repeats `step` with new connections until it works.
  Status insist(const std::function<Status(blocking::Session&)>& step) {
    const int64_t until_ms = now_ms() + kPatienceMs;
    while (true) {
      Status outcome = step(*session_->sibling());
      if (outcome.ok() || now_ms() > until_ms) return outcome;
      site_.sleep(300);
    }
  }

  Status create(const std::string& topic, std::map<std::string, std::string> configs = {}) {
    return insist([&](blocking::Session& session) {
      const Status created = client::create_topic(session, {topic, partitions_, 1, configs});
      return created.code() == ErrorCode::topic_already_exists ? Status() : created;
    });
  }

  Status produce(const Inputs& rows) {
    std::vector<client::ProducerRecord> records;
    for (const auto& [topic, of_topic] : rows) {
      for (const Row& row : of_topic) {
        say(fmt::format("  {}: {} = [{}] at {}", topic, row.key, text_of(row.value),
                        row.time_ms - first_time_ms_));
        records.push_back({topic, std::nullopt, to_bytes(row.key), std::nullopt, {}, row.time_ms});
        if (!row.value.empty()) records.back().value = to_bytes(text_of(row.value));
        truth_.inputs[topic].push_back(row);
      }
    }
    for (;; site_.sleep(300)) {
      const blocking::Deliveries sent = blocking::Producer(*session_, {.idempotent = true}).send(records);
      if (sent[0].code() == ErrorCode::closed) continue;  // the new producer has never reached the broker
      for (const auto& delivery : sent) TRY(delivery);
      return {};
    }
  }

  Inputs draw_rows() {
    Inputs rows;
    for (int64_t left = dice_.between(1, 12); left > 0; --left) {
      const size_t at = dice_.index(program_.streams.size() + program_.tables.size());
      const bool table = at >= program_.streams.size();
      rows[table ? program_.tables[at - program_.streams.size()] : program_.streams[at]].push_back(
          {key_name(static_cast<int>(dice_.index(kKeys))),
           table && dice_.percent(30) ? Bag() : Bag{{++last_number_, 1}},
           round_time_ms_ + dice_.between(0, kRoundSpanMs)});
    }
    return rows;
  }

  client::Partitions partitions_of(const std::string& topic) const {
    client::Partitions out;
    for (int32_t p = 0; p < partitions_; ++p) out.push_back({topic, p});
    return out;
  }

  Result<bool> all_committed(blocking::Session& session) const {
    const streams::Topology& topology = *program_.topology;
    client::Partitions read;
    for (const streams::SubTopology& sub : topology.sub_topologies) {
      for (const size_t topic : sub.inputs)
        std::ranges::copy(partitions_of(topology.topics[topic].name), std::back_inserter(read));
    }
    // The ends are read last: a commit follows the records that it has caused.
    TRY_ASSIGN(client::GroupOffsets committed, client::committed_of(session, topology.application_id));
    TRY_ASSIGN(const Offsets ends, streams::end_offsets(session, read, false));
    return std::ranges::all_of(ends, [&](const auto& end) {
      const client::CommittedOffset& at = committed[end.first];
      return at.offset == end.second && !at.metadata.starts_with(streams::kBeyondEndMark);
    });
  }

  /// The last error of a server whose query is in the state `error`, or nothing.
  std::string last_error() const {
    for (size_t machine = 0; machine < servers_.size(); ++machine) {
      const Server* server = servers_.running(machine);
      if (server == nullptr || server->application == nullptr) continue;
      const streams::ApplicationStatus status = server->application->status();
      if (status.state == streams::ApplicationState::error) return status.failures.back().error.message;
    }
    return {};
  }

  /// Waits until the query has processed and committed everything, or, after a fatal accident, has said what to do.
  Status settle() {
    std::unique_ptr<blocking::Session> session = session_->sibling();
    for (const int64_t until_ms = now_ms() + kPatienceMs; !failed_for_good_; site_.sleep(500)) {
      const Result<bool> done = all_committed(*session);
      if (done.ok() && *done) {
        truth_.settled = truth_.inputs;
        say("settled");
        break;
      }
      failed_for_good_ = doomed_ && last_error().contains("create it again");
      if (now_ms() > until_ms) return failure("the query does not catch up. " + last_error());
    }
    check_reads();
    return {};
  }

  /// Waits until no short fault is pending or lasts, and the query has settled.
  Status calm() {
    fault_after_events_ = 0;
    while (!troubled_.empty()) site_.sleep(200);
    return settle();
  }

  void stop_servers(bool crash) {
    for (size_t machine = 0; machine < servers_.size(); ++machine)
      crash ? servers_.crash(machine, false) : servers_.stop(machine);
    for (size_t machine = 0; machine < servers_.size(); ++machine) {
      while (servers_.has_process(machine)) site_.sleep(100);
    }
  }

  void start_servers() {
    for (size_t machine = 0; machine < servers_.size(); ++machine) {
      if (!servers_.has_process(machine)) start(machine);
    }
  }

  // --- accidents ---

  Status cause_accident() {
    fault_after_events_ = 0;
    while (!troubled_.empty()) site_.sleep(200);
    const uint64_t roll = dice_.below(100);
    if (roll < 25) return program_.tables.empty() ? hang() : stay_away();
    if (roll < 50) return restore_broker();
    if (roll < 60) return delete_unread();
    if (roll < 68) return admit_stranger();
    if (roll < 75) return commit_beyond_end();
    return create_again();
  }

  /// A server stands still while the others take over its tasks, and is read as soon as it continues.
  Status hang() {
    if (servers_.size() < 2 || guarantee_ != Guarantee::exactly_once) return {};
    const size_t victim = dice_.index(servers_.size());
    Process& process = *servers_.running(victim)->process;
    note("long pause", fmt::format("s{}", victim));
    process.pause(true);
    TRY(produce(draw_rows()));
    TRY(settle());
    process.resume();
    for (int reads = 0; reads < 3; ++reads, site_.sleep(1)) check_reads();
    return {};
  }

  /// A server is away until rows that it has were deleted, and compaction has removed their tombstones.
  Status stay_away() {
    if (servers_.size() < 2) return {};
    TRY(settle());
    note("long absence", "s0");
    servers_.stop(0);
    const std::string& table = program_.tables[0];
    TRY(produce({{table, {{key_name(0), {}, round_time_ms_}, {key_name(1), {}, round_time_ms_}}}}));
    for (int64_t waited_ms = 0; waited_ms < 2 * kTombstoneMs; waited_ms += 1'500, site_.sleep(1'500))
      TRY(produce({{table, {{key_name(2), {{++last_number_, 1}}, round_time_ms_}}}}));
    stop_servers(false);
    start(0);
    TRY(produce(draw_rows()));
    TRY(settle());
    start_servers();
    return {};
  }

  Status restore_broker() {
    note("broker copied");
    broker_.kill();
    const std::shared_ptr<Inode> copy = broker_.disk().copy(0);
    const Truth then = truth_;
    broker_.start();
    TRY(produce(draw_rows()));
    TRY(settle());
    stop_servers(dice_.percent(30));
    note("broker restored");
    broker_.kill();
    broker_.disk().restore(0, *copy);
    truth_ = then;
    broker_.start();
    // One server makes the changelogs grow again before the others see them.
    start(dice_.index(servers_.size()));
    for (int64_t chunks = dice_.between(0, 3); chunks > 0; --chunks) TRY(produce(draw_rows()));
    TRY(settle());
    start_servers();
    return {};
  }

  /// As retention does while no server runs.
  Status delete_unread() {
    TRY(settle());
    stop_servers(false);
    const Inputs before = truth_.inputs;
    const Inputs rows = draw_rows();
    TRY(produce(rows));
    truth_.inputs = before;
    note("inputs deleted unread");
    wire::DeleteRecordsRequest request;
    request.timeout_ms = 10'000;
    for (const auto& [topic, of_topic] : rows) {
      for (const Row& row : of_topic)
        truth_.skipped.insert({topic, client::partition_of_key(as_bytes(row.key), partitions_)});
      request.topics.emplace_back().name = topic;
      for (int32_t p = 0; p < partitions_; ++p) {
        auto& partition = request.topics.back().partitions.emplace_back();
        partition.partition_index = p;
        partition.offset = client::kLatest;
      }
    }
    TRY(insist([&](blocking::Session& session) -> Status {
      TRY_ASSIGN(const auto response, session.call(client::Target::any(), request));
      return response.topics[0].partitions[0].error_code == 0 ? Status() : failure("no records were deleted");
    }));
    start_servers();
    return settle();
  }

  /// A server with the same query id and other statements.
  Status admit_stranger() {
    TRY(produce(draw_rows()));  // so that a server has been in the group since the last fault
    TRY(settle());
    site_.sleep(2 * kSessionMs);
    note("server with other statements");
    Server& stranger =
        servers_.start_stranger(draw_program(Dice(site_.seed, "program"), [] {}, {{-1, 1}}).topology);
    site_.sleep(2 * kSessionMs);
    TRY(produce(draw_rows()));
    TRY(settle());
    Servers::stop(stranger);
    while (!stranger.process->ended()) site_.sleep(100);
    return {};
  }

  /// As after a broker has lost the end of an input.
  Status commit_beyond_end() {
    TRY(settle());
    stop_servers(false);
    const client::TopicPartition where{program_.streams.empty() ? program_.tables[0] : program_.streams[0],
                                       0};
    note("offset beyond the end");
    doomed_ = true;
    TRY(insist([&](blocking::Session& session) -> Status {
      TRY_ASSIGN(Offsets beyond, streams::end_offsets(session, {where}, false));
      ++beyond[where];
      return blocking::Consumer(session, {}).commit(program_.topology->application_id, beyond);
    }));
    start_servers();
    return settle();
  }

  Status create_again() {
    std::vector<streams::Topic> topics = program_.topology->topics;
    std::erase_if(topics,
                  [](const auto& topic) { return topic.name == kResultTopic || topic.name == kLookupTopic; });
    const streams::Topic& topic = topics[dice_.index(topics.size())];
    TRY(produce(draw_rows()));
    // Nothing can show that an input had unread records.
    if (topic.role == TopicRole::external || truth_.settled == no_inputs()) TRY(settle());
    site_.sleep(dice_.skewed(0, 100));
    if (dice_.percent(50)) stop_servers(dice_.percent(50));
    note(std::array{"input", "repartition topic", "changelog"}[static_cast<size_t>(topic.role)] +
             std::string(" created again"),
         topic.name);
    doomed_ = true;
    TRY(insist([&](blocking::Session& session) { return client::delete_topic(session, topic.name); }));
    site_.sleep(dice_.skewed(0, 3'000));
    TRY(create(topic.name, topic.configs));
    start_servers();
    return {};
  }

  // --- the story ---

  Inputs no_inputs() const {
    Inputs inputs;
    for (const streams::Topic& topic : program_.topology->topics) {
      if (topic.role == TopicRole::external && topic.name != kResultTopic) inputs[topic.name];
    }
    return inputs;
  }

  Status prepare() {
    truth_.inputs = truth_.settled = no_inputs();
    for (const auto& [topic, rows] : truth_.inputs) TRY(create(topic));
    const bool limited = program_.oddity == Program::Oddity::large_result;
    TRY(create(kResultTopic, {{"max.message.bytes", std::to_string(limited ? kResultBytesMax : 1 << 20)}}));
    if (!truth_.inputs.contains(kLookupTopic)) return {};
    Rows rows;
    for (int key = 1; key < kKeys; ++key)
      rows.push_back({key_name(key), {{++last_number_, 1}}, first_time_ms_ - 1});
    return produce({{kLookupTopic, rows}});
  }

  Status play_round() {
    for (int64_t chunks = dice_.between(1, 3); chunks > 0 && !failed_for_good_; --chunks) {
      if (dice_.percent(70))
        fault_after_events_ = strikes_at_writes_ ? dice_.between(1, 12) : dice_.skewed(1, 1'500);
      TRY(produce(draw_rows()));
      site_.sleep(dice_.skewed(0, 2'000));
    }
    if (!doomed_ && dice_.percent(15)) TRY(cause_accident());
    round_time_ms_ += kRoundMs;
    // Records of different partitions meet in any order in a repartition topic. They must not become late.
    const bool repartitions =
        std::ranges::count(program_.topology->topics, TopicRole::repartition, &streams::Topic::role);
    return (program_.windowed && repartitions) || dice_.percent(30) ? settle() : Status();
  }

  Status close_windows() {
    for (int round = 0; round < 2 && program_.windowed && !failed_for_good_;
         ++round, round_time_ms_ += kRoundMs) {
      Inputs rows;
      for (const std::string& topic : program_.streams) {
        for (int key = 0; key < kKeys; ++key)
          rows[topic].push_back({key_name(key), {{kFirstCloser + key, 1}}, round_time_ms_});
      }
      TRY(produce(rows));
      TRY(settle());
    }
    return {};
  }

  /// Those of a failed query up to its open transaction.
  Status read_results(blocking::Session& session, Rows& results) const {
    results.clear();
    TRY_ASSIGN(const Offsets ends,
               streams::end_offsets(session, partitions_of(kResultTopic), failed_for_good_));
    for (const auto& [where, end] : ends) {
      blocking::Consumer consumer(session, {.read_committed = true});
      consumer.assign({{where, 0}});
      while (consumer.positions()[where] < end) {
        TRY_ASSIGN(const auto batches, consumer.poll(1'000));
        for (const client::ConsumedRecord& r : client::copy_records(batches))
          results.push_back(
              {std::string(as_text(*r.key)), r.value ? bag_of(as_text(*r.value)) : Bag(), r.timestamp_ms});
      }
    }
    return {};
  }

  Status tell_story() {
    TRY(prepare());
    start_servers();
    for (int64_t rounds = dice_.between(2, 5); rounds > 0 && !failed_for_good_; --rounds) TRY(play_round());
    TRY(calm());
    if (failed_for_good_) {  // new records must not end the error, unless the results are right
      TRY(produce(draw_rows()));
      round_time_ms_ += kRoundMs;  // the judge ignores the windows of the closers
      site_.sleep(kHangMsMax);
      failed_for_good_ = false;
      TRY(settle());
    }
    TRY(close_windows());
    Rows results;
    TRY(insist([&](blocking::Session& session) { return read_results(session, results); }));
    for (const Row& row : results)
      say(fmt::format("  result: {} = [{}]", row.key.substr(0, 2), text_of(row.value)));
    outcome_.counts["results"] = results.size();
    if (failed_for_good_) note("query failed and said why", last_error());
    const std::string wrong = (failed_for_good_ ? judge_partial_results : judge_results)(
        program_, truth_.inputs, results, guarantee_);
    if (!wrong.empty()) return failure(wrong);
    for (const client::TopicPartition& where : truth_.skipped) {
      if (!reported_.contains(where))
        return failure(
            fmt::format("records of {} were deleted unread, without a report", client::to_string(where)));
    }
    return {};
  }

  const std::function<void(const std::string&)> narrate_;
  const io::Endpoint bootstrap_{SimNode::host_name(BrokerId(1)), SimNode::kClientPort};
  StreamsSimOutcome outcome_;
  Site site_;
  Dice dice_;
  Program program_;
  const bool strikes_at_writes_ = Dice(site_.seed, "aim").percent(40);
  const int32_t partitions_ = static_cast<int32_t>(dice_.between(1, 3));
  // Events of last month are past the retention that Kafka Streams gives a changelog.
  const int64_t first_time_ms_ = NodeClock::kEpochWallMs - (dice_.percent(50) ? int64_t{30} * 86'400'000 : 0);
  int64_t round_time_ms_ = first_time_ms_;
  int last_number_ = 0;
  Guarantee guarantee_ = Guarantee::exactly_once;
  bool long_hangs_ = false;  // also beyond the session timeout
  SimNode broker_;
  Servers servers_;
  const std::shared_ptr<Process> driver_;
  blocking::Session* session_ = nullptr;
  Truth truth_;
  std::set<client::TopicPartition> reported_;
  std::set<size_t> troubled_;  // see lasts()
  int64_t fault_after_events_ = 0;
  uint64_t broker_bytes_ = 0;  // on its disk, after the last event
  bool doomed_ = false;        // after an accident from which the query need not recover
  bool failed_for_good_ = false;
  bool over_ = false;
};

}  // namespace

StreamsSimOutcome run_streams_sim(uint64_t seed, const std::function<void(const std::string&)>& narrate) {
  return Run(seed, narrate).run();
}

std::string query_of(uint64_t seed) {
  return draw_program(Dice(seed, "program"), nullptr).description;
}

}  // namespace millrace::sim
