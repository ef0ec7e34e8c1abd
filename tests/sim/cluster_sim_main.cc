// Runs the simulation of a whole cluster.
//
// usage: millrace-sim [--seed N | --seeds A..B | --minutes M | --counting N] [--listed FILE] [--jobs N]
//                     [--timeline] [--verbose] [--counters] [--twice PERCENT] [--hashes] [--least-seconds S]
//                     [--least-faults N] [--all-rare] [--first] [--knob TEXT]
//   --seed N      one seed: its knobs, figures and hash
//   --seeds A..B  both included; default 1..100
//   --minutes M   seeds from A (1) on for so long
//   --counting N  seeds from A (1) on until so many count: those in which 200 writes were acknowledged
//   --listed FILE first the seeds that FILE names (tests/sim/failed_seeds.txt); alone: only those. They count
//                 with --counting
//   --least-seconds, --least-faults   fewer simulated seconds or faults in all are a failure
//   --jobs N      threads; default: the number of cores
//   --timeline    of one seed: step by step, then the operations around the first violation
//   --verbose     as --timeline, with what the nodes log
//   --twice P     this percentage of the seeds runs twice: the hashes must agree; default 1
//   --hashes      a line per seed
//   --counters    how often what was met
//   --first       ends after the first seed that fails
//   --knob TEXT   skips the seeds whose knobs, as --seed prints them, do not contain this text
//   --all-rare    a rare state (sim/clients/rare_states.h) that no seed met is a failure; so it is with --minutes 30
//                 or more
// Exit code 0 if no seed failed. The last line is `N passed, N failed`.
#include <sys/wait.h>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <iomanip>
#include <mutex>
#include <string>
#include <thread>
#include <tuple>
#include <vector>

#include "seed_program.h"
#include "sim/clients/knobs.h"
#include "sim/cluster/cluster_sim.h"

