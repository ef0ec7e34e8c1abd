// Simulates a mirror between two clusters under faults. A run ends with an accident in the source, or with a
// promotion or a failover and sometimes the way back.
//
// usage: millrace-mirror-sim [--seeds A..B] [--listed FILE] [--jobs N] [--first] [--verbose]      as millrace-sim
#include <fmt/format.h>

#include "../seed_program.h"
#include "client/admin/groups/group_description.h"
#include "client/admin/mirrors/mirrors.h"
#include "client/admin/topics/configs.h"
#include "client/admin/topics/records.h"
#include "client/admin/topics/topics.h"
#include "record/batch_iterator.h"
#include "record/control_batch.h"
#include "record/opened_batch.h"
#include "sim/world/replica_files.h"
#include "wire/messages/alter_partition_reassignments.h"
#include "writer.h"

namespace millrace::sim {
namespace {

using meta::MirrorPhase;
using Cluster = TwoClusters::Cluster;

/// What one replica has on its disk, from an offset on.
struct LogContent {
  LogContent(SimNode& node, const std::string& topic, int32_t number, int64_t from = 0) {
    const broker::PartitionRef replica = *node.view().partition(node.view().image->topic(topic)->id, number);
    offsets = replica->usage().offsets;
    const Bytes bytes = replica_bytes(
        node.disk(), io::join_path(replica->directory(), replica->name().text()), from, INT64_MAX);
    record::BatchIterator all(bytes);
    for (auto batch = all.next(); batch && *batch; batch = all.next()) add(**batch);
  }

  void add(const record::BatchView& batch) {
    if (batch.record_count() == 0) return;
    const bool is_own = batch.leader_epoch().v >= meta::Cut::kEpochGap;
    expect(is_own || own.empty(), "order: a record of the source follows one of the target");
    (is_own ? own : copied).emplace_back(as_text(batch.bytes()));
    if (!is_own) copied_end = batch.next_offset().v;
    if (const auto marker = record::read_marker(batch)) {
      for (const int64_t offset : std::exchange(open[marker->producer_id], {})) {
        if (!marker->commit) records.erase(offset);
      }
    }
    if (batch.is_control()) return;
    record::Codecs codecs;
    const record::OpenedBatch opened = record::OpenedBatch::open(batch, codecs, SIZE_MAX).value();
    record::RecordReader reader = opened.reader();
    for (record::Record r; reader.next(r).value();) {
      records[opened.offset_of(r).v] = {std::string(as_text(*r.key)),
                                        std::string(as_text(r.value.value_or(ByteView())))};
      if (batch.is_transactional()) open[batch.producer_id()].push_back(opened.offset_of(r).v);
    }
  }

  std::map<std::string, std::string> latest_values() const {
    std::map<std::string, std::string> latest;
    for (const auto& [offset, record] : records) latest[record.first] = record.second;
    std::erase_if(latest, [](const auto& entry) { return entry.second.empty(); });
    return latest;
  }

  partition::Offsets offsets;
  std::vector<std::string> copied, own;  // the batches in the epochs of the source, and of the target
  int64_t copied_end = 0;
  std::map<int64_t, std::pair<std::string, std::string>> records;  // keys and values that were not aborted
  std::map<ProducerId, std::vector<int64_t>> open;
};

class MirrorRun {
 public:
  MirrorRun(uint64_t seed, bool verbose) : dice_(seed, "scenario"), world_(seed, verbose) {}

