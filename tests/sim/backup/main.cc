// Simulates what a user expects of the object store. The rules know only what the application was told.
//
//   even seeds: an application purges, compacts and alters topics while a point is cut. A restored cluster equals the original at the cut.
//   odd seeds: a copy of the disks runs on the same store, beside the original or while that is stopped. Every object that either
//              can reach exists, and each has the records of its own application.
//
// usage: millrace-backup-sim [--seeds A..B] [--listed FILE] [--jobs N] [--first] [--verbose]      as millrace-sim
#include "../seed_program.h"
#include "application.h"
#include "client/admin/store/backup.h"
#include "sim/cluster/tiered_records.h"

namespace millrace::sim {
namespace {

constexpr int32_t kPointWaitMs = 60'000;

class BackupRun {
 public:
  BackupRun(uint64_t seed, bool verbose)
      : dice_(seed, "scenario"), disk_dice_(seed, "disks"), world_(seed, verbose) {}

  void restore_one_moment() {
    const NodePlan plan = draw_plan(dice_.between(0, 1'000));
    Site& site = world_.add_site("original", plan, nodes_);
    Application application(world_, site, Dice(dice_.next()));
    application.create_topics(dice_.percent(40));
    for (int64_t left = dice_.between(0, 40); left > 0; --left) {
      act(application);
      if (dice_.percent(5)) make_point(site, application);
    }
    const bool has_faults = dice_.percent(30);
    world_.store.is_faulty = has_faults;
    std::vector<Content> states;
    std::optional<int64_t> time_ms;
    for (int attempts = 0; !time_ms; ++attempts) {
      require(attempts == 0 || has_faults, "liveness: no restore point is made, although nothing has failed");
      require(attempts < 10, "liveness: no restore point is made");
      time_ms = make_point_under_load(site, application, has_faults && attempts < 2, states);
      world_.store.is_faulty = false;
    }
    // The point must outlast later work, and a collection.
    for (int64_t left = dice_.between(0, 5); left > 0; --left) act(application);
    if (dice_.percent(20) || has_faults)
      world_.pass(4'000);  // a faulty store lists new objects up to 3 s late

    wire::BackupRequest request;
    request.cluster = site.image()->cluster_id();
    request.at_ms = *time_ms;
    site.kill();
    Site& restored = world_.add_site("restored", plan_for_one_node(plan), 1);
    (void)world_.insist("the restore", [&] {
      return client::ask_backup(restored, BackupAction::restore_cluster, request, 10'000);
    });
    require_one_of(read_content(world_, restored), states, "the restored cluster");
  }

  void run_two_copies() {
    const int64_t collect_ms = nodes_ == 1 ? dice_.between(3'000, 5'000) : 10'000;  // longer than a start
    const NodePlan plan = draw_plan(collect_ms);
    Site& original = world_.add_site("original", plan, nodes_);
    Application first(world_, original, Dice(dice_.next()));
    first.create_topics(dice_.percent(80));
    for (int64_t left = dice_.between(5, 25); left > 0; --left) act(first);
    make_point(original, first);
    world_.pass(dice_.between(0, 2 * collect_ms));

    const bool is_noticed = disk_dice_.percent(70);
    const bool is_stopped = is_noticed && disk_dice_.percent(40);
    if (is_stopped) original.stop_nodes();
    Site& copy = world_.add_site("copy", plan, nodes_, {&original, is_noticed});
    Application second(world_, copy, Dice(dice_.next()), first.content());
    if (is_stopped) {
      for (int round = 0; round < 4; ++round) {
        for (int64_t left = dice_.between(2, 6); left > 0; --left) act(second);
        make_point(copy, second);
        world_.pass(collect_ms);
      }
      original.start_nodes();
      require_objects(original);
    }
    const std::array<std::pair<Site*, Application*>, 2> both{{{&original, &first}, {&copy, &second}}};
    const uint64_t percent_on_copy = dice_.percent(30) ? 100 : 50;  // the original may be idle
    for (int round = 0; round < 3; ++round) {
      for (int64_t left = dice_.between(3, 12); left > 0; --left) {
        const auto [site, application] = both[dice_.percent(percent_on_copy) ? 1 : 0];
        act(*application);
        if (dice_.percent(20)) make_point(*site, *application);
        if (dice_.percent(3)) site->restart(dice_.index(site->nodes.size()));
      }
      world_.pass(collect_ms);
      for (const auto& [site, application] : both) require_objects(*site);
    }
    for (const auto& [site, application] : both) require_own_content(*site, *application);

    // The operator ends the copy, whose objects are then garbage.
    copy.kill();
    (void)world_.insist("the take-over",
                        [&] { return client::ask_backup(original, BackupAction::take_over, {}, 0); });
    make_point(original, first);
    world_.await("the copy's restore points to be deleted", [&] {
      return std::ranges::count_if(world_.store.objects(),
                                   [](const auto& object) { return object.first.ends_with(".point"); }) == 1;
    });
    world_.pass(1'000);
    require_objects(original);
    require(original.nodes[0]->broker().tiering_problem().empty(),
            "health: " + original.nodes[0]->broker().tiering_problem());
  }

 private:
  NodePlan draw_plan(int64_t collect_ms) {
    NodePlan plan;
    plan.segment_bytes = static_cast<int32_t>(dice_.between(2'048, 4'096));
    plan.write_path.options = {
        .journal = {.file_bytes = 1 << 18}, .tail_buffer = {.bytes = 0}, .appends = {}};
    plan.tier_sizes = {.block_bytes = 2'048,
                       .piece_bytes = 2'048 * (1 + dice_.index(4)),
                       .page_extents = 2 + dice_.index(8),
                       .cache_bytes = 1 << 20,
                       .cut_pause_ms = dice_.percent(50) ? dice_.between(5, 100) : 0};
    plan.settings = std::make_shared<const meta::ConfigValues>(
        meta::ConfigValues{{"default.replication.factor", std::to_string(nodes_)},
                           {"offsets.topic.num.partitions", "1"},
                           {"transaction.state.log.num.partitions", "1"},
                           {"broker.session.timeout.ms", "3000"},
                           {"broker.heartbeat.interval.ms", "500"},
                           {"log.cleaner.backoff.ms", "200"},
                           {"log.initial.task.delay.ms", "0"},
                           {"log.retention.check.interval.ms", "1000"},
                           {"log.local.retention.ms", "100"},
                           {"auto.create.topics.enable", "false"},
                           {"remote.log.storage.system.enable", "true"},
                           {"remote.log.manager.task.interval.ms", "250"},
                           {"remote.log.collect.ms", std::to_string(collect_ms)},
                           {"backup.interval.ms", "3600000"},
                           {"backup.retention.ms", "0"}});
    return plan;
  }

  static NodePlan plan_for_one_node(NodePlan plan) {
    meta::ConfigValues settings = *plan.settings;
    settings["default.replication.factor"] = "1";
    plan.settings = std::make_shared<const meta::ConfigValues>(std::move(settings));
    return plan;
  }

  void act(Application& application) {
    application.act();
    world_.pass(dice_.skewed(0, 300));
  }

  void make_point(Site& site, Application& application) {
    application.end_transaction(true);
    (void)world_.insist("a restore point",
                        [&] { return client::ask_backup(site, BackupAction::make_point, {}, kPointWaitMs); });
  }

  /// `states` become the contents that the cluster has had between the request and the point's time.
  std::optional<int64_t> make_point_under_load(Site& site, Application& application, bool kills,
                                               std::vector<Content>& states) {
    const auto answer = std::make_shared<std::optional<Result<wire::BackupResponse>>>();
    wire::BackupRequest request;
    request.action = static_cast<int8_t>(BackupAction::make_point);
    request.timeout_ms = kPointWaitMs;
    world_.say("a restore point is requested");
    site.on_loop([&] {
      const client::CallOptions options{
          .timeout_ms = 2 * kPointWaitMs, .request_timeout_ms = 2 * kPointWaitMs, .once = true};
      site.new_client().call(
          client::Target::broker(1), request, options, nullptr,
          [answer](Result<wire::BackupResponse> response) { answer->emplace(std::move(response)); });
    });
    states = {application.content()};
    std::vector<int64_t> begun_ms{0};
    for (int64_t left = dice_.between(5, 40); left > 0 && !*answer; --left) {
      begun_ms.push_back(site.wall_ms());
      act(application);
      states.push_back(application.content());
      if (kills && dice_.percent(3)) site.restart(dice_.index(site.nodes.size()));
    }
    begun_ms.push_back(site.wall_ms());
    application.end_transaction(true);
    states.push_back(application.content());
    world_.await("the answer", [&] { return answer->has_value(); });
    const Result<wire::BackupResponse>& response = **answer;
    if (!response || response->error_code != 0 || response->points.empty()) {
      world_.say("no point: " + (response ? response->error_message.value_or("") : response.error().message));
      return std::nullopt;
    }
    const int64_t time_ms = response->points[0].time_ms;
    states.resize(static_cast<size_t>(std::ranges::upper_bound(begun_ms, time_ms) - begun_ms.begin()));
    world_.say(fmt::format("the point was cut {} ms ago, within {} states", site.wall_ms() - time_ms,
                           states.size()));
    return time_ms;
  }

  void require_objects(Site& site) const {
    const auto require_states = [&](const meta::Image& image) {
      image.tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
        if (image.topic(key.topic_id) == nullptr || (state->empty() && !state->cut)) return;
        const std::string problem = TieredRecords(world_.store, *state).problem;
        require(problem.empty(), fmt::format("objects: in the {}, {}", site.name(), problem));
      });
    };
    require_states(*site.image());
    site.image()->points().for_each([&](int64_t, const meta::RestorePoint& point) {
      if (!point.is_finished()) return;
      const std::optional<meta::Image> image = image_of_point(world_.store, point);
      require(image.has_value(), fmt::format("objects: the {} has lost a restore point", site.name()));
      require_states(*image);
    });
  }

  // New leaders compare their states with the store, where the other copy has later manifests.
  void require_own_content(Site& site, Application& application) {
    application.end_transaction(true);
    for (size_t node = 0; node < site.nodes.size(); ++node) site.restart(node);
    make_point(site, application);
    require_one_of(read_content(world_, site), {&application.content(), 1}, "the " + site.name());
    require(site.nodes[0]->broker().tiering_problem().contains("another copy"),
            "health: the " + site.name() + " does not report the other copy");
  }

  Dice dice_;
  Dice disk_dice_;
  StoreWorld world_;
  const int32_t nodes_ = dice_.percent(25) ? 3 : 1;
};

}  // namespace
}  // namespace millrace::sim

int main(int argc, char** argv) {
  using millrace::sim::BackupRun;
  return millrace::sim::run_scenarios(argc, argv, "backup", [](uint64_t seed, bool verbose) {
    BackupRun run(seed, verbose);
    seed % 2 == 0 ? run.restore_one_moment() : run.run_two_copies();
  });
}
