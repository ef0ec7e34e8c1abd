// Runs the simulation of the streams runtime (docs/internals/testing.md).
//
// usage: millrace-streams-sim [--seed N | --seeds A..B] [--listed FILE] [--jobs N] [--query PATTERN] [--first]
//   --seed N      one seed, told step by step
//   --seeds A..B  both included; default 1..100
//   --listed FILE first the seeds that FILE names (tests/sim/failed_seeds.txt)
//   --jobs N      threads; default: the number of cores
//   --query P     only the seeds whose query, the first line of --seed, has this regular expression
//   --first       ends at the first seed that fails
// One seed of a hundred runs twice, and must give the same events. Prints how often each fault occurred.
// Exit code 0 if no seed failed. The last line is `N passed, N failed`.
#include <fmt/format.h>

#include <atomic>
#include <mutex>
#include <regex>
#include <tuple>

#include "../seed_program.h"
#include "run.h"

int main(int argc, char** argv) {
  using namespace millrace::sim;  // NOLINT(google-build-using-namespace)
  Seeds seeds;
  uint64_t jobs = std::thread::hardware_concurrency();
  std::regex query("");
  bool only_first = false;
  std::function<void(const std::string&)> narrate;
  for (int i = 1; i < argc; ++i) {
    const std::string name = argv[i];
    if (name == "--seed" || name == "--seeds") {
      std::tie(seeds.first, seeds.last) = to_seeds(value_after(argc, argv, i));
      if (name == "--seed")
        narrate = [](const std::string& line) { std::puts(line.c_str()), std::fflush(stdout); };
    } else if (name == "--listed") {
      seeds.listed = read_seed_list(value_after(argc, argv, i), "streams");
    } else if (name == "--jobs") {
      jobs = to_number(value_after(argc, argv, i));
    } else if (name == "--query") {
      query = value_after(argc, argv, i);
    } else if (name == "--first") {
      only_first = true;
    } else {
      fmt::print(stderr, "unknown argument {}; the options are at the top of tests/sim/streams/main.cc\n",
                 name);
      return 2;
    }
  }
  name_seed_on_abort(std::string(argv[0]) + " --seed");

  std::mutex mutex;
  std::atomic<uint64_t> next{0}, passed{0}, failed{0};
  std::map<std::string, uint64_t> counts;
  on_threads(static_cast<unsigned>(jobs), [&] {
    for (uint64_t n = next++; seeds.holds(n) && !(only_first && failed > 0); n = next++) {
      const uint64_t seed = current_seed = seeds.at(n);
      if (!std::regex_search(query_of(seed), query)) continue;
      StreamsSimOutcome outcome = run_streams_sim(seed, narrate);
      if (seed % 100 == 0 && run_streams_sim(seed).hash != outcome.hash)
        outcome.failure = "the same seed gave another run";
      const std::lock_guard lock(mutex);
      for (const auto& [name, count] : outcome.counts) counts[name] += count;
      ++(outcome.failure.empty() ? passed : failed);
      if (!outcome.failure.empty()) print_failure(seed, outcome.failure);
      std::fflush(stdout);
    }
  });
  for (const auto& [name, count] : counts) fmt::print("{:12}  {}\n", count, name);
  fmt::print("{} passed, {} failed\n", passed.load(), failed.load());
  return failed == 0 ? 0 : 1;
}