  void run() {
    world_.end_faults();
    if (dice_.percent(25)) return dice_.percent(15) ? elect_outdated_replica() : accident();
    create({"plain", 2});
    create({"keyed", 1, -1, {{"cleanup.policy", "compact"}, {"min.cleanable.dirty.ratio", "0.01"}}});
    for (const Writer::Kind kind : {Writer::Kind::idempotent, Writer::Kind::transactional})
      writers_.emplace_back(source_, kind, Dice(dice_.next()));
    world_.pass(dice_.skewed(0, 10'000));
    if (dice_.percent(50))
      start_ = dice_.between(
          0, insist([&] { return client::log_offset(source_, {"plain", 0}, client::kLatest); }).value());
    (void)insist([&] { return client::delete_records(source_, {"plain", 0}, start_); });
    begin_mirror({"plain", "keyed"});
    early_.emplace(target_, Writer::Kind::only_plain, Dice(dice_.next()));
    world_.begin_faults();
    world_.pass(dice_.between(1'000, 15'000));
    dice_.percent(50) ? promote() : fail_over();
    if (dice_.percent(40)) go_back();
  }

 private:
  template <class Attempt>
  std::invoke_result_t<Attempt> insist(const Attempt& attempt) {
    std::invoke_result_t<Attempt> result = ErrorCode::timed_out;
    world_.await("a request to succeed", [&] {
      result = attempt();
      if (!result) world_.say(fmt::format("{}: {}", error_name(result.code()), result.error().message));
      return result.ok();
    });
    return result;
  }

  void create(const client::NewTopic& topic) {
    (void)insist([&] { return client::create_topic(source_, topic); });
  }

  wire::MirrorResponse ask(MirrorAction action) {
    wire::MirrorRequest request;
    request.name = "m";
    request.source = mirroring_ == &target_ ? "n1,n2,n3" : "n4,n5,n6";
    if (action != MirrorAction::status) world_.say(fmt::format("mirror action {}", static_cast<int>(action)));
    // A resync that has timed out may have taken effect, and its repetition is then rejected. The caller awaits the effect.
    bool may_be_done = false;
    const auto attempt = [&]() -> Result<wire::MirrorResponse> {
      Result<wire::MirrorResponse> response = client::ask_mirror(*mirroring_, action, request);
      if (may_be_done && !response && response.error().message == "None of these topics is stopped.")
        return wire::MirrorResponse();
      may_be_done =
          may_be_done || (action == MirrorAction::resync && response.code() == ErrorCode::request_timed_out);
      return response;
    };
    return insist(attempt).value();
  }

  void await_topic(const std::string& name, std::string_view what,
                   const std::function<bool(const wire::MirrorResponse::TopicStatus&)>& holds) {
    world_.await(fmt::format("{} to be {}", name, what), [&] {
      const auto mirror = ask(MirrorAction::status).mirrors.at(0);
      const auto topic = std::ranges::find(mirror.topics, name, &wire::MirrorResponse::TopicStatus::name);
      if (topic == mirror.topics.end()) return false;
      world_.say(fmt::format("{} is in phase {}. {} {} {}", name, topic->phase, topic->problem,
                             mirror.problem, fmt::join(mirror.notes, "; ")));
      return holds(*topic);
    });
  }

  void await_phase(const std::string& name, MirrorPhase phase, std::string_view reason = "") {
    await_topic(name, fmt::format("{} {}", name_of(phase), reason), [&](const auto& topic) {
      return topic.phase == static_cast<int8_t>(phase) && topic.problem.contains(reason);
    });
  }

  void begin_mirror(const std::vector<std::string>& topics) {
    ask(MirrorAction::create);
    for (const std::string& topic : topics) await_phase(topic, MirrorPhase::following);
  }

  void stop(Writer& writer) {
    writer.is_stopping = true;
    world_.await("a writer to stop", [&] { return writer.has_stopped; });
  }

  int64_t group_offset(Cluster& cluster, int32_t partition) {
    return insist([&] { return client::committed_of(cluster, "g"); }).value()[{"plain", partition}].offset;
  }

  // --- promotions and failovers ---

  void promote() {
    // Faults could keep the writers quiet for so long that the promotion ends before they do.
    const bool while_writing = dice_.percent(30);
    if (while_writing) {
      world_.end_faults();
      const size_t before = writers_.front().acknowledged.size();
      world_.await("the writer to continue",
                   [&] { return writers_.front().acknowledged.size() > before + 10; });
      ask(MirrorAction::promote);
      world_.pass(dice_.between(0, 8'000));
    }
    stop(writers_.back());
    stop(writers_.front());
    if (!while_writing) ask(MirrorAction::promote);
    world_.begin_faults();
    finish(MirrorPhase::promoted);
  }

  void fail_over() {
    world_.separate(dice_.percent(70));
    world_.pass(dice_.skewed(0, 3'000));
    ask(MirrorAction::failover);
    for (Writer& writer : writers_) stop(writer);
    finish(MirrorPhase::failed_over);
  }

  void finish(MirrorPhase phase) {
    world_.pass(dice_.between(0, 12'000));
    world_.end_faults();
    for (const char* topic : {"plain", "keyed"}) await_phase(topic, phase);
    world_.await("a write to the target", [&] { return !early_->acknowledged.empty(); });
    stop(*early_);
    world_.pass(2'000);
    world_.end_faults();
    for (const auto& node : target_.nodes) {
      for (const int32_t partition : {0, 1}) judge_plain(*node, partition, phase == MirrorPhase::promoted);
      const LogContent copy(*node, "keyed", 0);
      const LogContent model(*(phase == MirrorPhase::promoted ? source_ : target_).nodes[0], "keyed", 0);
      expect(copy.latest_values() == model.latest_values(), "values: the compacted topic differs");
    }
  }

  void judge_plain(SimNode& node, int32_t partition, bool is_promoted) {
    const int64_t from = partition == 0 ? start_ : 0;
    LogContent original(*source_.nodes[0], "plain", partition, from), copy(node, "plain", partition, from);
    const std::string where = fmt::format(" in plain-{} on node {}", partition, node.id().v);
    if (!is_promoted) original.copied.resize(copy.copied.size());
    expect(copy.copied == original.copied, "prefix: the copy differs from its source" + where);
    expect(copy.own == LogContent(*target_.nodes[0], "plain", partition, from).own,
           "replicas: they differ" + where);
    expect(copy.offsets.last_stable == copy.offsets.log_end, "transactions: one is still open" + where);
    LogContent whole(node, "plain", partition);
    for (const auto& [place, value] : early_->acknowledged)
      expect(place.first != partition || whole.records[place.second].second == value,
             "lost: an acknowledged write" + where);
    const int64_t offset = group_offset(target_, partition);
    expect(
        is_promoted ? offset == group_offset(source_, partition) : offset <= std::max(copy.copied_end, from),
        "groups: a wrong offset" + where);
  }

  // --- the way back ---

  /// Returns whether the old cluster has records of this topic that the new one lacks.
  bool await_comparison(const std::string& name) {
    bool is_stopped = false;
    await_topic(name, "compared", [&](const auto& topic) {
      is_stopped = topic.phase == static_cast<int8_t>(MirrorPhase::stopped);
      return is_stopped ||
             std::ranges::all_of(topic.partitions, [](const auto& p) { return p.source_end >= 0; });
    });
    expect(!is_stopped || newest_image(source_.nodes)->mirrored(name)->awaits_comparison(),
           "reverse: a topic was taken for a copy, and has got the settings of its source");
    return is_stopped;
  }

  void go_back() {
    const auto logs_of = [this](Cluster& cluster, size_t node) {
      const LogContent first(*cluster.nodes[node], "plain", 0, start_),
          second(*cluster.nodes[node], "plain", 1);
      return std::pair(std::array{first.copied, second.copied}, std::array{first.own, second.own});
    };
    world_.separate(false);
    mirroring_ = &source_;
    Writer& moved = writers_.emplace_back(target_, Writer::Kind::transactional, Dice(dice_.next()));
    const auto before = logs_of(source_, 0).first;
    ask(MirrorAction::reverse);
    world_.begin_faults();
    world_.pass(dice_.between(0, 8'000));
    world_.end_faults();
    const bool plain_has_stopped = await_comparison("plain");
    const auto kept = logs_of(source_, 0).first;
    for (const size_t partition : {0U, 1U})
      expect(std::ranges::mismatch(before[partition], kept[partition]).in1 == before[partition].end(),
             "reverse: the old cluster has lost records");
    expect(plain_has_stopped == (kept != logs_of(target_, 0).first),
           "reverse: a topic stops exactly if the logs differ");
    if (await_comparison("keyed") || plain_has_stopped) ask(MirrorAction::resync);
    for (const char* topic : {"plain", "keyed"}) await_phase(topic, MirrorPhase::following);
    stop(moved);
    ask(MirrorAction::promote);
    for (const char* topic : {"plain", "keyed"}) await_phase(topic, MirrorPhase::promoted);
    world_.end_faults();
    for (size_t node = 0; node < source_.nodes.size(); ++node) {
      expect(logs_of(source_, node) == logs_of(target_, 0), "reverse: the logs differ after the way back");
      expect(LogContent(*source_.nodes[node], "keyed", 0).latest_values() ==
                 LogContent(*target_.nodes[0], "keyed", 0).latest_values(),
             "reverse: the compacted topic differs");
    }
    for (const int32_t partition : {0, 1})
      expect(group_offset(target_, partition) < 0 ||
                 group_offset(source_, partition) == group_offset(target_, partition),
             "reverse: a group has a wrong offset");
  }

  // --- accidents in the source, with the topic "odd" ---

  void write(int count, const std::string& key, size_t value_bytes = 500) {
    const auto own = source_.new_client();
    client::Producer producer(*own, {.idempotent = true, .request_timeout_ms = 3'000});
    for (int i = 0; i < count; ++i) {
      client::ProducerRecord record{"odd", 0, to_bytes(key), {}, {}};
      if (value_bytes > 0) record.value = Bytes(value_bytes, static_cast<uint8_t>(dice_.next()));
      (void)insist(
          [&] { return source_.wait<client::Delivery>([&](auto done) { producer.send(record, done); }); });
    }
  }

  void await_copy() {
    const int64_t end =
        insist([&] { return client::log_offset(source_, {"odd", 0}, client::kLatest); }).value();
    await_topic("odd", "copied", [&](const auto& topic) {
      return topic.phase == 0 && topic.partitions[0].end == end && topic.partitions[0].is_settled;
    });
  }

  void compact(const char* tombstone_ms) {
    const client::ConfigChanges changes{{"cleanup.policy", "compact"},
                                        {"min.cleanable.dirty.ratio", "0.01"},
                                        {"delete.retention.ms", tombstone_ms}};
    (void)insist([&] { return client::change_configs(source_, {.topic = "odd"}, changes); });
    world_.pass(100);
  }

  // A replica of the target misses a tombstone, and is elected when both clusters have removed it.
  void elect_outdated_replica() {
    create({"odd", 1});
    compact("3000");
    begin_mirror({"odd"});
    const client::ConfigChanges unclean{{"min.insync.replicas", "1"},
                                        {"unclean.leader.election.enable", "true"}};
    (void)insist([&] { return client::change_configs(target_, {.topic = "odd"}, unclean); });
    wire::AlterPartitionReassignmentsRequest two_replicas;
    two_replicas.topics = {{"odd", {{0, std::vector{5, 6}}}}};
    (void)insist([&] { return target_.call(client::Target::any(), two_replicas); });
    write(1, "first");
    await_copy();
    target_.nodes[2]->kill();
    await_copy();
    write(1, "first", 0);
    for (int round = 0; round < 8; ++round) {
      write(20, "other");
      world_.pass(2'000);
    }
    compact("86400000");
    world_.pass(6'000);
    target_.nodes[1]->kill();
    target_.nodes[2]->start();
    await_phase("odd", MirrorPhase::stopped, "delete.retention.ms");
  }

  void accident() {
    enum Kind : uint8_t { recreated, overtaken, unclean, compacted };
    constexpr std::string_view kReasons[] = {"deleted and recreated", "before they were copied",
                                             "has lost records", "delete.retention.ms"};
    const auto kind = static_cast<Kind>(dice_.index(std::size(kReasons)));
    client::NewTopic odd{"odd",
                         -1,
                         -1,
                         {{"min.insync.replicas", "1"}, {"unclean.leader.election.enable", "true"}},
                         {{0, {1, 2}}}};
    create(odd);
    const bool compacts_later = kind == compacted && dice_.percent(30);
    if (kind == compacted && !compacts_later) compact("3000");
    begin_mirror({"odd"});
    write(1, "first");
    if (kind == unclean) source_.nodes[1]->kill();
    write(1, "second");
    await_copy();
    const auto before = LogContent(*target_.nodes[0], "odd", 0).copied;

    // A fetch that is under way would still bring the next records.
    ask(MirrorAction::pause);
    world_.pass(1'000);
    if (kind == recreated) {
      (void)insist([&] { return client::delete_topic(source_, "odd"); });
      create(odd);
    } else if (kind == unclean) {
      source_.nodes[0]->kill();
      source_.nodes[1]->start();
    }
    if (compacts_later) compact("3000");
    write(1, "first", 0);
    for (int64_t rounds = kind == compacted ? 4 : dice_.between(0, 1); rounds > 0; --rounds) {
      write(20, "other");
      world_.pass(4'000);
    }
    if (kind == compacted && !compacts_later && dice_.percent(50)) compact("86400000");
    if (kind == overtaken) (void)insist([&] { return client::delete_records(source_, {"odd", 0}, 3); });
    if (kind == unclean) source_.nodes[0]->start();
    world_.end_faults();
    ask(MirrorAction::resume);
    if (kind != unclean) world_.begin_faults();
    world_.pass(dice_.between(0, 5'000));
    world_.end_faults();
    for (int64_t retries = dice_.between(0, 2); retries > 0; --retries) {
      await_phase("odd", MirrorPhase::stopped, kReasons[kind]);
      ask(MirrorAction::resume);
    }
    await_phase("odd", MirrorPhase::stopped, kReasons[kind]);
    expect(compacts_later || LogContent(*target_.nodes[0], "odd", 0).copied == before,
           "accident: the stopped copy has changed");

    ask(MirrorAction::resync);
    await_copy();
    const LogContent copy(*target_.nodes[0], "odd", 0);
    expect(copy.latest_values() ==
               LogContent(*source_.nodes[1], "odd", 0, kind == overtaken ? 3 : 0).latest_values(),
           "accident: the new copy differs");
  }

  Dice dice_;
  TwoClusters world_;
  Cluster& source_ = world_.source;
  Cluster& target_ = world_.target;
  Cluster* mirroring_ = &target_;  // gets the commands
  std::deque<Writer> writers_;
  std::optional<Writer> early_;  // writes to the target all the time
  int64_t start_ = 0;            // of plain-0 in the source
};

}  // namespace
}  // namespace millrace::sim

int main(int argc, char** argv) {
  return millrace::sim::run_scenarios(argc, argv, "mirror", [](uint64_t seed, bool verbose) {
    millrace::sim::MirrorRun(seed, verbose).run();
  });
}