namespace {

using millrace::sim::ClusterSimOptions;
using millrace::sim::ClusterSimOutcome;
using millrace::sim::Counts;
using millrace::sim::current_seed;
using millrace::sim::on_threads;
using millrace::sim::print_failure;
using millrace::sim::RareCounts;
using millrace::sim::run_cluster_sim;
using millrace::sim::to_number;

constexpr double kMinutesForAllRare = 30;

struct Arguments {
  millrace::sim::Seeds seeds;
  unsigned jobs = std::max(1U, std::thread::hardware_concurrency());
  double minutes = 0;
  uint64_t counting = 0;
  double least_seconds = 0;
  uint64_t least_faults = 0;
  bool one = false;
  bool timeline = false;
  bool verbose = false;
  bool counters = false;
  bool hashes = false;
  bool first = false;
  bool all_rare = false;
  uint64_t twice = 1;
  std::string knob;
};

unsigned long long number(uint64_t n) {
  return static_cast<unsigned long long>(n);
}

void print_counts(const Counts& counts) {
  for (const auto& [name, count] : counts) std::printf("%12llu  %s\n", number(count), name.c_str());
}

/// How often each rare state was met and, if many seeds ran, by how many of them; how many never were.
uint64_t print_rare(const RareCounts& met, const RareCounts* runs) {
  uint64_t never = 0;
  std::printf("%12s %8s  rare state\n", "met", runs == nullptr ? "" : "runs");
  for (size_t i = 0; i < millrace::sim::kRareStateCount; ++i) {
    const millrace::sim::RareState& state = millrace::sim::kRareStates[i];
    if (met[i] == 0) ++never;
    std::printf("%12llu %8s  %-24s %s\n", number(met[i]),
                runs == nullptr ? "" : std::to_string((*runs)[i]).c_str(), std::string(state.name).c_str(),
                std::string(state.meaning).c_str());
  }
  std::printf("%zu rare states, %llu of them never met\n", millrace::sim::kRareStateCount, number(never));
  return never;
}

int run_one(const Arguments& arguments) {
  ClusterSimOptions options;
  options.seed = arguments.seeds.first;
  options.verbose = arguments.verbose;
  if (arguments.timeline || arguments.verbose) {
    options.narrate = [](const std::string& line) { std::puts(line.c_str()); };
  }
  current_seed = options.seed;
  const ClusterSimOutcome o = run_cluster_sim(options);
  std::printf("seed %llu: %s\n", number(options.seed), o.knobs.c_str());
  if (arguments.counters) {
    print_counts(o.counts);
    (void)print_rare(o.met, nullptr);
  }
  std::printf("%llu events, %lld simulated ms, %llu faults, %llu operations, %llu acknowledged writes\n",
              number(o.events), static_cast<long long>(o.simulated_ms), number(o.faults),
              number(o.operations), number(o.acknowledged));
  std::printf("hash %016llx\n", number(o.hash));
  if (!o.timeline.empty()) std::printf("%s\n", o.timeline.c_str());
  if (!o.failure.empty()) print_failure(options.seed, o.failure);
  std::printf("%d passed, %d failed\n", o.failure.empty() ? 1 : 0, o.failure.empty() ? 0 : 1);
  return o.failure.empty() ? 0 : 1;
}

/// The parts of an outcome that run_many() uses.
template <class Visit>
void visit_numbers(ClusterSimOutcome& o, Visit visit) {
  for (uint64_t* number : {&o.hash, &o.faults, &o.acknowledged, &o.operations, &o.events}) visit(*number);
  visit(o.simulated_ms);
  for (auto& times : o.met) visit(times);
}

/// A killed broker leaves objects behind that refer to each other, about 10 MB in a run. So each run has a process.
ClusterSimOutcome run_apart(const ClusterSimOptions& options) {
  std::FILE* const file = std::tmpfile();
  ASSERT(file != nullptr);
  const std::string path = "/proc/self/fd/" + std::to_string(::fileno(file));
  const pid_t child = ::fork();
  ASSERT(child >= 0);
  if (child == 0) {
    ClusterSimOutcome o = run_cluster_sim(options);
    std::ofstream out(path);
    visit_numbers(o, [&](auto number) { out << number << ' '; });
    out << std::quoted(o.failure);
    for (const auto& [name, count] : o.counts) out << ' ' << std::quoted(name) << ' ' << count;
    out.close();
    ::_exit(out ? 0 : 1);
  }
  int status = -1;
  ::waitpid(child, &status, 0);
  ClusterSimOutcome o;
  std::ifstream in(path);
  visit_numbers(o, [&](auto& number) { in >> number; });
  in >> std::quoted(o.failure);
  for (std::string name; in >> std::quoted(name);) in >> o.counts[name];
  std::fclose(file);
  if (status != 0) o.failure = "the run ended with the status " + std::to_string(status);
  return o;
}

bool has_knob(uint64_t seed, const std::string& text) {
  return describe(millrace::sim::draw_knobs(seed)).contains(text);
}

/// Whether one of the first seeds of the run has it. Otherwise the run would show nothing, or never end.
bool finds_knob(const Arguments& arguments) {
  constexpr uint64_t kSeedsTried = 10'000;
  const bool has_end = arguments.minutes == 0 && arguments.counting == 0;
  for (uint64_t n = 0; n < kSeedsTried && (!has_end || arguments.seeds.holds(n)); ++n) {
    if (has_knob(arguments.seeds.at(n), arguments.knob)) return true;
  }
  return false;
}

struct Report {
  uint64_t passed = 0, failed = 0, idle = 0, faults = 0, acknowledged = 0, operations = 0, events = 0,
           twice = 0;
  int64_t simulated_ms = 0;
  Counts counts;
  RareCounts met{}, runs_met{};
};

int run_many(const Arguments& arguments) {
  Report report;
  std::mutex mutex;
  std::atomic<uint64_t> next{0};
  const auto began = std::chrono::steady_clock::now();
  const auto seconds = [&] {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - began).count();
  };
  std::atomic<uint64_t> claimed{0};
  std::atomic<bool> any_failed{false};
  const auto goes_on = [&](uint64_t n) {
    if (arguments.first && any_failed) return false;
    if (arguments.minutes > 0) return seconds() < arguments.minutes * 60;
    if (arguments.counting > 0) return claimed++ < arguments.counting || arguments.seeds.is_listed(n);
    return arguments.seeds.holds(n);
  };
  const auto worker = [&] {
    for (uint64_t n = next++; goes_on(n); n = next++) {
      const uint64_t seed = current_seed = arguments.seeds.at(n);
      if (!has_knob(seed, arguments.knob)) {
        --claimed;
        continue;
      }
      ClusterSimOptions options;
      options.seed = seed;
      ClusterSimOutcome o = run_apart(options);
      const bool again = o.failure.empty() && seed % 100 < arguments.twice;
      if (again && run_apart(options).hash != o.hash) o.failure = "the same seed gave another run";
      const std::lock_guard lock(mutex);
      // A run in which hardly anything was written shows nothing.
      if (o.counts_as_run()) {
        report.faults += o.faults;
        report.simulated_ms += o.simulated_ms;
      }
      report.acknowledged += o.acknowledged;
      report.operations += o.operations;
      report.events += o.events;
      if (again) ++report.twice;
      for (const auto& [name, count] : o.counts) report.counts[name] += count;
      for (size_t i = 0; i < o.met.size(); ++i) {
        report.met[i] += o.met[i];
        if (o.met[i] > 0) ++report.runs_met[i];
      }
      if (arguments.hashes) std::printf("%llu %016llx\n", number(seed), number(o.hash));
      if (!o.failure.empty()) {
        ++report.failed;
        any_failed = true;
        print_failure(seed, o.failure);
      } else {
        ++report.passed;
        if (!o.counts_as_run()) {
          ++report.idle;
          --claimed;  // another one in its place
          std::printf("seed %llu does not count: %llu writes were acknowledged\n", number(seed),
                      number(o.acknowledged));
        }
      }
      std::fflush(stdout);
    }
  };
  on_threads(arguments.jobs, worker);
  if (arguments.counters) print_counts(report.counts);
  if (arguments.counters || arguments.all_rare) {
    const uint64_t never = print_rare(report.met, &report.runs_met);
    if (arguments.all_rare && never > 0) {
      ++report.failed;
      std::printf("FAILED %llu rare states were never met: what would find their bugs does not run\n",
                  number(never));
    }
  }
  if (static_cast<double>(report.simulated_ms) < arguments.least_seconds * 1000) {
    ++report.failed;
    std::printf("FAILED only %lld ms were simulated\n", static_cast<long long>(report.simulated_ms));
  }
  if (report.faults < arguments.least_faults) {
    ++report.failed;
    std::printf("FAILED only %llu faults\n", number(report.faults));
  }
  std::printf(
      "%llu seeds (%llu do not count), %.0f simulated seconds, %llu faults, %llu operations, "
      "%llu acknowledged writes, %llu events, %llu run twice, %.1f s\n",
      number(report.passed + report.failed), number(report.idle),
      static_cast<double>(report.simulated_ms) / 1000, number(report.faults), number(report.operations),
      number(report.acknowledged), number(report.events), number(report.twice), seconds());
  std::printf("%llu passed, %llu failed\n", number(report.passed), number(report.failed));
  return report.failed == 0 ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
  Arguments arguments;
  bool ranged = false;
  for (int i = 1; i < argc; ++i) {
    const std::string a = argv[i];
    const auto value = [&] { return millrace::sim::value_after(argc, argv, i); };
    if (a == "--seed") {
      arguments.seeds.first = arguments.seeds.last = to_number(value());
      arguments.one = true;
    } else if (a == "--seeds") {
      std::tie(arguments.seeds.first, arguments.seeds.last) = millrace::sim::to_seeds(value());
      ranged = true;
    } else if (a == "--listed") {
      arguments.seeds.listed = millrace::sim::read_seed_list(value(), "cluster");
    } else if (a == "--minutes") {
      arguments.minutes = std::strtod(value().c_str(), nullptr);
    } else if (a == "--counting") {
      arguments.counting = to_number(value());
    } else if (a == "--least-seconds") {
      arguments.least_seconds = std::strtod(value().c_str(), nullptr);
    } else if (a == "--least-faults") {
      arguments.least_faults = to_number(value());
    } else if (a == "--jobs") {
      arguments.jobs = std::max(1U, static_cast<unsigned>(to_number(value())));
    } else if (a == "--timeline") {
      arguments.timeline = true;
    } else if (a == "--verbose") {
      arguments.verbose = true;
    } else if (a == "--counters") {
      arguments.counters = true;
    } else if (a == "--hashes") {
      arguments.hashes = true;
    } else if (a == "--first") {
      arguments.first = true;
    } else if (a == "--knob") {
      arguments.knob = value();
    } else if (a == "--all-rare") {
      arguments.all_rare = true;
    } else if (a == "--twice") {
      arguments.twice = to_number(value());
    } else {
      std::fprintf(stderr,
                   "unknown argument %s; the options are at the top of tests/sim/cluster_sim_main.cc\n",
                   a.c_str());
      return 2;
    }
  }
  if (arguments.minutes >= kMinutesForAllRare) arguments.all_rare = true;
  if (!arguments.seeds.listed.empty() && !ranged) arguments.seeds.last = arguments.seeds.first - 1;
  millrace::sim::name_seed_on_abort(std::string(argv[0]) + " --timeline --seed");
  if (!arguments.knob.empty() && !finds_knob(arguments)) {
    std::fprintf(stderr, "none of these seeds has a knob with \"%s\"\n", arguments.knob.c_str());
    return 2;
  }
  if (arguments.one) return run_one(arguments);
  return run_many(arguments);
}
